#include "tests/simulator/regions/region_schedules.h"

#include <chrono>
#include <vector>

namespace eddy::sim {

namespace {

struct ScheduledCut {
  uint64_t begins;
  uint64_t ends;
  std::vector<uint8_t> side;
  std::vector<uint8_t> other_side;
};

std::vector<ScheduledCut> CutsOfSchedule(std::string_view schedule) {
  if (schedule == "dropped-hints") {
    // n3 and n4 acknowledge writes alone. Then n4 catches up with the first region, and only after
    // that meets the replicas for which it has hints.
    return {{2, 19, {3}, {0, 1, 2, 5, 6}},
            {2, 10, {4}, {0, 1, 2}},
            {9, 19, {3}, {4}},
            {2, 16, {4}, {5, 6}}};
  }
  // n5 loses n3 first, so that a restart of n3 does not interrupt the first region's lease.
  return {{3, 19, {3}, {5}}, {6, 19, {0, 1, 2}, {4, 5, 6, 7, 8}}, {6, 19, {3}, {6, 7, 8}}};
}

}  // namespace

void SetRegionsOfSchedule(std::string_view schedule, Plan* plan) {
  RegionPlan& regions = plan->regions.emplace();
  regions.one_way = std::chrono::milliseconds(100);
  regions.nodes_fail = true;
  if (schedule == "dropped-hints") {
    regions.region_of = {0, 0, 0, 1, 1, 1, 1};
    plan->node.outbox_bytes_max = 1'000;
  } else {
    regions.region_of = {0, 0, 0, 1, 1, 1, 2, 2, 2};
    regions.has_queues = true;
  }
  regions.count = regions.region_of.back() + 1;
  plan->founders = plan->nodes = static_cast<uint32_t>(regions.region_of.size());
}

void FollowSchedule(std::string_view schedule, uint64_t second, FaultTarget* target) {
  if (schedule == "bridge-restart") {
    if (second == 3) target->TakeDown(NodeIndex{3}, Fault::kKill);
    if (second == 4) target->BringUp(NodeIndex{3});
  }
  for (const ScheduledCut& cut : CutsOfSchedule(schedule)) {
    if (second != cut.begins && second != cut.ends) continue;
    const auto change = second == cut.begins ? &Network::Cut : &Network::Mend;
    for (const uint8_t one : cut.side) {
      for (const uint8_t other : cut.other_side) {
        (target->network().*change)(NodeIndex{one}, NodeIndex{other});
        (target->network().*change)(NodeIndex{other}, NodeIndex{one});
      }
    }
  }
}

}  // namespace eddy::sim
