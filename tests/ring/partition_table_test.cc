// Which layouts each partition uses while partitions move one at a time.
#include "ring/partition_table.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "ring/coverage.h"
#include "ring/layout_change.h"
#include "ring/layout_history.h"
#include "ring/planner.h"

namespace eddy::ring {
namespace {

class PartitionMoves : public ::testing::Test {
 protected:
  static constexpr uint32_t kPartitions = 4;

  static Member MemberNumber(uint64_t k) {
    Member member;
    member.id = NodeId{1, k};
    member.name = "n" + std::to_string(k);
    member.doors.host = "127.0.0." + std::to_string(k);
    return member;
  }
  static Layout Founding() {
    PlanRequest request{.partition_bits = 2};
    for (uint64_t k = 1; k <= 3; ++k) request.members.push_back(MemberNumber(k));
    return PlanLayout(std::move(request))->layout;
  }

  void Decide(const LayoutChange& change, std::set<NodeId> departed = {}) {
    const Layout& newest = history_.newest();
    Layout next = PlanLayout({.members = *MembersAfter(newest, {&change, 1}),
                              .partition_bits = newest.partition_bits(),
                              .previous = &newest})
                      ->layout;
    ASSERT_TRUE(history_.Add(Target{std::move(next), std::move(departed)}).has_value());
  }
  void Admit(uint64_t k) { Decide({.kind = LayoutChange::Kind::kJoin, .member = MemberNumber(k)}); }
  const PartitionTable& table() const { return history_.table(); }

