// What one node does while partitions move, in races that the simulator's seeds rarely produce.
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "model/record/seen.h"
#include "node/background/parcel.h"
#include "ring/planner.h"
#include "storage/trees/hash_tree.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

class MovingNodeTest : public ::testing::Test {
 protected:
  static ring::Member MemberIn(uint64_t number, const std::string& region, uint32_t weight = 1) {
    ring::Member member = LayoutOf(number).members().back();
    member.region = region;
    member.weight = weight;
    return member;
  }

  static BucketTable StrictBucket(RegionShares regions = {}) {
    BucketProperties properties;
    properties.sloppy = false;
    properties.regions = std::move(regions);
    BucketTable buckets;
    EXPECT_TRUE(buckets.Set("b", properties));
    return buckets;
  }

  void Start(std::vector<ring::Member> members, NodeOptions options = {},
             BucketTable buckets = StrictBucket()) {
    const std::string region = members.back().region;
    const auto plan = ring::PlanLayout({.members = std::move(members), .first_region = region});
    bench_ = std::make_unique<Bench>(plan.value().layout, options, std::move(buckets));
    bench_->GrantLeases();
  }
  const ring::LayoutHistory& layouts() { return *bench_->cluster().layouts(); }

  void MoveTo(std::vector<ring::Member> members) {
    ring::LayoutHistory news = layouts();
    const auto plan = ring::PlanLayout({.members = std::move(members), .previous = &news.newest()});
    ASSERT_TRUE(news.Add(ring::Target{.layout = plan.value().layout}));
    Hear(news);
  }
  // All other members are fenced at its epoch.
  void Hear(const ring::LayoutHistory& news) {
    for (const ring::Member& member : news.newest().members()) {
      if (member.id == Bench::Self()) continue;
      bench_->Receive(member.id, wire::LayoutNews{.history = news.Encode()});
      bench_->Receive(member.id, wire::MoveNotice{.drained = news.epoch(),
                                                  .fenced = news.epoch(),
                                                  .target = news.newest().version()});
    }
  }

  void Run(bool syncs = true) {
    for (int tick = 0; tick < 200; ++tick) {
      bench_->Advance(std::chrono::milliseconds(5));
      if (syncs) bench_->Sync();
    }
    for (const auto& notice : bench_->Sent<wire::MoveNotice>(Bench::Peer(2))) told_ = notice;
  }
  // Until no more comparisons begin. Nothing is synced meanwhile.
  void AnswerThatTreesAreEqual() {
    for (bool was_asked = true; std::exchange(was_asked, false); Run(false)) {
      for (const ring::Member& member : layouts().newest().members()) {
        for (const auto& asked : bench_->Sent<wire::TreeRequest>(member.id)) {
          bench_->Receive(member.id, wire::TreeReply{.op = asked.op, .known = true, .same = true});
          was_asked = true;
        }
      }
    }
  }
  // Answers the reads that this member has got.
  void Show(uint64_t member, const lattice::Record& record) {
    for (const auto& read : bench_->Sent<wire::ReadRequest>(Bench::Peer(member))) {
      bench_->Receive(Bench::Peer(member),
                      wire::ReadReply{.op = read.op, .record = storage::EncodeRecord(record)});
    }
  }

  std::unique_ptr<Bench> bench_;
  wire::MoveNotice told_;
};

// This node takes all partitions of member 4.
class NewReplicaTest : public MovingNodeTest {
 protected:
  void SetUp() override {
    Start({MemberIn(1, "", 0), MemberIn(2, ""), MemberIn(3, ""), MemberIn(4, "")});
    MoveTo({MemberIn(1, ""), MemberIn(2, ""), MemberIn(3, ""), MemberIn(4, "", 0)});
    Run();
  }
  void SwitchTheKey() {
    ring::LayoutHistory news = layouts();
    news.Apply({.switched = {news.newest().PartitionOf(ring::TokenOf("b", "k")).value}});
    Hear(news);
  }
};

TEST_F(NewReplicaTest, ReportsACopyOnlyOnceItIsDurable) {
  AnswerThatTreesAreEqual();
  EXPECT_TRUE(told_.copied.empty());
  Run();
  EXPECT_EQ(told_.copied.size(), layouts().newest().partition_count());
}

// The trees that were compared may have counted a record of that write.
TEST_F(NewReplicaTest, ComparesAgainAfterAFailedWrite) {
  AnswerThatTreesAreEqual();
  bench_->FailStore({Code::kIo, "write failed"});
  bench_->Receive(Bench::Peer(2),
                  wire::WriteRequest{.key = RecordKeyOf("k"),
                                     .record = storage::EncodeRecord(RecordOf(2, 1, "v")),
                                     .budget = std::chrono::seconds(1)});
  bench_->RepairStore();
  Run();
  EXPECT_TRUE(told_.copied.empty());
  AnswerThatTreesAreEqual();
  Run();
  EXPECT_EQ(told_.copied.size(), layouts().newest().partition_count());
}

