// The lag covers the writes that a fallback node has stored, also after its outbox has overflowed.
#include <algorithm>
#include <chrono>
#include <functional>
#include <string>

#include <gtest/gtest.h>

#include "node/background/parcel.h"
#include "node/features/regions/region_queue.h"
#include "ring/planner.h"
#include "storage/features/outbox_rows.h"
#include "storage/memory_engine.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

// This node gets a hint, and drops its note at the next tick. The coordinator always reports that
// it has nothing left to send, as one does that has lost the write or has dropped its own hint.
class DroppedHintsTest : public testing::Test {
 protected:
  static NodeId Replica() { return Bench::Peer(2); }
  static NodeId Coordinator() { return Bench::Peer(3); }
  static NodeId FarNode() { return Bench::Peer(4); }
  static ring::Layout TwoRegions() {
    ring::PlanRequest request{.members = LayoutOf(4).members(), .first_region = "eu"};
    request.partition_bits = 4;
    for (ring::Member& member : request.members)
      member.region = member.id == FarNode() ? "us" : "eu";
    return ring::PlanLayout(request)->layout;
  }

  void SetUp() override {
    bench_.GrantLeases();
    bench_.PeerDown(Replica());
    bench_.Receive(Coordinator(), wire::WriteRequest{.op = 77,
                                                     .key = RecordKeyOf("k"),
                                                     .record = record_,
                                                     .budget = std::chrono::seconds(1),
                                                     .hint_for = Replica(),
                                                     .outbox = {.life = 1, .page = 1}});
    bench_.Sync();
  }

  wire::LagReply::To Lag() {
    bench_.Receive(Coordinator(), wire::LagRequest());
    return bench_.Sent<wire::LagReply>(Coordinator()).at(0).to.at(0);
  }
  bool HasNoLag() { return Lag().lag == Duration(); }
  void ReportNoLag(NodeId peer) {
    const wire::LagReply::To none{.region = Lag().region, .lag = Duration(), .own_lag = Duration()};
    for (const auto& asked : bench_.Sent<wire::LagRequest>(peer)) {
      bench_.Receive(peer, wire::LagReply{.op = asked.op, .life = 3, .to = {none}});
    }
  }
  // For at most that much virtual time, in which every comparison finds equal trees.
  bool RunUntil(const std::function<bool()>& is_done, Duration most = std::chrono::seconds(60)) {
    const MonotonicTime end = bench_.now().monotonic + most;
    while (bench_.now().monotonic < end) {
      bench_.Advance(std::chrono::milliseconds(50));
      bench_.Sync();
      ReportNoLag(Coordinator());
      for (const NodeId peer : {Replica(), Coordinator(), FarNode()}) {
        for (const auto& asked : bench_.Sent<wire::TreeRequest>(peer)) {
          bench_.Receive(
              peer, wire::TreeReply{.op = asked.op, .known = true, .same = true, .hashes = {}});
        }
      }
      if (is_done()) return true;
    }
    return false;
  }
  bool LagIsHeld() {
    return !RunUntil([&] { return HasNoLag(); }, std::chrono::seconds(2));
  }

  const std::string record_ = storage::EncodeRecord(RecordOf(1, 1, "v"));
  Bench bench_{TwoRegions(), {.partition_bits = 4, .outbox_bytes_max = 1}, {}};
};

TEST_F(DroppedHintsTest, AHintIsSentWhileItsReplicaIsDown) {
  ASSERT_TRUE(RunUntil([&] { return bench_.HasSent<wire::Parcel>(FarNode()); }));
  const wire::Parcel parcel = bench_.Sent<wire::Parcel>(FarNode()).at(0);
  EXPECT_EQ(ParcelCodec().Unpack(parcel.compressed)->at(0).record, record_);
  EXPECT_TRUE(LagIsHeld());

  bench_.Receive(FarNode(), wire::ParcelReply{.op = parcel.op});
  EXPECT_TRUE(RunUntil([&] { return HasNoLag(); }));
}

TEST_F(DroppedHintsTest, TheLagWaitsForTheReplicaThatGotAHint) {
  bench_.PeerDown(FarNode());
  bench_.PeerUp(Replica());
  ASSERT_TRUE(RunUntil([&] { return bench_.HasSent<wire::WriteRequest>(Replica()); }));
  const wire::WriteRequest delivery = bench_.Sent<wire::WriteRequest>(Replica()).at(0);
  EXPECT_NE(delivery.outbox.life, 0U) << "the replica has to note it";
  bench_.Receive(Replica(), wire::WriteReply{.op = delivery.op});
  bench_.Sync();

  bench_.PeerUp(FarNode());
  ASSERT_TRUE(RunUntil([&] { return Lag().own_lag == Duration(); }));
  EXPECT_TRUE(LagIsHeld());
  EXPECT_TRUE(RunUntil([&] {
    ReportNoLag(Replica());
    return HasNoLag();
  }));
}

TEST_F(DroppedHintsTest, TheHoldIsReportedAndOutlastsARestart) {
  ASSERT_TRUE(RunUntil([&] { return bench_.HasSent<wire::Parcel>(FarNode()); }));
  ASSERT_TRUE(LagIsHeld());
  const RegionsReport report = bench_.node().ReportRegions(bench_.now());
  EXPECT_TRUE(std::ranges::any_of(report.links, &RegionsReport::Link::has_gap));

  Outbox outbox(2, *storage::ReadOutboxRows(&bench_.engine()));
  const RegionQueue queue(&outbox, outbox.TakeCursor(Lag().region), 0);
  EXPECT_TRUE(queue.ArrivedUntil(bench_.now().monotonic).has_value());
  EXPECT_FALSE(queue.AllArrivedUntil(bench_.now().monotonic).has_value());
  EXPECT_NE(outbox.MarkForHint().life, 0U);
  EXPECT_TRUE(outbox.MayHaveUnsentHint(PeerIndex{1}));
}

TEST(DroppedHintsOfAnEarlierProcess, HoldTheLagUnlikeOtherNotes) {
  for (const bool is_hint : {false, true}) {
    storage::OutboxPage page;
    page.notes.push_back({.key = RecordKeyOf("k"), .is_hint = is_hint});
    const std::string key = storage::OutboxPageKey(1);
    const std::string row = storage::EncodeOutboxPage(1, page);
    storage::MemoryEngine engine;
    ASSERT_TRUE(
        engine.Write({{storage::Space::kMeta, key, row}}, storage::Logging::kLogged).has_value());

    Outbox outbox(2, *storage::ReadOutboxRows(&engine));
    RegionQueue queue(&outbox, outbox.TakeCursor(ring::RegionId{1}), 0);
    const MonotonicTime now(std::chrono::seconds(1));
    queue.Drop(now);
    queue.CloseGap();
    EXPECT_EQ(queue.AllArrivedUntil(now).has_value(), !is_hint);
  }
}

}  // namespace
}  // namespace eddy::node
