#include <numeric>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "ring/planner.h"
#include "server/admin/changes/new_losses.h"
#include "server/admin/changes/region_checks.h"

namespace eddy::server {
namespace {

using ::testing::ElementsAre;

class RegionLossTest : public ::testing::Test {
 protected:
  RegionLossTest() {
    const auto linearizable = node::Consistency::kLinearizable;
    EXPECT_TRUE(table_.Set("locks", {.consistency = linearizable}));
    EXPECT_TRUE(
        table_.Set("votes", {.consistency = linearizable, .regions = {{"eu", 1}, {"us", 1}}}));
    EXPECT_TRUE(table_.Set("patients", {.regions = {{"eu", 1}}}));
    EXPECT_TRUE(table_.Set("orders", {.regions = {{"us", 1}}}));
  }

  static ring::Member MemberIn(const char* region, uint64_t number) {
    return {.id = {1, number}, .name = "n" + std::to_string(number), .region = region};
  }
  void ChangeTo(const std::vector<ring::Member>& members) {
    const auto plan = ring::PlanLayout({.members = members, .previous = &history_.newest()});
    ASSERT_TRUE(plan && history_.Add(plan->layout));
  }
  insight::LostBuckets Lost(const insight::LostBuckets& recorded = {}) const {
    return WithNewLosses(history_, table_, recorded).value_or(recorded);
  }

