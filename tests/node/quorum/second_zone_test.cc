// When a write that has its quorum waits for a second zone (node/quorum/second_zone.h).
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <gmock/gmock.h>

#include "storage/hints/hint_key.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

using std::chrono::milliseconds;

// Nine members in three zones. The bench's node is the first replica of the key.
class SecondZoneTest : public ::testing::Test {
 protected:
  explicit SecondZoneTest(uint8_t w_zones = 1) : bench_(ThreeZones(), {}, WithZones(w_zones)) {
    bench_.GrantLeases();
    bench_.Sync();
    const ring::Layout& layout = bench_.layout();
    for (int i = 0; walk_.empty() || walk_.front() != Bench::Self(); ++i) {
      key_ = "k" + std::to_string(i);
      walk_.clear();
      for (const auto member : layout.Walk(layout.PartitionOf(ring::TokenOf("b", key_)))) {
        walk_.push_back(layout.member(member).id);
      }
    }
  }

  static ring::Layout ThreeZones() {
    ring::PlanRequest request;
    for (uint64_t k = 1; k <= 9; ++k) {
      request.members.push_back({.id = Bench::Peer(k),
                                 .name = "n" + std::to_string(k),
                                 .zone = "z" + std::to_string(k % 3),
                                 .doors = {.host = {}, .peer = 0}});
    }
    return ring::PlanLayout(request)->layout;
  }
  static BucketTable WithZones(uint8_t w_zones) {
    BucketTable buckets;
    EXPECT_TRUE(buckets.Set("b", {.w_zones = w_zones}));
    return buckets;
  }
  static bool IsElsewhere(NodeId node) { return node.low % 3 != Bench::Self().low % 3; }

  // The last node of the walk that is in another zone.
  NodeId Farthest() const {
    NodeId farthest;
    for (const NodeId node : walk_) farthest = IsElsewhere(node) ? node : farthest;
    return farthest;
  }
  void CutOffAllBut(NodeId spared) {
    for (const NodeId node : walk_) {
      if (IsElsewhere(node) && node != spared) bench_.PeerDown(node);
    }
  }
  // Those of this node's zone store what they are sent.
  uint64_t PutAtHome(wire::QuorumOptions quorum = {}) {
    wire::ClientRequest put = PutOf(key_, "v");
    put.quorum = quorum;
    const uint64_t ticket = bench_.Submit(put);
    bench_.Sync();
    for (const NodeId node : walk_) {
      if (!IsElsewhere(node)) Store(node);
    }
    return ticket;
  }
  size_t Store(NodeId node) {
    const auto writes = bench_.Sent<wire::WriteRequest>(node);
    for (const wire::WriteRequest& write : writes) {
      bench_.Receive(node, wire::WriteReply{.op = write.op});
    }
    return writes.size();
  }
  void Pass(milliseconds time) {
    for (; time.count() > 0; time -= milliseconds(50)) bench_.Advance(milliseconds(50));
  }
  bool IsDone(uint64_t ticket) const {
    return bench_.Reply(ticket) != nullptr && !bench_.Reply(ticket)->error;
  }

  Bench bench_;
  std::string key_;
  std::vector<NodeId> walk_;
};

TEST_F(SecondZoneTest, AWriteLooksAlongTheWholeWalkForAnotherZone) {
  CutOffAllBut(Farthest());
  const uint64_t ticket = PutAtHome();
  EXPECT_EQ(bench_.Reply(ticket), nullptr);
  EXPECT_EQ(Store(Farthest()), 1U);
  EXPECT_TRUE(IsDone(ticket));
}

TEST_F(SecondZoneTest, AZoneThatIsCutOffStaysWritable) {
  CutOffAllBut({});
  EXPECT_TRUE(IsDone(PutAtHome()));
}

