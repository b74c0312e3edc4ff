#include "tests/simulator/tables/table_plan.h"

#include <algorithm>
#include <array>
#include <chrono>

#include <fmt/core.h>

#include "base/random.h"
#include "tests/simulator/checkers/register_judge.h"
#include "tests/simulator/regions/region_plan.h"

namespace eddy::sim {

static void DrawTables(const PlanOptions& options, Plan* plan) {
  using std::chrono::milliseconds;
  Random random(options.seed ^ 0x7461'626c'6573);
  TablePlan& tables = plan->tables.emplace();
  if (plan->regions || plan->registers) tables.parent = kRegisterBucket;
  if (plan->regions) {
    tables.global_parent = kEverywhereBucket;
  } else if (random.Chance(1, 4)) {
    tables.global_parent = plan->buckets.front().name;
  }
  // A short one makes pages end early, and cleaners race with writers. The backfill of a global
  // table relies on the true one.
  tables.deadline = plan->node.deadline_default;
  if (!tables.global_parent && random.Chance(1, 3)) {
    tables.deadline = milliseconds(random.Between(2, 100));
  }
  tables.pause_max = milliseconds(random.Between(100, 400));
  tables.background_percent = random.Chance(1, 2) ? 100 : 20;
  tables.transactions = random.Chance(2, 3);
  tables.log = random.Chance(1, 2);
  tables.definitions_change = random.Chance(2, 3);
  // Over the long links between regions, tiny pages would take minutes.
  constexpr std::array<uint32_t, 6> kRows = {2, 2, 3, 8, 16, 1'024};
  plan->node.range_rows_max = kRows[random.Between(plan->regions ? 4 : 0, kRows.size() - 1)];

  const auto allows = [&](Fault fault) { return !options.without[static_cast<size_t>(fault)]; };
  tables.requests_fail = random.Chance(1, 2) && allows(Fault::kSlowDisk);
  tables.blackouts = random.Chance(1, 4) && allows(Fault::kPowerLoss) && !plan->regions;
  plan->workload.operations_per_second = options.operations_per_second.value_or(5);
  if (plan->regions) return;
  plan->partition_bits = plan->node.partition_bits = std::min(plan->partition_bits, 3U);
  // An entry that only one replica has cannot be found otherwise.
  if (plan->node.anti_entropy_period == Duration{}) {
    plan->node.anti_entropy_period = std::chrono::seconds(random.Between(5, 20));
  }
  plan->faults.every[static_cast<size_t>(Fault::kRot)].reset();
  // A majority survives the loss of one disk, but a global table may show what only that one has.
  plan->faults.wipes_max = 1;
  if (tables.global_parent || options.seed % 2 == 1) {
    plan->faults.every[static_cast<size_t>(Fault::kWipe)].reset();
  }
  plan->limp = Limp::kNone;
  plan->edits = plan->claims = plan->sessions = plan->transactions = false;
  plan->redis.reset();
  if (options.seed % 2 == 0) return;
  tables.stores_stall = tables.requests_fail = allows(Fault::kSlowDisk);
  // Slow syncs on a fast network let a page return before a row that it lists is on any disk.
  if (random.Chance(1, 3)) {
    tables.blackouts = allows(Fault::kPowerLoss);
    plan->network.delay = {std::chrono::microseconds(50), std::chrono::microseconds(500)};
    plan->disk.sync = {milliseconds(5), milliseconds(20)};
  }
}

static void DrawStreams(const PlanOptions& options, Plan* plan) {
  Random random(options.seed ^ 0x73'7472'6561'6d73);
  TablePlan& tables = *plan->tables;
  StreamPlan& streams = tables.streams.emplace();
  streams.switches = random.Chance(1, 2);
  streams.begins_enabled = !streams.switches || random.Chance(1, 2);
  if (random.Chance(1, 4)) streams.retention = std::chrono::seconds(random.Between(2, 6));
  // Other seeds test these, and they take time.
  tables.log = false;
  tables.global_parent.reset();
  plan->workload.operations_per_second = options.operations_per_second.value_or(1);
}

void AddTables(const PlanOptions& options, Plan* plan) {
  DrawTables(options, plan);
  if (options.streams) DrawStreams(options, plan);
  if (!options.rows) return;
  plan->tables->has_rows = true;
  // A real node has room for 65,536 operations. One look-up needs up to 32 at a time, so a smaller
  // limit refuses it for ever. This one still refuses look-ups that overlap.
  plan->node.operations_max = std::max<size_t>(plan->node.operations_max, 40);
  // An eventually consistent bucket may show an old state after these.
  for (const Fault fault : {Fault::kWipe, Fault::kRollback})
    plan->faults.every[static_cast<size_t>(fault)].reset();
}

static std::string DescribeStreams(const StreamPlan& streams) {
  return fmt::format("streams: kept for {} s{}{}\n", streams.retention.count(),
                     streams.begins_enabled ? "" : ", off at first",
                     streams.switches ? ", switched on and off" : "");
}

std::string DescribeTables(const Plan& plan) {
  const TablePlan& tables = *plan.tables;
  return fmt::format("tables: lists of {} rows, a deadline of {} ms{}{}{}{}{}{}{}\n",
                     plan.node.range_rows_max, tables.deadline.count() / 1'000,
                     tables.transactions ? ", transactions" : "", tables.log ? ", a log" : "",
                     tables.global_parent ? ", a global table" : "",
                     tables.definitions_change ? ", definitions change" : "",
                     tables.requests_fail ? ", requests fail" : "",
                     tables.stores_stall ? ", stores stall" : "",
                     tables.blackouts ? ", blackouts" : "") +
         (tables.streams ? DescribeStreams(*tables.streams) : "");
}

}  // namespace eddy::sim
