// Who has ordered which layout: noted where it was ordered, known to all, and kept.
#include "node/cluster/layout_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "ring/layout_change.h"
#include "tests/node/bench.h"

namespace eddy::cluster {
namespace {

using node::Bench;

LayoutNote NoteOf(uint64_t version, std::string by = "ann") {
  return {.version = version,
          .at = WallTime(std::chrono::milliseconds(version)),
          .by = std::move(by),
          .changes = {"n4 joins"}};
}

TEST(LayoutLog, JoinsInAnyOrderAndKeepsTheLatest) {
  LayoutLog a;
  LayoutLog b;
  for (uint64_t version = 1; version <= 150; ++version) {
    (version % 3 == 0 ? a : b).Add(NoteOf(version));
  }
  LayoutLog ab = a;
  EXPECT_TRUE(ab.Join(b));
  LayoutLog ba = b;
  EXPECT_TRUE(ba.Join(a));
  EXPECT_EQ(ab, ba);
  EXPECT_FALSE(ab.Join(a));
  EXPECT_EQ(ab.notes().size(), LayoutLog::kNotesMax);
  EXPECT_EQ(ab.notes().rbegin()->version, 150u);
}

TEST(LayoutLog, IsReadAsItWasWrittenAndNothingElseIs) {
  LayoutLog log;
  EXPECT_EQ(log.Encode(), "");
  log.Add(NoteOf(7));
  LayoutNote large = NoteOf(8, std::string(1000, 'b'));
  large.changes.assign(300, "n4 joins");
  log.Add(large);
  EXPECT_EQ(log.notes().rbegin()->changes.back(), "and 285 more changes");
  const std::string bytes = log.Encode();
  EXPECT_EQ(LayoutLog::Decode(bytes), log);
  for (size_t size = 1; size < bytes.size(); ++size) {
    EXPECT_FALSE(LayoutLog::Decode(bytes.substr(0, size)).has_value()) << size;
  }
  EXPECT_FALSE(LayoutLog::Decode(bytes + "x").has_value());
}

TEST(LayoutLog, AnOrderIsNotedOnceItIsDoneAndToldToOthers) {
  Bench bench;
  bench.GrantLeases();
  const ring::LayoutChange leave{.kind = ring::LayoutChange::Kind::kLeave, .id = Bench::Peer(3)};
  const Orderer ann{.by = "ann@desk, through n1", .at = bench.now().wall};
  ASSERT_TRUE(bench.cluster().Order({&leave, 1}, ann).has_value());
  EXPECT_TRUE(bench.cluster().log().notes().empty());
  // Another member has had it decided.
  ring::LayoutHistory news = *bench.cluster().layouts();
  const auto members = ring::MembersAfter(news.newest(), {&leave, 1});
  auto plan = ring::PlanLayout({.members = *members, .previous = &news.newest()});
  ASSERT_TRUE(news.Add(plan->layout).has_value());
  bench.Receive(Bench::Peer(2), wire::LayoutNews{.history = news.Encode()});
  bench.Advance(std::chrono::seconds(2));
  const auto& notes = bench.cluster().log().notes();
  ASSERT_EQ(notes.size(), 1u);
  EXPECT_EQ(notes.begin()->version, 2u);
  EXPECT_EQ(notes.begin()->by, ann.by);
  EXPECT_THAT(notes.begin()->changes, testing::ElementsAre(testing::HasSubstr("n3 leaves")));
  bench.Sent<wire::LayoutNews>(Bench::Peer(2));
  bench.Sent<wire::LayoutNews>(Bench::Peer(3));
  bench.Advance(std::chrono::seconds(2));
  auto told = bench.Sent<wire::LayoutNews>(Bench::Peer(2));
  if (told.empty()) told = bench.Sent<wire::LayoutNews>(Bench::Peer(3));
  ASSERT_FALSE(told.empty());
  EXPECT_EQ(LogAndOrders::Decode(told.back().log)->log.notes(), notes);
}

TEST(LayoutLog, WhatOthersHaveNotedIsKeptOverARestart) {
  Bench bench;
  LayoutLog theirs;
  theirs.Add(NoteOf(1));
  bench.Receive(Bench::Peer(2), wire::LayoutNews{.history = bench.cluster().layouts()->Encode(),
                                                 .log = theirs.Encode()});
  EXPECT_EQ(bench.cluster().log(), theirs);
  bench.Sync();
  Random random(1);
  const auto identity =
      storage::OpenIdentity(&bench.engine(), {.cluster = "test", .node = Bench::Self()}, &random);
  ASSERT_TRUE(identity.has_value());
  EXPECT_EQ(identity->layout_log, theirs.Encode());
}

}  // namespace
}  // namespace eddy::cluster
