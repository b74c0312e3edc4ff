// What a process can say about the members that have gone, with and without missed layouts.
#include "ring/former_members.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "ring/planner.h"

namespace eddy::ring {
namespace {

class FormerMembersTest : public ::testing::Test {
 protected:
  static NodeId Id(uint64_t number) { return {1, number}; }

  // The next layout has node 1 and, unless it is zero, `guest`.
  void Decide(uint64_t guest) {
    PlanRequest request{.partition_bits = 1};
    for (const uint64_t number : {uint64_t{1}, guest}) {
      if (number == 0) continue;
      Member& member = request.members.emplace_back();
      member.id = Id(number);
      member.name = member.doors.host = "n" + std::to_string(number);
    }
    if (!layouts_.empty()) request.previous = &layouts_.back();
    layouts_.push_back(PlanLayout(request).value().layout);
  }
  void DecideAndObserve(uint64_t guest) {
    Decide(guest);
    former_.Observe(LayoutHistory(layouts_.back()));
  }

  std::vector<Layout> layouts_;
  FormerMembers former_;
};

TEST_F(FormerMembersTest, KnowsWhoHasComeAndGoneAndWhoNeverCame) {
  for (const uint64_t guest : {0U, 2U, 0U, 3U}) DecideAndObserve(guest);
  EXPECT_TRUE(former_.HasLeftAfter(Id(2), 1));
  EXPECT_TRUE(former_.MayHaveLeftAfter(Id(2), 2));
  EXPECT_FALSE(former_.MayHaveLeftAfter(Id(2), 3)) << "an order that knew of the removal";
  EXPECT_FALSE(former_.MayHaveLeftAfter(Id(3), 1)) << "a member";
  EXPECT_FALSE(former_.MayHaveLeftAfter(Id(4), 1));
  DecideAndObserve(2);
  EXPECT_FALSE(former_.MayHaveLeftAfter(Id(2), 1)) << "a member again";
}

TEST_F(FormerMembersTest, ReadsEveryLiveLayout) {
  DecideAndObserve(0);
  Decide(2);
  Decide(0);
  LayoutHistory history(layouts_[1]);
  ASSERT_TRUE(history.Add(layouts_[2]));
  former_.Observe(history);
  EXPECT_TRUE(former_.HasLeftAfter(Id(2), 1));
  EXPECT_FALSE(former_.MayHaveLeftAfter(Id(3), 1));
}

TEST_F(FormerMembersTest, DoubtsEveryStrangerAfterAMissedLayout) {
  DecideAndObserve(0);
  Decide(2);
  DecideAndObserve(3);
  EXPECT_FALSE(former_.HasLeftAfter(Id(2), 1));
  EXPECT_TRUE(former_.MayHaveLeftAfter(Id(2), 1));
  EXPECT_FALSE(former_.MayHaveLeftAfter(Id(3), 1));
  EXPECT_FALSE(former_.MayHaveLeftAfter(Id(4), 2));
}

TEST_F(FormerMembersTest, StillDoubtsTheRemovalThatItForgets) {
  DecideAndObserve(0);
  for (uint64_t i = 0; i <= FormerMembers::kRemovalsMax; ++i) DecideAndObserve(2 + i);
  EXPECT_TRUE(former_.HasLeftAfter(Id(2), 1));
  EXPECT_FALSE(former_.MayHaveLeftAfter(Id(9999), 1));
  DecideAndObserve(0);
  EXPECT_FALSE(former_.HasLeftAfter(Id(2), 1));
  EXPECT_TRUE(former_.MayHaveLeftAfter(Id(2), 2));
  EXPECT_FALSE(former_.MayHaveLeftAfter(Id(9999), 3));
}

}  // namespace
}  // namespace eddy::ring
