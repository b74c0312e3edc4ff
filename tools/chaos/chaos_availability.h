// Checks the availability in a chaos run. A pure function. In each ChaosWindow:
//
//   Clients are served.   Of each workload's probes at healthy nodes, at most one fails or takes
//                         over a second, and each such node serves at least one.
//   Elections stop.       The logs begin at most four elections, which a handover can need.
//
// In a partition only the first applies, to the workloads that need no majority, on both sides.
//
// A failed check is no violation if the machine was overloaded: a probe of the baseline failed or
// took a quarter of that second, or the processors were saturated in the baseline or the window.
#pragma once

#include "tools/chaos/chaos_history.h"
#include "tools/chaos/chaos_judge.h"

namespace eddy::tools {

// Adds to `violations` or `unjudged`, and sets the availability in `loads`.
void CheckAvailability(const ChaosHistory& history, ChaosVerdict* verdict);

}  // namespace eddy::tools
