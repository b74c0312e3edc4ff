#include "node/cluster/cluster_clock.h"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "ring/planner.h"
#include "storage/identity.h"

namespace eddy::cluster {
namespace {

using std::chrono::hours;
using std::chrono::seconds;

NodeId ClockMember(uint64_t number) { return {0, number}; }

// The members get the ids 1, 2, 3 and so on.
ring::Layout LayoutOfNames(const std::vector<std::string>& names) {
  std::vector<ring::Member> members;
  members.reserve(names.size());
  for (const std::string& name : names) {
    members.push_back({.id = ClockMember(members.size() + 1), .name = name, .weight = 1});
  }
  return ring::PlanLayout({.members = std::move(members), .partition_bits = 2})->layout;
}

class ClusterClockTest : public ::testing::Test {
 protected:
  static constexpr WallTime kRight{hours(400'000)};

  void Hear(uint64_t peer, ClusterClock::Offset ahead) {
    clock_.Note(now_, ClockMember(peer), kRight + ahead, now_.monotonic);
    Compare();
  }
  void Compare() {
    clock_.TakeJump(now_);
    clock_.Update(now_, &layout_, ClockMember(1));
  }

  ring::Layout layout_ = LayoutOfNames({"a", "b", "c"});
  Now now_{MonotonicTime(seconds(100)), kRight};
  ClusterClock clock_;
};

TEST_F(ClusterClockTest, KeepsItsOwnTimeWhileTheMajorityIsClose) {
  Hear(2, seconds(5));
  Hear(3, hours(2));
  EXPECT_EQ(clock_.TimeAt(now_), kRight);
  EXPECT_FALSE(clock_.is_uncertain());
}

TEST_F(ClusterClockTest, TheSlowestClockIsOneThatAMemberUses) {
  const auto slowest_time = [&] { return WallTime(*clock_.slowest() + seconds(100)); };
  Hear(2, seconds(1));
  Hear(3, seconds(-5));
  EXPECT_EQ(slowest_time(), kRight - seconds(5));
  Hear(3, hours(-2));
  EXPECT_EQ(slowest_time(), kRight);
}

TEST_F(ClusterClockTest, AClockBehindTheStoredTimeCountsOnlyInAMajority) {
  ClusterClock clock(kRight - hours(1));
  const auto hear = [&](uint64_t peer) {
    clock.Note(now_, ClockMember(peer), kRight - hours(24), now_.monotonic);
    clock.Update(now_, &layout_, ClockMember(1));
  };
  hear(2);
  EXPECT_EQ(clock.TimeAt(now_), kRight);
  EXPECT_EQ(clock.TakeTimeToStore(now_), std::nullopt);
  hear(3);
  EXPECT_EQ(clock.TimeAt(now_), kRight - hours(24));
  EXPECT_EQ(clock.TakeTimeToStore(now_), kRight - hours(24));
  EXPECT_EQ(clock.TakeTimeToStore(now_), std::nullopt);
}

TEST_F(ClusterClockTest, UsesTheStoredTimeUntilItHearsAClockThatIsNotBehindIt) {
  ClusterClock clock(kRight + hours(24));
  clock.Update(now_, &layout_, ClockMember(1));
  EXPECT_EQ(clock.TimeAt(now_), kRight + hours(24));
  EXPECT_TRUE(clock.is_uncertain());
}

TEST_F(ClusterClockTest, DoubtsItsClockUntilASecondMachineConfirmsIt) {
  Compare();
  EXPECT_TRUE(clock_.is_uncertain());
  Hear(2, {});
  EXPECT_FALSE(clock_.is_uncertain());
}

TEST_F(ClusterClockTest, AJumpHasNoEffectEvenBeforeItIsNoticed) {
  Hear(2, {});
  Hear(3, {});
  for (const hours jump : {hours(2), hours(-2)}) {
    now_.wall = kRight + jump;
    EXPECT_EQ(clock_.TimeAt(now_), kRight);
    Compare();
    EXPECT_EQ(clock_.TimeAt(now_), kRight);
    EXPECT_EQ(clock_.error(), jump);
    EXPECT_TRUE(clock_.is_uncertain());
  }
}

TEST_F(ClusterClockTest, FollowsWhenMostClocksAreSet) {
  Hear(2, {});
  Hear(3, {});
  now_.wall += hours(1);
  Hear(2, hours(1));
  EXPECT_EQ(clock_.TimeAt(now_), kRight + hours(1));
  EXPECT_FALSE(clock_.is_uncertain());
}

TEST_F(ClusterClockTest, WithoutAMajorityTheEarlierTimeCounts) {
  now_.wall += hours(2);
  Hear(2, {});
  EXPECT_EQ(clock_.TimeAt(now_), kRight);
  EXPECT_TRUE(clock_.is_uncertain());
}

TEST_F(ClusterClockTest, OfTwoMachinesTheOneThatHasNotJumpedCounts) {
  layout_ = LayoutOfNames({"a", "b"});
  Hear(2, {});
  Hear(2, hours(-2));
  EXPECT_EQ(clock_.TimeAt(now_), kRight);
  EXPECT_TRUE(clock_.is_uncertain());
}

TEST_F(ClusterClockTest, TheCoresOfAMachineHaveOneVote) {
  layout_ = LayoutOfNames({"a", "b", "c", "c.core2", "c.core3"});
  Hear(2, {});
  for (const uint64_t core : {3U, 4U, 5U}) Hear(core, hours(2));
  EXPECT_EQ(clock_.TimeAt(now_), kRight);
}

TEST_F(ClusterClockTest, AMessageThatHasWaitedOnlyMakesItAskAgain) {
  Hear(2, {});
  Hear(3, {});
  const MonotonicTime asked_at = now_.monotonic;
  now_ = {now_.monotonic + seconds(30), now_.wall + seconds(30)};
  clock_.Note(now_, ClockMember(2), kRight, asked_at);
  clock_.Note(now_, ClockMember(3), kRight, std::nullopt);
  Compare();
  EXPECT_EQ(clock_.TimeAt(now_), now_.wall);
  EXPECT_TRUE(clock_.IsToBeAsked(ClockMember(2)) && clock_.IsToBeAsked(ClockMember(3)));
}

}  // namespace
}  // namespace eddy::cluster
