#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "base/random.h"
#include "ring/planner.h"
#include "server/admin/changes/new_losses.h"

namespace eddy::server {
namespace {

// A cluster whose members join, die and are removed, with the set of members that really hold the
// first write to each partition of the bucket "locks".
class HeldPartitions {
 public:
  static constexpr unsigned kBits = 4;

  HeldPartitions(uint64_t members, uint8_t n) : n_(n), history_(FirstLayout(members)) {
    EXPECT_TRUE(table_.Set("locks", {.consistency = node::Consistency::kLinearizable, .n = n}));
    for (uint32_t i = 0; i < ring::PartitionCount(kBits); ++i)
      holders_.push_back(OwnersOf(i, history_.newest()));
  }

  const ring::LayoutHistory& history() const { return history_; }
  insight::LostBuckets& recorded() { return recorded_; }
  // A former replica has handed over the last copy, and nothing records who has it now.
  bool has_unrecorded_copy() const { return has_unrecorded_copy_; }

  void Change(const std::set<size_t>& removed, size_t added) {
    std::vector<ring::Member> members;
    for (size_t i = 0; i < history_.newest().members().size(); ++i) {
      const ring::Member& member = history_.newest().members()[i];
      if (!removed.contains(i)) {
        members.push_back(member);
        continue;
      }
      for (std::set<NodeId>& holders : holders_) holders.erase(member.id);
    }
    for (size_t i = 0; i < added; ++i) members.push_back(NextMember());
    const auto plan = ring::PlanLayout(
        {.members = members, .partition_bits = kBits, .previous = &history_.newest()});
    ASSERT_TRUE(plan && history_.Add(plan->layout));
    Mark();
  }

  // The partition takes its next step. Before a switch, its new replicas copy from the holders.
  void Step(uint32_t partition) {
    const ring::PartitionState state = history_.table().Of({partition});
    std::set<NodeId>& holders = holders_[partition];
    if (state.former != 0) {
      const std::set<NodeId> owners = OwnersOf(partition, *history_.Find(state.serving));
      const auto hands_over = [&](NodeId holder) { return !owners.contains(holder); };
      has_unrecorded_copy_ |= std::erase_if(holders, hands_over) > 0 && holders.empty();
      history_.Apply({.released = {partition}});
    } else if (state.serving < history_.newest().version()) {
      if (!holders.empty()) holders.merge(OwnersOf(partition, history_.newest()));
      history_.Apply({.switched = {partition}});
    }
  }

  std::vector<uint32_t> WithoutHolder() const {
    std::vector<uint32_t> lost;
    for (uint32_t i = 0; i < holders_.size(); ++i) {
      if (holders_[i].empty()) lost.push_back(i);
    }
    return lost;
  }

  void Mark() {
    const auto marked = WithNewLosses(history_, table_, recorded_);
    if (marked) recorded_ = insight::LostBuckets::FromJson(marked->ToJson()).value();
  }

 private:
  ring::Member NextMember() {
    ++members_made_;
    return {.id = {1, members_made_}, .name = "n" + std::to_string(members_made_)};
  }
  ring::Layout FirstLayout(uint64_t count) {
    std::vector<ring::Member> members;
    while (members.size() < count) members.push_back(NextMember());
    return ring::PlanLayout({.members = members, .partition_bits = kBits})->layout;
  }
  std::set<NodeId> OwnersOf(uint32_t partition, const ring::Layout& layout) const {
    std::set<NodeId> owners;
    for (const ring::MemberIndex index : layout.PreferenceList({partition}, n_)) {
      owners.insert(layout.member(index).id);
    }
    return owners;
  }