TEST_F(NewReplicaTest, StopsFetchingWhileItsDiskIsFull) {
  const ring::Token token = ring::TokenOf("b", "k");
  const uint32_t partition = layouts().newest().PartitionOf(token).value;
  const size_t leaf = storage::LeafOf(token.value, layouts().newest().partition_bits());
  const wire::SegmentRow row{.key = RecordKeyOf("k"),
                             .digest = {1, 1},
                             .record = storage::EncodeRecord(RecordOf(2, 1, "v"))};
  // The others have one record. Returns how often they were asked for it.
  const auto serve = [&](int seconds) {
    int pages = 0;
    for (int tick = 0; tick < 100 * seconds; ++tick) {
      for (const NodeId peer : {Bench::Peer(2), Bench::Peer(3), Bench::Peer(4)}) {
        for (const auto& asked : bench_->Sent<wire::TreeRequest>(peer)) {
          const bool same = asked.partition != partition;
          std::vector<Digest> hashes(wire::kTreeFan);
          hashes[asked.inner ? leaf % wire::kTreeFan : leaf / wire::kTreeFan] = row.digest;
          bench_->Receive(
              peer, wire::TreeReply{.op = asked.op, .known = true, .same = same, .hashes = hashes});
        }
        for (const auto& asked : bench_->Sent<wire::SegmentRequest>(peer)) {
          bench_->Receive(peer, wire::SegmentReply{.op = asked.op, .rows = {row}});
          ++pages;
        }
      }
      bench_->Advance(std::chrono::milliseconds(10));
      bench_->Sync();
    }
    return pages;
  };

  bench_->node().NoRoom(true);
  bench_->store().RefuseNewValues(Error{Code::kUnavailable, "the disk is full"});
  EXPECT_GT(serve(2), 0);
  EXPECT_EQ(serve(5), 0);
  bench_->node().NoRoom(false);
  bench_->store().RefuseNewValues(std::nullopt);
  EXPECT_GT(serve(2), 0);
  EXPECT_EQ(bench_->Stored(row.key), RecordOf(2, 1, "v"));
}

TEST_F(NewReplicaTest, ASessionFindsWhatOnlyTheFormerReplicaHas) {
  SwitchTheKey();
  const lattice::Record shown = RecordOf(4, 1, "shown");
  wire::ClientRequest request = GetOf("k");
  request.quorum.r = 1;
  request.seen = lattice::Seen::Of(shown).Encode();
  const auto read = [&] {
    const uint64_t ticket = bench_->Submit(request);
    for (int round = 0; round < 2; ++round) {
      for (const uint64_t member : {2U, 3U}) Show(member, {});
    }
    Show(4, shown);
    bench_->Sync();
    return bench_->Reply(ticket);
  };

  bench_->PeerDown(Bench::Peer(4));
  const wire::ClientReply* reply = read();
  ASSERT_TRUE(reply != nullptr && reply->error);
  EXPECT_EQ(reply->error->code, Code::kUnavailable);

  bench_->PeerUp(Bench::Peer(4));
  reply = read();
  ASSERT_TRUE(reply != nullptr && !reply->error);
  EXPECT_EQ(reply->siblings.size(), 1U);
}

TEST_F(MovingNodeTest, AStrictReadShowsNothingThatTheSwitchCouldTakeBack) {
  Start({MemberIn(1, ""), MemberIn(2, ""), MemberIn(3, ""), MemberIn(4, "", 0)});
  MoveTo({MemberIn(1, "", 0), MemberIn(2, ""), MemberIn(3, ""), MemberIn(4, "")});
  for (const uint64_t member : {3U, 4U}) bench_->PeerDown(Bench::Peer(member));
  const auto read = [&](bool is_sloppy) {
    wire::ClientRequest request = GetOf("k");
    request.quorum.sloppy = is_sloppy;
    const uint64_t ticket = bench_->Submit(request);
    Show(2, RecordOf(2, 1, "unacknowledged"));
    bench_->Sync();
    return bench_->Reply(ticket);
  };
  const wire::ClientReply* reply = read(false);
  ASSERT_TRUE(reply != nullptr && reply->error);
  EXPECT_EQ(reply->error->code, Code::kUnavailable);
  reply = read(true);
  EXPECT_TRUE(reply != nullptr && !reply->error);
}

