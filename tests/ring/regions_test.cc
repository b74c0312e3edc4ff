// Layouts with regions: each region is a ring of its own, and regions vote.
#include <array>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "ring/planner.h"

namespace eddy::ring {
namespace {

using Sizes = std::vector<std::pair<std::string, uint64_t>>;

// A region named "arbiter" has no weight.
std::vector<Member> MembersIn(const Sizes& sizes) {
  std::vector<Member> members;
  for (const auto& [region, size] : sizes) {
    for (uint64_t i = 0; i < size; ++i) {
      Member& member = members.emplace_back();
      member.id = NodeId{7, members.size()};
      member.name = "n" + std::to_string(members.size());
      member.zone = "z" + std::to_string(i % 3);
      member.region = region;
      if (region == "arbiter") member.weight = 0;
    }
  }
  return members;
}

Layout LayoutWith(const Sizes& sizes, const Layout* previous = nullptr) {
  return PlanLayout({.members = MembersIn(sizes),
                     .partition_bits = 5,
                     .previous = previous,
                     .first_region = sizes.front().first})
      .value()
      .layout;
}

std::vector<NodeId> ReplicasIn(const Layout& layout, const std::string& region,
                               uint32_t partition) {
  std::vector<NodeId> ids;
  for (const MemberIndex index : layout.FindRegion(region)->PreferenceList({partition}, 3)) {
    ids.push_back(layout.members()[index.value].id);
  }
  return ids;
}

// The members with these numbers.
std::set<NodeId> Voters(uint64_t first, uint64_t last) {
  std::set<NodeId> voters;
  for (uint64_t number = first; number <= last; ++number) voters.insert({7, number});
  return voters;
}

TEST(Regions, EachHasItsOwnReplicasInDistinctZones) {
  const Layout layout = LayoutWith({{"eu", 5}, {"us", 3}, {"arbiter", 1}});
  EXPECT_FALSE(layout.FindRegion("arbiter")->holds_data());
  for (const std::string region : {"eu", "us"}) {
    for (uint32_t partition = 0; partition < layout.partition_count(); ++partition) {
      std::set<std::string> zones;
      for (const NodeId id : ReplicasIn(layout, region, partition)) {
        EXPECT_EQ(layout.Find(id)->region, region);
        zones.insert(layout.Find(id)->zone);
      }
      EXPECT_EQ(zones.size(), 3U);
    }
  }
}

TEST(Regions, ANewOneMovesNothingInTheOthers) {
  const Layout alone = LayoutWith({{"", 5}});
  const Layout both = LayoutWith({{"", 5}, {"us", 3}}, &alone);
  EXPECT_FALSE(alone.has_regions());
  for (uint32_t partition = 0; partition < alone.partition_count(); ++partition) {
    EXPECT_EQ(ReplicasIn(both, "", partition), ReplicasIn(alone, "", partition));
  }
}

TEST(Regions, AreEncodedCanonically) {
  const Layout layout = LayoutWith({{"us", 3}, {"eu", 4}, {"arbiter", 1}});
  EXPECT_EQ(Layout::Decode(layout.Encode()).value(), layout);
  Random random(1);
  for (int round = 0; round < 2000; ++round) {
    std::string bytes = layout.Encode();
    bytes[random.Below(bytes.size())] = static_cast<char>(random.Below(10));
    if (const auto decoded = Layout::Decode(bytes)) {
      EXPECT_EQ(decoded->Encode(), bytes);
    }
  }
}

TEST(Regions, OfTwoTheFirstDecides) {
  const Layout layout = LayoutWith({{"us", 3}, {"eu", 9}});
  EXPECT_TRUE(layout.IsMajority(Voters(1, 2)));
  EXPECT_FALSE(layout.IsMajority(Voters(3, 12)));
}

TEST(Regions, AnArbiterLetsEitherDecide) {
  const Layout layout = LayoutWith({{"eu", 12}, {"us", 3}, {"arbiter", 1}});
  EXPECT_FALSE(layout.IsMajority(Voters(1, 12)));
  EXPECT_TRUE(layout.IsMajority(Voters(14, 16)));
}

TEST(Regions, NoTwoMajoritiesAreDisjoint) {
  const Layout layout = LayoutWith({{"eu", 4}, {"us", 3}, {"ap", 2}, {"arbiter", 1}});
  for (uint64_t split = 0; split < 1U << 10; ++split) {
    std::array<std::set<NodeId>, 2> sides;
    for (uint64_t member = 0; member < 10; ++member)
      sides[split >> member & 1].insert({7, member + 1});
    EXPECT_FALSE(layout.IsMajority(sides[0]) && layout.IsMajority(sides[1])) << split;
  }
}

}  // namespace
}  // namespace eddy::ring