  const uint8_t n_;
  uint64_t members_made_ = 0;
  node::BucketTable table_;
  ring::LayoutHistory history_;
  std::vector<std::set<NodeId>> holders_;
  insight::LostBuckets recorded_;
  bool has_unrecorded_copy_ = false;
};

std::vector<uint32_t> WithoutReplica(const ring::BucketLoss& loss) {
  std::vector<uint32_t> partitions;
  std::ranges::set_difference(loss.partitions, loss.outdated, std::back_inserter(partitions));
  return partitions;
}

TEST(PartitionLoss, MarksThePartitionsThatHaveLostAWriteQuorum) {
  HeldPartitions cluster(5, 3);
  const ring::Layout layout = cluster.history().newest();
  cluster.Change({0}, 0);
  EXPECT_TRUE(cluster.recorded().losses.empty());
  cluster.Change({0}, 0);
  std::vector<uint32_t> expected;
  for (uint32_t i = 0; i < layout.partition_count(); ++i) {
    const auto is_removed = [](ring::MemberIndex member) { return member.value < 2; };
    if (std::ranges::count_if(layout.PreferenceList({i}, 3), is_removed) == 2)
      expected.push_back(i);
  }
  EXPECT_EQ(cluster.recorded().Of("locks").outdated, expected);
  EXPECT_EQ(cluster.recorded().Of("carts").outdated.size(), layout.partition_count())
      << "the two may have been fallback nodes";
}

TEST(PartitionLoss, OneZoneGetsANoteAndTwoGetAMark) {
  std::vector<ring::Member> members;
  for (uint64_t k = 0; k < 6; ++k) {
    members.push_back(
        {.id = {1, k + 1}, .name = "n" + std::to_string(k), .zone = "z" + std::to_string(k / 2)});
  }
  const ring::Layout first = ring::PlanLayout({.members = members, .partition_bits = 4})->layout;
  const auto without_first = [&](ptrdiff_t count) {
    ring::LayoutHistory history(first);
    EXPECT_TRUE(history.Add(ring::PlanLayout({.members = {members.begin() + count, members.end()},
                                              .partition_bits = 4,
                                              .previous = &first})
                                ->layout));
    return history;
  };
  node::BucketTable table;
  EXPECT_THAT(ZonesWithLostQuorum(without_first(1), table), testing::IsEmpty());
  EXPECT_FALSE(WithNewLosses(without_first(2), table, {}));
  EXPECT_THAT(ZonesWithLostQuorum(without_first(2), table),
              testing::ElementsAre(testing::Pair("z0", 2)));
  EXPECT_TRUE(WithNewLosses(without_first(3), table, {}).value().Contains("carts"));

  ASSERT_TRUE(table.Set("quick", {.w = 1}));
  ASSERT_TRUE(table.Set("spread", {.w = 1, .w_zones = 2}));
  EXPECT_EQ(WithNewLosses(without_first(2), table, {}).value().Names(),
            std::vector<std::string>{"quick"});
}

TEST(PartitionLoss, APendingReplicaMayHaveBeenTheSecondZone) {
  std::vector<ring::Member> members;
  for (uint64_t k = 0; k < 7; ++k) {
    const uint64_t zone = std::min<uint64_t>(k / 2, 2);
    members.push_back(
        {.id = {1, k + 1}, .name = "n" + std::to_string(k), .zone = "z" + std::to_string(zone)});
  }
  const auto layout_of = [&](ptrdiff_t first, ptrdiff_t end, const ring::Layout* previous) {
    const std::vector some(members.begin() + first, members.begin() + end);
    return ring::PlanLayout({.members = some, .partition_bits = 4, .previous = previous})->layout;
  };
  ring::LayoutHistory history(layout_of(0, 6, nullptr));
  ASSERT_TRUE(history.Add(layout_of(0, 7, &history.newest())));
  ASSERT_TRUE(history.Add(layout_of(2, 7, &history.newest())));
  const node::BucketTable table;
  EXPECT_FALSE(WithNewLosses(history, table, {}));
  ASSERT_TRUE(history.Add(layout_of(2, 6, &history.newest())));
  EXPECT_TRUE(WithNewLosses(history, table, {}).value().Contains("carts"));
}

TEST(PartitionLoss, AFormerReplicaMayHaveBeenTheSecondZone) {
  std::vector<ring::Member> members;
  for (const char* zone : {"b", "c", "a", "a"}) {
    members.push_back({.id = {1, members.size() + 1},
                       .name = "n" + std::to_string(members.size()),
                       .zone = zone});
  }
  members[1].weight = 0;  // it may still be handing over
  node::BucketTable table;
  ASSERT_TRUE(table.Set("strict", {.sloppy = false}));
  const auto is_marked = [&](ptrdiff_t survivors) {
    ring::LayoutHistory history(ring::PlanLayout({.members = members})->layout);
    const std::vector some(members.begin(), members.begin() + survivors);
    const auto plan = ring::PlanLayout({.members = some, .previous = &history.newest()});
    EXPECT_TRUE(history.Add(ring::Target{.layout = plan->layout}));
    const auto lost = WithNewLosses(history, table, {});
    return lost && lost->Contains("strict");
  };
  EXPECT_TRUE(is_marked(1));
  EXPECT_FALSE(is_marked(2));
}

// A ring whose moves end at once, and whose list of losses is never verified.
class UnverifiedRing {
 public:
  explicit UnverifiedRing(const std::vector<std::string>& zones) : history_(LayoutOf(zones)) {}

