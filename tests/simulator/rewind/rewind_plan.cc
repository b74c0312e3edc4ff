#include "tests/simulator/rewind/rewind_plan.h"

#include <algorithm>
#include <string>

#include "base/random.h"

namespace eddy::sim {

namespace {

void DrawRewindClients(Random* random, Plan* plan) {
  const uint64_t turn = plan->seed % 4;
  plan->transactions = turn == 1;
  plan->has_ledger = turn == 2;
  if (turn == 3) {
    RedisPlan& redis = plan->redis.emplace();
    redis.database = static_cast<uint32_t>(random->Below(3));
    redis.has_log = redis.linearizable();
    redis.burst_every = std::chrono::milliseconds(150);
    redis.burst_max = 2;
  } else if (turn == 0) {
    TablePlan& tables = plan->tables.emplace();
    tables.deadline = plan->node.deadline_default;
    tables.pause_max = std::chrono::milliseconds(600);
    tables.transactions = true;
    tables.definitions_change = random->Chance(1, 2);
  }
}

}  // namespace

Plan DrawRewindPlan(const PlanOptions& options) {
  using std::chrono::microseconds;
  using std::chrono::milliseconds;
  using std::chrono::seconds;
  Random random(options.seed ^ 0x7265'7769'6e64);
  Plan plan;
  plan.seed = options.seed;
  plan.rewinds = true;
  plan.nodes = std::clamp(options.nodes.value_or(random.Chance(1, 2) ? 3U : 4U), 3U, kNodesMax);
  plan.founders = random.Chance(1, 3) ? std::max(3U, plan.nodes - 1) : plan.nodes;
  plan.partition_bits = plan.node.partition_bits = 2;
  plan.node.anti_entropy_period = seconds(3);
  plan.node.reap_after = milliseconds(random.Between(100, 500));
  plan.node.scrub_period = Duration{};
  plan.node.stand_in_after = milliseconds(100);
  plan.node.chunks.elements = 4;
  plan.node.chunks.deleted_directly_max = 0;
  plan.node.patch_bytes_min = 0;
  plan.buckets = {{std::string(kBucketWithHistory), {}},
                  {std::string(kDroppedBucket), {}},
                  {std::string(kBucketWithoutHistory), {}}};
  plan.network.delay = {microseconds(50), microseconds(random.Between(100, 10'000))};
  plan.network.stall_before_reset = {milliseconds(200), seconds(1)};
  plan.network.reconnect = {milliseconds(20), milliseconds(100)};
  plan.disk.sync = {microseconds(100), microseconds(random.Between(200, 10'000))};
  plan.disk.turn.most = microseconds(50);
  // So that ticks end inside batches.
  if (random.Chance(1, 2)) plan.disk.commit.most = milliseconds(20);
  if (random.Chance(1, 3)) plan.disk.miss_per_1000 = 100;
  plan.disk.fetch = {microseconds(80), milliseconds(2)};
  plan.views.most = milliseconds(1);
  plan.workload.clients = 6;
  plan.workload.keys_per_bucket = 3;
  plan.workload.mix.get = 5;
  plan.workload.mix.get_then_delete = 25;
  plan.workload.large_percent = 5;
  plan.workload.operations_per_second = options.operations_per_second.value_or(25);
  plan.workload.deadline = {milliseconds(300), seconds(1)};
  plan.settings_change = random.Chance(1, 4);
  if (random.Chance(3, 4)) plan.clock_skew_max = milliseconds(random.Between(1, 4'000));
  plan.faults.lasts = {milliseconds(20), milliseconds(random.Between(200, 1'500))};
  for (const Fault fault :
       {Fault::kPowerLoss, Fault::kKill, Fault::kCleanStop, Fault::kPause, Fault::kSplit,
        Fault::kOneWay, Fault::kClog, Fault::kIoError, Fault::kDiskFull, Fault::kClockJump}) {
    const auto kind = static_cast<size_t>(fault);
    if (random.Chance(1, 3) && !options.without[kind]) plan.faults.every[kind] = seconds(3);
  }
  DrawRewindClients(&random, &plan);
  return plan;
}

}  // namespace eddy::sim
