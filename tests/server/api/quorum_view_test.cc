#include "server/api/quorum_view.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "ring/partition.h"
#include "ring/token.h"

namespace eddy::server {
namespace {

class QuorumViewTest : public testing::Test {
 protected:
  static constexpr std::string_view kColocated = "redis:0";
  static constexpr unsigned kBits = 4;

  // Each region gets `count` members, who own its partitions in turn.
  static ring::Layout MakeLayout(size_t count, const std::vector<std::string>& regions = {""}) {
    ring::LayoutParts parts;
    parts.partition_bits = kBits;
    for (const std::string& region : regions) {
      const size_t first = parts.members.size();
      for (size_t number = first + 1; number <= first + count; ++number) {
        ring::Member& member = parts.members.emplace_back();
        member.id = {.high = number, .low = 1};
        member.name = "n" + std::to_string(number);
        member.weight = 100;
        member.region = region;
      }
      std::vector<ring::MemberIndex> owners;
      owners.reserve(ring::PartitionCount(kBits));
      for (size_t partition = 0; partition < ring::PartitionCount(kBits); ++partition) {
        owners.push_back({static_cast<uint16_t>(first + (partition % count))});
      }
      if (region.empty()) {
        parts.owners = owners;
      } else {
        const ring::RegionId id{static_cast<uint8_t>(parts.regions.size())};
        parts.regions.push_back({.id = id, .name = region, .owners = owners});
      }
    }
    return ring::Layout::Make(std::move(parts)).value();
  }

  // The members of all regions, in the order of the colocated bucket's walks.
  std::vector<ring::MemberIndex> Order() const {
    std::vector<ring::MemberIndex> order;
    for (const ring::Layout::Region& region : layout_.regions()) {
      const auto walk = region.Walk(layout_.PartitionOf(ring::TokenOf(kColocated, "")));
      order.insert(order.end(), walk.begin(), walk.end());
    }
    return order;
  }
  NodeId IdAt(size_t place) const { return layout_.member(Order()[place]).id; }

  // From the first of these places in Order, which reaches the others.
  QuorumView Among(const std::vector<size_t>& places, std::string_view name = kColocated) const {
    std::vector<bool> reachable(layout_.members().size());
    for (const size_t place : places) reachable[Order()[place].value] = true;
    return {layout_, IdAt(places.front()), std::move(reachable), name, bucket_};
  }

  ring::Layout layout_ = MakeLayout(3);
  node::BucketProperties bucket_;
};

TEST_F(QuorumViewTest, OneNodeOfThreeHasNoQuorum) {
  for (const std::string_view name : {kColocated, std::string_view("redis")}) {
    EXPECT_TRUE(Among({1, 2}, name).HasQuorum());
    EXPECT_FALSE(Among({0}, name).HasQuorum());
  }
  EXPECT_EQ(Among({1, 2}).Leaders(), (std::vector{IdAt(0), IdAt(1), IdAt(2)}));
  EXPECT_TRUE(Among({0}).Leaders().empty());
}

TEST_F(QuorumViewTest, GoesByTheBucketsOwnQuorumUpToAMajority) {
  bucket_.r = 1;
  EXPECT_FALSE(Among({0}).HasQuorum());
  bucket_.w = 1;
  EXPECT_TRUE(Among({0}).HasQuorum());
  bucket_.w = 3;
  EXPECT_TRUE(Among({0, 1}).HasQuorum());
}

TEST_F(QuorumViewTest, FallbackNodesServeButNameAMasterOnlyInAMajority) {
  layout_ = MakeLayout(5);
  EXPECT_TRUE(Among({3, 4}).HasQuorum());
  EXPECT_TRUE(Among({3, 4}).Leaders().empty());
  EXPECT_FALSE(Among({2, 3, 4}).Leaders().empty());
  bucket_.sloppy = false;
  EXPECT_FALSE(Among({2, 3, 4}).HasQuorum());
}

TEST_F(QuorumViewTest, ALinearizableBucketNeedsMostOfItsReplicas) {
  layout_ = MakeLayout(5);
  bucket_.consistency = node::Consistency::kLinearizable;
  EXPECT_FALSE(Among({2, 3, 4}).HasQuorum());
  EXPECT_TRUE(Among({4, 0, 1}).HasQuorum());
}

TEST_F(QuorumViewTest, ARegionWithoutAQuorumDirectsClientsToAnother) {
  layout_ = MakeLayout(3, {"eu", "us"});
  EXPECT_EQ(Among({4, 5}).Leaders().front(), IdAt(3));
  EXPECT_EQ(Among({1, 2, 4, 5}).Leaders().front(), IdAt(0));
  EXPECT_EQ(Among({1, 4, 5}).Leaders().front(), IdAt(3));
  EXPECT_FALSE(Among({1, 4, 5}, "redis").HasQuorum()) << "it has no home that could move";
  bucket_.regions = {{.region = "eu"}};
  EXPECT_FALSE(Among({3, 4, 5}).HasQuorum());
}

}  // namespace
}  // namespace eddy::server