  node::BucketTable& table() { return table_; }
  LossList& list() { return list_; }
  const ring::Layout& layout() const { return history_.newest(); }
  const std::map<std::string, uint64_t>& noted_zones() const { return noted_zones_; }

  // Returns the buckets that the change marks.
  insight::LostBuckets Change(const std::vector<ring::Member>& members) {
    const auto plan = ring::PlanLayout({.members = members, .previous = &layout()});
    EXPECT_TRUE(history_.Add(ring::Target{.layout = plan->layout}));
    const auto lost = WithNewLosses(history_, table_, {}, list_);
    noted_zones_ = ZonesWithLostQuorum(history_, table_, list_);
    list_.AddLayouts(history_, table_);
    const cluster::Settings none;
    const auto stored =
        none.With({.id = "1", .by = "", .at = {}, .changes = {list_.ChangeOf(none)}});
    EXPECT_EQ(LossList::Of(stored.value()), list_);
    history_ = ring::LayoutHistory(plan->layout);
    return lost.value_or(insight::LostBuckets());
  }
  insight::LostBuckets RemoveLast() {
    return Change({layout().members().begin(), layout().members().end() - 1});
  }

 private:
  static ring::Layout LayoutOf(const std::vector<std::string>& zones) {
    std::vector<ring::Member> members;
    for (const std::string& zone : zones) {
      const size_t number = members.size() + 1;
      members.push_back({.id = {1, number}, .name = "n" + std::to_string(number), .zone = zone});
    }
    return ring::PlanLayout({.members = members})->layout;
  }