TEST_F(SecondZoneTest, ASilentZoneDoesNotFailAWrite) {
  CutOffAllBut(Farthest());
  const uint64_t ticket = PutAtHome();
  Pass(milliseconds(1'000));
  EXPECT_EQ(bench_.Reply(ticket), nullptr);
  Pass(milliseconds(500));
  EXPECT_TRUE(IsDone(ticket));
}

TEST_F(SecondZoneTest, OneCopyIsEnoughForWOne) { EXPECT_TRUE(IsDone(PutAtHome({.w = 1}))); }

class TwoZonesTest : public SecondZoneTest {
 protected:
  TwoZonesTest() : SecondZoneTest(2) {}
};

TEST_F(TwoZonesTest, AZoneThatIsCutOffWritesNothing) {
  CutOffAllBut({});
  const wire::ClientReply* const reply = bench_.Reply(PutAtHome());
  ASSERT_TRUE(reply != nullptr && reply->error);
  EXPECT_EQ(reply->error->code, Code::kUnavailable);
  EXPECT_THAT(reply->error->text, testing::HasSubstr("w_zones = 2"));
}

TEST_F(TwoZonesTest, AWriteThatStaysInOneZoneHasAnUnknownOutcome) {
  CutOffAllBut(Farthest());
  const uint64_t silent = PutAtHome();
  Pass(milliseconds(2'100));
  const uint64_t cut = PutAtHome();
  bench_.PeerDown(Farthest());
  for (const uint64_t ticket : {silent, cut}) {
    const wire::ClientReply* const reply = bench_.Reply(ticket);
    ASSERT_TRUE(reply != nullptr && reply->error);
    EXPECT_EQ(reply->error->code, Code::kUnknownOutcome);
    EXPECT_THAT(reply->error->text, testing::HasSubstr("w_zones = 2"));
  }
}

TEST_F(TwoZonesTest, EvenWOneWaitsForTheSecondZone) {
  const uint64_t ticket = PutAtHome({.w = 1});
  EXPECT_EQ(bench_.Reply(ticket), nullptr);
  Store(walk_[1]);
  EXPECT_TRUE(IsDone(ticket));
}

// Two zones of two members, so one replica shares the coordinator's zone.
// n1 and n2 share one zone, n3 and n4 the other.
ring::Layout TwoZonesOfTwo() {
  ring::PlanRequest request{.members = LayoutOf(4).members()};
  for (ring::Member& member : request.members) member.zone = member.id.low <= 2 ? "a" : "b";
  return ring::PlanLayout(request)->layout;
}

TEST(SecondZoneOfFour, ACoordinatingFallbackNodeKeepsAHintForItsOwnZone) {
  Bench bench(TwoZonesOfTwo(), {}, {});
  bench.GrantLeases();
  const ring::Layout& layout = bench.layout();
  const auto fits = [&](const std::string& key) {
    const auto walk = layout.Walk(layout.PartitionOf(ring::TokenOf("b", key)));
    return layout.member(walk.front()).zone == "b" &&
           layout.member(walk.back()).id == Bench::Self();
  };
  std::string key = "k";
  while (!fits(key)) key += "k";

  wire::ClientRequest put = PutOf(key, "v");
  put.deadline = milliseconds(5'000);
  bench.Receive(Bench::Peer(2), wire::ForwardRequest{.op = 7, .request = put});
  bench.Sync();
  for (const NodeId replica : {Bench::Peer(3), Bench::Peer(4)}) {
    bench.Receive(replica,
                  wire::WriteReply{.op = bench.Sent<wire::WriteRequest>(replica).at(0).op});
  }
  for (int i = 0; i < 6; ++i) bench.Advance(milliseconds(50));
  EXPECT_FALSE(bench.HasSent<wire::ForwardReply>(Bench::Peer(2)));
  bench.Sync();
  EXPECT_FALSE(bench.Sent<wire::ForwardReply>(Bench::Peer(2)).at(0).reply.error);
  const std::string hint = storage::EncodeHintKey(Bench::Peer(2), RecordKeyOf(key));
  EXPECT_NE(bench.engine().Peek(storage::Space::kHints, hint), nullptr);
}

TEST(SecondZoneOfFour, AHintForTheFirstZoneIsNoCopyInTheSecond) {
  Bench bench(TwoZonesOfTwo(), {}, {});
  bench.GrantLeases();
  const ring::Layout& layout = bench.layout();
  const auto walk_of = [&](const std::string& key) {
    return layout.Walk(layout.PartitionOf(ring::TokenOf("b", key)));
  };
  std::string key = "k";
  while (layout.member(walk_of(key).back()).id != Bench::Peer(4)) key += "k";

  bench.PeerDown(Bench::Peer(2));
  const uint64_t ticket = bench.Submit(PutOf(key, "v"));
  bench.Sync();
  for (const NodeId replica : {Bench::Peer(2), Bench::Peer(3)}) {
    EXPECT_EQ(bench.Reply(ticket), nullptr);
    const auto hints = bench.Sent<wire::WriteRequest>(Bench::Peer(4));
    ASSERT_EQ(hints.size(), 1U);
    EXPECT_EQ(hints[0].hint_for, replica);
    bench.Receive(Bench::Peer(4), wire::WriteReply{.op = hints[0].op});
    bench.PeerDown(Bench::Peer(3));
  }
  EXPECT_TRUE(bench.Reply(ticket) != nullptr && !bench.Reply(ticket)->error);
}

}  // namespace
}  // namespace eddy::node