TEST_F(MovingNodeTest, AStrictReadDoesNotWaitForOneSlowReplica) {
  Start({MemberIn(1, ""), MemberIn(2, ""), MemberIn(3, ""), MemberIn(4, "", 0)});
  MoveTo({MemberIn(1, ""), MemberIn(2, ""), MemberIn(3, "", 0), MemberIn(4, "")});
  const uint64_t ticket = bench_->Submit(GetOf("k"));
  for (int turn = 0; turn < 100; ++turn) {
    bench_->Advance(std::chrono::milliseconds(10));
    for (const uint64_t member : {3U, 4U}) Show(member, {});
  }
  const wire::ClientReply* const reply = bench_->Reply(ticket);
  EXPECT_TRUE(reply != nullptr && !reply->error);
}

TEST_F(MovingNodeTest, ASessionDoesNotWaitForADeadNewReplica) {
  Start({MemberIn(1, ""), MemberIn(2, ""), MemberIn(3, ""), MemberIn(4, "", 0)});
  MoveTo({MemberIn(1, ""), MemberIn(2, ""), MemberIn(3, "", 0), MemberIn(4, "")});
  bench_->PeerDown(Bench::Peer(4));
  wire::ClientRequest request = GetOf("k");
  request.seen = lattice::Seen::Of(RecordOf(2, 1, "deleted long ago")).Encode();
  const uint64_t ticket = bench_->Submit(request);
  for (const uint64_t member : {2U, 3U, 2U, 3U, 2U}) Show(member, {});
  const wire::ClientReply* const reply = bench_->Reply(ticket);
  EXPECT_TRUE(reply != nullptr && !reply->error);
}

TEST_F(MovingNodeTest, ARecordStaysWhileItsReceiverInANewRegionIsAbsent) {
  std::vector members = {MemberIn(1, "us", 0), MemberIn(2, "us", 0), MemberIn(3, "eu"),
                         MemberIn(4, "eu"), MemberIn(5, "eu")};
  Start(members);
  members[1].weight = 1;
  MoveTo(members);
  bench_->PeerDown(Bench::Peer(2));
  bench_->Receive(Bench::Peer(3),
                  wire::WriteRequest{.key = RecordKeyOf("k"),
                                     .record = storage::EncodeRecord(RecordOf(3, 1, "v")),
                                     .budget = std::chrono::seconds(1)});
  for (int second = 0; second < 3; ++second) Run();
  EXPECT_EQ(bench_->Stored(RecordKeyOf("k")), RecordOf(3, 1, "v"));
}

// This node leaves the region us, and has no data to hand over.
class LeavingNodeTest : public MovingNodeTest {
 protected:
  void SetUp() override {
    std::vector members = {MemberIn(1, "us", 0), MemberIn(2, "us"), MemberIn(3, "us"),
                           MemberIn(4, "eu"),    MemberIn(5, "eu"), MemberIn(6, "eu")};
    Start(members);
    members[0].leaving = true;
    MoveTo(members);
  }
  bool RefusesClients() {
    const wire::ClientReply* const reply = bench_->Reply(bench_->Submit(GetOf("k")));
    return reply != nullptr && reply->error && reply->error->text.contains("being removed");
  }
};

TEST_F(LeavingNodeTest, ServesWhileTheRegionsCannotVoteOnItsRemoval) {
  Run();
  EXPECT_TRUE(RefusesClients());
  for (const uint64_t member : {5U, 6U}) bench_->PeerDown(Bench::Peer(member));
  EXPECT_FALSE(RefusesClients());
}

TEST_F(LeavingNodeTest, ServesWhileItsRegionNeedsItForAMajority) {
  Run();
  bench_->PeerDown(Bench::Peer(3));
  EXPECT_FALSE(RefusesClients());
}

TEST_F(LeavingNodeTest, ServesWhileAWaitingOrderKeepsIt) {
  const ring::LayoutChange stay{
      .kind = ring::LayoutChange::Kind::kWeight, .id = Bench::Self(), .member = {.weight = 50}};
  ASSERT_TRUE(bench_->cluster().Order({&stay, 1}, {.by = "ann", .at = bench_->now().wall}));
  Run();
  EXPECT_FALSE(RefusesClients());
}

// This node is the only replica in eu, and us answers no parcel.
class UnsentWritesTest : public MovingNodeTest {
 protected:
  void StartWithAWrite(NodeOptions options = {}, BucketTable buckets = StrictBucket()) {
    Start({MemberIn(2, "us"), MemberIn(3, "us", 0), MemberIn(4, "eu", 0), MemberIn(1, "eu")},
          options, std::move(buckets));
    bench_->Submit(PutOf("k", std::string(1000, 'v')));
    Run();
  }
};

