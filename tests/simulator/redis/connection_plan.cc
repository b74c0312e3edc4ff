#include "tests/simulator/redis/connection_plan.h"

#include <array>
#include <string_view>

#include "base/random.h"

namespace eddy::sim {

Plan DrawConnectionPlan(PlanOptions options) {
  static constexpr auto kFaultsOfConnections = std::to_array<std::string_view>(
      {"split", "split", "split", "one-way", "reset", "clog", "kill", "kill", "power-loss", "pause",
       "clean-stop", "slow-node", kFocusOverload});
  Random random(options.seed ^ 0x636f6e6e);
  const std::string_view focus = kFaultsOfConnections[random.Below(kFaultsOfConnections.size())];
  if (options.focus.empty()) options.focus = focus;
  options.nodes = options.nodes.value_or(random.Chance(1, 8) ? 4 : 3);
  options.operations_per_second = 1;
  options.connections = false;
  options.log = true;
  // A node that has never had a message dates its first gap by the sender's clock.
  options.without[static_cast<size_t>(Fault::kClockJump)] = true;
  Plan plan = DrawPlan(options);
  plan.clock_skew_max = {};
  plan.connections = true;
  plan.partition_bits = plan.node.partition_bits = 1;
  plan.node.anti_entropy_period = plan.node.scrub_period = plan.node.reap_after = Duration{};
  plan.node.lease_wait = std::chrono::milliseconds(100);
  plan.views.most = std::chrono::milliseconds(1);
  plan.redis->cache.reset();
  plan.redis->burst_every = std::chrono::milliseconds(500);
  plan.redis->burst_max = 4;
  if (plan.focus == "split" && random.Chance(1, 3)) {
    plan.faults.lasts = {kConnectionsLength, kConnectionsLength};
  }
  return plan;
}

}  // namespace eddy::sim
