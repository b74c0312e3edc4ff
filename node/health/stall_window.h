// The stalls of one link, disk or event loop that have ended within the last ten seconds. Stalls do
// not overlap and have a least length, which bounds their number. A plain value.
#pragma once

#include <chrono>
#include <cstddef>
#include <vector>

#include "base/time.h"

namespace eddy::node {

class StallWindow {
 public:
  static constexpr Duration kLength = std::chrono::seconds(10);

  void Add(MonotonicTime ended_at, Duration length) { stalls_.push_back({ended_at, length}); }
  // Call it before the figures are read.
  void Expire(MonotonicTime now);
  void ForgetSince(MonotonicTime since);

  size_t count() const { return stalls_.size(); }
  Duration Total() const;
  // The time lost to a fault that lasts: zero unless stalls have recurred for some seconds, and
  // still do. The longest are left out, so that an outage or two count for nothing.
  Duration Recurring(MonotonicTime now) const;

 private:
  struct Stall {
    MonotonicTime ended_at;
    Duration length;
  };

  std::vector<Stall> stalls_;  // oldest first
};

}  // namespace eddy::node
