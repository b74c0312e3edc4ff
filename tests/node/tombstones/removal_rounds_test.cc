// What a node does when a member claims a removal of tombstones that its disk has missed. The
// scenarios that begin with "snapshot" or "drill" cover whole clusters.
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/node/bench.h"

namespace eddy::node {
namespace {

class RemovalRoundsTest : public ::testing::Test {
 protected:
  RemovalRoundsTest() {
    bench_.GrantLeases();
    Write(2, "k");
  }

  static ring::Layout ThreeMachines() {
    return ring::PlanLayout({.members = {{.id = Bench::Peer(1), .name = "n1"},
                                         {.id = Bench::Peer(2), .name = "n2"},
                                         {.id = Bench::Peer(3), .name = "n3"}}})
        .value()
        .layout;
  }
  void Pass() {
    for (int i = 0; i < 10; ++i) {
      bench_.Advance(std::chrono::milliseconds(50));
      bench_.Sync();
    }
  }
  void Hear(uint64_t peer, uint64_t confirmed, uint64_t completed) {
    bench_.Receive(Bench::Peer(peer), wire::RemovalNotice{.marks = {.member_since = 1,
                                                                    .confirmed = confirmed,
                                                                    .completed = completed,
                                                                    .completed_layout = 1},
                                                          .wants_reply = true});
    Pass();
  }
  void Write(uint64_t peer, std::string_view key) {
    bench_.Receive(Bench::Peer(peer),
                   wire::WriteRequest{.op = 7,
                                      .key = RecordKeyOf(std::string(key)),
                                      .record = storage::EncodeRecord(RecordOf(6, 1, "value")),
                                      .budget = std::chrono::seconds(1)});
    bench_.Sync();
  }
  void AskToPassFence(uint64_t peer, uint64_t round) {
    bench_.Receive(
        Bench::Peer(peer),
        wire::QuietRequest{.op = 1, .version = 1, .fence = true, .removal_round = round});
    Pass();
  }
  void Disconnect(uint64_t peer) {
    bench_.PeerDown(Bench::Peer(peer));
    Pass();
  }
  // Empty while the node is ready.
  std::string Reason() {
    std::string_view reason;
    return bench_.node().Ready(&reason) ? "" : std::string(reason);
  }
  bool Distrusts(uint64_t peer) { return bench_.node().Distrusts(Bench::Peer(peer)); }

  Bench bench_{ThreeMachines(), {}, {}};
};

TEST_F(RemovalRoundsTest, ANodeThatIsBehindServesNothingAndKeepsItsRecords) {
  ASSERT_EQ(Reason(), "");
  Hear(3, 5, 5);
  EXPECT_THAT(Reason(), testing::HasSubstr("that n3 claims"));
  EXPECT_FALSE(bench_.Stored(RecordKeyOf("k")).empty());
}

TEST_F(RemovalRoundsTest, ItStoresNothingThatTheClaimantSays) {
  Hear(3, 5, 5);
  EXPECT_TRUE(Distrusts(3));
  Write(3, "other");
  EXPECT_TRUE(bench_.Stored(RecordKeyOf("other")).empty());
  bench_.Sent<wire::LeaseAnswer>(Bench::Peer(3));
  bench_.Receive(Bench::Peer(3), wire::LeaseAnnouncement{
                                     .op = 1, .actor = {3, 3}, .begin = 1, .end = 9, .boot = 1});
  Pass();
  EXPECT_FALSE(bench_.HasSent<wire::LeaseAnswer>(Bench::Peer(3)));
  AskToPassFence(2, 9);
  EXPECT_FALSE(bench_.HasSent<wire::FencePassed>(Bench::Peer(2)));

  bench_.Sent<wire::RemovalNotice>(Bench::Peer(2));
  Hear(2, 0, 0);
  const auto told = bench_.Sent<wire::RemovalNotice>(Bench::Peer(2));
  ASSERT_FALSE(told.empty());
  EXPECT_EQ(told.back().marks, RemovalMarks{.member_since = 1});
}

TEST_F(RemovalRoundsTest, OneMachineStopsItOnlyWhileThatIsConnected) {
  Hear(3, 5, 5);
  Hear(2, 0, 0);
  EXPECT_TRUE(Distrusts(2));
  Disconnect(3);
  EXPECT_EQ(Reason(), "");
  EXPECT_FALSE(Distrusts(2));
}

TEST_F(RemovalRoundsTest, MostMachinesStopItUntilTheySayOtherwise) {
  Hear(2, 5, 5);
  Hear(3, 5, 5);
  Disconnect(2);
  Disconnect(3);
  EXPECT_THAT(Reason(), testing::HasSubstr("that n2, n3 claim"));
  bench_.PeerUp(Bench::Peer(2));
  Hear(2, 0, 0);
  EXPECT_EQ(Reason(), "");
}

// Version 0.6 passes on the rounds that it has only heard of.
TEST_F(RemovalRoundsTest, ARoundThatItsSenderHasNotConfirmedIsNoClaim) {
  Hear(3, 4, 5);
  EXPECT_EQ(Reason(), "");
  EXPECT_TRUE(Distrusts(3));
  bench_.Sent<wire::WriteReply>(Bench::Peer(3));
  Write(3, "other");
  const auto replies = bench_.Sent<wire::WriteReply>(Bench::Peer(3));
  ASSERT_EQ(replies.size(), 1U);
  EXPECT_TRUE(replies[0].error);
}

TEST_F(RemovalRoundsTest, AnEarlierNoticeDoesNotPutAMemberBehindALaterRound) {
  Hear(2, 0, 0);
  AskToPassFence(3, 5);
  Hear(3, 5, 5);
  EXPECT_EQ(Reason(), "");
  EXPECT_FALSE(Distrusts(2));
}

}  // namespace
}  // namespace eddy::node
