// A backlog of Redis commands gets more time while it shrinks, and only then.
#include <chrono>
#include <cstddef>

#include <gtest/gtest.h>

#include "tests/simulator/checkers/backlog_checker.h"
#include "tests/simulator/cluster.h"

namespace eddy::sim {
namespace {

constexpr Duration kStandstill = BacklogChecker::kStandstillMax;

TEST(Backlog, ShrinksForAsLongAsItKeepsFalling) {
  BacklogChecker backlog;
  VirtualTime now;
  backlog.Observe(now, 1'000);
  EXPECT_FALSE(backlog.IsShrinking(now));
  for (size_t unanswered = 999; unanswered > 0; --unanswered) {
    backlog.Observe(now, unanswered);
    now += kStandstill;
    ASSERT_TRUE(backlog.IsShrinking(now)) << unanswered;
  }
  now += Duration(1);
  backlog.Observe(now, 1);
  EXPECT_FALSE(backlog.IsShrinking(now));
}

TEST(Backlog, DoesNotShrinkByReturningToAnEarlierSize) {
  BacklogChecker backlog;
  VirtualTime now;
  for (const size_t unanswered : {11U, 10U, 20U, 15U, 10U}) {
    now += kStandstill;
    backlog.Observe(now, unanswered);
  }
  EXPECT_FALSE(backlog.IsShrinking(now));
}

TEST(Backlog, IsReportedWhenItStandsStill) {
  RunOptions options;
  options.plan.admission = true;
  options.plan.focus = kFocusNone;
  options.length = std::chrono::seconds(3);
  // Healing then begins as soon as the faults stop.
  while (DrawPlan(options.plan).converges_under_writes) ++options.plan.seed;
  EXPECT_EQ(RunWorld(options).violation, "");
  options.bug = PlantedBug::kReplyLost;
  const Report report = RunWorld(options);
  EXPECT_TRUE(report.violation.contains("Redis commands has stopped shrinking"))
      << report.violation;
  // The deadline for healing is 90 seconds, and was not extended.
  EXPECT_LT(report.simulated, options.length + std::chrono::seconds(91));
}

}  // namespace
}  // namespace eddy::sim
