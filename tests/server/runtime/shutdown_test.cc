#include "server/runtime/shutdown.h"

#include <gtest/gtest.h>

namespace eddy::server {
namespace {

class ShutdownTest : public testing::Test {
 protected:
  ShutdownTest() { shutdown_.Begin(now_, Shutdown::Then::kExit); }

  Shutdown::Stage After(Duration wait, const Shutdown::Progress& progress) {
    const Shutdown::Stage before = shutdown_.stage();
    now_ += wait;
    const bool advanced = shutdown_.Advance(now_, progress);
    EXPECT_EQ(advanced, shutdown_.stage() != before);
    return shutdown_.stage();
  }

  MonotonicTime now_{std::chrono::hours(1)};
  Shutdown shutdown_;
};

TEST_F(ShutdownTest, AnIdleNodeOnlyLingersAfterItsHandover) {
  const Shutdown::Progress idle{
      .requests_answered = true, .requests_ended = true, .clients_gone = true, .store_idle = true};
  EXPECT_EQ(After(Shutdown::kLinger, {.hands_over = true}), Shutdown::Stage::kDraining);
  EXPECT_EQ(After(Shutdown::kLinger / 2, idle), Shutdown::Stage::kDraining);
  EXPECT_EQ(After(Shutdown::kLinger / 2, idle), Shutdown::Stage::kLeaving);
  EXPECT_EQ(After({}, idle), Shutdown::Stage::kClosed);
  EXPECT_EQ(After({}, idle), Shutdown::Stage::kClosed);
}

TEST_F(ShutdownTest, WaitsOnlyBrieflyForSlowReplicasOfAnsweredWrites) {
  const Shutdown::Progress answered{.requests_answered = true};
  EXPECT_EQ(After(Shutdown::kStragglersMax, answered), Shutdown::Stage::kDraining);
  EXPECT_EQ(After(Duration(1), answered), Shutdown::Stage::kLeaving);
}

TEST_F(ShutdownTest, AHandoverGetsLessTimeThanRequestsWithoutAnAnswer) {
  const Shutdown::Progress handing_over{.requests_answered = true, .hands_over = true};
  EXPECT_EQ(After(Shutdown::kDrainMax, handing_over), Shutdown::Stage::kDraining);
  EXPECT_EQ(After(Duration(1), handing_over), Shutdown::Stage::kLeaving);
}

TEST_F(ShutdownTest, EachStageHasItsOwnTimeLimit) {
  EXPECT_EQ(After(Shutdown::kAnswersMax, {}), Shutdown::Stage::kDraining);
  EXPECT_EQ(After(Duration(1), {}), Shutdown::Stage::kLeaving);
  EXPECT_EQ(After({}, {.store_idle = true}), Shutdown::Stage::kLeaving);
  EXPECT_EQ(After(Shutdown::kLeaveMax, {.clients_gone = true}), Shutdown::Stage::kLeaving);
  EXPECT_EQ(After(Duration(1), {}), Shutdown::Stage::kClosed);
}

TEST(ShutdownToReopen, CanBeTurnedIntoAnExitOnce) {
  Shutdown shutdown;
  EXPECT_FALSE(shutdown.CancelReopen());
  shutdown.Begin({}, Shutdown::Then::kReopen);
  EXPECT_TRUE(shutdown.reopens());
  EXPECT_TRUE(shutdown.CancelReopen());
  EXPECT_FALSE(shutdown.reopens());
  EXPECT_FALSE(shutdown.serving());
  EXPECT_FALSE(shutdown.CancelReopen());
}

}  // namespace
}  // namespace eddy::server
