// The layouts that are live at one time: nothing foreign comes in, and a history of an earlier
// version gets a table by which no acknowledged write is missed.
#include "ring/layout_history.h"

#include <algorithm>
#include <map>
#include <span>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "base/bytes.h"
#include "base/random.h"
#include "ring/layout_change.h"
#include "ring/planner.h"

namespace eddy::ring {
namespace {

using ::testing::HasSubstr;

Member HistoryMember(uint64_t k) {
  Member member;
  member.id = NodeId{1, k};
  member.name = "n" + std::to_string(k);
  member.doors.host = "127.0.0." + std::to_string(k);
  return member;
}

Layout First(uint64_t members, uint64_t salt = 0) {
  PlanRequest request{.partition_bits = 3};
  for (uint64_t k = 1; k <= members; ++k) request.members.push_back(HistoryMember(k));
  request.members.front().id.high += salt;
  return PlanLayout(std::move(request))->layout;
}

Layout After(const Layout& layout, const LayoutChange& change) {
  return PlanLayout({.members = *MembersAfter(layout, {&change, 1}),
                     .partition_bits = layout.partition_bits(),
                     .previous = &layout,
                     .successions = SuccessionsOf({&change, 1})})
      ->layout;
}
LayoutChange Join(uint64_t k) {
  return {.kind = LayoutChange::Kind::kJoin, .member = HistoryMember(k)};
}
LayoutChange Remove(uint64_t k) {
  return {.kind = LayoutChange::Kind::kRemove, .id = NodeId{1, k}, .member = {}};
}

TEST(LayoutHistory, RefusesWhatDoesNotFollow) {
  LayoutHistory history(First(3));
  const Layout second = After(history.newest(), Join(4));
  const Layout third = After(second, Join(5));
  EXPECT_EQ(history.Add(third).error().code, Code::kConflict);
  const Layout foreign = After(First(3, 7), Join(4));
  EXPECT_EQ(history.Add(foreign).error().code, Code::kConflict);
  ASSERT_TRUE(history.Add(second).has_value());
  ASSERT_TRUE(history.Add(third).has_value());
}

TEST(LayoutHistory, OnlyTheSizeOfTheLiveLayoutsIsLimited) {
  LayoutParts parts = First(3).parts();
  parts.partition_bits = 0;
  parts.owners.resize(3);
  for (uint64_t k = 4; k <= kMembersMax; ++k) {
    parts.members.push_back({.id = {1, k}, .name = std::string(60, 'n') + std::to_string(k)});
  }
  LayoutHistory history(Layout::Make(parts).value());
  parts.origin = history.origin();
  const auto add = [&] {
    ++parts.version;
    return history.Add(Layout::Make(parts).value());
  };
  while (!history.IsFull()) ASSERT_TRUE(add());
  EXPECT_EQ(add().error().code, Code::kBusy);
  EXPECT_GT(history.live().size(), 30U);
  EXPECT_EQ(LayoutHistory::Decode(history.Encode()).value(), history);
}

TEST(LayoutHistory, RefusesAnotherClusterAndAnotherTruth) {
  LayoutHistory ours(First(3));
  EXPECT_EQ(ours.Join(LayoutHistory(First(3, 7))).error().code, Code::kWrongCluster);
  LayoutHistory theirs = ours;
  ASSERT_TRUE(ours.Add(After(ours.newest(), Join(4))).has_value());
  ASSERT_TRUE(theirs.Add(After(theirs.newest(), Join(5))).has_value());
  const LayoutHistory before = ours;
  EXPECT_EQ(ours.Join(theirs).error().code, Code::kConflict);
  EXPECT_EQ(ours, before);
}

// The first layout, and one for each join.
std::vector<Layout> LayoutsOfJoins(uint64_t joins) {
  std::vector<Layout> layouts = {First(3)};
  for (uint64_t k = 4; k < 4 + joins; ++k) layouts.push_back(After(layouts.back(), Join(k)));
  return layouts;
}

// As versions up to 0.6 encode it. `reading`: by member number, the version that it reads by.
std::string WithoutTable(std::span<const Layout> live,
                         const std::map<uint64_t, uint64_t>& reading) {
  std::string bytes(1, '\1');
  AppendVarint(&bytes, live.size());
  for (const Layout& layout : live) AppendBytes(&bytes, layout.Encode());
  AppendVarint(&bytes, reading.size());
  for (const auto& [k, version] : reading) {
    AppendBigEndian64(&bytes, 1);
    AppendBigEndian64(&bytes, k);
    for (const uint64_t each : {live.back().version(), version, version})
      AppendVarint(&bytes, each);
  }
  return bytes;
}

LayoutHistory Converted(std::span<const Layout> live, const std::map<uint64_t, uint64_t>& reading) {
  return LayoutHistory::Decode(WithoutTable(live, reading)).value();
}

TEST(HistoryWithoutTable, OfASettledClusterIsThatOfANewOne) {
  const std::vector<Layout> layouts = LayoutsOfJoins(1);
  EXPECT_EQ(Converted(std::span(layouts).last(1), {{1, 2}, {2, 2}}), LayoutHistory(layouts.back()));
}

TEST(HistoryWithoutTable, ReadsByTheNewestLayoutThatAnyMemberReadsBy) {
  const std::vector<Layout> layouts = LayoutsOfJoins(2);
  EXPECT_THAT(Converted(layouts, {{1, 1}, {5, 0}}).table().states(),
              ::testing::Each(PartitionState{.serving = 1, .former = 0, .epoch = 1}));
  const LayoutHistory switched = Converted(layouts, {{1, 1}, {2, 2}, {5, 0}});
  EXPECT_THAT(switched.table().states(),
              ::testing::Each(PartitionState{.serving = 2, .former = 1, .epoch = 2}));
  EXPECT_EQ(switched.epoch(), 3U) << "the number of the next vote stays";
}

// Members stop at different points of a move, and each converts its own row.
TEST(HistoryWithoutTable, TheLaterStateWinsAJoin) {
  const std::vector<Layout> layouts = LayoutsOfJoins(2);
  const std::span all(layouts);
  std::vector<LayoutHistory> states = {
      Converted(all.first(1), {{1, 1}}),         Converted(all.first(2), {{1, 1}}),
      Converted(all.first(2), {{1, 1}, {2, 2}}), Converted(all, {{1, 1}, {2, 2}}),
      Converted(all, {{1, 1}, {2, 3}}),          Converted(all.last(2), {{1, 2}, {2, 3}}),
      Converted(all.last(1), {{1, 3}, {2, 3}})};
  states.push_back(states.back());
  ASSERT_TRUE(states.back().Add(After(layouts.back(), Remove(1))));
  for (size_t i = 0; i < states.size(); ++i) {
    EXPECT_EQ(LayoutHistory::Decode(states[i].Encode()).value(), states[i]);
    for (size_t j = 0; j < states.size(); ++j) {
      LayoutHistory joined = states[i];
      EXPECT_EQ(joined.Join(states[j]).value(), j > i);
      EXPECT_EQ(joined, states[std::max(i, j)]);
    }
  }
}

TEST(HistoryWithoutTable, IsRefusedIfItsProgressDoesNotFitItsLayouts) {
  const std::vector<Layout> layouts = LayoutsOfJoins(1);
  EXPECT_FALSE(LayoutHistory::Decode(WithoutTable(layouts, {{1, 3}})));
  EXPECT_FALSE(LayoutHistory::Decode(WithoutTable(layouts, {{9, 2}})));
  const std::string bytes = WithoutTable(layouts, {{1, 2}});
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(LayoutHistory::Decode(bytes.substr(0, size))) << size;
  }
}

LayoutHistory DrawHistory(uint64_t seed) {
  Random random(seed);
  LayoutHistory history(First(3));
  const auto some = [&] { return std::vector{static_cast<uint32_t>(random.Below(8))}; };
  for (uint64_t k = 4; k < 40; ++k) {
    if (random.Chance(1, 8)) {
      EXPECT_TRUE(history.Add(After(history.newest(), Join(k))));
    }
    history.Apply({.unchanged = some(), .switched = some(), .released = some()});
  }
  return history;
}

RC_GTEST_PROP(LayoutHistory, IsDecodedFromItsEncodingAndFromNothingElse, (uint64_t seed)) {
  const LayoutHistory history = DrawHistory(seed);
  const std::string bytes = history.Encode();
  RC_ASSERT((LayoutHistory::Decode(bytes) == history));
  Random random(seed);
  for (int i = 0; i < 50; ++i) {
    std::string damaged = bytes.substr(0, random.Below(bytes.size()));
    RC_ASSERT(!LayoutHistory::Decode(damaged).has_value());
    damaged = bytes;
    damaged[random.Below(damaged.size())] ^= static_cast<char>(random.Between(1, 255));
    // It may be another history then, but it is one.
    const auto decoded = LayoutHistory::Decode(damaged);
    if (decoded) RC_ASSERT(decoded->Encode() == damaged);
  }
}

RC_GTEST_PROP(LayoutHistory, KnownLayoutsDoNotChangeWhatIsDecoded, (uint64_t seed)) {
  const LayoutHistory history = DrawHistory(seed);
  for (const LayoutHistory& known : {history, DrawHistory(seed + 1)}) {
    RC_ASSERT((LayoutHistory::Decode(history.Encode(), known.live()) == history));
  }
}

// --- Changes

TEST(LayoutChange, AReplacedMemberLeavesItsWeightAndZone) {
  Layout layout = First(3);
  LayoutChange heavy{.kind = LayoutChange::Kind::kWeight, .id = NodeId{1, 2}, .member = {}};
  heavy.member.weight = 250;
  LayoutChange zone{.kind = LayoutChange::Kind::kZone, .id = NodeId{1, 2}, .member = {}};
  zone.member.zone = "z2";
  layout = After(After(layout, heavy), zone);
  LayoutChange replace{
      .kind = LayoutChange::Kind::kReplace, .id = NodeId{1, 2}, .member = HistoryMember(9)};
  replace.member.name = "n2";
  EXPECT_FALSE(IsDone(layout, replace));
  const Layout after = After(layout, replace);
  EXPECT_TRUE(IsDone(after, replace));
  EXPECT_EQ(after.Find(NodeId{1, 2}), nullptr);
  EXPECT_EQ(after.Find(NodeId{1, 9})->weight, 250u);
  EXPECT_EQ(after.Find(NodeId{1, 9})->zone, "z2");
}

TEST(LayoutChange, WhoIsTakenOverFromHandsOverFirst) {
  Layout layout = First(3);
  LayoutChange heavy{.kind = LayoutChange::Kind::kWeight, .id = NodeId{1, 2}, .member = {}};
  heavy.member.weight = 250;
  layout = After(layout, heavy);
  const LayoutChange take{
      .kind = LayoutChange::Kind::kTakeOver, .id = NodeId{1, 2}, .member = HistoryMember(9)};
  EXPECT_FALSE(IsDone(layout, take));
  EXPECT_EQ(Describe(layout, take), "n9 takes over from n2");
  const Layout after = After(layout, take);
  EXPECT_TRUE(IsDone(after, take));
  ASSERT_NE(after.Find(NodeId{1, 2}), nullptr) << "a member until it has handed over";
  EXPECT_TRUE(after.Find(NodeId{1, 2})->leaving);
  EXPECT_EQ(after.Find(NodeId{1, 9})->weight, 250u);
  EXPECT_TRUE(IsDone(After(after, Remove(2)), take));
}

TEST(LayoutChange, RefusesWhoCannotTakeOver) {
  const Layout layout = First(3);
  const auto refusal = [](const Layout& of, LayoutChange::Kind kind, uint64_t from, Member by) {
    const LayoutChange change{.kind = kind, .id = NodeId{1, from}, .member = std::move(by)};
    const auto members = MembersAfter(of, {&change, 1});
    return members ? std::string() : members.error().text;
  };
  using enum LayoutChange::Kind;
  for (const auto kind : {kTakeOver, kReplace}) {
    EXPECT_THAT(refusal(layout, kind, 2, HistoryMember(3)), HasSubstr("n3 is a member already"));
    EXPECT_THAT(refusal(layout, kind, 2, HistoryMember(2)), HasSubstr("n2 is a member already"));
    EXPECT_THAT(refusal(layout, kind, 7, HistoryMember(9)), HasSubstr("is not a member"));
  }
  Member namesake = HistoryMember(9);
  namesake.name = "n2";
  EXPECT_THAT(refusal(layout, kTakeOver, 2, namesake), HasSubstr("--force"));
  EXPECT_EQ(refusal(layout, kReplace, 2, namesake), "");
  const LayoutChange leave{.kind = kLeave, .id = NodeId{1, 2}, .member = {}};
  const Layout leaving = After(layout, leave);
  EXPECT_THAT(refusal(leaving, kTakeOver, 2, HistoryMember(9)), HasSubstr("leaving already"));
  EXPECT_EQ(refusal(leaving, kReplace, 2, HistoryMember(9)), "");
}

TEST(LayoutChange, WhoLeavesHoldsNothingAndIsAMemberStill) {
  const Layout layout = First(4);
  const LayoutChange leave{.kind = LayoutChange::Kind::kLeave, .id = NodeId{1, 2}, .member = {}};
  const Layout after = After(layout, leave);
  ASSERT_NE(after.Find(NodeId{1, 2}), nullptr);
  EXPECT_TRUE(after.Find(NodeId{1, 2})->leaving);
  for (uint32_t i = 0; i < after.partition_count(); ++i) {
    for (const MemberIndex index : after.PreferenceList(PartitionId{i}, 3)) {
      EXPECT_NE(after.member(index).id, (NodeId{1, 2}));
    }
  }
}

TEST(LayoutChange, RefusesWhatMakesNoSense) {
  const Layout layout = First(2);
  const LayoutChange stranger = Remove(7);
  EXPECT_EQ(MembersAfter(layout, {&stranger, 1}).error().code, Code::kInvalidArgument);
  LayoutChange namesake = Join(7);
  namesake.member.name = "n1";
  const auto taken = MembersAfter(layout, {&namesake, 1});
  ASSERT_FALSE(taken.has_value());
  EXPECT_THAT(taken.error().text, HasSubstr("--replace n1"));
  const LayoutChange both[] = {Remove(1), Remove(2)};
  EXPECT_FALSE(MembersAfter(layout, both).has_value());
  const LayoutChange leave[] = {
      {.kind = LayoutChange::Kind::kLeave, .id = NodeId{1, 1}, .member = {}},
      {.kind = LayoutChange::Kind::kLeave, .id = NodeId{1, 2}, .member = {}}};
  EXPECT_FALSE(MembersAfter(layout, leave).has_value()) << "nobody would hold the data";
}

TEST(LayoutChange, KnowsAMemberAgainThatHasMoved) {
  const Layout layout = First(3);
  LayoutChange moved = Join(2);
  EXPECT_TRUE(IsDone(layout, moved));
  moved.member.doors.host = "10.0.0.2";
  EXPECT_FALSE(IsDone(layout, moved));
  const Layout after = After(layout, moved);
  EXPECT_EQ(after.members().size(), 3u);
  EXPECT_EQ(after.Find(NodeId{1, 2})->doors.host, "10.0.0.2");
  for (uint32_t i = 0; i < layout.partition_count(); ++i) {
    EXPECT_EQ(layout.OwnerOf(PartitionId{i}), after.OwnerOf(PartitionId{i}));
  }
}

}  // namespace
}  // namespace eddy::ring
