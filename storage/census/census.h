// What a store knows about its records without reading them: how many keys and bytes some buckets
// have in each partition, which keys caches have, and where garbage lies
// (docs/internals/decisions/tombstone-removal.md).
//
// It lives in memory, so a write pays for no extra row. Each change of a record keeps it current,
// and a scan builds it after a start, while records go on changing:
//
//   Begin ── scan a page ── Feed ── scan a page ── Feed ... ── the partition is counted
//
// One pass is enough at any rate of writes (storage/scan_cursor.h). Part of the store, on its
// thread; deterministic.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/census/bucket_tally.h"
#include "storage/census/census_verb.h"
#include "storage/census/partition_counts.h"
#include "storage/census/token_schedule.h"
#include "storage/scan_cursor.h"
#include "storage/verb.h"

namespace eddy::storage {

class Census {
 public:
  // A record, or its outline (storage/records/record_codec.h) and the size of the whole; empty:
  // none.
  struct Before {
    std::string_view record;
    size_t bytes = 0;
  };
  // A write that the engine has not been given yet, so that a scan would miss it.
  struct Staged {
    std::string_view key;
    std::string_view record;
  };

  explicit Census(unsigned partition_bits, size_t changes_max = kScanChangesMax);

  // Returns the time of death to store with `after`, if it is to have one.
  std::optional<WallTime> Change(std::string_view key, Before before, std::string_view after);
  // A chunk has arrived late, so its collection may be gone.
  void NoteLateChunk(std::string_view key);
  // A row has changed in a way that is not known; or any number of them may have.
  void Forget(std::string_view key);
  void ForgetAll();

  // Prefetches what Change needs for these keys.
  void Fetch(std::span<const std::string_view> keys) const;

  // Whether the encoded key is in a bucket that evicts keys, as of the last settings.
  bool IsInCache(std::string_view key) const;

  // Whether it is a row of a deleted table, likewise.
  bool IsDropped(std::string_view key) const;
  bool IsDroppedBucket(std::string_view name) const;
  // Where the bucket has rows among these tokens of one partition, ascending; nullopt: anywhere.
  std::optional<std::vector<TokenSpan>> SpansOf(std::string_view bucket, TokenSpan within,
                                                bool skips_tombstones = false) const;
  // Likewise for all buckets that match, with their tombstones.
  using BucketFilter = BucketDirectory::BucketFilter;
  std::optional<std::vector<TokenSpan>> SpansWhere(const BucketFilter& matches,
                                                   TokenSpan within) const;
  // Likewise in all partitions. `skips_tombstones`: the spans may leave them out.
  std::vector<TokenSpan> AllSpansWhere(const BucketFilter& matches, bool skips_tombstones) const;
  // By partition, whether it may have a row of such a bucket.
  std::vector<bool> PartitionsWith(const BucketFilter& matches) const;

  // Returns the verb's reply, and for a page what ScanCursor::Advance does. kBusy: the partition
  // has to be read again from Begin on.
  Result<std::string> Execute(const CensusVerb& verb, const std::vector<Staged>& staged);

 private:
  static constexpr size_t kUncountedBits = 64 * 1024;
  static constexpr size_t kUnlistedBytesMax = size_t{1} << 20;

  struct Recount {
    uint32_t partition = 0;
    ScanCursor<BucketTally::Row> cursor;
    PartitionCounts counts = {};  // of the keys before the cursor
  };

  uint32_t PartitionOf(uint64_t token) const;
  std::optional<size_t> BucketOf(std::string_view key) const;
  static size_t UncountedBitOf(std::string_view bucket);
  void Count(PartitionCounts* counts, std::string_view key, std::optional<size_t> bucket,
             const BucketTally::Row& before, const BucketTally::Row& after);
  void NoteUnlisted(std::string_view bucket);
  bool MayBeUnlisted(const BucketFilter& matches) const;
  // Keeps the counts of all buckets that were counted before.
  void FollowBuckets(const std::vector<CensusSettings::Bucket>& buckets);
  void Schedule(std::string_view key, const BucketTally::Row& row, std::optional<size_t> bucket,
                std::optional<WallTime> died_at);
  void Schedule(const GarbageNote& note);
  std::string Survey();
  std::string CountOfTable(std::string_view bucket) const;
  void KeepStaged(const std::vector<Staged>& staged);

  Result<std::string> Run(const CensusSettings& settings, const std::vector<Staged>& staged);
  Result<std::string> Run(const CensusBegin& begin, const std::vector<Staged>& staged);
  Result<std::string> Run(const CensusFeed& feed, const std::vector<Staged>& staged);
  Result<std::string> Run(const GarbageTake& take, const std::vector<Staged>& staged);
  Result<std::string> Run(const BucketCount& count, const std::vector<Staged>& staged);
  Result<std::string> Run(const ListedKeysRead& read, const std::vector<Staged>& staged);
  Result<std::string> Run(const GrownCachesTake& take, const std::vector<Staged>& staged);

  const unsigned partition_bits_;
  const size_t changes_max_;
  CensusSettings settings_;
  std::vector<std::optional<PartitionCounts>> counts_;  // by partition; nullopt: not counted
  std::optional<Recount> recount_;
  std::vector<TokenSchedule> garbage_;  // by kind
  size_t list_bytes_ = 0;               // of all partitions, or more
  size_t next_to_expire_ = 0;           // a partition
  std::vector<bool> has_grown_;         // by bucket
  bool may_have_dropped_rows_ = false;
  // By a hash of their names, the buckets that have had rows and are not counted. Any other bucket
  // is known to be empty, so it can be counted without a scan.
  std::bitset<kUncountedBits> uncounted_;
  // The buckets that have had rows for which a partition's directory had no room. Beyond
  // kUnlistedBytesMax, such a partition may have rows of any bucket.
  std::set<std::string, std::less<>> unlisted_;
  size_t unlisted_bytes_ = 0;
};

}  // namespace eddy::storage
