// Where keys are while a bucket gets another number of replicas: by both numbers until the layout
// that it came with is the only one.
#include "node/routing/topology.h"

#include <set>
#include <vector>

#include <gtest/gtest.h>

#include "ring/planner.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

ring::Layout After(const ring::Layout& layout) {
  auto plan = ring::PlanLayout({.members = layout.members(),
                                .partition_bits = layout.partition_bits(),
                                .previous = &layout});
  EXPECT_TRUE(plan.has_value());
  return std::move(plan->layout);
}

TEST(ReplicaCount, EachPairHasAByteOfItsOwnAndNIsItself) {
  std::set<uint8_t> bytes;
  for (uint8_t before = 1; before <= 16; ++before) {
    for (uint8_t now = 1; now <= 16; ++now) {
      const ReplicaCount count(before, now);
      EXPECT_EQ(ReplicaCount::OfByte(count.byte()), count);
      EXPECT_TRUE(bytes.insert(count.byte()).second);
    }
    EXPECT_EQ(ReplicaCount(before).byte(), before);
  }
  EXPECT_EQ(bytes.size(), 256u);
}

class ReplicasChange : public ::testing::Test {
 protected:
  ReplicasChange() : first_(LayoutOf(6)), next_(After(first_)), history_(first_) {
    EXPECT_TRUE(history_.Add(next_).has_value());
    topology_.CountReplicasSince(next_.version());
  }

  BucketProperties From(uint8_t before, uint8_t now) {
    BucketProperties bucket;
    bucket.n = now;
    bucket.n_before = before;
    return bucket;
  }
  Topology::Placed Place(const BucketProperties& bucket, const wire::QuorumOptions& asked = {}) {
    const auto placed = topology_.Place(ring::TokenOf("b", "k"), bucket, asked);
    EXPECT_TRUE(placed.has_value());
    return *placed;
  }

  ring::Layout first_;
  ring::Layout next_;
  ring::LayoutHistory history_;
  Peers peers_{Bench::Self()};
  Topology topology_{LayoutOf(1), &peers_};
};

TEST_F(ReplicasChange, ALayoutForItsSakeAloneLeavesThePartitionsWhereTheyAre) {
  for (uint32_t i = 0; i < first_.partition_count(); ++i) {
    EXPECT_TRUE(std::ranges::equal(first_.PreferenceList(ring::PartitionId{i}, 3),
                                   next_.PreferenceList(ring::PartitionId{i}, 3)));
  }
}

TEST_F(ReplicasChange, TheOldNumberCountsAloneUntilThereIsSuchALayout) {
  topology_.Follow(ring::LayoutHistory(first_));
  const auto placed = Place(From(3, 5));
  EXPECT_EQ(placed.quorum.n, 3);
  EXPECT_EQ(placed.placement.replicas.size(), 3u);
  EXPECT_EQ(placed.placement.write_sets.size(), 1u);
}

TEST_F(ReplicasChange, WritesNeedBothQuorumsAndReadsGoByTheOldNumber) {
  topology_.Follow(history_);
  const auto up = Place(From(3, 5));
  EXPECT_EQ(up.quorum.r, 2);
  EXPECT_EQ(up.placement.readers, 3);
  EXPECT_EQ(up.placement.replicas.size(), 5u);
  // Both of the old owners that a write needs, and one of those that are to come.
  EXPECT_FALSE(up.placement.IsWriteQuorum(0b00011));
  EXPECT_TRUE(up.placement.IsWriteQuorum(0b01011));
  EXPECT_FALSE(up.placement.IsWriteQuorum(0b11001));
  EXPECT_EQ(up.placement.Fewest(0b01011), 2) << "as many as w, where both have enough";
  EXPECT_EQ(up.placement.Fewest(0b00011), 1);

  const auto down = Place(From(5, 3));
  EXPECT_EQ(down.quorum.r, 3);
  EXPECT_EQ(down.placement.readers, 5);
  EXPECT_FALSE(down.placement.IsWriteQuorum(0b11100));
  EXPECT_TRUE(down.placement.IsWriteQuorum(0b10011));
  EXPECT_EQ(down.placement.Fewest(0b10011), 3);

  history_.Apply({.switched = {first_.PartitionOf(ring::TokenOf("b", "k")).value}});
  topology_.Follow(history_);
  EXPECT_EQ(Place(From(3, 5)).quorum.r, 3);
  EXPECT_EQ(Place(From(3, 5)).placement.readers, 5);
  EXPECT_EQ(Place(From(5, 3)).placement.readers, 3);
}

TEST_F(ReplicasChange, AFigureBeyondTheOldNumberMeansAllOfThose) {
  topology_.Follow(history_);
  EXPECT_EQ(Place(From(3, 5), {.r = 5}).quorum.r, 3);
  EXPECT_FALSE(topology_.Place(ring::TokenOf("b", "k"), From(5, 3), {.r = 5}).has_value());
}

TEST_F(ReplicasChange, NewOwnersAndThoseOfAShorterListAreFilledFromAllWhoWereOwners) {
  topology_.Follow(history_);
  for (uint32_t i = 0; i < first_.partition_count(); ++i) {
    const ring::PartitionId partition{i};
    for (const auto& [before, now] : {std::pair<uint8_t, uint8_t>(3, 5), {5, 3}, {1, 6}}) {
      const auto old = first_.PreferenceList(partition, before);
      const auto list = next_.PreferenceList(partition, now);
      const bool owns = std::ranges::any_of(
          list, [&](ring::MemberIndex index) { return next_.member(index).id == Bench::Self(); });
      const bool owned = std::ranges::any_of(
          old, [&](ring::MemberIndex index) { return first_.member(index).id == Bench::Self(); });
      const size_t others = static_cast<size_t>(before) - (owned ? 1 : 0);
      const bool copies = owns && (!owned || now < before);
      EXPECT_EQ(topology_.Sources(partition, ReplicaCount(before, now)).size(),
                copies ? others : 0);
    }
    EXPECT_TRUE(topology_.Sources(partition, ReplicaCount(3)).empty()) << "of other buckets";
  }
}

}  // namespace
}  // namespace eddy::node
