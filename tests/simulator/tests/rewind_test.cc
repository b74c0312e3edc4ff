// Backups rewind to random ticks (tests/simulator/rewind/rewind_judge.h).
#include <chrono>
#include <cstdlib>
#include <map>
#include <string>

#include <gtest/gtest.h>

#include "tests/simulator/cluster.h"
#include "tests/simulator/rewind/rewind_plan.h"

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

}  // namespace
}  // namespace eddy::sim
