// Finds the pending entries of some ranges in the records of a stream, which hold them in the order
// of their deliveries. It sorts only those that lie between the ranges' ends. Pure, and internal to
// model/types/.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string_view>
#include <vector>

#include "model/record/record.h"
#include "model/types/structures/stream_id.h"

namespace eddy::types {

// Borrows the ranges and the records.
class PendingSearch {
 public:
  struct Found {
    StreamId id;
    const lattice::Sibling* sibling = nullptr;
    size_t record = 0;  // as given to Add
  };

  explicit PendingSearch(const std::set<PendingRange>& ranges);

  void Add(const lattice::Record& record, size_t number);
  // How many siblings Find has to sort.
  size_t candidates() const;
  // Of each range at least its count, if there are so many. Ranges that overlap repeat siblings.
  std::vector<Found> Find();

 private:
  struct Group {
    StreamId first = kStreamIdMax;  // of all its ranges
    StreamId last;
    std::vector<Found> candidates;
  };

  const std::set<PendingRange>& ranges_;
  std::map<std::string_view, Group> groups_;
};

}  // namespace eddy::types
