// What a node does with a disk that is older than a removal, if its only other replica is in
// another region. The scenarios snapshot-older-than-removal and snapshots-around-a-removal cover
// one region.
#include <chrono>
#include <cstdint>
#include <string>

#include <gtest/gtest.h>

#include "tests/node/bench.h"

namespace eddy::node {
namespace {

class OutdatedRegionTest : public ::testing::Test {
 protected:
  OutdatedRegionTest() {
    bench_.GrantLeases();
    bench_.Receive(Bench::Peer(2),
                   wire::WriteRequest{.key = RecordKeyOf("k"),
                                      .record = storage::EncodeRecord(RecordOf(6, 1, "deleted")),
                                      .budget = std::chrono::seconds(1)});
    bench_.Sync();
  }

  static ring::Layout TwoRegions() {
    return ring::PlanLayout({.members = {{.id = Bench::Peer(1), .name = "n1", .region = "eu"},
                                         {.id = Bench::Peer(2), .name = "n2", .region = "us"}},
                             .first_region = "eu"})
        .value()
        .layout;
  }
  // The other node knows of this round, and its own records are as recent as `copied`.
  void HearOfRound(uint64_t round, uint64_t copied) {
    bench_.Receive(Bench::Peer(2), wire::RemovalNotice{.marks = {.member_since = 1,
                                                                 .confirmed = round,
                                                                 .copied = copied,
                                                                 .completed = round,
                                                                 .completed_layout = 1}});
  }
  void HearOfRemoval(uint64_t copied, uint64_t round = 5) {
    HearOfRound(round, copied);
    for (int i = 0; i < 40; ++i) {
      bench_.Advance(std::chrono::milliseconds(50));
      bench_.Sync();
    }
  }
  bool AnswersReads() {
    const wire::ClientReply* const reply = bench_.Reply(bench_.Submit(GetOf("k")));
    return reply != nullptr && !reply->error;
  }

  Bench bench_{TwoRegions(), {}, {}};
};

TEST_F(OutdatedRegionTest, DiscardsItsCopyAndAnswersNoReadUntilItHasRefilled) {
  ASSERT_TRUE(AnswersReads());
  HearOfRemoval(5);
  EXPECT_TRUE(bench_.Stored(RecordKeyOf("k")).empty());
  EXPECT_FALSE(AnswersReads());
}

TEST_F(OutdatedRegionTest, KeepsItsCopyIfNoOtherIsMoreRecent) {
  HearOfRemoval(0);
  EXPECT_FALSE(bench_.Stored(RecordKeyOf("k")).empty());
  EXPECT_TRUE(AnswersReads());
}

TEST_F(OutdatedRegionTest, DiscardsAgainIfItHearsOfALaterRoundMeanwhile) {
  lattice::Record between;
  between.Put({}, {.dot = {ActorId{9, 6}, 2}, .timestamp = {7 << 16}, .value = "deleted"}, {});
  bench_.Receive(Bench::Peer(2), wire::WriteRequest{.key = RecordKeyOf("between"),
                                                    .record = storage::EncodeRecord(between),
                                                    .budget = std::chrono::seconds(1)});
  bench_.Sync();
  HearOfRound(5, 5);
  for (int i = 0; i < 40 && !bench_.Stored(RecordKeyOf("k")).empty(); ++i) {
    bench_.Advance(std::chrono::milliseconds(50));
    bench_.Sync();
  }
  ASSERT_TRUE(bench_.Stored(RecordKeyOf("k")).empty());
  ASSERT_FALSE(bench_.Stored(RecordKeyOf("between")).empty());
  HearOfRemoval(9, 9);
  EXPECT_TRUE(bench_.Stored(RecordKeyOf("between")).empty());
}

TEST_F(OutdatedRegionTest, ConfirmsNoRoundBeforeItHasHeardOfTheLastOne) {
  HearOfRemoval(0);
  bench_.PeerDown(Bench::Peer(2));
  bench_.PeerUp(Bench::Peer(2));
  bench_.Receive(Bench::Peer(2),
                 wire::QuietRequest{.op = 1, .version = 1, .fence = true, .removal_round = 9});
  for (int i = 0; i < 3; ++i) {
    bench_.Advance(std::chrono::milliseconds(50));
    bench_.Sync();
  }
  EXPECT_FALSE(bench_.HasSent<wire::FencePassed>(Bench::Peer(2)));
  HearOfRemoval(0);
  EXPECT_TRUE(bench_.HasSent<wire::FencePassed>(Bench::Peer(2)));
}

// The sender discards its records only when its requests have ended.
TEST_F(OutdatedRegionTest, RefusesAWriteOfAnOutdatedNodeAtOnce) {
  bench_.Receive(
      Bench::Peer(2),
      wire::RemovalNotice{
          .marks = {.member_since = 1, .confirmed = 4, .completed = 5, .completed_layout = 1}});
  bench_.Receive(Bench::Peer(2),
                 wire::WriteRequest{.op = 7,
                                    .key = RecordKeyOf("other"),
                                    .record = storage::EncodeRecord(RecordOf(6, 2, "deleted")),
                                    .budget = std::chrono::seconds(1)});
  const auto replies = bench_.Sent<wire::WriteReply>(Bench::Peer(2));
  ASSERT_EQ(replies.size(), 1U);
  EXPECT_TRUE(replies[0].error);
}

}  // namespace
}  // namespace eddy::node
