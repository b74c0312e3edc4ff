// How long a request may wait before it runs, whether for memory, for eviction or for a region.
// docs/reference/limits.md gives these times to users. A plain value.
#pragma once

#include <utility>

#include "base/time.h"

namespace eddy::node {

struct TimeLimit {
  // How long a request without a timeout of its own may wait, given the default deadline.
  static constexpr Duration Patience(Duration deadline) { return 5 * deadline; }
  // Likewise for disk space, or among large writes, of which one can take a second.
  static constexpr Duration LongPatience(Duration deadline) { return 30 * deadline; }

  // `timeout`: the request's own, or zero.
  static TimeLimit Of(MonotonicTime arrival, Duration timeout, Duration deadline_default) {
    const bool has_none = timeout == Duration::zero();
    return {arrival, arrival + (has_none ? deadline_default : timeout), has_none};
  }

  Duration length() const { return until - since; }
  // A write that began later would have so little time that its outcome might stay unknown.
  MonotonicTime LatestWriteStart() const { return since + length() * 3 / 4; }
  // The time before `start` does not count, unless the client has set a timeout.
  void Restart(MonotonicTime start) {
    if (patient && start > since) until += start - std::exchange(since, start);
  }

  MonotonicTime since;
  MonotonicTime until;
  bool patient = false;  // the client has set no timeout, so `until` may be extended
};

}  // namespace eddy::node
