#include "tests/simulator/operator/operator_world.h"

#include <chrono>

#include "tests/simulator/operator/careless_operator.h"
#include "tests/simulator/operator/drawn_states.h"
#include "tests/simulator/operator/thin_reads.h"
#include "tests/simulator/operator/thin_writes.h"

namespace eddy::sim {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Enough for five losses in a row, each of which leaves a majority.
constexpr uint32_t kFoundersOfLargeRing = 8;

// The last node is a spare that waits to be admitted.
Plan DrawOperatorPlan(const PlanOptions& options) {
  const uint64_t seed = options.seed;
  const bool is_aimed = options.aim != Aim::kNone;
  Random random(seed ^ 0x6f706572);
  Plan plan;
  plan.seed = seed;
  plan.has_admin = plan.has_operator = plan.replicas_change = true;
  plan.founders = random.Chance(1, 2) ? 3 : static_cast<uint32_t>(random.Between(4, 5));
  // Smaller rings seldom have a write on a fallback node.
  if (options.aim == Aim::kThinWrites && random.Chance(1, 2)) plan.founders = 5;
  if (random.Chance(is_aimed ? 3 : 1, 6)) {
    plan.founders = 5;
    plan.regions = RegionPlan{.region_of = {0, 0, 0, 1, 1, 0}};
  }
  if (!plan.regions && !is_aimed && seed % 8 == 0) plan.founders = kFoundersOfLargeRing;
  plan.nodes = plan.founders + 1;
  plan.joining = Plan::Joining::kWaiting;
  plan.zones = random.Chance(1, 2) ? 1 : 3;
  plan.node.partition_bits = plan.partition_bits = 2;
  plan.node.tree_age_max = Duration{};
  // Otherwise the tombstones stay, and must survive the moves like values.
  plan.node.reap_after =
      random.Chance(1, 2) ? milliseconds(random.Between(200, 2'000)) : Duration{};
  // It would soon spread the writes.
  if (options.aim == Aim::kThinReads) plan.node.anti_entropy_period = Duration{};
  plan.network.delay = {std::chrono::microseconds(100), milliseconds(2)};
  plan.network.stall_before_reset = {seconds(1), seconds(2)};
  plan.network.reconnect = {milliseconds(100), milliseconds(500)};
  plan.disk.sync = {milliseconds(1), milliseconds(3)};
  return plan;
}

}  // namespace

Report RunOperatorWorld(const RunOptions& options) {
  constexpr int kIncidents = 4;
  CarelessOperator person(DrawOperatorPlan(options.plan), options);
  OperatedCluster& cluster = person.cluster();
  person.Begin();
  switch (options.plan.aim) {
    case Aim::kNone:
      if (cluster.plan().founders == kFoundersOfLargeRing) person.LoseNodesDuringTransfers();
      for (int i = 0; i < kIncidents && person.CanAct(); ++i) person.RunIncident();
      break;
    case Aim::kThinWrites:
      // The recovery is most of a run's cost, and only a write that may be lost needs it.
      if (!LoseThinWrite(&person)) return cluster.TakeReport();
      break;
    case Aim::kThinReads:
      ReadDuringMoves(&person);
      return cluster.TakeReport();
    case Aim::kDrawnStates:
      OrderAndDrawStates(&person);
      break;
  }
  if (!cluster.is_broken()) person.Recover();
  return cluster.TakeReport();
}

}  // namespace eddy::sim
