#include "server/monitor/readiness_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/server/test_context.h"

namespace eddy::server {
namespace {

TEST(ReadinessLog, AStartingNodeReportsOnlyAReasonThatLasts) {
  RecordedLog log;
  ReadinessLog readiness(&log);
  MonotonicTime now;
  readiness.Note(now, "loading");
  now += ReadinessLog::kReportAfter;
  readiness.Note(now, "no quorum");
  EXPECT_THAT(log.Take(), testing::IsEmpty());
  for (int i = 0; i < 3; ++i) {
    now += ReadinessLog::kReportAfter;
    EXPECT_FALSE(readiness.Note(now, "no quorum"));
  }
  EXPECT_THAT(log.Take(), testing::ElementsAre("warning: not ready: no quorum"));
}

TEST(ReadinessLog, ReportsEachChangeOfReadinessAtOnce) {
  RecordedLog log;
  ReadinessLog readiness(&log);
  EXPECT_TRUE(readiness.Note({}, std::nullopt));
  EXPECT_FALSE(readiness.Note({}, std::nullopt));
  EXPECT_FALSE(readiness.Note({}, "no quorum"));
  EXPECT_TRUE(readiness.Note({}, std::nullopt));
  EXPECT_THAT(log.Take(),
              testing::ElementsAre("info: ready", "warning: not ready: no quorum", "info: ready"));
}

}  // namespace
}  // namespace eddy::server
