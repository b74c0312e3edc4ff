// Every promise is kept in some hundred worlds. `./dev sim` runs thousands.

#include <cstdlib>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "tests/simulator/availability/availability_plan.h"
#include "tests/simulator/checkers/rule_tally.h"
#include "tests/simulator/cluster.h"
#include "tests/simulator/redis/connection_plan.h"
#include "tests/simulator/tables/table_plan.h"

namespace eddy::sim {
namespace {

Report RunSeed(uint64_t seed, std::optional<uint32_t> nodes = std::nullopt) {
  RunOptions options;
  options.plan.seed = seed;
  options.plan.nodes = nodes;
  return RunWorld(options);
}

// The long tier runs whole sweeps, and the deep tier three of every ten seeds. CI runs
// TenSeeds.
bool IsLong() { return std::getenv("EDDY_LONG") != nullptr; }
bool IsSwept(uint64_t run) { return IsLong() || run % 10 == 1 || run % 10 == 6 || run % 10 == 8; }
// The part of a whole sweep's count that this tier must reach.
uint64_t Share(uint64_t count) { return IsLong() ? count : count * 3 / 10; }

std::vector<uint64_t> Sweep(uint64_t first, uint64_t last) {
  std::vector<uint64_t> runs;
  for (uint64_t run = first; run <= last; ++run) {
    if (IsSwept(run)) runs.push_back(run);
  }
  return runs;
}

void ExpectDataRulesChecked(const std::map<std::string, uint64_t>& counters) {
  // The share of fewer runs says nothing.
  constexpr uint64_t kRunsMin = 10;
  const std::vector<RuleShare> shares = RuleSharesOf(counters);
  EXPECT_FALSE(shares.empty());
  for (const RuleShare& share : shares) {
    EXPECT_FALSE(share.runs >= kRunsMin && share.IsTooLow())
        << share.rule << ": checked in " << share.checked_runs << " of " << share.runs << " runs";
  }
}

TEST(TenSeeds, OfEachModeKeepEveryPromise) {
  for (const std::string_view mode : {"", "--linearizable", "--log", "--regions", "--tables",
                                      "--streams", "--admission", "--operator"}) {
    // The sweeps below do not repeat these.
    for (uint64_t seed = 401; seed <= 410; ++seed) {
      RunOptions options;
      options.plan.seed = seed;
      options.plan.linearizable = mode == "--linearizable";
      options.plan.log = mode == "--log";
      options.plan.regions = mode == "--regions";
      options.plan.streams = mode == "--streams";
      options.plan.tables = mode == "--tables" || options.plan.streams;
      if (options.plan.streams) options.length = kStreamsLength;
      options.plan.admission = mode == "--admission";
      options.plan.has_operator = mode == "--operator";
      EXPECT_EQ(RunWorld(options).violation, "") << "eddy-sim --seed " << seed << " " << mode;
    }
  }
}

TEST(TenSeeds, OfEachAimKeepEveryPromise) {
  std::map<std::string, uint64_t> counters;
  RunOptions options;
  options.plan.has_operator = true;
  for (const auto& [aim, flag] :
       {std::pair(Aim::kThinWrites, "--thin-writes"), std::pair(Aim::kThinReads, "--thin-reads"),
        std::pair(Aim::kDrawnStates, "--drawn-states")}) {
    options.plan.aim = aim;
    for (options.plan.seed = 1; options.plan.seed <= 10; ++options.plan.seed) {
      const Report report = RunWorld(options);
      EXPECT_EQ(report.violation, "") << "eddy-sim " << flag << " --seed " << options.plan.seed;
      for (const auto& [name, value] : report.counters) counters[name] += value;
    }
  }
  EXPECT_GT(counters["losses_considered"], 10U);
  EXPECT_GT(counters["verdicts_checked"], 10U);
}

void ExpectConnectionsInOrder(uint64_t first_seed, uint64_t last_seed) {
  RunOptions options;
  options.plan.connections = true;
  options.length = kConnectionsLength;
  std::map<std::string, uint64_t> counters;
  for (options.plan.seed = first_seed; options.plan.seed <= last_seed; ++options.plan.seed) {
    const Report report = RunWorld(options);
    ASSERT_EQ(report.violation, "") << "eddy-sim --connections --seed " << options.plan.seed;
    for (const auto& [name, value] : report.counters) counters[name] += value;
  }
  EXPECT_GT(counters["redis_refused"], 0U);
  EXPECT_GT(counters["redis_done"], counters["redis_refused"]);
}

TEST(TenSeeds, KeepConnectionsInOrder) { ExpectConnectionsInOrder(1, 10); }
TEST(LogSeeds, KeepConnectionsInOrder) { ExpectConnectionsInOrder(11, 300); }

TEST(Seeds, KeepEveryPromise) {
  Report sum;
  for (const uint64_t seed : Sweep(1, 400)) {
    const Report report = RunSeed(seed);
    ASSERT_EQ(report.violation, "") << "eddy-sim --seed " << seed << " --trace";
    sum.done += report.done;
    sum.unknown += report.unknown;
    for (size_t kind = 0; kind < kFaults; ++kind) sum.faults[kind] += report.faults[kind];
    for (const auto& [name, value] : report.counters) sum.counters[name] += value;
  }
  ExpectDataRulesChecked(sum.counters);
  // Worlds in which nothing happens keep every promise, too.
  EXPECT_GT(sum.done, Share(100'000));
  EXPECT_GT(sum.unknown, Share(1'000));
  for (size_t kind = 0; kind < kFaults; ++kind)
    EXPECT_GT(sum.faults[kind], Share(20)) << kFaultNames[kind];
  for (const char* name :
       {"forwards", "read_repairs", "hedges", "retries_recognised", "reads_diverged",
        "store_errors", "histories_begun", "late_replies", "digest_reads", "patches_sent",
        "patches_refused", "redis_done", "redis_refused", "redis_unknown"}) {
    EXPECT_GT(sum.counters[name], 0u) << name;
  }
}

TEST(ChosenSeeds, KeepEveryPromiseWithSeveralCoresAndWithKeysThatComeAndGo) {
  size_t worlds = 0;
  for (uint64_t seed = 401; worlds < 100; ++seed) {
    const Plan plan = DrawPlan({.seed = seed, .nodes = {}, .operations_per_second = {}});
    if (plan.machine_of.empty() && !plan.claims) continue;
    if (!IsSwept(++worlds)) continue;
    ASSERT_EQ(RunSeed(seed).violation, "") << "eddy-sim --seed " << seed << " --trace";
  }
}

TEST(ChosenSeeds, KeepEveryPromiseWithACarelessOperator) {
  std::map<std::string, uint64_t> sum;
  for (const uint64_t seed : Sweep(1, 300)) {
    RunOptions options;
    options.plan.seed = seed;
    options.plan.has_operator = true;
    const Report report = RunWorld(options);
    ASSERT_EQ(report.violation, "") << "eddy-sim --operator --seed " << seed << " --trace";
    for (const auto& [name, value] : report.counters) sum[name] += value;
  }
  ExpectDataRulesChecked(sum);
  for (const char* name :
       {"changes_that_waited", "cancellations", "verdicts_checked", "advice_followed",
        "writes_marked_lost", "orders_accepted", "series_of_losses"}) {
    EXPECT_GT(sum[name], 0U) << name;
  }
}

TEST(ChosenSeeds, KeepEveryPromiseWithACache) {
  size_t worlds = 0;
  uint64_t evicted = 0;
  for (uint64_t seed = 401; worlds < 30; ++seed) {
    const Plan plan = DrawPlan({.seed = seed, .nodes = {}, .operations_per_second = {}});
    if (!plan.redis || !plan.redis->cache) continue;
    if (!IsSwept(++worlds)) continue;
    Report report = RunSeed(seed);
    ASSERT_EQ(report.violation, "") << "eddy-sim --seed " << seed << " --trace";
    evicted += report.counters["keys_evicted"];
  }
  EXPECT_GT(evicted, Share(100));
}

TEST(ChosenSeeds, KeepEveryPromiseWithAWrongClockOrAFrozenNode) {
  for (const std::string_view focus : {kFocusWrongClock, kFocusFreeze}) {
    for (const uint64_t seed : Sweep(1, 15)) {
      RunOptions options;
      options.plan.seed = seed;
      options.plan.focus = focus;
      ASSERT_EQ(RunWorld(options).violation, "")
          << "eddy-sim --focus " << focus << " --seed " << seed;
    }
  }
}

TEST(ChosenSeeds, KeepEveryPromiseAcrossRegions) {
  std::map<std::string, uint64_t> counters;
  for (const uint64_t seed : Sweep(1, 60)) {
    RunOptions options;
    options.plan.seed = seed;
    options.plan.regions = true;
    const Report report = RunWorld(options);
    ASSERT_EQ(report.violation, "") << "eddy-sim --regions --seed " << seed << " --trace";
    for (const auto& [name, value] : report.counters) counters[name] += value;
  }
  ExpectDataRulesChecked(counters);
  for (const char* name :
       {"parcel_records_received", "notes_taken_over", "outbox_overflows", "home_changes"}) {
    EXPECT_GT(counters[name], 0u) << name;
  }
}

TEST(ChosenSeeds, StayAvailableUnderLastingFaults) {
  for (const std::string_view mode : {"", "--linearizable", "--log", "--tables"}) {
    std::map<std::string, uint64_t> counters;
    for (const uint64_t seed : Sweep(1, 150)) {
      RunOptions options;
      options.plan.seed = seed;
      options.plan.availability = true;
      options.plan.linearizable = mode == "--linearizable";
      options.plan.log = mode == "--log";
      options.plan.tables = mode == "--tables";
      const Report report = RunWorld(options);
      ASSERT_EQ(report.violation, "") << "eddy-sim --availability --seed " << seed << " " << mode;
      for (const auto& [name, value] : report.counters) counters[name] += value;
    }
    EXPECT_GT(counters["probes_checked"], Share(2'000)) << mode;
    EXPECT_GT(counters["tunnels_opened"], Share(30)) << mode;
  }
}

void ExpectSickNodesSlowNoOther(const std::vector<uint64_t>& seeds) {
  uint64_t probes = 0;
  for (const uint64_t seed : seeds) {
    RunOptions options;
    options.plan.seed = seed;
    options.plan.sickness = true;
    options.length = kSicknessLength;
    const Report report = RunWorld(options);
    ASSERT_EQ(report.violation, "") << "eddy-sim --sickness --seed " << seed;
    probes += report.counters.at("probes_checked");
  }
  EXPECT_GT(probes, 50 * seeds.size());
}

void ExpectRowsAndIndexesHold(const std::vector<uint64_t>& seeds) {
  uint64_t required = 0;
  for (const uint64_t seed : seeds) {
    RunOptions options;
    options.plan.seed = seed;
    options.plan.tables = options.plan.rows = true;
    options.plan.regions = seed % 4 == 0;
    Report report = RunWorld(options);
    ASSERT_EQ(report.violation, "")
        << "eddy-sim --rows --seed " << seed << (options.plan.regions ? " --regions" : "");
    required += report.counters["rows_required"];
  }
  EXPECT_GT(required, 0U);
}

TEST(RowSeeds, KeepRangesAndLookUpsComplete) { ExpectRowsAndIndexesHold({1, 2, 3, 4}); }

TEST(ChosenSeeds, KeepRangesAndLookUpsComplete) { ExpectRowsAndIndexesHold(Sweep(5, 60)); }

void ExpectCartsTakeAdditions(const std::vector<uint64_t>& seeds) {
  uint64_t blind_additions = 0;
  for (const uint64_t seed : seeds) {
    RunOptions options;
    options.plan.seed = seed;
    options.plan.carts = true;
    const Report report = RunWorld(options);
    ASSERT_EQ(report.violation, "") << "eddy-sim --carts --seed " << seed;
    blind_additions += report.counters.at("blind_additions");
  }
  EXPECT_GT(blind_additions, 10 * seeds.size());
}

TEST(TenSeeds, TakeAdditionsOnEverySide) {
  ExpectCartsTakeAdditions({1, 2, 3, 4, 5, 6, 7, 8, 9, 10});
}

TEST(ChosenSeeds, TakeAdditionsOnEverySide) { ExpectCartsTakeAdditions(Sweep(11, 400)); }

TEST(TenSeeds, WithASickNodeSlowNoOther) {
  ExpectSickNodesSlowNoOther({1, 2, 3, 4, 5, 6, 7, 8, 9, 10});
}

TEST(ChosenSeeds, WithASickNodeSlowNoOther) { ExpectSickNodesSlowNoOther(Sweep(11, 200)); }

TEST(LogSeeds, KeepEveryPromise) {
  std::map<std::string, uint64_t> counters;
  for (const uint64_t run : Sweep(1, 80)) {
    RunOptions options;
    // The deep tier then has more odd seeds, which divide between caches and checks of log entries.
    options.plan.seed = run + 1;
    options.plan.log = true;
    const Report report = RunWorld(options);
    ASSERT_EQ(report.violation, "") << "eddy-sim --log --seed " << options.plan.seed << " --trace";
    for (const auto& [name, value] : report.counters) counters[name] += value;
  }
  EXPECT_GT(counters["log_elections"], Share(200));
  // Leaders come to do without quorum reads.
  EXPECT_LT(counters["log_quorum_reads"], counters["log_votes"]);
  EXPECT_GT(counters["log_quorum_reads"], 0u);
  EXPECT_GT(counters["log_disk_reads"], 0u);
}

TEST(LogSeeds, KeepEveryPromiseWhileRequestsWaitForAdmission) {
  std::map<std::string, uint64_t> counters;
  for (const uint64_t seed : Sweep(1, 30)) {
    RunOptions options;
    options.plan.seed = seed;
    options.plan.admission = true;
    const Report report = RunWorld(options);
    ASSERT_EQ(report.violation, "") << "eddy-sim --admission --seed " << seed << " --trace";
    for (const auto& [name, value] : report.counters) counters[name] += value;
  }
  for (const char* name : {"admission_waits", "admission_forwarded_waits", "admission_large_reads",
                           "admission_large_writes", "admission_refusals", "redis_done"}) {
    EXPECT_GT(counters[name], Share(20)) << name;
  }
}

TEST(TableSeeds, KeepEveryPromise) {
  std::map<std::string, uint64_t> counters;
  for (const uint64_t run : Sweep(1, 44)) {
    RunOptions options;
    options.plan.seed = run;
    options.plan.tables = true;
    options.plan.regions = run > 40;
    const Report report = RunWorld(options);
    ASSERT_EQ(report.violation, "") << "eddy-sim --tables --seed " << options.plan.seed
                                    << (options.plan.regions ? " --regions" : "") << " --trace";
    for (const auto& [name, value] : report.counters) counters[name] += value;
  }
  for (const char* name : {"table_writes_done", "table_writes_repeated", "table_writes_unknown",
                           "table_conditions_failed", "table_transactions_done",
                           "table_global_writes_done", "table_reads", "table_index_reads",
                           "table_log_pages", "table_index_changes", "tables_deleted"}) {
    EXPECT_GT(counters[name], Share(20)) << name;
  }
}

TEST(StreamSeeds, KeepEveryPromise) {
  std::map<std::string, uint64_t> counters;
  for (const uint64_t run : Sweep(1, 104)) {
    RunOptions options;
    options.plan.seed = run;
    options.plan.tables = options.plan.streams = true;
    options.plan.regions = run > 100;
    options.length = kStreamsLength;
    const Report report = RunWorld(options);
    ASSERT_EQ(report.violation, "") << "eddy-sim --streams --seed " << options.plan.seed
                                    << (options.plan.regions ? " --regions" : "") << " --trace";
    for (const auto& [name, value] : report.counters) counters[name] += value;
  }
  for (const char* name :
       {"stream_records", "stream_expiries", "stream_switches", "stream_items_replayed"}) {
    EXPECT_GT(counters[name], Share(20)) << name;
  }
}

TEST(SeedsBySize, KeepEveryPromiseInClustersOfAnySize) {
  for (const uint32_t nodes : {1, 2, 3, 4, 5, 6, 7, 8, 9, 15, 50}) {
    for (const uint64_t seed : Sweep(1'000, 1'004)) {
      EXPECT_EQ(RunSeed(seed, nodes).violation, "")
          << "eddy-sim --seed " << seed << " --nodes " << nodes << " --trace";
    }
  }
}

TEST(ChosenSeeds, CommandsHaveOneOrderWhileAllIsWell) {
  uint64_t edits = 0;
  for (const uint64_t seed : Sweep(2'000, 2'199)) {
    RunOptions options{.length = std::chrono::seconds(5), .listener = {}};
    options.plan.seed = seed;
    options.plan.without.fill(true);
    Report report = RunWorld(options);
    ASSERT_EQ(report.violation, "") << "seed " << seed;
    edits += report.counters["edits"];
  }
  EXPECT_GT(edits, Share(500));
}

}  // namespace
}  // namespace eddy::sim
