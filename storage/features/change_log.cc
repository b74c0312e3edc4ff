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
  if (found == buckets_.end()) return;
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
    found->second.life = Hash64(wanted.bucket, draw_ + opened_++) | 1;
  }
  Bucket& bucket = found->second;
  bucket.asked_at = now;
  Page page{.keys = {}, .next = {.life = bucket.life, .number = bucket.last}};
  if (!place) return page;
  page.lost =
      place->life != bucket.life || place->number < bucket.Oldest() || place->number > bucket.last;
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

void ChangeLog::Tick(MonotonicTime now) {
  std::erase_if(buckets_, [&](const auto& each) {
    const bool is_idle = now - each.second.asked_at > options_.idle_max;
    if (is_idle) bytes_ -= each.second.bytes;
    return is_idle;
  });
}

}  // namespace eddy::storage
