// Backups rewind to random ticks (tests/simulator/rewind/rewind_judge.h).
#include <chrono>
#include <cstdlib>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "tests/simulator/cluster.h"
#include "tests/simulator/rewind/rewind_plan.h"
#include "tests/simulator/rewind/sim_undo.h"
#include "tests/simulator/world.h"

namespace eddy::sim {
namespace {

TEST(RewindSeeds, KeepEveryPromise) {
  const uint64_t seeds = std::getenv("EDDY_LONG") != nullptr ? 2'000 : 100;
  RunOptions options;
  options.plan.rewind = true;
  options.length = kRewindLength;
  std::map<std::string, uint64_t> sums;
  for (options.plan.seed = 1; options.plan.seed <= seeds; ++options.plan.seed) {
    const Report report = RunWorld(options);
    ASSERT_EQ(report.violation, "") << "eddy-sim --rewind --seed " << report.seed;
    for (const auto& [name, count] : report.counters) sums[name] += count;
  }
  for (const char* name : {"restores_checked", "ledger_entries"}) {
    EXPECT_GT(sums[name], seeds) << name;
  }
  EXPECT_GT(sums["restores_refused"], 0U);
}

// A leader stores a command, and takes it back in the next tick. Few seeds do that.
std::string ViolationAfterRollback(PlantedBug bug) {
  storage::MemoryEngine engine;
  storage::Turns turns(&engine, std::make_unique<storage::Store>(&engine, storage::Lease()),
                       storage::TurnLimits());
  std::string violation;
  SimUndo undo(&engine, bug, [&violation](const std::string& what) { violation = what; });
  undo.Start(&turns, kWallAtStart);
  for (const bool is_rollback : {false, true}) {
    undo.Advance(kWallAtStart, undo.tick() + 1);
    const ActorId leader{.high = 1, .low = is_rollback ? 2U : 1U};
    lattice::Record record;
    record.Put({}, lattice::Sibling{.dot = {leader, 1}, .timestamp = {}, .value = "1"}, {});
    std::vector<storage::StoreVerb> verbs(1);
    verbs[0].key = storage::EncodeKey({.token = 5, .bucket = kBucketWithHistory, .key = "counter"});
    verbs[0].action =
        storage::JoinVerb{.record = storage::EncodeRecord(record), .replaces = is_rollback};
    std::vector<storage::StoreResult> results;
    undo.history().BeforeVerb(&turns, verbs[0]);
    turns.Execute(&verbs, &results);
    undo.history().AfterVerb(&turns, undo.tick());
    EXPECT_TRUE(turns.Commit(&results).has_value());
    undo.history().ForgetLostWrites();
  }
  EXPECT_TRUE(undo.Rewind(undo.tick() - 1, /*has_all_buckets=*/false).Covers(kBucketWithHistory));
  return violation;
}

TEST(RewoundRollback, LeavesOutTheRevokedRow) {
  EXPECT_EQ(ViolationAfterRollback(PlantedBug::kNone), "");
  EXPECT_TRUE(ViolationAfterRollback(PlantedBug::kRollbackSavesRow).starts_with("rows: "));
}

}  // namespace
}  // namespace eddy::sim
