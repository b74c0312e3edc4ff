#include "node/features/leaders/leader_choice.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include <gtest/gtest.h>

namespace eddy::node {
namespace {

// Healthy replicas of a log, numbered in the order of its preference list.
struct ReportingReplicas {
  static constexpr uint16_t kSlot = 7;

  explicit ReportingReplicas(uint8_t count) : reports(count) {
    placement.readers = count;
    placement.log_slot = kSlot;
    for (size_t place = 0; place < count; ++place) {
      reports[place] = {.node = NodeId{1, place + 1}, .fitness = wire::Fitness::kFit};
      pointers.push_back(&reports[place]);
    }
  }
  void Lack(size_t at, size_t other) { reports[at].lacks.push_back(reports[other].node); }
  LeaderChoice Choice(PlaceMask passed_over = 0) const {
    return {placement, pointers, passed_over};
  }

  Placement placement;
  std::vector<wire::MemberReport> reports;
  std::vector<const wire::MemberReport*> pointers;
};

TEST(LeaderChoice, GivesOnlyTheElectedReplicaAMajorityWhicheverLinksAreBroken) {
  constexpr uint8_t kCount = 5;
  for (unsigned broken = 0; broken < 1U << 10U; ++broken) {
    ReportingReplicas replicas(kCount);
    unsigned link = 1;
    for (size_t one = 0; one < kCount; ++one) {
      for (size_t other = 0; other < one; ++other, link <<= 1U) {
        if ((broken & link) != 0) replicas.Lack(one, other);
      }
    }
    const LeaderChoice choice = replicas.Choice();
    for (size_t place = 0; place < kCount; ++place) {
      ASSERT_EQ(choice.IsMajority(choice.VotersFor(place)), choice.Elected() == place) << broken;
    }
  }
}

TEST(LeaderChoice, NeedsTwoWayLinksToAMajorityOfWorkingStores) {
  ReportingReplicas replicas(3);
  replicas.Lack(1, 0);
  EXPECT_EQ(replicas.Choice().Elected(), 0U);
  replicas.Lack(2, 0);
  EXPECT_EQ(replicas.Choice().Elected(), 1U);
  replicas.reports[2].candidacy.store_failed = true;
  EXPECT_FALSE(replicas.Choice().Elected().has_value());
}

TEST(LeaderChoice, ALogThatIsGivenUpGetsTheLeaderThatItsDatabaseWillHave) {
  ReportingReplicas replicas(3);
  replicas.reports[0].candidacy.penalty = wire::Penalty::kRestarted;
  EXPECT_EQ(replicas.Choice().Elected(), 1U);
  replicas.placement.ranks_as_eventual = true;
  EXPECT_EQ(replicas.Choice().Elected(), 0U);
}

TEST(LeaderChoice, RanksByFitnessThenPenaltyThenTheOperatorsMove) {
  ReportingReplicas replicas(3);
  EXPECT_EQ(replicas.Choice(PlaceBit(0)).Elected(), 1U);
  replicas.reports[2].candidacy.moved_here.push_back(ReportingReplicas::kSlot);
  EXPECT_EQ(replicas.Choice().Elected(), 2U);
  replicas.reports[2].candidacy.penalty = wire::Penalty::kSlow;
  EXPECT_EQ(replicas.Choice().Elected(), 0U);
  replicas.reports[0].candidacy.penalty = wire::Penalty::kAvoided;
  replicas.reports[1].candidacy.penalty = wire::Penalty::kRestarted;
  EXPECT_EQ(replicas.Choice().Elected(), 1U);
  replicas.reports[1].fitness = wire::Fitness::kFull;
  EXPECT_EQ(replicas.Choice().Elected(), 2U);
}

}  // namespace
}  // namespace eddy::node
