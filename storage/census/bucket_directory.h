// Which buckets have rows in one partition, and where the small ones have theirs, so that listing a
// small bucket does not read the large ones beside it. It also counts the items of tables. Part of
// the census (storage/census/census.h); deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ordered_bucket.h"
#include "storage/census/bucket_tally.h"
#include "storage/census/live_tokens.h"
#include "storage/census/token_schedule.h"

namespace eddy::storage {

class BucketDirectory {
 public:
  // Of a small bucket. One that has had more counts as large until it is empty.
  static constexpr size_t kTokensMax = 16;
  // That are listed with their tokens. Beyond, only tables are listed, and as large ones.
  static constexpr size_t kBucketsMax = 64;

  // Whether it is one of the Redis databases that lie in one hash slot.
  static bool IsColocated(std::string_view bucket);

  void Replace(std::string_view key, const BucketTally::Row& before, const BucketTally::Row& after);
  // The row could be of any bucket, and may read well later.
  void NoteUnreadableRow() { is_exact_ = false; }

  // Ascending; nullopt: the bucket's rows may be anywhere.
  std::optional<std::vector<TokenSpan>> SpansOf(std::string_view bucket, TokenSpan within) const;
  // Likewise, but they may leave out tombstones. Requires IsColocated.
  std::optional<std::vector<TokenSpan>> LiveSpansOf(std::string_view bucket,
                                                    TokenSpan within) const;
  // Likewise for all listed buckets that match. Tombstones count as rows.
  using BucketFilter = std::function<bool(std::string_view bucket)>;
  std::optional<std::vector<TokenSpan>> SpansWhere(const BucketFilter& matches,
                                                   TokenSpan within) const;
  // Whether all its rows here are known to be tombstones.
  bool HasOnlyTombstones(std::string_view bucket) const;
  bool Lists(std::string_view bucket) const { return Find(bucket) != nullptr; }
  // False: buckets that are not listed may have rows too.
  bool lists_all() const { return lists_all_; }
  // Of its live items.
  KeyTotals TotalsOfTable(std::string_view bucket) const;
  // The names of some of those that have rows here.
  std::vector<std::string> Among(const DroppedTables& dropped) const;

 private:
  struct Place {
    uint64_t token = 0;
    uint64_t rows = 0;
  };
  // Two buckets with the same hash share one, and the directory is no longer exact.
  struct Bucket {
    uint64_t hash = 0;
    uint64_t rows = 0;
    uint64_t slots = 0;  // a bit for each hash slot, modulo 64, in which it has had a row
    bool is_large = false;
    std::vector<Place> places = {};  // ascending; empty if it is large
    std::string name = {};
    uint64_t items = 0;       // of a table, its live items; else the rows that are no tombstones
    uint64_t item_bytes = 0;  // only of a table
  };

  const Bucket* Find(std::string_view name) const;
  void CountLiveRow(std::string_view bucket, uint64_t token, bool is_live);
  static void AddRow(Bucket* bucket, uint64_t token);
  void RemoveRow(Bucket* bucket, uint64_t token);

  std::vector<Bucket> buckets_;                          // ascending by hash
  std::map<std::string, LiveTokens, std::less<>> live_;  // by colocated database
  bool lists_all_ = true;                                // of the buckets that are no tables
  bool is_exact_ = true;
};

}  // namespace eddy::storage
