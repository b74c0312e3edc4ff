#include "server/reload.h"

#include <gtest/gtest.h>

namespace eddy::server {
namespace {

TEST(ReloadConfig, AppliesWhatCanChangeAtRunTime) {
  Config running;
  Config read;
  read.log_level = LogLevel::kDebug;
  read.disk_reserve_percent = 17;
  read.trust_local = true;
  read.insecure = true;
  const ReloadReport report = ReloadConfig(read, &running);
  EXPECT_EQ(report.level, LogLevel::kInfo);
  EXPECT_TRUE(report.text.contains("storage.disk_reserve_percent")) << report.text;
  EXPECT_EQ(running.disk_reserve_percent, 17U);

  const ReloadReport again = ReloadConfig(read, &running);
  EXPECT_EQ(again.level, LogLevel::kInfo);
  EXPECT_EQ(again.text, "SIGHUP: the configuration says the same as before");
}

TEST(ReloadConfig, WarnsOfWhatNeedsARestartAndLeavesIt) {
  Config running;
  Config read;
  read.connections_max = running.connections_max + 1;
  const ReloadReport report = ReloadConfig(read, &running);
  EXPECT_EQ(report.level, LogLevel::kWarning);
  EXPECT_EQ(report.text,
            "SIGHUP: nothing was changed; a restart is needed for: limits.connections_max");
  EXPECT_EQ(running.connections_max, Config().connections_max);
}

}  // namespace
}  // namespace eddy::server