TEST_F(UnsentWritesTest, KeepTheirPartitionsOnTheOnlyNodeThatKnowsOfThem) {
  StartWithAWrite();
  MoveTo({MemberIn(2, "us"), MemberIn(3, "us", 0), MemberIn(4, "eu"), MemberIn(1, "eu", 0)});
  Run();
  EXPECT_LT(told_.fenced, layouts().epoch());
  for (const auto& parcel : bench_->Sent<wire::Parcel>(Bench::Peer(2))) {
    bench_->Receive(Bench::Peer(2), wire::ParcelReply{.op = parcel.op});
  }
  Run();
  EXPECT_EQ(told_.fenced, layouts().epoch());
}

TEST_F(UnsentWritesTest, DelayNoMoveOfOtherNodes) {
  NodeOptions options;
  options.outbox_bytes_max = 1;
  StartWithAWrite(options);
  MoveTo({MemberIn(2, "us", 0), MemberIn(3, "us"), MemberIn(4, "eu", 0), MemberIn(1, "eu")});
  Run();
  EXPECT_EQ(told_.fenced, layouts().epoch());
}

TEST_F(UnsentWritesTest, DelayNoMoveWhenARegionGivesUpTheirBucketAndHasLostItsReplicas) {
  BucketTable buckets = StrictBucket({{.region = "eu"}});
  buckets.SetBefore(/*since=*/2, {{"b", 3}}, {{"b", {}}});
  StartWithAWrite({}, buckets);
  bench_->PeerDown(Bench::Peer(2));
  MoveTo({MemberIn(3, "us"), MemberIn(4, "eu"), MemberIn(1, "eu", 0)});
  for (int second = 0; second < 5; ++second) Run();
  const auto notices = bench_->Sent<wire::MoveNotice>(Bench::Peer(4));
  ASSERT_FALSE(notices.empty());
  EXPECT_EQ(notices.back().fenced, layouts().epoch());
}

// Such a region gets no comparison after an overflow, so its lag passes the write.
TEST_F(UnsentWritesTest, DoNotCountForWRegionsInARegionThatIsBeingDrained) {
  NodeOptions options;
  options.outbox_bytes_max = 1;
  BucketTable buckets;
  ASSERT_TRUE(buckets.Set("b", {.w_regions = 2}));
  std::vector members = {MemberIn(2, "us"), MemberIn(3, "ap"), MemberIn(1, "eu")};
  Start(members, options, buckets);
  members[0].weight = 0;
  members[0].leaving = true;
  MoveTo(members);
  const uint64_t ticket = bench_->Submit(PutOf("k", std::string(1000, 'v')));
  for (int second = 0; second < 3; ++second) Run();
  const wire::ClientReply* const reply = bench_->Reply(ticket);
  ASSERT_TRUE(reply != nullptr && reply->error);
  EXPECT_EQ(reply->error->code, Code::kUnknownOutcome);
}

TEST_F(UnsentWritesTest, AreSentAlthoughTheirOnlyReaderWasRemoved) {
  Start({MemberIn(2, "us"), MemberIn(1, "eu", 0), MemberIn(3, "eu")});
  bench_->Receive(Bench::Peer(3),
                  wire::WriteRequest{.key = RecordKeyOf("k"),
                                     .record = storage::EncodeRecord(RecordOf(3, 1, "v")),
                                     .budget = std::chrono::seconds(1),
                                     .outbox = {.life = 1, .page = 1}});
  bench_->PeerDown(Bench::Peer(3));
  MoveTo({MemberIn(2, "us"), MemberIn(1, "eu")});
  for (int second = 0; second < 3; ++second) Run();
  EXPECT_TRUE(bench_->HasSent<wire::Parcel>(Bench::Peer(2)));
}

TEST_F(MovingNodeTest, ARegionThatHasLostItsWriteQuorumToARemovalAcceptsParcels) {
  Start({MemberIn(1, "us"), MemberIn(3, "us"), MemberIn(2, "eu")});
  MoveTo({MemberIn(1, "us"), MemberIn(2, "eu")});
  bench_->PeerDown(Bench::Peer(3));
  const std::vector<wire::KeyedRecord> records = {
      {.key = RecordKeyOf("k"), .record = storage::EncodeRecord(RecordOf(2, 1, "v"))}};
  bench_->Receive(Bench::Peer(2), wire::Parcel{.op = 7, .compressed = ParcelCodec().Pack(records)});
  Run();
  const auto replies = bench_->Sent<wire::ParcelReply>(Bench::Peer(2));
  ASSERT_EQ(replies.size(), 1U);
  EXPECT_EQ(replies[0].outcomes, "");
}

}  // namespace
}  // namespace eddy::node
