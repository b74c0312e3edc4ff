// The part of the census (storage/census/census.h) that is about one partition. Buckets are named
// by their index in the census's settings. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "storage/census/bucket_directory.h"
#include "storage/census/bucket_tally.h"
#include "storage/census/live_keys.h"

namespace eddy::storage {

class PartitionCounts {
 public:
  struct Tally {
    size_t bucket = 0;
    BucketTally sums = {};
    // False: the partition may have rows of the bucket from before it was counted.
    bool is_complete = true;
    std::optional<LiveKeys> keys = {};  // of a cache, unless they take too much memory
  };
  struct Change {
    std::string_view key;
    std::optional<size_t> bucket;  // nullopt: one that is not counted
    bool lists_keys = false;       // it is a cache
    BucketTally::Row before;
    BucketTally::Row after;
  };

  // Drops the bucket's list of keys if that would grow by more than `room_bytes`.
  void Apply(const Change& change, size_t room_bytes);
  void Expire(WallTime now);
  // Gives each bucket its new index, in the same order, or drops it.
  void Renumber(const std::function<std::optional<size_t>(size_t)>& index_of);
  // The bucket is counted from now on, and may have rows already.
  void AddIncomplete(size_t bucket);
  // The bucket has become a cache, or is none any more.
  void SetListsKeys(size_t bucket, bool lists_keys);

  // Null: the partition has nothing of the bucket.
  Tally* Find(size_t bucket);
  const std::vector<Tally>& tallies() const { return tallies_; }
  BucketDirectory& directory() { return directory_; }
  const BucketDirectory& directory() const { return directory_; }
  uint64_t rows() const { return rows_; }
  uint64_t bytes() const { return bytes_; }
  uint64_t tombstone_bytes() const { return tombstone_bytes_; }
  // An upper bound, which Expire makes exact.
  size_t list_bytes() const { return list_bytes_; }
  // Counting the partition again would complete a tally or a list.
  bool is_outdated() const { return is_outdated_; }

 private:
  Tally& Insert(Tally tally);
  void DropList(Tally* tally);

  uint64_t rows_ = 0;             // of all buckets
  uint64_t bytes_ = 0;            // likewise
  uint64_t tombstone_bytes_ = 0;  // a part of those
  std::vector<Tally> tallies_;    // ascending by bucket
  BucketDirectory directory_;
  size_t list_bytes_ = 0;
  bool is_outdated_ = false;
};

}  // namespace eddy::storage
