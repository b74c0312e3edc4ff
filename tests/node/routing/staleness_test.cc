#include "node/routing/staleness.h"

#include "tests/node/bench.h"

namespace eddy::node {
namespace {

using std::chrono::milliseconds;

constexpr uint32_t kWhole = Staleness::kWhole;

TEST(Staleness, IsTheChanceToAskOnlyOwnersThatLackTheWrite) {
  Staleness staleness;
  for (size_t i = 0; i < Staleness::kLeast; ++i) {
    staleness.Wrote("b", {.owners = 3, .have = {1, 2, 3}});
  }
  const Staleness::Bucket& bucket = staleness.buckets().at("b");
  EXPECT_EQ(bucket.Predicted(1, 0), kWhole * 2 / 3) << "two of three lack it";
  EXPECT_EQ(bucket.Predicted(2, 0), kWhole / 3) << "one pair of three";
  EXPECT_EQ(bucket.Predicted(3, 0), 0u);
  EXPECT_EQ(bucket.Predicted(1, 1), kWhole / 3);
  EXPECT_EQ(bucket.Predicted(2, 1), 0u) << "as it must be where R + W > N";
  EXPECT_EQ(bucket.Predicted(1, 2), 0u);
  EXPECT_EQ(bucket.Predicted(4, 0), std::nullopt) << "there are not as many owners";
}

TEST(Staleness, SaysNothingOfFewWritesAndForgetsOldOnes) {
  Staleness staleness;
  for (size_t i = 1; i < Staleness::kLeast; ++i) staleness.Wrote("b", {.owners = 3, .have = {}});
  EXPECT_EQ(staleness.buckets().at("b").Predicted(1, 0), std::nullopt);
  EXPECT_EQ(staleness.buckets().at("b").Observed(), std::nullopt);
  for (size_t i = 0; i < Staleness::kRecent; ++i) {
    staleness.Wrote("b", {.owners = 3, .have = {3, 3, 3}});
  }
  EXPECT_EQ(staleness.buckets().at("b").Predicted(1, 0), 0u);
  EXPECT_EQ(staleness.buckets().at("b").writes(), Staleness::kRecent);
}

TEST(Staleness, HasABoundOnBuckets) {
  Staleness staleness;
  for (size_t i = 0; i < 2 * Staleness::kBucketsMax; ++i) {
    staleness.Wrote(std::to_string(i), {.owners = 3, .have = {}});
  }
  EXPECT_EQ(staleness.buckets().size(), Staleness::kBucketsMax);
}

// One replica acknowledges at once, the other one 50 ms after the answer.
TEST(Staleness, IsForeseenFromWhenTheOwnersAcknowledge) {
  Bench bench;
  bench.GrantLeases();
  for (size_t i = 0; i < Staleness::kLeast; ++i) {
    const uint64_t ticket = bench.Submit(PutOf("k", "v"));
    bench.Sync();
    const auto quick = bench.Sent<wire::WriteRequest>(Bench::Peer(2));
    const auto late = bench.Sent<wire::WriteRequest>(Bench::Peer(3));
    ASSERT_EQ(quick.size(), 1u);
    ASSERT_EQ(late.size(), 1u);
    bench.Receive(Bench::Peer(2), wire::WriteReply{.op = quick[0].op});
    ASSERT_NE(bench.Reply(ticket), nullptr);
    bench.Advance(milliseconds(50));
    bench.Receive(Bench::Peer(3), wire::WriteReply{.op = late[0].op});
  }
  const Staleness::Bucket& bucket = bench.node().staleness().buckets().at("b");
  EXPECT_EQ(bucket.Predicted(1, 0), kWhole / 3);
  EXPECT_EQ(bucket.Predicted(1, 1), kWhole / 3);
  EXPECT_EQ(bucket.Predicted(1, 2), 0u);
  EXPECT_EQ(bucket.Predicted(2, 0), 0u);
}

// This node's own answer comes first, and each time the other one knows more.
TEST(Staleness, IsCountedWhereTheFirstAnswerLackedSomething) {
  Bench bench;
  bench.GrantLeases();
  for (uint64_t i = 1; i <= Staleness::kLeast; ++i) {
    bench.Submit(GetOf("k"));
    for (const NodeId peer : {Bench::Peer(2), Bench::Peer(3)}) {
      for (const auto& read : bench.Sent<wire::ReadRequest>(peer)) {
        wire::ReadReply reply{.op = read.op, .same = i % 2 == 0};
        if (!reply.same) reply.record = storage::EncodeRecord(RecordOf(2, i, "newer"));
        bench.Receive(peer, std::move(reply));
      }
    }
    bench.Sync();
    for (const NodeId peer : {Bench::Peer(2), Bench::Peer(3)}) {
      for (const auto& write : bench.Sent<wire::WriteRequest>(peer)) {
        if (write.op != 0) bench.Receive(peer, wire::WriteReply{.op = write.op});
      }
    }
  }
  EXPECT_EQ(bench.node().staleness().buckets().at("b").Observed(), kWhole / 2);
}

}  // namespace
}  // namespace eddy::node
