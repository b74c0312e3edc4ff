#include "storage/census/partition_counts.h"

#include <algorithm>
#include <utility>

namespace eddy::storage {

PartitionCounts::Tally* PartitionCounts::Find(size_t bucket) {
  if (!tallies_.empty() && tallies_.front().bucket == bucket) return &tallies_.front();
  const auto found = std::ranges::lower_bound(tallies_, bucket, {}, &Tally::bucket);
  return found != tallies_.end() && found->bucket == bucket ? &*found : nullptr;
}

PartitionCounts::Tally& PartitionCounts::Insert(Tally tally) {
  const auto place = std::ranges::lower_bound(tallies_, tally.bucket, {}, &Tally::bucket);
  return *tallies_.insert(place, std::move(tally));
}

void PartitionCounts::DropList(Tally* tally) {
  if (tally->keys) list_bytes_ -= tally->keys->memory_bytes();
  tally->keys.reset();
}

void PartitionCounts::Apply(const Change& change, size_t room_bytes) {
  if (change.before.bytes > 0 && rows_ > 0) --rows_;
  if (change.after.bytes > 0) ++rows_;
  bytes_ += change.after.bytes - std::min<uint64_t>(change.before.bytes, bytes_);
  if (change.after.lifetime.garbage_at == Lifetime::kEnded) tombstone_bytes_ += change.after.bytes;
  if (change.before.lifetime.garbage_at == Lifetime::kEnded) {
    tombstone_bytes_ -= std::min<uint64_t>(change.before.bytes, tombstone_bytes_);
  }
  directory_.Replace(change.key, change.before, change.after);
  if (!change.bucket) return;
  Tally* tally = Find(*change.bucket);
  if (tally == nullptr) tally = &Insert({.bucket = *change.bucket});
  // The list of an empty bucket is complete, so a list that was dropped returns after a FLUSHDB.
  if (change.lists_keys && !tally->keys && tally->is_complete && tally->sums.totals().bytes == 0) {
    tally->keys.emplace();
  }
  tally->sums.Replace(change.before, change.after);
  if (!tally->keys) return;
  const size_t before = tally->keys->memory_bytes();
  tally->keys->Replace(change.key, change.before, change.after);
  const size_t after = tally->keys->memory_bytes();
  list_bytes_ += after - before;
  if (after > before && after - before > room_bytes) DropList(tally);
}

void PartitionCounts::Expire(WallTime now) {
  list_bytes_ = 0;
  for (Tally& tally : tallies_) {
    tally.sums.Expire(now);
    if (tally.keys) list_bytes_ += tally.keys->memory_bytes();
  }
}

void PartitionCounts::Renumber(const std::function<std::optional<size_t>(size_t)>& index_of) {
  for (Tally& tally : std::exchange(tallies_, {})) {
    if (const std::optional<size_t> index = index_of(tally.bucket)) {
      tally.bucket = *index;
      tallies_.push_back(std::move(tally));
    } else {
      DropList(&tally);
    }
  }
}

void PartitionCounts::AddIncomplete(size_t bucket) {
  if (rows_ == 0) return;
  Insert({.bucket = bucket, .is_complete = false});
  is_outdated_ = true;
}

void PartitionCounts::SetListsKeys(size_t bucket, bool lists_keys) {
  Tally* const tally = Find(bucket);
  if (tally == nullptr) return;
  DropList(tally);
  is_outdated_ = is_outdated_ || (lists_keys && tally->sums.totals().bytes > 0);
}

}  // namespace eddy::storage
