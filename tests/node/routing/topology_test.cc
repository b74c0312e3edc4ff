// Where keys are while a bucket gets another number of replicas: by both numbers until the layout
// that it came with is the only one.
#include "node/routing/topology.h"

#include <array>
#include <set>
#include <vector>

#include <gtest/gtest.h>

#include "node/routing/placement_builder.h"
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

TEST(ManyLayouts, AWriteQuorumOfThePlacementIsOneInEveryLayout) {
  Random random(1);
  ring::LayoutHistory history(LayoutOf(9));
  for (uint64_t k = 10; k < 22; ++k) {
    const ring::Layout& newest = history.newest();
    const ring::LayoutChange change{.kind = ring::LayoutChange::Kind::kReplace,
                                    .id = newest.members()[1 + random.Below(8)].id,
                                    .member = {.id = {1, k}, .name = "n" + std::to_string(k)}};
    const auto plan = ring::PlanLayout({.members = ring::MembersAfter(newest, {&change, 1}).value(),
                                        .previous = &newest,
                                        .successions = ring::SuccessionsOf({&change, 1})});
    ASSERT_TRUE(plan && history.Add(plan->layout));
  }
  Peers peers(Bench::Self());
  Topology topology(LayoutOf(1), &peers);
  topology.Follow(history, 1);
  for (int key = 0; key < 50; ++key) {
    const ring::Token token = ring::TokenOf("b", std::to_string(key));
    const Placement placement = topology.Place(token, {}, {}).value().placement;
    for (const ring::Layout& layout : history.live()) {
      PlaceMask list = 0;
      for (const ring::MemberIndex index : layout.PreferenceList(layout.PartitionOf(token), 3)) {
        const PeerIndex peer = *peers.Find(layout.member(index).id);
        EXPECT_TRUE(placement.IsReplica(peer) || &layout != &history.newest());
        if (placement.IsReplica(peer)) list |= PlaceBit(placement.PlaceOf(peer));
      }
      for (PlaceMask places = 0; places < PlaceBit(placement.replicas.size()); ++places) {
        ASSERT_TRUE(CountPlaces(places & list) >= 2 || !placement.IsWriteQuorum(places)) << key;
      }
    }
  }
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
  topology_.Follow(ring::LayoutHistory(first_), first_.version());
  const auto placed = Place(From(3, 5));
  EXPECT_EQ(placed.quorum.n, 3);
  EXPECT_EQ(placed.placement.replicas.size(), 3u);
  EXPECT_EQ(placed.placement.write_sets.size(), 1u);
}

TEST_F(ReplicasChange, WritesNeedBothQuorumsAndReadsGoByTheOldNumber) {
  topology_.Follow(history_, first_.version());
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

  topology_.Follow(history_, next_.version());
  EXPECT_EQ(Place(From(3, 5)).quorum.r, 3);
  EXPECT_EQ(Place(From(3, 5)).placement.readers, 5);
  EXPECT_EQ(Place(From(5, 3)).placement.readers, 3);
}

TEST_F(ReplicasChange, AFigureBeyondTheOldNumberMeansAllOfThose) {
  topology_.Follow(history_, first_.version());
  EXPECT_EQ(Place(From(3, 5), {.r = 5}).quorum.r, 3);
  EXPECT_FALSE(topology_.Place(ring::TokenOf("b", "k"), From(5, 3), {.r = 5}).has_value());
}

TEST_F(ReplicasChange, EveryOwnerIsFilledFromAllWhoWereOwners) {
  topology_.Follow(history_, first_.version());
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
      EXPECT_EQ(topology_.Sources(partition, ReplicaCount(before, now)).size(), owns ? others : 0);
    }
    EXPECT_TRUE(topology_.Sources(partition, ReplicaCount(3)).empty()) << "of other buckets";
  }
}

TEST(FoldedLists, HaveNoReadQuorumThatOneOfThemLacks) {
  std::vector<PeerIndex> peer_of;
  for (uint16_t i = 0; i < 8; ++i) peer_of.push_back({i});
  const auto quorum_of = [](size_t /*machines*/) { return Placement::MachineQuorum(); };
  Placement placement;
  PlacementBuilder builder({}, &placement);
  // The last list has one replica in common with the one before it.
  for (const uint8_t first : std::to_array<uint8_t>({0, 1, 2, 3, 5})) {
    std::vector<ring::MemberIndex> owners(3, {first});
    owners[1].value += 1;
    owners[2].value += 2;
    if (first < 2) {
      builder.AddList(owners, peer_of, {.w = 2, .r = 2}, quorum_of);
    } else {
      builder.FoldList(owners, peer_of, {.w = 2, .r = 2}, quorum_of);
    }
  }
  const Placement::WriteSet& folded = placement.write_sets[Placement::kLayoutsMax - 1];
  ASSERT_EQ(CountPlaces(folded.places), 1);
  EXPECT_FALSE(placement.IsReadQuorumOf(folded, ~PlaceMask{0}));
  EXPECT_TRUE(placement.IsReadQuorumOf(placement.write_sets[1], ~PlaceMask{0}));
}

}  // namespace
}  // namespace eddy::node
