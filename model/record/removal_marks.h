// Where one disk stands in the numbered rounds that remove tombstones. A node stores these marks
// and tells them to the other members (node/tombstones/removal_rounds.h). A plain value.
#pragma once

#include <cstdint>

namespace eddy {

struct RemovalMarks {
  uint64_t member_since = 0;  // the node has been a member from this layout on; 0: not yet
  uint64_t confirmed = 0;     // the last round that it has agreed to
  // The last round that all members of this layout are known to have confirmed.
  uint64_t completed = 0;
  uint64_t completed_layout = 0;

  // Whether this disk is older than a round that its node has confirmed, as `other` shows.
  bool IsBehind(const RemovalMarks& other) const {
    return confirmed < other.completed && member_since <= other.completed_layout;
  }

  friend bool operator==(const RemovalMarks&, const RemovalMarks&) = default;
};

}  // namespace eddy
