#include "server/insight/doctor/doctor_limits.h"

#include <cstdint>

#include <fmt/core.h>

namespace eddy::insight {

void ExamineExpiryTimers(Diagnosis* diagnosis) {
  for (const NodeFacts& node : diagnosis->nodes()) {
    const uint64_t dropped = CounterOf(node.view, "expiry_timers_dropped").value_or(0);
    if (dropped == 0) continue;
    diagnosis->Warning(
        fmt::format("{} has had no room for {} of its expiry timers since it started, so their "
                    "keyspace events are late or missing",
                    node.view.member.name, dropped),
        "free disk space if its disk is full; otherwise raise memory_limit, or renew TTLs less "
        "often");
  }
}

}  // namespace eddy::insight
