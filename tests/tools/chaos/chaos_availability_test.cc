#include <chrono>

#include <gtest/gtest.h>

#include "tools/chaos/chaos_judge.h"

namespace eddy::tools {
namespace {

// Node 0 serves the cache in each of ten seconds, and node 1 never. The last five are checked.
ChaosHistory HistoryWithFrozenNode() {
  ChaosHistory history;
  for (const size_t node : {0U, 1U}) {
    for (std::chrono::seconds at{}; at.count() < 10; ++at) {
      history.probes.push_back({.load = ChaosLoad::kCache,
                                .node = node,
                                .began = at,
                                .ended = at,
                                .succeeded = node == 0});
    }
  }
  history.windows.push_back({.fault = "long freeze n2",
                             .impaired = size_t{1},
                             .began = std::chrono::seconds(5),
                             .ended = std::chrono::seconds(10)});
  return history;
}

TEST(ChaosAvailability, OnlyHealthyNodesMustServeAndOnlyOnceTheClusterHasAdapted) {
  ChaosHistory history = HistoryWithFrozenNode();
  history.probes[3].succeeded = history.probes[4].succeeded = false;
  EXPECT_EQ(JudgeChaos(history).loads.at(ChaosLoad::kCache).available, true);
  history.windows[0].impaired.reset();
  EXPECT_EQ(JudgeChaos(history).loads.at(ChaosLoad::kCache).available, false);
}

TEST(ChaosAvailability, FailuresLateRepliesAndElectionsBreakTheRun) {
  ChaosHistory history = HistoryWithFrozenNode();
  history.probes[5].succeeded = false;
  EXPECT_TRUE(JudgeChaos(history).kept());
  history.probes[6].ended += std::chrono::seconds(2);
  history.windows[0].elections = 5;
  const ChaosVerdict verdict = JudgeChaos(history);
  EXPECT_TRUE(verdict.broken.contains("clients are served"));
  EXPECT_TRUE(verdict.broken.contains("elections stop"));
  EXPECT_TRUE(verdict.loads.at(ChaosLoad::kCache).safe);
}

TEST(ChaosAvailability, AnOutageCountsOnlyOnAMachineThatIsNotOverloaded) {
  ChaosHistory history = HistoryWithFrozenNode();
  history.probes.resize(10);
  history.baseline = ChaosWindow{.ended = std::chrono::seconds(3)};
  history.probes[6].succeeded = history.probes[7].succeeded = false;
  EXPECT_FALSE(JudgeChaos(history).kept());

  ChaosHistory slow = history;
  slow.probes[1].ended += std::chrono::milliseconds(500);
  ChaosHistory saturated = history;
  saturated.windows[0].idle_percent = 0;
  for (ChaosHistory* overloaded : {&slow, &saturated}) {
    const ChaosVerdict verdict = JudgeChaos(*overloaded);
    EXPECT_TRUE(verdict.kept());
    EXPECT_EQ(verdict.unjudged.size(), 1U);
    EXPECT_FALSE(verdict.loads.at(ChaosLoad::kCache).available.has_value());
    overloaded->probes[6].succeeded = true;
    EXPECT_EQ(JudgeChaos(*overloaded).loads.at(ChaosLoad::kCache).available, true);
  }
}

TEST(ChaosAvailability, AStaleValueMakesOnlyTheCacheUnsafe) {
  ChaosHistory history = HistoryWithFrozenNode();
  history.probes[0].stale = true;
  ChaosVerdict verdict = JudgeChaos(history);
  EXPECT_FALSE(verdict.kept());
  EXPECT_FALSE(verdict.loads[ChaosLoad::kCache].safe);
  EXPECT_TRUE(verdict.loads[ChaosLoad::kTable].safe);
}

}  // namespace
}  // namespace eddy::tools
