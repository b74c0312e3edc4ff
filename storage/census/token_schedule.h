// Which tokens of each partition need a visit, and from when on. It has a fixed size. When it is
// full, the entries that are due first stay exact, and the latest are merged into ranges with their
// earliest time. The visit of a range adds its tokens again, so the data is read once for each
// schedule's worth of visits. No token leaves the schedule before its visit. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "base/time.h"

namespace eddy::storage {

// Both ends included.
struct TokenSpan {
  uint64_t first = 0;
  uint64_t last = 0;

  friend bool operator==(const TokenSpan&, const TokenSpan&) = default;
};

class TokenSchedule {
 public:
  TokenSchedule(size_t partitions, size_t entries_max)
      : partitions_(partitions), entries_max_(entries_max) {}

  void set_entries_max(size_t entries_max) { entries_max_ = entries_max; }

  void Add(uint32_t partition, uint64_t token, WallTime due);
  // Removes the entries for this token alone that were added so far.
  void Cancel(uint32_t partition, uint64_t token);
  // Removes the entries that are due at `now`, and appends their tokens in any order.
  void Take(uint32_t partition, WallTime now, std::vector<TokenSpan>* spans);

  // WallTime::max() if the partition has no entry.
  WallTime next_due(uint32_t partition) const { return partitions_[partition].next_due; }
  size_t size() const { return entries_ + ranges_; }

 private:
  // Merging goes through all entries, which must not hold up the caller's thread for long.
  static constexpr size_t kEntriesMax = 256 * 1024;
  static constexpr size_t kRangesMax = 2048;
  static constexpr unsigned kFinestShift = 32;

  struct Entry {
    uint64_t token = 0;
    WallTime due;
  };
  struct Range {
    TokenSpan span;
    WallTime due;
  };
  struct Partition {
    std::vector<Entry> entries;
    // By token >> shift_. Fixed cells keep a range that was just read from joining one that is due.
    std::map<uint64_t, Range> ranges;
    WallTime next_due = WallTime::max();
    // Tokens, each with the number of entries at that time. They are applied together.
    std::vector<std::pair<uint64_t, size_t>> cancelled;
  };

  void DropCancelled(Partition* partition);
  void DropDuplicates(Partition* partition);
  void MergeLatest(size_t entries_kept);
  void AddRange(Partition* partition, const Range& range);
  void WidenCells();

  std::vector<Partition> partitions_;
  size_t entries_max_;
  size_t entries_ = 0;
  size_t ranges_ = 0;
  unsigned shift_ = kFinestShift;
};

// Sorts the spans and joins those that overlap.
void NormalizeSpans(std::vector<TokenSpan>* spans);

}  // namespace eddy::storage
