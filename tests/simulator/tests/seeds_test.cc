// Every promise is kept in some hundred worlds. `./dev sim` runs thousands.

#include <cstdlib>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "tests/simulator/availability/availability_plan.h"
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
// TenSeeds, and PinnedSeeds, each of which has found a fault.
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
  for (const auto& [aim, flag] : {std::pair(Aim::kThinWrites, "--thin-writes"),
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
  for (const char* name :
       {"changes_that_waited", "cancellations", "verdicts_checked", "advice_followed",
        "writes_marked_lost", "orders_accepted", "series_of_losses"}) {
    EXPECT_GT(sum[name], 0U) << name;
  }
}

TEST(PinnedSeeds, CatchUpWhileTheStoresAreBusy) {
  for (const bool log : {true, false}) {
    RunOptions options;
    options.plan.seed = log ? 71100062 : 71700116;
    options.plan.log = log;
    options.plan.linearizable = !log;
    EXPECT_EQ(RunWorld(options).violation, "") << options.plan.seed;
  }
}

TEST(PinnedSeeds, MarkAWriteThatIsLostWithALeavingFallbackNode) {
  RunOptions options;
  options.plan.seed = 772'000'294;
  options.plan.has_operator = true;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, ExpectWritesToSucceedWhileABucketsNextRegionIsDown) {
  RunOptions options;
  options.plan.seed = 775'001'454;
  options.plan.has_operator = true;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, LetTheFirstRegionRemoveARegionThatItCannotReach) {
  RunOptions options;
  options.plan.seed = 797'003'815;
  options.plan.has_operator = true;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, KeepAFormerReplicasRecordsWhileItsReceiversAreAbsent) {
  for (const uint64_t seed : {799'160'034U, 799'361'804U}) {
    RunOptions options;
    options.plan.seed = seed;
    options.plan.has_operator = true;
    EXPECT_EQ(RunWorld(options).violation, "") << "seed " << seed;
  }
}

TEST(PinnedSeeds, JudgeAJoinOnlyWhenTheNewMemberKnowsOfIt) {
  RunOptions options;
  options.plan.seed = 799'163'753;
  options.plan.has_operator = true;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, EndABackfillWhosePageHasMoreRowsThanTheNodeTakes) {
  RunOptions options;
  options.plan.seed = 799'132'946;
  options.plan.tables = true;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, AnswerInTimeATryThatAMoveHasSentBack) {
  RunOptions options;
  options.plan.seed = 799'431'338;
  options.plan.tables = true;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, AdmitNoNodeThatHasJoinedAndLeftDuringACut) {
  RunOptions options;
  options.plan.seed = 799'433'630;
  options.plan.tables = true;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, ProposeToKeepALeavingMemberWhenTheRestOfItsRegionIsLost) {
  RunOptions options;
  options.plan.seed = 799'510'754;
  options.plan.has_operator = true;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, AwaitTheTombstonesThatAFastClockHasDated) {
  RunOptions options;
  options.plan.seed = 799'152'542;
  options.plan.tables = options.plan.streams = true;
  options.length = kStreamsLength;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, RemoveTheRowsOfAStreamThatExpiresAtTheVeryEnd) {
  RunOptions options;
  options.plan.seed = 799'963'253;
  options.plan.tables = options.plan.streams = true;
  options.length = kStreamsLength;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, CountTheCopyOfARefusedTransactionThatTheNetworkRepeats) {
  EXPECT_EQ(RunSeed(799'913'728).violation, "");
}

TEST(PinnedSeeds, KeepAPipelineInOrderThatIsResentToAPausedLeader) {
  RunOptions options;
  options.plan.seed = 794'012'178;
  options.plan.linearizable = true;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, KeepABlindAdditionThatOnlyFallbackNodesHaveAcknowledged) {
  EXPECT_EQ(RunSeed(760'408'018).violation, "");
}

TEST(PinnedSeeds, KeepAMemberRemovedWhileAnotherLeaderConfirmsItsBlindAddition) {
  RunOptions options;
  options.plan.seed = 793'007'081;
  options.plan.linearizable = true;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, CountNoZoneThatTheCoordinatorsOwnHintWillLeave) {
  EXPECT_EQ(RunSeed(799'611'017).violation, "");
}

TEST(PinnedSeeds, KeepDbSizeSerialWhenTheLeaderIsOverloaded) {
  RunOptions options;
  options.plan.seed = 799'840'633;
  options.plan.log = true;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, LoseNoJobToTheFirstTryOfAResentBlockingPop) {
  RunOptions options;
  options.plan.seed = 799'950'870;
  options.plan.log = true;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, SayInTheVerdictThatADiskInAnotherRegionIsFull) {
  RunOptions options;
  options.plan.seed = 800'103'837;
  options.plan.has_operator = true;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, CountAFormerReplicaAsASecondZoneWhenWholeLayoutsMove) {
  RunOptions options;
  options.plan.seed = 800'103'701;
  options.plan.has_operator = true;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, SpreadDecisionsAfterANewMemberCrashedBetweenSettingsAndLayouts) {
  EXPECT_EQ(RunSeed(800'300'418).violation, "");
}

TEST(PinnedSeeds, CompareWithAReplicaWhoseHintsNeverEnd) {
  RunOptions options;
  options.plan.seed = 800'300'416;
  options.plan.tables = options.plan.streams = true;
  options.length = kStreamsLength;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, TakeParcelsInARegionThatGivesUpABucketAndHasLostItsQuorum) {
  RunOptions options;
  options.plan.seed = 800'541'247;
  options.plan.has_operator = true;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, RemoveALockThatHasExpiredOnlyByTheTimeOfTheLog) {
  RunOptions options;
  options.plan.seed = 800'521'883;
  options.plan.log = true;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, SlowNoNodeDownWhileAnotherIsUnderRepair) {
  EXPECT_EQ(RunSeed(800'400'207).violation, "");
}

TEST(PinnedSeeds, CountNoZoneWhoseFallbackNodeHasNotAnswered) {
  EXPECT_EQ(RunSeed(760'619'004).violation, "");
}

std::string ViolationWithOperator(uint64_t seed) {
  RunOptions options;
  options.plan.seed = seed;
  options.plan.has_operator = true;
  return RunWorld(options).violation;
}

TEST(PinnedSeeds, KeepEveryPromiseAfterAnOperatorsMistakes) {
  for (const uint64_t seed : {62U, 166U, 5126U, 10365U, 10500U, 10586U, 10907U, 11049U, 13383U}) {
    EXPECT_EQ(ViolationWithOperator(seed), "") << "eddy-sim --operator --seed " << seed;
  }
}

TEST(PinnedSeeds, MarkAWriteWhoseReplicaAndFallbackNodeAreRemovedOneByOne) {
  EXPECT_EQ(ViolationWithOperator(800'940'439), "");
}

TEST(PinnedSeeds, ServeOnALeavingNodeWhoseRegionNeedsItForAMajority) {
  EXPECT_EQ(ViolationWithOperator(801'044'412), "");
}

TEST(PinnedSeeds, ServeOnALeavingNodeThatAWaitingOrderKeeps) {
  EXPECT_EQ(ViolationWithOperator(801'242'054), "");
}

TEST(PinnedSeeds, ForceALayoutWhoseFirstRegionHasOnlyALeavingMemberLeft) {
  EXPECT_EQ(ViolationWithOperator(801'344'061), "");
}

TEST(PinnedSeeds, AcceptAWriteWhoseOneFallbackNodeCountsInTwoLayouts) {
  EXPECT_EQ(ViolationWithOperator(801'144'948), "");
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

TEST(PinnedSeeds, KeepEveryPromiseWhenAFullDiskRefusesTheSecondRoundOfAnOverwrite) {
  RunOptions options;
  options.plan.seed = 102'655;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, KeepEveryPromiseWhenAFailedSyncRefusesTheSecondRoundOfAnOverwrite) {
  EXPECT_EQ(RunSeed(207'374).violation, "");
}

TEST(PinnedSeeds, KeepEveryPromiseWhenANodeTakesFewerListingsThanAScanSends) {
  RunOptions options;
  options.plan.seed = 600'485;
  options.plan.linearizable = true;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, VerifyAnOverloadedReplicaThatKeepsMissingWrites) {
  RunOptions options;
  options.plan.seed = 920'000'293;
  EXPECT_EQ(RunWorld(options).violation, "");
}

TEST(PinnedSeeds, KeepTheTimeLimitOfASmallWriteAmongLargeOnes) {
  for (const uint64_t seed : {67'270'101U, 67'270'182U, 67'270'234U}) {
    RunOptions options;
    options.plan.seed = seed;
    options.plan.admission = true;
    EXPECT_EQ(RunWorld(options).violation, "") << "eddy-sim --admission --seed " << seed;
  }
}

TEST(PinnedSeeds, KeepEveryPromiseAcrossRegions) {
  for (const uint64_t seed : {
           21'015U,     // a clock is set back across a restart
           700'323U,    // a node is frozen while its region hands a bucket over
           800'131U,    // an outbox for a draining region overflows
           4'001'181U,  // a cut divides regions, and one side notices it first
           4'001'184U,  // two regions add one element, and only one has begun a chunk
           4'004'923U,  // retries arrive after their client has confirmed the reply
       }) {
    RunOptions options;
    options.plan.seed = seed;
    options.plan.regions = true;
    EXPECT_EQ(RunWorld(options).violation, "") << "eddy-sim --regions --seed " << seed;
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

TEST(PinnedSeeds, StayAvailableWhenAHangingDiskAnswersOnlySomeReads) {
  RunOptions options;
  options.plan.seed = 700088;
  options.plan.availability = true;
  options.plan.log = true;
  EXPECT_EQ(RunWorld(options).violation, "");
}

// An election misses the deadline of a command that has waited for a lock.
TEST(PinnedSeeds, KeepTheLeaderAfterOneLateVote) {
  RunOptions options;
  options.plan.seed = 182;
  options.plan.availability = options.plan.tables = true;
  EXPECT_EQ(RunWorld(options).violation, "");
}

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

TEST(PinnedSeeds, OfTablesThatHaveFoundFaultsPass) {
  // A tombstone was removed with the outcome of a delayed attempt, and a page's own reads
  // left it no room. Readers in another region asked for rounds faster than those could end.
  // A query ended with a partial page when its index was deleted.
  for (const auto& [seed, regions] :
       {std::pair(100'004U, false), {100'016U, false}, {100'325U, true}, {504'434U, false}}) {
    RunOptions options;
    options.plan.seed = seed;
    options.plan.tables = true;
    options.plan.regions = regions;
    EXPECT_EQ(RunWorld(options).violation, "") << "seed " << seed;
  }
}

TEST(PinnedSeeds, OfTablesThatHaveMisledACheckerPass) {
  // A leave and a join were decided instead of a takeover. A node set an expiry time by a late
  // reading of a peer's clock.
  for (const uint64_t seed : {3'001'791U, 3'002'905U}) {
    RunOptions options;
    options.plan.seed = seed;
    options.plan.tables = true;
    EXPECT_EQ(RunWorld(options).violation, "") << "seed " << seed;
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