  ring::LayoutHistory history_;
  node::BucketTable table_;
  LossList list_;
  std::map<std::string, uint64_t> noted_zones_;
};

TEST(LossList, TwoRemovalsMarkABucketWithFallbackNodesUnlessAVerificationIsBetweenThem) {
  for (const bool verifies : {false, true}) {
    UnverifiedRing ring({"a", "b", "c", "d", "e", "f"});
    ASSERT_TRUE(ring.table().Set("strict", {.sloppy = false}));
    ASSERT_TRUE(ring.table().Set("five", {.n = 5}));
    EXPECT_THAT(ring.RemoveLast().Names(), testing::IsEmpty());
    if (verifies) ring.list() = {};
    const insight::LostBuckets lost = ring.RemoveLast();
    EXPECT_EQ(lost.Of("carts").outdated.size(), verifies ? 0 : ring.layout().partition_count());
    EXPECT_FALSE(lost.Contains("strict"));
    EXPECT_FALSE(lost.Contains("five"));
  }
}

TEST(LossList, TwoRemovalsInOneZoneGetANote) {
  UnverifiedRing ring({"a", "b", "c", "c", "c"});
  ring.RemoveLast();
  EXPECT_THAT(ring.noted_zones(), testing::IsEmpty());
  EXPECT_THAT(ring.RemoveLast().Names(), testing::IsEmpty());
  EXPECT_THAT(ring.noted_zones(), testing::ElementsAre(testing::Pair("c", 3)));
}

TEST(LossList, AMachineThatIsReplacedAgainCountsOnce) {
  UnverifiedRing ring({"", "", "", ""});
  for (int i = 0; i < 3; ++i) {
    std::vector<ring::Member> members = ring.layout().members();
    ++members.back().id.high;
    EXPECT_THAT(ring.Change(members).Names(), testing::IsEmpty());
  }
}

TEST(LossList, OneRemovalMarksABucketWhoseWritesHadOneCopyUntilLately) {
  UnverifiedRing ring({"a", "b", "c"});
  node::BucketTable before;
  ASSERT_TRUE(before.Set("raised", {.w = 1}));
  ASSERT_TRUE(ring.table().Set("raised", {}));
  ring.list().AddBucketChange(ring.layout(), before, ring.table());
  EXPECT_THAT(ring.RemoveLast().Names(), testing::ElementsAre("raised"));
}

TEST(LossList, OneZoneMarksABucketWhoseHintsAreOlderThanTheSecondZone) {
  UnverifiedRing ring({"a", "a", "a", "a"});
  std::vector<ring::Member> members = ring.layout().members();
  members.insert(members.begin(), {.id = {0, 9}, .name = "n9", .zone = "b"});
  ring.Change(members);
  EXPECT_FALSE(ring.RemoveLast().Contains("carts"));
  EXPECT_TRUE(ring.RemoveLast().Contains("carts"));
}

TEST(LossList, StaysEmptyWhileASingleNodeGrowsIntoACluster) {
  UnverifiedRing ring({"z1"});
  for (uint64_t k = 2; k <= 5; ++k) {
    std::vector<ring::Member> members = ring.layout().members();
    const std::string number = std::to_string(k);
    members.push_back({.id = {1, k}, .name = "n" + number, .zone = "z" + number});
    ring.Change(members);
    EXPECT_TRUE(ring.list().empty()) << k;
  }
}

// The new member may have been a replica, by steps that only the removed members knew of.
TEST(PartitionLoss, AForcedLayoutDoubtsThatPartitionsHadNotSwitched) {
  std::vector<ring::Member> members;
  for (uint64_t k = 1; k <= 6; ++k) {
    const std::string number = std::to_string(k);
    members.push_back({.id = {1, k}, .name = "n" + number, .zone = "z" + number});
  }
  const auto is_marked = [&](ptrdiff_t founders) {
    const auto layout_of = [&](ptrdiff_t end, const ring::Layout* previous) {
      const std::vector some(members.begin(), members.begin() + end);
      return ring::PlanLayout({.members = some, .partition_bits = 4, .previous = previous})->layout;
    };
    ring::LayoutHistory history(layout_of(founders, nullptr));
    for (const ptrdiff_t size : {founders + 1, founders - 1}) {
      EXPECT_TRUE(history.Add(ring::Target{.layout = layout_of(size, &history.newest())}));
    }
    node::BucketTable table;
    EXPECT_TRUE(table.Set("strict", {.sloppy = false}));
    return WithNewLosses(history, table, {}).value().Contains("strict");
  };
  EXPECT_TRUE(is_marked(3));
  EXPECT_FALSE(is_marked(5)) << "a majority has voted, and so knew all steps";
}

TEST(PartitionLoss, MarksThePartitionsThatNoMemberIsKnownToHold) {
  int seeds_with_loss = 0;
  constexpr int kSeeds = 1000;
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    Random random(seed);
    HeldPartitions cluster(7, static_cast<uint8_t>(random.Between(1, 3)));
    const auto pick = [&] {
      return random.Between(0, cluster.history().newest().members().size() - 1);
    };
    for (int change = 0; change < 5; ++change) {
      std::set<size_t> removed;
      for (uint64_t i = random.Between(0, 2); i > 0; --i) removed.insert(pick());
      cluster.Change(removed, random.Between(removed.size() / 2, 2));
      const ring::BucketLoss loss = cluster.recorded().Of("locks");
      ASSERT_TRUE(std::ranges::includes(loss.partitions, cluster.WithoutHolder())) << seed;
      ASSERT_TRUE(WithoutReplica(loss) == cluster.WithoutHolder() || cluster.has_unrecorded_copy())
          << seed;
      for (uint64_t i = random.Between(0, 3); i > 0; --i) {
        for (uint32_t partition = 0; partition < 1U << HeldPartitions::kBits; ++partition) {
          if (random.Chance(1, 2)) cluster.Step(partition);
        }
      }
    }
    if (!WithoutReplica(cluster.recorded().Of("locks")).empty()) ++seeds_with_loss;
  }
  EXPECT_THAT(seeds_with_loss, testing::AllOf(testing::Gt(100), testing::Lt(kSeeds - 100)));
}

TEST(PartitionLoss, ADatabaseIsLostWholeOrNotAtAllAndOnlyLinearizableDataRefuses) {
  HeldPartitions cluster(7, 3);
  const ring::Layout layout = cluster.history().newest();
  const auto partition_of = [&](const std::string& bucket) {
    return layout.PartitionOf(ring::TokenOf(bucket, "k"));
  };
  std::set<size_t> replicas;
  for (const auto index : layout.PreferenceList(partition_of("redis:0"), 3)) {
    replicas.insert(index.value);
  }
  cluster.Change(replicas, 3);
  const insight::LostBuckets& lost = cluster.recorded();
  for (uint32_t database = 1; database <= node::BucketTable::kStandaloneDatabase; ++database) {
    const std::string name = node::BucketTable::RedisBucket(database);
    const bool is_lost = std::ranges::count(cluster.WithoutHolder(), partition_of(name).value) > 0;
    EXPECT_EQ(lost.Of(name) == ring::BucketLoss::Whole(false), is_lost) << name;
  }
  EXPECT_TRUE(lost.Of("locks").refuses);
  EXPECT_FALSE(lost.Of("carts").refuses);
  EXPECT_EQ(WithoutReplica(lost.Of("carts")), cluster.WithoutHolder());
  EXPECT_FALSE(lost.Contains(kBuiltInParent));
}

TEST(PartitionLoss, AnAcceptedLossIsNotMarkedAgainButALaterOneIs) {
  HeldPartitions cluster(7, 1);
  cluster.Change({0}, 1);
  const insight::LostBuckets marked = cluster.recorded();
  cluster.recorded().Reopen("locks");
  EXPECT_TRUE(cluster.recorded().OnlyReopens(marked));
  EXPECT_FALSE(marked.OnlyReopens(cluster.recorded()));
  cluster.Mark();
  EXPECT_FALSE(cluster.recorded().Contains("locks"));
  cluster.Change({0}, 1);
  EXPECT_TRUE(cluster.recorded().Contains("locks"));
}

TEST(PartitionLoss, AMalformedListIsRefused) {
  for (const char* text :
       {R"({"of":3,"lost":[1],"refuses":true})", R"({"of":4,"lost":[4],"refuses":true})",
        R"({"of":4,"lost":[2,1],"refuses":true})", R"({"of":4,"lost":[],"refuses":true})",
        R"({"of":32768,"lost":[1],"refuses":true})", R"({"of":4,"lost":[1]})", "7"}) {
    EXPECT_FALSE(insight::ReadLostPartitions(nlohmann::ordered_json::parse(text))) << text;
  }
}

}  // namespace
}  // namespace eddy::server
