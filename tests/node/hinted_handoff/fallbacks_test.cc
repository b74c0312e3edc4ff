// Which node keeps the hint for a replica that is down.
#include "node/hinted_handoff/fallbacks.h"

#include <cstdint>
#include <optional>
#include <vector>

#include <gtest/gtest.h>

namespace eddy::node {
namespace {

class FallbackNodes : public testing::Test {
 protected:
  FallbackNodes() {
    for (uint64_t id = 2; id <= 4; ++id) {
      nodes_.push_back(*peers_.Meet(NodeId{0, id}));
      peers_.Up(nodes_.back());
    }
  }
  std::optional<PeerIndex> Choose(size_t place) { return fallbacks_.Choose(place, nodes_, peers_); }

  Peers peers_{NodeId{0, 1}};
  std::vector<PeerIndex> nodes_;
  Fallbacks fallbacks_;
};

TEST_F(FallbackNodes, AreTakenInTheOrderOfTheRingAndEachOnlyOnce) {
  EXPECT_EQ(Choose(1), nodes_[0]);
  EXPECT_EQ(Choose(2), nodes_[1]);
  EXPECT_EQ(fallbacks_.CountLeft(nodes_, peers_), 1U);
  EXPECT_EQ(Choose(1), nodes_[2]) << "after the first one has failed";
}

TEST_F(FallbackNodes, AreNeitherUnreachableNorTheCoordinator) {
  peers_.Down(nodes_[0]);
  nodes_[1] = kSelf;
  EXPECT_EQ(fallbacks_.CountLeft(nodes_, peers_), 1U);
  EXPECT_EQ(Choose(1), nodes_[2]);
}

TEST_F(FallbackNodes, WithoutAnyTheCoordinatorKeepsOneHintForEachPlaceThatDoesNotCount) {
  nodes_.clear();
  EXPECT_EQ(Choose(1), kSelf);
  EXPECT_EQ(Choose(1), std::nullopt);
  EXPECT_EQ(Choose(2), kSelf);
  EXPECT_EQ(fallbacks_.asked() | fallbacks_.acked(), 0U);
}

TEST_F(FallbackNodes, CountOnlyOnceTheyHaveTheRecordDurably) {
  fallbacks_.Await(1, nodes_[0]);
  fallbacks_.Await(2, nodes_[1]);
  EXPECT_EQ(fallbacks_.acked(), 0U);
  EXPECT_EQ(fallbacks_.PlaceOf(nodes_[1]), 2U);
  EXPECT_EQ(fallbacks_.PlaceOf(nodes_[2]), std::nullopt);

  EXPECT_EQ(fallbacks_.Settle(1, false), nodes_[0]);
  EXPECT_EQ(fallbacks_.Settle(2, true), nodes_[1]);
  EXPECT_EQ(fallbacks_.asked(), 0U);
  EXPECT_EQ(fallbacks_.acked(), PlaceBit(2));
  EXPECT_EQ(fallbacks_.PlaceOf(nodes_[0]), std::nullopt) << "a late answer counts for nothing";
}

}  // namespace
}  // namespace eddy::node
