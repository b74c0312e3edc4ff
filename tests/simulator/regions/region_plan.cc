#include "tests/simulator/regions/region_plan.h"

#include <chrono>
#include <vector>

#include <fmt/core.h>

#include "base/random.h"
#include "tests/simulator/checkers/register_judge.h"
#include "tests/simulator/regions/region_schedules.h"
#include "tests/simulator/tables/table_plan.h"

namespace eddy::sim {

namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;
using Change = RegionPlan::Change;

void DrawRegions(Random* random, Plan* plan) {
  RegionPlan& regions = plan->regions.emplace();
  regions.one_way = milliseconds(random->Between(30, 150));
  if (random->Chance(1, 2)) regions.change = static_cast<Change>(random->Between(1, 4));
  regions.count = random->Chance(1, 3) ? 3 : 2;
  regions.has_arbiter =
      regions.count == 2 && regions.change != Change::kAdd && random->Chance(1, 3);
  for (uint32_t region = 0; region < regions.count; ++region) {
    plan->founders = static_cast<uint32_t>(regions.region_of.size());
    regions.region_of.insert(regions.region_of.end(), random->Between(3, 4), region);
  }
  if (regions.has_arbiter) regions.region_of.push_back(regions.count);
  plan->nodes = static_cast<uint32_t>(regions.region_of.size());
  if (regions.change != Change::kAdd) plan->founders = plan->nodes;
  plan->joining = Plan::Joining::kWaiting;
  plan->replicas_change = regions.change == Change::kMoveBucket;
}

std::vector<BucketPlan> DrawRegionBuckets(const RegionPlan& regions, Random* random) {
  const auto bucket = [](std::string_view name, node::BucketProperties properties) {
    return BucketPlan{.name = std::string(name), .properties = std::move(properties)};
  };
  node::RegionShares voters;
  const bool stay = regions.change == Change::kNone || regions.change == Change::kMoveBucket;
  if (stay && random->Chance(2, 3)) {
    for (uint32_t region = 0; region < regions.count; ++region) {
      voters.push_back({RegionName(region), static_cast<uint8_t>(random->Between(1, 2))});
    }
  }
  std::vector<BucketPlan> buckets = {
      bucket(kEverywhereBucket, {}), bucket(kResidentBucket, {.regions = {{RegionName(0)}}}),
      bucket(kHomeBucket, {.home = std::string(ring::kDefaultRegion)}),
      bucket(kRegisterBucket,
             {.consistency = node::Consistency::kLinearizable, .regions = voters})};
  if (stay || regions.count > 2) buckets.push_back(bucket(kTwoRegionsBucket, {.w_regions = 2}));
  if (regions.change == Change::kMoveBucket) {
    buckets.push_back(bucket(kMovingBucket, {.regions = {{RegionName(0)}}}));
  }
  return buckets;
}

// A third of the runs have faults only between the regions, which clients must not notice.
void DrawRegionFaults(Random* random, const PlanOptions& options, Plan* plan) {
  using enum Fault;
  FaultPlan& faults = plan->faults;
  const bool nodes_fail = random->Chance(2, 3);
  for (const Fault fault : {kZone, kPowerLoss, kKill, kCleanStop, kPause, kSplit, kOneWay, kClog,
                            kReset, kSlowDisk, kIoError, kDiskFull, kSlowNode}) {
    const bool drawn = fault == kZone ? random->Chance(3, 4) : random->Chance(1, 3) && nodes_fail;
    const Duration every = milliseconds(random->Between(500, 8'000));
    if (!drawn || options.without[static_cast<size_t>(fault)]) continue;
    faults.every[static_cast<size_t>(fault)] = every;
    plan->regions->nodes_fail |= fault != kZone;
  }
  faults.lasts = {milliseconds(random->Between(5, 300)), milliseconds(random->Between(300, 8'000))};
}

void DrawQueues(Random* random, Plan* plan) {
  RegionPlan& regions = *plan->regions;
  regions.has_queues = true;
  const uint64_t kind = random->Below(8);
  regions.is_calm = kind < 2 && regions.change != Change::kLose;
  regions.strands_writes = kind == 2;
  if (regions.is_calm || regions.strands_writes) {
    plan->faults.every = {};
    regions.nodes_fail = regions.strands_writes;
  }
  if (regions.change == Change::kNone) {
    regions.moves_homes = regions.is_calm || random->Chance(1, 3);
    regions.closes_bucket = !regions.moves_homes && random->Chance(1, 3);
    plan->replicas_change = regions.moves_homes || regions.closes_bucket;
  }
  // As on a thin link, so that a home has writes to send when it stops.
  if (regions.is_calm && regions.moves_homes && random->Chance(2, 3))
    plan->node.parcel_bytes_max = random->Between(1'024, 2'500);
  regions.renews_keys = plan->clock_skew_max == Duration{} && regions.change != Change::kLose;
  regions.returns =
      (regions.change == Change::kLose || regions.change == Change::kNone) && random->Chance(1, 4);
  if (regions.nodes_fail && !regions.strands_writes && random->Chance(1, 3)) {
    plan->faults.every[static_cast<size_t>(Fault::kClockJump)] =
        milliseconds(random->Between(500, 8'000));
  }

  node::BucketProperties queue;
  if (regions.change == Change::kDrain && random->Chance(2, 3))
    queue.home = RegionName(regions.count - 1);
  node::BucketProperties vote = queue;
  vote.failover = node::Failover::kVote;
  if (regions.change == Change::kMoveBucket) queue.regions = {{RegionName(0)}};
  plan->buckets.push_back({.name = std::string(kQueueBucket), .properties = queue});
  plan->buckets.push_back({.name = std::string(kVoteBucket), .properties = vote});
}

Plan PlanOfSchedule(const PlanOptions& options, Random* random) {
  Plan plan;
  plan.seed = options.seed;
  SetRegionsOfSchedule(options.schedule, &plan);
  plan.joining = Plan::Joining::kWaiting;
  plan.buckets = DrawRegionBuckets(*plan.regions, random);
  if (plan.regions->has_queues) {
    plan.buckets.push_back(
        {.name = std::string(kVoteBucket), .properties = {.failover = node::Failover::kVote}});
  }
  plan.partition_bits = plan.node.partition_bits = 3;
  plan.node.reap_after = seconds(1);
  plan.node.anti_entropy_period = seconds(0);
  plan.network = {.delay = {microseconds(50), microseconds(500)},
                  .stall_before_reset = {milliseconds(500), seconds(1)},
                  .reconnect = {milliseconds(20), milliseconds(50)}};
  plan.disk.sync = {microseconds(100), milliseconds(1)};
  plan.workload.operations_per_second =
      options.operations_per_second.value_or(plan.regions->has_queues ? 10U : 100U);
  return plan;
}

}  // namespace

std::string RegionName(uint32_t region) {
  return region == 0 ? std::string() : fmt::format("r{}", region);
}

Plan DrawRegionPlan(const PlanOptions& options) {
  Random random(options.seed ^ 0x7265'6769'6f6e);
  if (!options.schedule.empty()) return PlanOfSchedule(options, &random);
  Plan plan;
  plan.seed = options.seed;
  DrawRegions(&random, &plan);
  plan.regions->restarts_behind_cut = options.restarts_behind_cut;
  // A lost region takes acknowledged writes and entries with it.
  if (options.tables && plan.regions->change == Change::kLose)
    plan.regions->change = Change::kDrain;
  plan.buckets = DrawRegionBuckets(*plan.regions, &random);
  plan.partition_bits = plan.node.partition_bits = static_cast<unsigned>(random.Between(2, 4));
  plan.node.chunks.elements = 4;
  plan.node.patch_bytes_min = 0;
  plan.node.reap_after = milliseconds(random.Between(100, 2'000));
  // Anti-entropy would hide the faults of the outbox.
  plan.node.anti_entropy_period = random.Chance(1, 2) ? seconds(random.Between(2, 10)) : seconds(0);
  if (random.Chance(1, 4)) plan.node.outbox_bytes_max = random.Between(2'000, 10'000);
  plan.network = {.delay = {microseconds(50), microseconds(random.Between(100, 1'000))},
                  .stall_before_reset = {milliseconds(random.Between(200, 2'000)), seconds(4)},
                  .reconnect = {milliseconds(20), milliseconds(random.Between(50, 500))},
                  .datagrams_lost_per_10000 = static_cast<uint32_t>(random.Below(300))};
  plan.disk.sync = {microseconds(100), microseconds(random.Between(200, 4'000))};
  plan.disk.turn.most = microseconds(random.Below(50));
  plan.disk.fetch = {microseconds(80), milliseconds(2)};
  if (random.Chance(1, 3)) plan.disk.miss_per_1000 = static_cast<uint32_t>(random.Below(300));
  if (random.Chance(1, 3)) plan.disk.page_rows_max = static_cast<uint32_t>(random.Between(16, 64));
  plan.views.most = microseconds(random.Between(1, 5'000));
  plan.workload.operations_per_second = options.operations_per_second.value_or(60);
  plan.clock_skew_max = milliseconds(random.Chance(1, 2) ? random.Below(60'000) : 0);
  plan.codec = random.Chance(1, 4);
  DrawRegionFaults(&random, options, &plan);
  plan.transactions = random.Chance(1, 3);
  if (options.tables) {
    AddTables(options, &plan);
  } else {
    DrawQueues(&random, &plan);
  }
  plan.has_admin = plan.regions->change != Change::kNone;
  return plan;
}

}  // namespace eddy::sim
