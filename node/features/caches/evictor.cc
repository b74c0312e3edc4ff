#include "node/features/caches/evictor.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <tuple>
#include <utility>

#include "base/random.h"
#include "base/text/words.h"
#include "node/background/partition_page.h"
#include "storage/records/key.h"
#include "storage/records/lifetime.h"

namespace eddy::node {

namespace {

// The lowest rank goes first; among equals, the key that was used least recently.
uint64_t EvictionRank(EvictionPolicy policy, const storage::CacheKey& key, const KeyUses::Use& use,
                      WallTime now) {
  switch (policy) {
    case EvictionPolicy::kAllKeysLfu:
    case EvictionPolicy::kVolatileLfu:
      return use.count;
    case EvictionPolicy::kAllKeysRandom:
    case EvictionPolicy::kVolatileRandom:
      return Random(key.token + static_cast<uint64_t>(now.time_since_epoch().count())).Next();
    case EvictionPolicy::kVolatileTtl:
      return static_cast<uint64_t>(key.expires_at.time_since_epoch().count());
    default:
      return 0;
  }
}

decltype(wire::ClientRequest::action) EvictionAction(const BucketProperties& bucket,
                                                     const storage::CacheKey& key) {
  // The key's leader decides, because the key may have lost its expiry since this replica saw it.
  if (EvictsOnlyExpiring(bucket.eviction_policy())) {
    return wire::EditAction{PackWords(std::array<std::string_view, 3>{"PEXPIRE", "-1", "XX"})};
  }
  // An overwrite needs no read first. A larger key may have chunks, which only a command deletes.
  constexpr uint64_t kSmallKeyBytesMax = 2048;
  if (bucket.conflict == Conflict::kLastWriter && key.bytes <= kSmallKeyBytesMax) {
    return wire::DeleteAction();
  }
  return wire::EditAction{PackWords(std::array<std::string_view, 1>{"DEL"})};
}

}  // namespace

void Evictor::Order(wire::EvictionOrder order) {
  std::string bucket = order.bucket;
  orders_.insert_or_assign(std::move(bucket), std::move(order));
}

void Evictor::Advance(OpContext& context) {
  if (orders_.empty() || is_sampling_ || !victims_.empty() || running_ > 0) return;
  if (setting_.errands.full()) return;
  const auto next = orders_.upper_bound(last_served_);
  last_served_ = (next == orders_.end() ? orders_.begin() : next)->first;
  is_sampling_ = true;
  setting_.errands.Ask(
      context,
      {.key = {},
       .action = storage::CensusVerb{storage::BucketCount{.bucket = last_served_,
                                                          .now = context.now.wall}}},
      [this](OpContext& later, const storage::StoreResult& counts) {
        BeginSample(later, last_served_, counts);
      },
      Errands::Lasts::kForAny);
}

void Evictor::BeginSample(OpContext& context, const std::string& bucket,
                          const storage::StoreResult& counts) {
  const wire::EvictionOrder& order = orders_.at(bucket);
  sample_ = {.bucket = bucket};
  uint64_t held_bytes = 0;
  if (const auto decoded = storage::DecodeCounts(counts.reply)) {
    for (const storage::PartitionCount& count : *decoded) {
      if (!std::ranges::binary_search(order.partitions, count.partition)) continue;
      sample_.partitions.push_back(count.partition);
      held_bytes += count.totals.bytes;
    }
  }
  if (held_bytes <= order.keep_bytes || !setting_.buckets.Find(bucket).is_cache()) {
    sample_.partitions.clear();
    return Continue(context);
  }
  sample_.excess_bytes = std::min(order.excess_bytes, held_bytes - order.keep_bytes);
  const uint64_t resume_at = resume_at_[bucket];
  const uint32_t partition = setting_.topology.layout().PartitionOf({resume_at}).value;
  std::ranges::rotate(sample_.partitions, std::ranges::lower_bound(sample_.partitions, partition));
  if (sample_.partitions.front() == partition) {
    sample_.began_at = sample_.from = resume_at;
    sample_.partitions.push_back(partition);
  }
  ReadList(context);
}

void Evictor::ReadList(OpContext& context) {
  const EvictionPolicy policy = setting_.buckets.Find(sample_.bucket).eviction_policy();
  // The repeated partition is read by itself, so that Add can tell which visit a key is from.
  const bool spares_last = sample_.began_at && sample_.partitions.size() > 1;
  storage::ListedKeysRead read{
      .bucket = sample_.bucket,
      .partitions = {sample_.partitions.begin(), sample_.partitions.end() - (spares_last ? 1 : 0)},
      .wanted = {.from = sample_.from,
                 .keys_max = kSampleKeysMin,
                 .only_expiring = EvictsOnlyExpiring(policy),
                 .now = context.now.wall}};
  setting_.errands.Ask(
      context, {.key = {}, .action = storage::CensusVerb{std::move(read)}},
      [this](OpContext& later, const storage::StoreResult& result) { OnListed(later, result); },
      Errands::Lasts::kForAny);
}

void Evictor::OnListed(OpContext& context, const storage::StoreResult& result) {
  if (!result.record) {
    sample_.partitions.clear();
    return Continue(context);
  }
  storage::ListedKeys listed = storage::DecodeListedKeys(result.reply);
  for (storage::CacheKey& key : listed.keys) Add(std::move(key));
  for (size_t i = 0; i < listed.partitions_ended; ++i) sample_.partitions.pop_front();
  sample_.from = listed.next;
  if (listed.has_no_list) {
    const unsigned bits = setting_.topology.layout().partition_bits();
    const ring::Token first = ring::TokensOf({sample_.partitions.front()}, bits).first;
    sample_.scan_from = storage::FirstKeyOf(std::max(first.value, sample_.from));
  }
  Continue(context);
}

// Outside the background budget, because writers wait for it.
void Evictor::ReadDisk(OpContext& context) {
  setting_.errands.Ask(
      context,
      PartitionPage(sample_.partitions.front(), setting_.topology.layout().partition_bits(),
                    sample_.scan_from, kPageRows, kPageBytes),
      [this](OpContext& later, storage::StoreResult page) { OnScanned(later, std::move(page)); },
      Errands::Lasts::kForAny);
}

void Evictor::OnScanned(OpContext& context, storage::StoreResult page) {
  for (const storage::ScannedRow& row : page.rows) AddRow(row, context.now.wall);
  sample_.scan_from = std::move(page.next);
  sample_.from = sample_.scan_from.empty() ? 0 : storage::TokenOfKey(sample_.scan_from);
  if (sample_.scan_from.empty()) sample_.partitions.pop_front();
  Continue(context);
}

void Evictor::AddRow(const storage::ScannedRow& row, WallTime now) {
  const auto key = storage::DecodeKey(row.key);
  if (!row.record || !key || key->bucket != sample_.bucket) return;
  const storage::Lifetime lifetime = storage::LifetimeOf(*row.record, key->IsChunk());
  if (lifetime.visible_until <= now) return;
  const uint64_t bytes = row.key.size() + row.bytes;
  sample_.scanned_bytes += bytes;
  if (!key->IsChunk()) {
    const bool is_spared = lifetime.visible_until == storage::Lifetime::kNever &&
                           EvictsOnlyExpiring(setting_.buckets.Find(key->bucket).eviction_policy());
    if (is_spared) return;
    Add({key->token, std::string(key->key), bytes, lifetime.visible_until, lifetime.written_at});
  } else if (!sample_.keys.empty() && sample_.keys.back().key == key->key) {
    sample_.keys.back().bytes += bytes;
    sample_.bytes += bytes;
  }
}

void Evictor::Add(storage::CacheKey key) {
  if (sample_.began_at && sample_.partitions.size() == 1 && key.token >= *sample_.began_at) return;
  sample_.bytes += key.bytes;
  sample_.keys.push_back(std::move(key));
}

void Evictor::Continue(OpContext& context) {
  if (sample_.began_at && sample_.partitions.size() == 1 && sample_.from >= *sample_.began_at) {
    sample_.partitions.clear();
  }
  const size_t keys = sample_.keys.size();
  const bool is_enough =
      keys >= kSampleKeysMax || (keys > 0 && sample_.scanned_bytes >= kScannedBytesMax) ||
      (keys >= kSampleKeysMin && sample_.bytes >= kSampleParts * sample_.excess_bytes);
  // A collection is weighed with all its chunks.
  const bool is_inside_key = !storage::ChunkIn(sample_.scan_from).empty();
  if (!sample_.partitions.empty() && (!is_enough || is_inside_key)) {
    return sample_.scan_from.empty() ? ReadList(context) : ReadDisk(context);
  }
  ChooseVictims(context.now.wall);
  is_sampling_ = false;
  Advance(context);
}

void Evictor::ChooseVictims(WallTime now) {
  Sample sample = std::exchange(sample_, {});
  const EvictionPolicy policy = setting_.buckets.Find(sample.bucket).eviction_policy();
  std::vector<std::tuple<uint64_t, WallTime, size_t>> ranked;
  for (const storage::CacheKey& key : sample.keys) {
    const KeyUses::Use use = uses_.Find(key.token, now);
    ranked.emplace_back(EvictionRank(policy, key, use, now), std::max(use.at, key.written_at),
                        ranked.size());
  }
  std::ranges::make_heap(ranked, std::greater());
  const bool has_all_keys = sample.partitions.empty();
  const uint64_t quota = has_all_keys
                             ? sample.excess_bytes
                             : std::min(sample.excess_bytes, sample.bytes / kEvictedParts + 1);
  uint64_t freed = 0;
  for (; freed < quota && !ranked.empty(); ranked.pop_back()) {
    std::ranges::pop_heap(ranked, std::greater());
    victims_.push_back(std::move(sample.keys[std::get<2>(ranked.back())]));
    freed += victims_.back().bytes;
  }
  wire::EvictionOrder& order = orders_.at(sample.bucket);
  order.excess_bytes -= std::min(order.excess_bytes, freed);
  if (has_all_keys || order.excess_bytes == 0) orders_.erase(sample.bucket);
  if (has_all_keys) {
    resume_at_.erase(sample.bucket);
  } else {
    const unsigned bits = setting_.topology.layout().partition_bits();
    const ring::Token first = ring::TokensOf({sample.partitions.front()}, bits).first;
    resume_at_[sample.bucket] = std::max(first.value, sample.from);
  }
}

std::vector<Eviction> Evictor::TakeEvictions() {
  const BucketProperties& bucket = setting_.buckets.Find(last_served_);
  // Its limit may have been lifted meanwhile.
  if (!bucket.is_cache()) victims_.clear();
  std::vector<Eviction> evictions;
  for (; has_evictions(); victims_.pop_front()) {
    storage::CacheKey& key = victims_.front();
    auto action = EvictionAction(bucket, key);
    evictions.push_back({.request = {.bucket = last_served_,
                                     .key = std::move(key.key),
                                     .action = std::move(action)},
                         .bytes = key.bytes});
    ++running_;
    running_bytes_ += key.bytes;
  }
  return evictions;
}

void Evictor::Ended(uint64_t bytes) {
  --running_;
  running_bytes_ -= bytes;
}

}  // namespace eddy::node
