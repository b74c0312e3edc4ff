// Fixed sequences of faults that random ones rarely produce (`eddy-sim --schedule`). The seed still
// draws the delays and the requests, and all invariants of regions apply.
//
//   bridge          the home region keeps its lease through one node of another region, which
//                   reaches only one of its two neighbours
//   bridge-restart  likewise, and the other neighbour has seen that node's process end
//   dropped-hints   a fallback node has the only reachable copy of writes whose notes it dropped
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "tests/simulator/faults.h"
#include "tests/simulator/plan.h"

namespace eddy::sim {

inline constexpr auto kRegionSchedules =
    std::to_array<std::string_view>({"bridge", "bridge-restart", "dropped-hints"});

// Gives the plan the schedule's regions.
void SetRegionsOfSchedule(std::string_view schedule, Plan* plan);

// Call it once for each second of the run. All faults have ended after 20 seconds.
void FollowSchedule(std::string_view schedule, uint64_t second, FaultTarget* target);

}  // namespace eddy::sim
