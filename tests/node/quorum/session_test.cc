// What a client in a session is promised, whoever coordinates: it reads no less than it has seen.
#include <string>

#include "model/record/seen.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

const lattice::Record kWritten = RecordOf(2, 1, "written");

wire::ClientRequest ReadAfter(const lattice::Record& shown) {
  wire::ClientRequest request = GetOf("k");
  request.quorum.r = 1;
  request.seen = lattice::Seen::Of(shown).Encode();
  return request;
}

// Each that was asked says that it holds this.
void Say(Bench& bench, NodeId peer, const lattice::Record& record) {
  for (const auto& read : bench.Sent<wire::ReadRequest>(peer)) {
    bench.Receive(peer, wire::ReadReply{.op = read.op, .record = storage::EncodeRecord(record)});
  }
}

TEST(Session, AsksOtherReplicasWhereThisOneLacksWhatItHasSeen) {
  Bench bench;
  bench.GrantLeases();
  const uint64_t ticket = bench.Submit(ReadAfter(kWritten));
  EXPECT_EQ(bench.Reply(ticket), nullptr);
  Say(bench, Bench::Peer(3), {});
  EXPECT_EQ(bench.Reply(ticket), nullptr);
  Say(bench, Bench::Peer(2), kWritten);
  const wire::ClientReply* const reply = bench.Reply(ticket);
  ASSERT_NE(reply, nullptr);
  ASSERT_EQ(reply->siblings.size(), 1u);
  EXPECT_EQ(reply->siblings[0].value, "written");
  EXPECT_EQ(reply->seen, lattice::Seen::Of(kWritten).Encode());
}

TEST(Session, IsNotShownAgainWhatWasDeleted) {
  Bench bench;
  bench.GrantLeases();
  bench.Receive(Bench::Peer(3), wire::WriteRequest{.op = 77,
                                                   .key = RecordKeyOf("k"),
                                                   .record = storage::EncodeRecord(kWritten),
                                                   .budget = std::chrono::seconds(1)});
  bench.Sync();
  lattice::Record deleted = kWritten;
  deleted.Delete(deleted.context());
  const uint64_t ticket = bench.Submit(ReadAfter(deleted));
  EXPECT_EQ(bench.Reply(ticket), nullptr);
  Say(bench, Bench::Peer(2), deleted);
  ASSERT_NE(bench.Reply(ticket), nullptr);
  EXPECT_TRUE(bench.Reply(ticket)->siblings.empty());
}

TEST(Session, IsToldWhenSomebodyWhoDoesNotAnswerMayHaveIt) {
  Bench bench;
  bench.GrantLeases();
  bench.PeerDown(Bench::Peer(2));
  const uint64_t ticket = bench.Submit(ReadAfter(kWritten));
  Say(bench, Bench::Peer(3), {});
  const wire::ClientReply* const reply = bench.Reply(ticket);
  ASSERT_NE(reply, nullptr);
  ASSERT_TRUE(reply->error.has_value());
  EXPECT_EQ(reply->error->code, Code::kUnavailable);
}

// It was deleted, and the tombstone reaped.
TEST(Session, GoesOnWithWhatIsThereWhereNobodyHasIt) {
  Bench bench;
  bench.GrantLeases();
  const uint64_t ticket = bench.Submit(ReadAfter(kWritten));
  for (const NodeId peer : {Bench::Peer(2), Bench::Peer(3)}) Say(bench, peer, {});
  EXPECT_EQ(bench.Reply(ticket), nullptr) << "a hint may have reached an owner meanwhile";
  for (const NodeId peer : {Bench::Peer(2), Bench::Peer(3)}) Say(bench, peer, {});
  const wire::ClientReply* const reply = bench.Reply(ticket);
  ASSERT_NE(reply, nullptr);
  EXPECT_FALSE(reply->error.has_value());
  EXPECT_EQ(reply->seen, lattice::Seen().Encode());
}

TEST(Session, KnowsItsWritesAndWhatItHadSeenBefore) {
  Bench bench;
  bench.GrantLeases();
  wire::ClientRequest put = PutOf("k", "mine");
  put.id = {7, 1};
  put.quorum.w = 1;
  put.seen = lattice::Seen::Of(kWritten).Encode();
  const uint64_t ticket = bench.Submit(put);
  bench.Sync();
  ASSERT_NE(bench.Reply(ticket), nullptr);
  lattice::Record both = bench.Stored(RecordKeyOf("k"));
  EXPECT_EQ(both.siblings().size(), 1u);
  both.Join(kWritten);
  EXPECT_EQ(bench.Reply(ticket)->seen, lattice::Seen::Of(both).Encode());

  const uint64_t retry = bench.Submit(put);
  ASSERT_NE(bench.Reply(retry), nullptr);
  EXPECT_EQ(bench.Reply(retry)->seen, bench.Reply(ticket)->seen);
}

TEST(Session, IsRefusedWhereItIsDamaged) {
  Bench bench;
  bench.GrantLeases();
  wire::ClientRequest request = GetOf("k");
  request.seen = "damaged";
  const uint64_t ticket = bench.Submit(request);
  ASSERT_NE(bench.Reply(ticket), nullptr);
  EXPECT_EQ(bench.Reply(ticket)->error->code, Code::kInvalidArgument);
}

}  // namespace
}  // namespace eddy::node
