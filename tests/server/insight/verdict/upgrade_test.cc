#include "server/insight/verdict/upgrade.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace eddy::insight {
namespace {

TEST(UpgradeAdvice, AMemberThatDoesNotAnswerMayBeStartingWithTheNewRelease) {
  Upgrade upgrade;
  EXPECT_THAT(AdviseOnUpgrade(upgrade), ::testing::StartsWith("start one node"));
  upgrade.unreachable_members = {"n1"};
  EXPECT_THAT(AdviseOnUpgrade(upgrade), ::testing::StartsWith("if n1 is still starting"));
}

}  // namespace
}  // namespace eddy::insight
