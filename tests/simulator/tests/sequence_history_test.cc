// Which replies to pipelines have an order, with and without a change of leader.
#include "tests/simulator/checkers/sequence_history.h"

#include <gtest/gtest.h>

namespace eddy::sim {
namespace {

TEST(SequenceHistory, AcceptsInterleavedPipelines) {
  SequenceHistory history;
  history.Add({{"GET", "a", 0}, {"INCR", "b", 1}, {"GET", "a", 1}}, /*lost_leader=*/false);
  history.Add({{"INCR", "a", 1}, {"INCR", "b", 2}}, /*lost_leader=*/false);
  EXPECT_EQ(history.Check(), "");
}

TEST(SequenceHistory, AReadFollowsALaterWriteOnlyAfterTheLeaderWasLost) {
  for (const bool lost_leader : {false, true}) {
    SequenceHistory history;
    history.Add({{"GET", "a", 1}, {"INCR", "b", 1}}, lost_leader);
    history.Add({{"INCR", "b", 2}, {"INCR", "a", 1}}, /*lost_leader=*/false);
    EXPECT_EQ(history.Check().empty(), lost_leader);
  }
}

TEST(SequenceHistory, WritesKeepTheirOrderEvenAfterTheLeaderWasLost) {
  SequenceHistory history;
  history.Add({{"INCR", "a", 2}, {"INCR", "a", 1}}, /*lost_leader=*/true);
  EXPECT_EQ(history.Check(), "no order of all pipelines explains INCR a = 2");
}

}  // namespace
}  // namespace eddy::sim
