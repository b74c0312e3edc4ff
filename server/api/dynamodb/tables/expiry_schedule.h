// When a node has to look at a table again. It keeps the keys of the items that expire first, as
// far as its memory allows. Of all other items it keeps one time for each partition, at which that
// has to be read. So every item that it was told of is due in one of the two ways when it expires.
// Pure.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "ring/partition.h"

namespace eddy::server {

class ExpirySchedule {
 public:
  struct Item {
    WallTime due_at;
    ring::PartitionId partition;
    bool is_overdue = false;  // it was due before, and is still there
  };

  // All partitions are due at `first_read`.
  explicit ExpirySchedule(WallTime first_read) : first_read_(first_read) {}
  ExpirySchedule(const ExpirySchedule&) = delete;
  ExpirySchedule& operator=(const ExpirySchedule&) = delete;

  void SetBytesMax(size_t bytes);
  // Of two times for one key the earlier counts.
  void Add(std::string_view key, Item item);
  void Remove(std::string_view key);
  bool HasDueItem(WallTime now) const { return !order_.empty() && order_.begin()->first <= now; }
  // The one that is due first. Requires that there is one.
  std::pair<std::string, Item> TakeItem();

  // One that is due and has its flag in `eligible`. Partitions take turns.
  std::optional<ring::PartitionId> DuePartition(WallTime now,
                                                const std::vector<bool>& eligible) const;
  // The caller is about to read the partition and to Add its items. It is due again at `next_read`.
  void BeginRead(ring::PartitionId partition, WallTime next_read);
  // Makes it due at that time, or earlier.
  void ReadBy(ring::PartitionId partition, WallTime at);

 private:
  WallTime& ReadTimeOf(ring::PartitionId partition);

  const WallTime first_read_;
  size_t bytes_max_ = 0;
  size_t bytes_ = 0;
  std::map<std::string, Item, std::less<>> items_;
  std::set<std::pair<WallTime, std::string_view>> order_;  // borrows the keys of items_
  std::vector<WallTime> read_at_;  // by partition; first_read_ for those beyond its end
  size_t next_partition_ = 0;
};

}  // namespace eddy::server
