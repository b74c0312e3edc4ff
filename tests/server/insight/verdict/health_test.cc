#include "server/insight/verdict/health.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/routing.h"
#include "server/insight/verdict/safe_stop.h"

namespace eddy::insight {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// A cluster of `count` members that own the partitions in turn.
wire::NodeStatus StatusOf(uint32_t count) {
  wire::NodeStatus status;
  status.name = "n1";
  status.ready = true;
  status.layout_version = 1;
  for (uint32_t i = 0; i < count; i++) {
    wire::MemberStatus member;
    member.id = NodeId{.high = 0, .low = i + 1};
    member.name = fmt::format("n{}", i + 1);
    member.weight = 100;
    member.doors.host = fmt::format("127.0.0.{}", i + 1);
    member.reachable = true;
    status.members.push_back(member);
  }
  for (uint32_t partition = 0; partition < 16; partition++) {
    status.owners.push_back(partition % count);
  }
  status.partitions = 16;
  return status;
}

Health JudgeWithDown(uint32_t count, uint32_t down) {
  const wire::NodeStatus status = StatusOf(count);
  std::vector<NodeView> views;
  for (uint32_t i = 0; i < count; i++) {
    if (i < down) {
      views.push_back({status.members[i], Fail(Code::kUnavailable, "connection refused")});
    } else {
      views.push_back({status.members[i], status});
    }
  }
  return Judge(*client::LayoutOf(status), views);
}

// The first `full` members are out of disk space, and the last `down` do not answer.
Health JudgeWithFullDisks(uint32_t count, uint32_t full, uint32_t down = 0) {
  wire::NodeStatus status = StatusOf(count);
  std::vector<NodeView> views;
  for (uint32_t i = 0; i < count; i++) {
    status.counters = {{"now_out_of_room", i < full ? 1U : 0U}};
    views.push_back({status.members[i], status});
    if (i + down >= count) views.back().status = Fail(Code::kUnavailable, "connection refused");
  }
  return Judge(*client::LayoutOf(status), views);
}

// As the console gathers them: the members of us do not say which partitions they hold.
TEST(Health, AFaultCountsInARegionWhoseReplicasAreUnknown) {
  const wire::NodeStatus local = StatusOf(3);
  std::vector<NodeView> healthy;
  for (wire::MemberStatus member : StatusOf(6).members) {
    member.region = healthy.size() < 3 ? "eu" : "us";
    healthy.push_back({member, wire::NodeStatus{.ready = true, .layout_version = 1}});
  }
  const ring::Layout layout = *client::LayoutOf(local);
  EXPECT_EQ(Judge(layout, healthy).verdict, Verdict::kSafe);
  for (const auto& [counter, state] : {std::pair{"now_out_of_room", "out of disk space"},
                                       {"now_damaged_partitions", "repairing corrupt records"},
                                       {"now_node_slow", "much slower"},
                                       {"now_broken_links", "using a relay"}}) {
    std::vector<NodeView> views = healthy;
    views[4].status->counters = {{counter, 1}};
    const Health health = Judge(layout, views);
    EXPECT_EQ(health.verdict, Verdict::kDegraded) << counter;
    EXPECT_THAT(health.headline, HasSubstr(fmt::format("In region us, n5 is {}", state)));
    EXPECT_EQ(health.advice.size(), 1U) << counter;
  }
}

TEST(Health, ARelayIsNeededOnlyWhileTheLinkIsBroken) {
  for (const uint32_t broken : {0U, 1U}) {
    wire::NodeStatus status = StatusOf(3);
    const ring::Layout layout = *client::LayoutOf(status);
    status.counters = {{"now_tunnels", 1}, {"now_broken_links", broken}};
    std::vector<NodeView> views;
    for (const wire::MemberStatus& member : status.members) views.push_back({member, status});
    views[2].status->counters = {{"now_tunnels_relayed", 1}};
    const Health health = Judge(layout, views);
    EXPECT_EQ(health.verdict, broken == 0 ? Verdict::kSafe : Verdict::kDegraded);
    EXPECT_EQ(health.failures_tolerated, 1 - broken);
    EXPECT_EQ(CheckSafeToStop(layout, views, "n3").has_value(), broken == 0);
    EXPECT_TRUE(CheckSafeToStop(layout, views, "n1").has_value());
  }
}

TEST(Health, NamesASlowNodeAndOneWithoutALeader) {
  const wire::NodeStatus status = StatusOf(3);
  const ring::Layout layout = *client::LayoutOf(status);
  std::vector<NodeView> views;
  for (const wire::MemberStatus& member : status.members) views.push_back({member, status});
  views[2].status->counters = {{"now_node_slow", 1}};
  EXPECT_TRUE(Judge(layout, views).headline.starts_with("DEGRADED: n3 is much slower"));
  views[2].status->counters = {{"now_leaderless_databases", 1}};
  views[2].status->members[1].reachable = false;
  EXPECT_EQ(Judge(layout, views).verdict, Verdict::kImpaired);
  EXPECT_TRUE(Judge(layout, views).headline.contains("n3 is cut off from the leader"));
}

TEST(Health, OneFullDiskOfThreeLeavesNothingToSpare) {
  const Health health = JudgeWithFullDisks(3, 1);
  EXPECT_EQ(health.verdict, Verdict::kDegraded);
  EXPECT_EQ(health.failures_tolerated, 0U);
  EXPECT_THAT(
      health.headline,
      HasSubstr("n1 is out of disk space. All keys are readable and writable. One more failure"));
}

TEST(Health, WritesNeedAMajorityOfReplicasWithDiskSpace) {
  for (const Health& health : {JudgeWithFullDisks(3, 2), JudgeWithFullDisks(3, 1, 1)}) {
    EXPECT_EQ(health.verdict, Verdict::kImpaired);
    EXPECT_EQ(health.partitions_impaired, 16U);
    EXPECT_THAT(health.headline, HasSubstr("fewer than 2 of 3 replicas that accept writes"));
  }
  EXPECT_THAT(JudgeWithFullDisks(3, 1, 1).headline,
              HasSubstr("n3 is down or cut off, and n1 is out of disk space"));
}

TEST(Health, NothingIsWritableWhenAllDisksAreFull) {
  for (const Health& health : {JudgeWithFullDisks(1, 1), JudgeWithFullDisks(3, 3)}) {
    EXPECT_EQ(health.verdict, Verdict::kImpaired);
    EXPECT_THAT(health.headline, testing::EndsWith("No node accepts writes other than deletes."));
  }
  EXPECT_THAT(JudgeWithFullDisks(3, 1, 2).headline,
              HasSubstr("reads and writes of their keys can fail"));
}

TEST(Health, ThreeReadyNodesAreSafeAndOneMayFail) {
  const Health health = JudgeWithDown(3, 0);
  EXPECT_EQ(health.verdict, Verdict::kSafe);
  EXPECT_EQ(health.failures_tolerated, 1U);
  EXPECT_TRUE(health.advice.empty());
  EXPECT_THAT(health.headline, HasSubstr("SAFE"));
}

TEST(Health, TheCoresOfOneMachineFailTogether) {
  wire::NodeStatus status = StatusOf(3);
  status.members[1].name = "n1.core2";
  std::vector<NodeView> views;
  for (const wire::MemberStatus& member : status.members) views.push_back({member, status});
  const ring::Layout layout = *client::LayoutOf(status);
  EXPECT_EQ(Judge(layout, views).failures_tolerated, 0U);
  EXPECT_THAT(Judge(layout, views).headline, HasSubstr("nothing to spare"));
  views[2].status = Fail(Code::kUnavailable, "connection refused");
  EXPECT_EQ(Judge(layout, views).verdict, Verdict::kImpaired);
}

TEST(Health, OneOfThreeDownIsDegradedAndNamed) {
  const Health health = JudgeWithDown(3, 1);
  EXPECT_EQ(health.verdict, Verdict::kDegraded);
  EXPECT_EQ(health.failures_tolerated, 0U);
  EXPECT_THAT(
      health.headline,
      HasSubstr("DEGRADED: n1 is down or cut off. All keys are readable and writable. One more "
                "failure would make some keys unavailable."));
  EXPECT_THAT(health.advice, ElementsAre(HasSubstr("connection refused")));
}

TEST(Health, TwoOfThreeDownIsNotSafe) {
  const Health health = JudgeWithDown(3, 2);
  EXPECT_EQ(health.verdict, Verdict::kImpaired);
  EXPECT_EQ(health.partitions_impaired, 16U);
  EXPECT_THAT(health.headline, HasSubstr("NOT SAFE"));
}

TEST(Health, FourOfNineDownImpairsOnlyThePartitionsThatLostTwo) {
  const Health health = JudgeWithDown(9, 4);
  EXPECT_EQ(health.verdict, Verdict::kImpaired);
  EXPECT_LT(health.partitions_impaired, 16U);
}

TEST(Health, OneOrTwoNodesWorkWithNothingToSpare) {
  for (const uint32_t count : {1U, 2U}) {
    const Health health = JudgeWithDown(count, 0);
    EXPECT_EQ(health.verdict, Verdict::kDegraded) << count;
    EXPECT_THAT(health.headline, HasSubstr("nothing to spare"));
  }
}

TEST(Health, ANodeThatIsNotReadyCountsAsDown) {
  wire::NodeStatus status = StatusOf(3);
  std::vector<NodeView> views;
  for (const wire::MemberStatus& member : status.members) views.push_back({member, status});
  views[1].status->ready = false;
  views[1].status->reason = "waits for its lease";
  const Health health = Judge(*client::LayoutOf(status), views);
  EXPECT_EQ(health.verdict, Verdict::kDegraded);
  EXPECT_THAT(health.advice, ElementsAre(HasSubstr("n2 is not ready: waits for its lease")));
}

// As each of `count` members sees the others where those of a side reach no other side.
std::vector<NodeView> ViewsOfSides(uint32_t count, uint32_t first_side) {
  const wire::NodeStatus status = StatusOf(count);
  std::vector<NodeView> views;
  for (uint32_t i = 0; i < count; i++) {
    views.push_back({status.members[i], status});
    for (uint32_t other = 0; other < count; other++) {
      views[i].status->members[other].reachable = (i < first_side) == (other < first_side);
    }
  }
  return views;
}

TEST(Health, NodesThatAreReadyAndDoNotReachEachOtherAreNotSafe) {
  // With three owners each, every key has one or two of them on the side of two.
  const wire::NodeStatus status = StatusOf(5);
  const Health health = Judge(*client::LayoutOf(status), ViewsOfSides(5, 2));
  EXPECT_EQ(health.verdict, Verdict::kImpaired);
  EXPECT_THAT(health.headline,
              HasSubstr("all 5 nodes are ready, but n1 and n2 are cut off from n3, n4 and n5."));
  EXPECT_GT(health.partitions_impaired, 0u);
  EXPECT_EQ(health.failures_tolerated, 0u);
  EXPECT_THAT(health.advice, ElementsAre(HasSubstr("peer port")));
}

TEST(Health, OneThatReachesNobodyIsNotTakenForWellEvenIfOthersDoWithoutIt) {
  std::vector<NodeView> views = ViewsOfSides(3, 3);
  EXPECT_EQ(WithinReach(views).size(), 1u);
  // Only one of the two says so.
  views[2].status->members[0].reachable = false;
  const Health health = Judge(*client::LayoutOf(StatusOf(3)), views);
  EXPECT_EQ(health.verdict, Verdict::kDegraded);
  EXPECT_EQ(health.partitions_impaired, 0u);
  EXPECT_EQ(health.failures_tolerated, 0u);
  EXPECT_THAT(health.headline, HasSubstr("but the link between n1 and n3 is broken."));
  EXPECT_THAT(health.advice, ElementsAre(HasSubstr("peer port")));
}

TEST(Health, BrokenLinksAreNamedUpToALimitAndThenCounted) {
  const auto headline = [](uint32_t links) {
    std::vector<NodeView> views = ViewsOfSides(9, 9);
    for (uint32_t i = 0; i < links; ++i) views[2 * i].status->members[2 * i + 1].reachable = false;
    return Judge(*client::LayoutOf(StatusOf(9)), views).headline;
  };
  EXPECT_THAT(headline(3), HasSubstr(", and the link between n5 and n6 is broken. "));
  EXPECT_THAT(headline(4), HasSubstr("n5 and n6 is broken, and 1 more link is broken. "));
  EXPECT_THAT(Judge(*client::LayoutOf(StatusOf(3)), ViewsOfSides(3, 2)).headline,
              HasSubstr("but n3 is cut off from n1 and n2. "));
}

TEST(Health, DifferentLayoutsAreSaid) {
  wire::NodeStatus status = StatusOf(3);
  std::vector<NodeView> views;
  for (const wire::MemberStatus& member : status.members) views.push_back({member, status});
  views[2].status->layout_version = 2;
  EXPECT_THAT(Judge(*client::LayoutOf(status), views).advice, ElementsAre(HasSubstr("1, 2")));
}

TEST(Health, NamesTheDatabaseWhoseMerkleTreeIsMissingAndABuildThatFails) {
  const wire::NodeStatus status = StatusOf(3);
  std::vector<NodeView> views;
  for (const wire::MemberStatus& member : status.members) views.push_back({member, status});
  views[1].status->counters = {{"now_tree_build_seconds", 20},
                               {"now_tree_build_slot", ring::SlotOf("redis:0")},
                               {"now_tree_build_percent", 37}};
  views[2].status->counters = {{"now_trees_failing", 2}};
  const Health health = Judge(*client::LayoutOf(status), views);
  EXPECT_EQ(health.verdict, Verdict::kDegraded);
  EXPECT_THAT(
      health.advice,
      ElementsAre(HasSubstr("n2 is rebuilding the Merkle tree of redis:0 (37 % after 20 s)"),
                  HasSubstr("n3 keeps failing to build the Merkle trees of 2 partitions")));
}

TEST(Health, ANodeThatHasLostRecordsToItsDiskIsNamedAndNothingIsSafeMeanwhile) {
  wire::NodeStatus status = StatusOf(3);
  std::vector<NodeView> views;
  for (uint32_t i = 0; i < 3; i++) {
    status.counters = {{"now_damaged_partitions", i == 1 ? 2u : 0u}};
    views.push_back({status.members[i], status});
  }
  const Health health = Judge(*client::LayoutOf(status), views);
  EXPECT_EQ(health.verdict, Verdict::kDegraded);
  EXPECT_THAT(health.headline, HasSubstr("n2 is repairing corrupt records"));
  EXPECT_THAT(health.advice, ElementsAre(HasSubstr("n2 has corrupt records in 2 partitions")));
}

}  // namespace
}  // namespace eddy::insight
