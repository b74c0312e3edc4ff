// Which replies to pipelines have an order.
#include "tests/simulator/checkers/redis/sequence_history.h"

#include <gtest/gtest.h>

namespace eddy::sim {
namespace {

TEST(SequenceHistory, AcceptsInterleavedPipelines) {
  SequenceHistory history;
  history.Add({{"GET", "a", 0}, {"INCR", "b", 1}, {"GET", "a", 1}});
  history.Add({{"INCR", "a", 1}, {"INCR", "b", 2}});
  EXPECT_EQ(history.Check(), "");
}

TEST(SequenceHistory, AReadCannotFollowALaterWrite) {
  SequenceHistory history;
  history.Add({{"GET", "a", 1}, {"INCR", "b", 1}});
  history.Add({{"INCR", "b", 2}, {"INCR", "a", 1}});
  EXPECT_NE(history.Check(), "");
}

TEST(SequenceHistory, WritesKeepTheirOrder) {
  SequenceHistory history;
  history.Add({{"INCR", "a", 2}, {"INCR", "a", 1}});
  EXPECT_EQ(history.Check(), "no order of all pipelines explains INCR a = 2");
}

}  // namespace
}  // namespace eddy::sim