  LayoutHistory history_{Founding()};
};

TEST_F(PartitionMoves, ALayoutStaysLiveUntilItsLastPartitionIsReleased) {
  Admit(4);
  history_.Apply({.unchanged = {0}, .switched = {1, 2, 3}});
  EXPECT_EQ(table().Of({1}), (PartitionState{.serving = 2, .former = 1, .epoch = 3}));
  EXPECT_EQ(table().OldestServing(), 2);
  history_.Apply({.released = {1, 2}});
  EXPECT_EQ(history_.live().size(), 2);
  history_.Apply({.released = {3}});
  EXPECT_EQ(history_.live().size(), 1);
  EXPECT_EQ(history_.epoch(), 5);
}

TEST_F(PartitionMoves, APartitionDoesNotSwitchAgainBeforeItsRelease) {
  Admit(4);
  history_.Apply({.switched = {1}});
  Admit(5);
  history_.Apply({.unchanged = {1}, .switched = {1, 2}});
  EXPECT_EQ(table().Of({1}), (PartitionState{.serving = 2, .former = 1, .epoch = 3}));
  EXPECT_EQ(table().Of({2}), (PartitionState{.serving = 3, .former = 1, .epoch = 5}));
}

TEST_F(PartitionMoves, OnlyAPartitionThatMovesRefusesEarlierRequestsForEver) {
  Admit(4);
  EXPECT_EQ(table().LeastEpochOf({0}), 2);
  history_.Apply({.unchanged = {0}, .switched = {1}});
  EXPECT_EQ(table().LeastEpochOf({0}), 1);
  EXPECT_EQ(table().LeastEpochOf({1}), 3);
  EXPECT_EQ(table().LeastEpochOf({2}), 2);
}

TEST_F(PartitionMoves, AMemberThatHasHandedOverDoesNotCountAsLost) {
  Admit(4);
  const LayoutHistory before = history_;
  const LayoutChange removal{.kind = LayoutChange::Kind::kRemove, .id = NodeId{1, 1}, .member = {}};
  Decide(removal, {removal.id});
  EXPECT_FALSE(history_.RemovesMembers());
  history_ = before;
  Decide(removal);
  EXPECT_TRUE(history_.RemovesMembers());
}

TEST_F(PartitionMoves, ABackupNeedsTheFormerReplicasOnlyUntilTheRelease) {
  Admit(4);
  const auto is_covered_by_nobody = [&] {
    const Layout& first = history_.oldest();
    PartitionCoverage coverage(&first, PartitionsUsing(history_, first));
    coverage.Require({{first.first_region().name(), 3}}, PartitionId{1}, [](size_t) { return 2; });
    return coverage.EarliestTick([](const Member&) { return std::nullopt; }).has_value();
  };
  history_.Apply({.switched = {1}});
  EXPECT_FALSE(is_covered_by_nobody());
  history_.Apply({.released = {1}});
  EXPECT_TRUE(is_covered_by_nobody());
}

TEST_F(PartitionMoves, CopiesJoinToTheLatestInAnyOrderAndSurviveTheDisk) {
  Random random(1);
  std::vector<LayoutHistory> seen = {history_};
  for (uint64_t k = 4; k < 60; ++k) {
    const auto some = [&] { return std::vector{static_cast<uint32_t>(random.Below(kPartitions))}; };
    k % 8 == 4 ? Admit(k) : history_.Apply({some(), some(), some()});
    seen.push_back(history_);
    EXPECT_EQ(LayoutHistory::Decode(history_.Encode()).value(), history_);
  }
  for (size_t i = 0; i < seen.size(); ++i) {
    for (size_t j = 0; j < seen.size(); ++j) {
      LayoutHistory joined = seen[i];
      EXPECT_EQ(joined.Join(seen[j]).value(), j > i);
      EXPECT_EQ(joined, seen[std::max(i, j)]);
    }
  }
}

TEST_F(PartitionMoves, TheStoredBytesDoNotChange) {
  Admit(4);
  history_.Apply({.unchanged = {0}, .switched = {1}});
  std::string bytes;
  table().AppendTo(&bytes);
  EXPECT_EQ(bytes, std::string({1, 2, 2, 0, /* partitions */ 0, 0, 1, 0, 1, 3, 1, 0, 1, 1, 0, 1}));
  const PartitionSteps steps{.unchanged = {0}, .switched = {1, 3}};
  EXPECT_EQ(steps.Encode(), std::string({5, 1, 0, 2, 1, 3, 0}));
  EXPECT_EQ(PartitionSteps::Decode(steps.Encode()).value(), steps);
}

TEST_F(PartitionMoves, TruncatedOrDisorderedBytesAreRefused) {
  Admit(4);
  const std::string history = history_.Encode();
  for (size_t size = 0; size < history.size(); ++size) {
    EXPECT_FALSE(LayoutHistory::Decode(history.substr(0, size)).has_value()) << size;
  }
  const std::string target = Target{history_.newest(), {NodeId{1, 9}}}.Encode();
  EXPECT_EQ(Target::Decode(target)->departed.size(), 1);
  for (size_t size = 0; size < target.size(); ++size) {
    EXPECT_FALSE(Target::Decode(target.substr(0, size)).has_value()) << size;
  }
  EXPECT_FALSE(PartitionSteps::Decode(PartitionSteps{.switched = {2, 1}}.Encode()).has_value());
}

TEST_F(PartitionMoves, TheBlendShowsWhereEachPartitionReads) {
  Admit(4);
  const Layout* const before = &history_.oldest();
  const Layout* const after = &history_.newest();
  const std::vector<const Layout*> read_by = {before, after, after, before};
  const Layout blend = Layout::Blend(read_by, [](NodeId) { return false; });
  const auto replicas = [](const Layout& layout, uint32_t partition) {
    std::vector<NodeId> ids;
    for (const MemberIndex index : layout.PreferenceList({partition}, 3)) {
      ids.push_back(layout.member(index).id);
    }
    return ids;
  };
  for (uint32_t i = 0; i < kPartitions; ++i)
    EXPECT_EQ(replicas(blend, i), replicas(*read_by[i], i));
  EXPECT_EQ(blend.version(), 1);
  EXPECT_EQ(Layout::Decode(blend.Encode())->members().size(), 4);
}

}  // namespace
}  // namespace eddy::ring
