// That clients get only what the store and the peers leave, for every limit there may be.
#include "server/config/file_plan.h"

#include <sys/resource.h>

#include <gtest/gtest.h>

namespace eddy::server {
namespace {

TEST(FilePlan, SharesOutTheWholeLimitAndNoMore) {
  for (uint64_t limit = 64; limit < uint64_t{1} << 31; limit += limit / 7) {
    const FilePlan plan = PlanFiles(limit);
    EXPECT_EQ(plan.process + plan.tables + plan.peers + plan.clients, limit);
    EXPECT_GE(plan.clients, limit / 4);
    EXPECT_GE(plan.tables, limit < 1024 ? limit / 2 : 512);
  }
}

TEST(FilePlan, WithTheUsualHardLimitEveryDoorMayBeFull) {
  EXPECT_GE(PlanFiles(65'536).clients, 3u * 10'000);
  EXPECT_GE(PlanFiles(1024).clients, 256u);
}

TEST(FilePlan, TheLimitIsRaisedAsFarAsItMayBe) {
  rlimit before{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &before), 0);
  rlimit low = before;
  low.rlim_cur = 64;
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &low), 0);
  EXPECT_EQ(RaiseFileLimit(), before.rlim_max);
  rlimit after{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &after), 0);
  EXPECT_EQ(after.rlim_cur, before.rlim_max);
}

}  // namespace
}  // namespace eddy::server
