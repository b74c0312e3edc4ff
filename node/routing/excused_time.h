// The time that does not count towards the deadlines of requests without a timeout:
//
//   - This node or another member runs a script. Requests wait for it, as on a Redis server.
//   - Writes wait for a slow disk (Leadership::AwaitsDisks).
//   - Heavy load begins (Node::NoteLoad).
//
// These delays end by themselves. A write that gave up meanwhile would take effect later, and
// nobody would get its reply, such as the job that it has popped. A plain value.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <vector>

#include "base/time.h"

namespace eddy::node {

class ExcusedTime {
 public:
  // Even if the delay never ends, a request that gets no answer must end.
  static constexpr Duration kExtensionMax = std::chrono::minutes(3);

  // A deadline that has passed, however it is extended.
  static MonotonicTime SurelyPast(MonotonicTime now) { return now - kExtensionMax; }

  // Periods may overlap, and may end in the future. None may lie wholly before an earlier one.
  void Note(MonotonicTime since, MonotonicTime until) {
    for (; !periods_.empty() && periods_.back().until >= since; periods_.pop_back()) {
      since = std::min(since, periods_.back().since);
      until = std::max(until, periods_.back().until);
    }
    if (periods_.size() == kPeriodsMax) periods_.erase(periods_.begin());
    periods_.push_back({since, until});
  }

  // The deadline, plus the excused time from its last `window` on. A deadline that has passed
  // before a period began stays as it is.
  MonotonicTime Extend(MonotonicTime deadline, Duration window) const {
    if (periods_.empty() || periods_.back().until + window <= deadline) return deadline;
    Duration extension{};
    for (const Period& period : periods_) {
      if (period.since >= deadline + extension) break;
      extension += std::max(period.until - std::max(period.since, deadline - window), Duration{});
    }
    return deadline + std::min(extension, kExtensionMax);
  }

 private:
  static constexpr size_t kPeriodsMax = 32;

  struct Period {
    MonotonicTime since;
    MonotonicTime until;
  };

  std::vector<Period> periods_;  // disjoint and ascending
};

}  // namespace eddy::node
