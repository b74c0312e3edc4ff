#include "storage/features/change_log.h"

#include <algorithm>
#include <functional>
#include <set>

#include "base/bytes.h"
#include "base/hash.h"
#include "storage/records/key.h"

namespace eddy::storage {

namespace {

constexpr size_t kBlockBytes = 4096;

}  // namespace

void ChangeLog::NoteFollowed(std::string_view record_key) {
  const auto key = DecodeKey(record_key);
  const auto found = key ? buckets_.find(key->bucket) : buckets_.end();
  if (found == buckets_.end() || IsIndexEntry(key->key)) return;
  Bucket& bucket = found->second;
  if (bucket.blocks.empty() || bucket.blocks.back().keys.size() >= kBlockBytes) {
    bucket.blocks.push_back({.before = bucket.last, .keys = {}});
  }
  std::string& keys = bucket.blocks.back().keys;
  const size_t before = keys.size();
  AppendBytes(&keys, key->key);
  bucket.bytes += keys.size() - before;
  bytes_ += keys.size() - before;
  ++bucket.last;
  ++noted_;
  if (bytes_ > options_.bytes_max) DropOldest();
}

void ChangeLog::DropOldest() {
  // Of the bucket that has most: one that changes little keeps its own.
  const auto largest =
      std::ranges::max_element(buckets_, {}, [](const auto& each) { return each.second.bytes; });
  Bucket& bucket = largest->second;
  const size_t dropped = bucket.blocks.front().keys.size();
  bucket.blocks.pop_front();
  bucket.bytes -= dropped;
  bytes_ -= dropped;
}

std::optional<ChangeLog::Page> ChangeLog::After(const ChangesWanted& wanted,
                                                std::optional<ChangePlace> place,
                                                MonotonicTime now) {
  auto found = buckets_.find(wanted.bucket);
  if (found == buckets_.end()) {
    if (buckets_.size() >= options_.buckets_max) return std::nullopt;
    found = buckets_.try_emplace(wanted.bucket).first;
    found->second.life = NewLife(wanted.bucket);
  }
  Bucket& bucket = found->second;
  bucket.asked_at = now;
  Page page{.keys = {}, .next = {.life = bucket.life, .number = bucket.last}};
  if (!place) return page;
  page.lost = !bucket.Knows(*place);
  if (page.lost) return page;

  auto block = std::ranges::upper_bound(bucket.blocks, place->number, {}, &Block::before);
  if (block != bucket.blocks.begin()) --block;
  std::set<std::string, std::less<>> keys;
  size_t bytes = 0;
  size_t looked_at = 0;
  uint64_t number = place->number;
  for (; block != bucket.blocks.end(); ++block) {
    ByteReader reader(block->keys);
    for (uint64_t at = block->before + 1; !reader.AtEnd(); ++at) {
      const std::string_view key = reader.Bytes();
      if (at <= place->number) continue;
      page.more =
          keys.size() >= kPageKeysMax || bytes >= kPageBytesMax || looked_at >= kPageChangesMax;
      if (page.more) break;
      ++looked_at;
      number = at;
      if (wanted.Holds(key) && !keys.contains(key)) bytes += keys.emplace(key).first->size();
    }
    if (page.more) break;
  }
  page.next.number = number;
  page.keys.assign(keys.begin(), keys.end());
  return page;
}

uint64_t ChangeLog::NewLife(std::string_view bucket) {
  return Hash64(bucket, draw_ + opened_++) | 1;
}

bool ChangeLog::Bucket::Knows(ChangePlace place) const {
  const auto earlier = std::ranges::find(earlier_lives, place.life, &ChangePlace::life);
  if (place.life != life && earlier == earlier_lives.end()) return false;
  return place.number >= Oldest() && place.number <= (place.life == life ? last : earlier->number);
}

// saved  = bucket*
// bucket = name(bytes) life-count(varint) (life(u64) last(varint))+ block-count(varint) block*
// block  = before(varint) keys(bytes)
std::string ChangeLog::Save() const {
  constexpr size_t kLivesMax = 8;
  std::string saved;
  for (const auto& [name, bucket] : buckets_) {
    std::vector<ChangePlace> lives = bucket.earlier_lives;
    lives.push_back({.life = bucket.life, .number = bucket.last});
    if (lives.size() > kLivesMax) lives.erase(lives.begin());
    AppendBytes(&saved, name);
    AppendVarint(&saved, lives.size());
    for (const ChangePlace& life : lives) {
      AppendU64(&saved, life.life);
      AppendVarint(&saved, life.number);
    }
    AppendVarint(&saved, bucket.blocks.size());
    for (const Block& block : bucket.blocks) {
      AppendVarint(&saved, block.before);
      AppendBytes(&saved, block.keys);
    }
  }
  return saved;
}

void ChangeLog::Load(std::string_view saved) {
  for (ByteReader reader(saved); !reader.AtEnd();) {
    const std::string name(reader.Bytes());
    Bucket bucket{.life = NewLife(name)};
    for (uint64_t left = reader.Varint(); left > 0 && reader.ok(); --left) {
      bucket.last =
          bucket.earlier_lives.emplace_back(ChangePlace{reader.U64(), reader.Varint()}).number;
    }
    for (uint64_t left = reader.Varint(); left > 0 && reader.ok(); --left) {
      bucket.blocks.push_back({.before = reader.Varint(), .keys = std::string(reader.Bytes())});
      bucket.bytes += bucket.blocks.back().keys.size();
    }
    if (!reader.ok()) break;
    bytes_ += bucket.bytes;
    buckets_.emplace(name, std::move(bucket));
  }
  while (bytes_ > options_.bytes_max) DropOldest();
}

void ChangeLog::Tick(MonotonicTime now) {
  for (auto& [name, bucket] : buckets_) bucket.asked_at = bucket.asked_at.value_or(now);
  std::erase_if(buckets_, [&](const auto& each) {
    const bool is_idle = now - *each.second.asked_at > options_.idle_max;
    if (is_idle) bytes_ -= each.second.bytes;
    return is_idle;
  });
}

}  // namespace eddy::storage
