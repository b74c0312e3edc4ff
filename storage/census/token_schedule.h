// Which tokens of each partition need a visit, and from when on. It has a fixed size: when it is
// full, neighbouring entries become one range with the earlier time. So a visit may come too early
// and read more than it needs, but no token is ever left out. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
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
  // Merging sorts a partition's entries, which must not hold up the caller's thread for long.
  static constexpr size_t kPartitionEntriesMax = 16 * 1024;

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
  size_t size() const { return size_; }

 private:
  struct Entry {
    TokenSpan span;
    WallTime due;
  };
  struct Partition {
    std::vector<Entry> entries;
    WallTime next_due = WallTime::max();
    // Tokens, each with the number of entries at that time. They are applied together.
    std::vector<std::pair<uint64_t, size_t>> cancelled;
  };

  void DropCancelled(Partition* partition);
  void Halve(Partition* partition);

  std::vector<Partition> partitions_;
  size_t entries_max_;
  size_t size_ = 0;
};

// Sorts the spans and joins those that overlap.
void NormalizeSpans(std::vector<TokenSpan>* spans);

}  // namespace eddy::storage
