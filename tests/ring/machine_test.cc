#include "ring/machine.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "ring/planner.h"

namespace eddy::ring {
namespace {

// Machines m0, m1, ... with so many cores each, dealt to the zones in turn.
std::vector<Member> MachinesWith(const std::vector<unsigned>& cores, size_t zones = 3) {
  std::vector<Member> members;
  for (size_t machine = 0; machine < cores.size(); ++machine) {
    for (unsigned core = 1; core <= cores[machine]; ++core) {
      Member member;
      member.id = NodeId{1, members.size() + 1};
      member.name = "m" + std::to_string(machine);
      if (core > 1) member.name += ".core" + std::to_string(core);
      member.zone = "z" + std::to_string(machine % zones);
      members.push_back(member);
    }
  }
  return members;
}

std::set<NodeId> VotersOf(const std::vector<Member>& members, unsigned bits) {
  std::set<NodeId> voters;
  for (size_t i = 0; i < members.size(); ++i) {
    if ((bits >> i & 1) != 0) voters.insert(members[i].id);
  }
  return voters;
}

TEST(Machine, IsTheNameWithoutTheCore) {
  EXPECT_EQ(MachineOf("n1.core12"), "n1");
  for (const char* name : {"n1", "n1.core", "core2", "n1.core2x", "42"}) {
    EXPECT_EQ(MachineOf(name), name);
  }
}

TEST(Machine, HasOneVoteHoweverManyCoresItHas) {
  const std::vector<Member> members = MachinesWith({4, 1, 1});
  EXPECT_FALSE(IsMajorityOfMachines(members, VotersOf(members, 0b001111)));
  EXPECT_TRUE(IsMajorityOfMachines(members, VotersOf(members, 0b110000)));
  EXPECT_TRUE(IsMajorityOfMachines(members, VotersOf(members, 0b010111)));
}

TEST(Machine, TwoMajoritiesOverlap) {
  for (const std::vector<unsigned>& cores :
       {std::vector<unsigned>{3, 1}, {3, 3}, {5, 2, 1}, {3, 3, 1, 1}, {4}}) {
    const std::vector<Member> members = MachinesWith(cores);
    for (unsigned bits = 0; bits < 1u << members.size(); ++bits) {
      EXPECT_FALSE(IsMajorityOfMachines(members, VotersOf(members, bits)) &&
                   IsMajorityOfMachines(members, VotersOf(members, ~bits)));
    }
  }
}

TEST(Machine, WithEqualCoresAMajorityIsOneOfTheMembers) {
  for (const std::vector<unsigned>& cores :
       {std::vector<unsigned>{3, 3, 3}, {2, 2}, {1, 1, 1}, {4}}) {
    const std::vector<Member> members = MachinesWith(cores);
    for (unsigned bits = 0; bits < 1u << members.size(); ++bits) {
      const std::set<NodeId> voters = VotersOf(members, bits);
      EXPECT_EQ(IsMajorityOfMachines(members, voters), 2 * voters.size() > members.size());
    }
  }
}

TEST(Machine, IsInAListTwiceOnlyWhenItsZoneHasNoOther) {
  // Machines, zones, cores of each, and the replicas that the layout is planned for.
  struct Case {
    size_t machines;
    size_t zones;
    unsigned cores;
    uint32_t n;
  };
  for (const Case& each : {Case{3, 1, 2, 3}, {3, 1, 20, 1}, {6, 3, 4, 3}, {4, 2, 3, 3}}) {
    const auto plan = PlanLayout(
        {.members = MachinesWith(std::vector<unsigned>(each.machines, each.cores), each.zones),
         .partition_bits = 6,
         .n = each.n});
    ASSERT_TRUE(plan.has_value()) << plan.error().text;
    const Layout& layout = plan->layout;
    for (uint32_t partition = 0; partition < layout.partition_count(); ++partition) {
      std::set<std::string_view> machines;
      for (const MemberIndex owner : layout.PreferenceList(PartitionId{partition}, each.machines)) {
        machines.insert(MachineOf(layout.member(owner).name));
      }
      ASSERT_EQ(machines.size(), each.machines) << each.zones << " zones, " << each.cores;
    }
  }
}

TEST(Machine, ASpreadLayoutStaysAsItIsWhileItsMembersDo) {
  const std::vector<Member> members = MachinesWith({2, 1, 1}, 2);
  const auto first = PlanLayout({.members = members, .partition_bits = 6});
  const auto next =
      PlanLayout({.members = members, .partition_bits = 6, .previous = &first->layout});
  ASSERT_TRUE(next.has_value());
  for (uint32_t partition = 0; partition < next->layout.partition_count(); ++partition) {
    EXPECT_TRUE(std::ranges::equal(first->layout.PreferenceList(PartitionId{partition}, 3),
                                   next->layout.PreferenceList(PartitionId{partition}, 3)));
  }
}

}  // namespace
}  // namespace eddy::ring