  node::BucketTable table_;
  ring::LayoutHistory history_{
      ring::PlanLayout({.members = {MemberIn("eu", 1), MemberIn("eu", 2), MemberIn("us", 3)},
                        .first_region = "eu"})
          ->layout};
};

TEST_F(RegionLossTest, MarksTheBucketsThatOnlyTheRemovedRegionStored) {
  ChangeTo({MemberIn("us", 3)});
  EXPECT_THAT(Lost().Names(), ElementsAre("locks", "patients"));
  EXPECT_EQ(Lost().Of("locks").region, "eu");
}

TEST_F(RegionLossTest, MarksALogThatHadItsMajorityInTheRemovedRegion) {
  ASSERT_TRUE(table_.Set("redis:0", {.consistency = node::Consistency::kLinearizable,
                                     .log = true,
                                     .regions = {{"eu", 2}, {"us", 1}}}));
  ChangeTo({MemberIn("us", 3)});
  EXPECT_TRUE(Lost().Of("redis:0").refuses && Lost().Of("redis:0").keeps_replicas());
}

TEST_F(RegionLossTest, ARegionIsAlsoLostWhenAllItsMembersAreReplaced) {
  ChangeTo({MemberIn("eu", 2), MemberIn("us", 3), MemberIn("eu", 4)});
  EXPECT_THAT(Lost().Names(), ElementsAre("patients"));  // it has one replica
  EXPECT_FALSE(Lost().Of("patients").is_whole());
  ChangeTo({MemberIn("us", 3), MemberIn("eu", 4), MemberIn("eu", 5)});
  EXPECT_TRUE(Lost().Of("locks").is_whole() && Lost().Of("patients").is_whole());
  EXPECT_TRUE(Lost().Of("carts").keeps_replicas()) << "us may lack the last writes";
  EXPECT_FALSE(Lost().Contains("orders"));
}

// Found by seed 972270410 of the operator's mode.
TEST_F(RegionLossTest, WritesCountInTheRegionThatABucketIsLeaving) {
  const std::vector members = {MemberIn("eu", 1), MemberIn("eu", 2), MemberIn("us", 3),
                               MemberIn("eu", 4)};
  history_ =
      ring::LayoutHistory(ring::PlanLayout({.members = members, .first_region = "eu"})->layout);
  table_.SetBefore(2, {{"orders", 3}}, {{"orders", {{"eu", 3}, {"us", 1}}}});
  ChangeTo(members);
  // The two that are lost had not switched their reads, and took writes in eu.
  std::vector<uint32_t> all(history_.newest().partition_count());
  std::iota(all.begin(), all.end(), 0U);
  history_.Apply({.switched = all});
  ChangeTo({MemberIn("us", 3), MemberIn("eu", 4)});
  EXPECT_TRUE(Lost().Contains("orders"));
}

TEST_F(RegionLossTest, CorruptionIsMarkedOnceAndHidesNoGreaterLoss) {
  const auto marked = WithCorruption({"", "patients"}, {}, table_, {}).value();
  EXPECT_THAT(marked.Names(), ElementsAre("", "patients"));
  EXPECT_FALSE(marked.Contains("orders"));
  EXPECT_TRUE(insight::LostBuckets::FromJson(marked.ToJson()).value().Of("carts").is_corruption);
  EXPECT_FALSE(WithCorruption({"", "patients"}, {}, table_, marked));
  ChangeTo({MemberIn("us", 3)});
  EXPECT_EQ(Lost(marked).Of("patients").region, "eu");
  EXPECT_FALSE(WithCorruption({"locks"}, {}, table_, Lost()));
}

TEST_F(RegionLossTest, LinearizableBucketsRefuseTheSlotsInWhichRecordsWereDropped) {
  const auto token_in = [](uint64_t slot) { return ring::Token{slot << (64 - ring::kSlotBits)}; };
  const auto first = WithCorruption({"locks", "patients"}, {7}, table_, {}).value();
  EXPECT_TRUE(first.Of("locks").Refuses(token_in(7)));
  EXPECT_FALSE(first.Of("locks").Refuses(token_in(8)));
  EXPECT_FALSE(first.Of("patients").refuses);
  EXPECT_FALSE(WithCorruption({"locks", "patients"}, {7}, table_, first));
  const auto second = WithCorruption({"locks"}, {8}, table_, first).value();
  EXPECT_TRUE(second.Of("locks").Refuses(token_in(7)));
  EXPECT_TRUE(second.Of("locks").Refuses(token_in(8)));
}

TEST_F(RegionLossTest, ADrainedRegionLosesNothing) {
  std::vector<ring::Member> members = history_.newest().members();
  for (ring::Member& member : members) {
    member.leaving = member.region == "eu";
    if (member.leaving) member.weight = 0;
  }
  ChangeTo(members);
  EXPECT_THAT(Lost().Names(), ElementsAre());
  history_ = ring::LayoutHistory(history_.newest());
  ChangeTo({MemberIn("us", 3)});
  EXPECT_THAT(Lost().Names(), ElementsAre());
}

TEST_F(RegionLossTest, PartitionsThatALeavingMemberStillServesOutliveTheRestOfItsRegion) {
  const auto aim_at = [this](const std::vector<ring::Member>& members) {
    const auto plan = ring::PlanLayout({.members = members, .previous = &history_.newest()});
    ASSERT_TRUE(plan && history_.Add(ring::Target{.layout = plan->layout}));
  };
  ring::Member leaver = MemberIn("eu", 1);
  leaver.leaving = true;
  leaver.weight = 0;
  aim_at({leaver, MemberIn("eu", 2), MemberIn("us", 3)});
  history_.Apply({.switched = {0}});
  aim_at({MemberIn("eu", 1), MemberIn("us", 3)});
  const ring::BucketLoss loss = Lost().Of("patients");
  EXPECT_FALSE(loss.empty());
  EXPECT_FALSE(loss.is_whole());
}

// A move of the bucket would wait for the lost member.
TEST_F(RegionLossTest, ARefusedRemovalProposesToKeepTheLeavingMemberOfItsRegion) {
  ring::Member leaver = MemberIn("eu", 2);
  leaver.weight = 0;
  leaver.leaving = true;
  ChangeTo({MemberIn("eu", 1), leaver, MemberIn("us", 3)});
  const ring::Layout& before = history_.newest();
  const auto after =
      ring::PlanLayout({.members = {leaver, MemberIn("us", 3)}, .previous = &before});
  const Status checked = CheckRegionsOfLayout(before, after.value().layout, table_);
  ASSERT_FALSE(checked.has_value());
  EXPECT_THAT(checked.error().text, ::testing::HasSubstr("'eddyctl cluster set-weight n2 100'"));
}

TEST_F(RegionLossTest, AReopenedBucketIsNotMarkedAgain) {
  ChangeTo({MemberIn("us", 3)});
  insight::LostBuckets recorded = Lost();
  recorded.Reopen("locks");
  EXPECT_FALSE(WithNewLosses(history_, table_, recorded).has_value());
}

TEST_F(RegionLossTest, BucketsThatInheritTheRegionAreLostAndReopenOneByOne) {
  table_.SetDefault({.regions = {{"eu", 1}}});
  ASSERT_TRUE(table_.Set("redis", {.regions = {{"eu", 1}}}));
  ChangeTo({MemberIn("us", 3)});
  insight::LostBuckets lost = insight::LostBuckets::FromJson(Lost().ToJson()).value();
  EXPECT_FALSE(lost.Contains("orders"));
  lost.Reopen("redis");
  lost.Reopen("carts");
  table_.SetLost(lost.losses);
  for (const char* bucket : {"redis", "carts", "orders"}) EXPECT_EQ(table_.LossOf(bucket), nullptr);
  for (const char* bucket : {"redis:3", "other", "locks"})
    EXPECT_EQ(table_.LossOf(bucket)->region, "eu");
  for (const std::string& bucket : lost.Names()) lost.Reopen(bucket);
  EXPECT_TRUE(lost.losses.empty());
}

}  // namespace
}  // namespace eddy::server
