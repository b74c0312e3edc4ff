// A key leader stores a command that may be resent only after another node has received it.
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/text/words.h"
#include "model/types/reply.h"
#include "node/features/commands/programs/program.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

class DraftsTest : public ::testing::Test {
 protected:
  DraftsTest() {
    bench_.GrantLeases();
    const ring::Layout& layout = bench_.layout();
    for (int i = 0; key_.empty(); ++i) {
      const std::string key = "k" + std::to_string(i);
      const auto list = layout.PreferenceList(layout.PartitionOf(ring::TokenOf("b", key)), 3);
      if (layout.member(list[0]).id == Bench::Self() && layout.member(list[1]).id == second_) {
        key_ = key;
      }
    }
  }

  wire::ClientRequest Increment() const {
    const std::vector<std::string_view> words = {"INCRBY", "1"};
    return {.bucket = "b",
            .key = key_,
            .deadline = std::chrono::seconds(1),
            .action = wire::EditAction{.words = PackWords(words)}};
  }
  // The second replica forwards a client's increment. Nothing runs before AnswerReads.
  void Forward() {
    ++forwards_;
    bench_.node().Receive(
        bench_.now(), second_,
        wire::ForwardRequest{
            .op = forwards_, .request = Increment(), .command = {.id = {7, forwards_}}});
  }
  // The second replica has the same record as this node.
  void AnswerReads() {
    bench_.Pump();
    for (const auto& digests : bench_.Sent<wire::DigestRequest>(second_)) {
      bench_.Receive(second_, wire::DigestReply{.op = digests.op});
    }
    for (const auto& read : bench_.Sent<wire::ReadRequest>(second_)) {
      bench_.Receive(second_, wire::ReadReply{.op = read.op, .same = true});
    }
  }
  std::vector<wire::WriteRequest> Writes() { return bench_.Sent<wire::WriteRequest>(second_); }
  wire::WriteRequest BeginIncrement() {
    Forward();
    AnswerReads();
    return Writes().at(0);
  }
  void Arrive(const wire::WriteRequest& write) {
    bench_.Receive(second_, wire::WriteReply{.op = write.op, .is_arrival = true});
  }
  void Acknowledge(const wire::WriteRequest& write) {
    bench_.Receive(second_, wire::WriteReply{.op = write.op});
  }
  std::vector<int64_t> ForwardedReplies() {
    std::vector<int64_t> numbers;
    for (const auto& [op, reply, redirected, queued] : bench_.Sent<wire::ForwardReply>(second_)) {
      numbers.push_back(reply.error ? -1 : types::ReplyReader(reply.result).Next()->number);
    }
    return numbers;
  }
  lattice::Record Stored() {
    bench_.Sync();
    return bench_.Stored(RecordKeyOf(key_));
  }

  const NodeId second_ = Bench::Peer(2);
  const NodeId third_ = Bench::Peer(3);
  Bench bench_;
  std::string key_;
  uint64_t forwards_ = 0;
};

TEST_F(DraftsTest, StoresTheRecordAndItsHintOnceTheWriteHasArrived) {
  bench_.PeerDown(third_);
  const wire::WriteRequest write = BeginIncrement();
  EXPECT_EQ(write.confirmer, second_);
  EXPECT_TRUE(Stored().empty());
  EXPECT_TRUE(bench_.store().hints().usage().empty());
  Arrive(write);
  EXPECT_EQ(storage::EncodeRecord(Stored()), write.record);
  EXPECT_TRUE(bench_.store().hints().usage().contains(third_));
  EXPECT_TRUE(ForwardedReplies().empty()) << "an arrival is no second copy";
  Acknowledge(write);
  EXPECT_EQ(ForwardedReplies(), std::vector<int64_t>{1});
}

TEST_F(DraftsTest, AReplicaOfThePreviousReleaseShowsTheArrivalByItsAcknowledgement) {
  const wire::WriteRequest write = BeginIncrement();
  bench_.Receive(third_, wire::WriteReply{.op = write.op,
                                          .error = Error{Code::kUnavailable, "it is starting"}});
  EXPECT_TRUE(Stored().empty());
  Acknowledge(write);
  EXPECT_FALSE(Stored().empty());
  EXPECT_EQ(ForwardedReplies(), std::vector<int64_t>{1});
}

TEST_F(DraftsTest, APipelineDoesNotWaitForEachArrivalAndLeavesNoGapInTheContext) {
  constexpr uint64_t kLocalTicket = 100;
  Forward();
  bench_.node().Submit(bench_.now(), kLocalTicket, Increment());
  Forward();
  AnswerReads();
  const std::vector<wire::WriteRequest> writes = Writes();
  ASSERT_EQ(writes.size(), 3U);
  EXPECT_TRUE(Stored().empty()) << "the local command includes the first forwarded one";
  for (const wire::WriteRequest& write : writes) Acknowledge(write);
  bench_.Sync();
  EXPECT_EQ(ForwardedReplies(), (std::vector<int64_t>{1, 3}));
  Acknowledge(BeginIncrement());
  EXPECT_EQ(Stored().context().intervals().size(), 1U);
  EXPECT_EQ(ForwardedReplies(), std::vector<int64_t>{4});
}

TEST_F(DraftsTest, AReadWaitsForTheDraft) {
  const wire::WriteRequest write = BeginIncrement();
  bench_.Receive(third_, wire::ReadRequest{
                             .op = 9, .key = RecordKeyOf(key_), .budget = std::chrono::seconds(1)});
  bench_.Sync();
  EXPECT_FALSE(bench_.HasSent<wire::ReadReply>(third_));
  Arrive(write);
  bench_.Sync();
  EXPECT_EQ(bench_.Sent<wire::ReadReply>(third_).at(0).record, write.record);
}

TEST_F(DraftsTest, AWriteWithOneCopyNeitherIncludesNorErasesALostDraft) {
  Acknowledge(BeginIncrement());
  bench_.Sync();
  const lattice::Record draft = *storage::DecodeRecord(BeginIncrement().record);
  wire::ClientRequest put = PutOf(key_, "alone");
  put.quorum.w = 1;
  const uint64_t ticket = bench_.Submit(std::move(put));
  bench_.PeerDown(second_);
  bench_.PeerDown(third_);
  const lattice::Record stored = Stored();
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_FALSE(bench_.Reply(ticket)->error);
  EXPECT_FALSE(stored.context().Covers(draft.siblings().back().dot));
}

TEST_F(DraftsTest, TheDeadlineFreesTheKey) {
  BeginIncrement();
  bench_.Advance(std::chrono::seconds(1));
  EXPECT_EQ(ForwardedReplies(), std::vector<int64_t>{-1});
  EXPECT_TRUE(Stored().empty());
  wire::ClientRequest put = PutOf(key_, "next");
  put.quorum.w = 1;
  bench_.Submit(std::move(put));
  EXPECT_EQ(Stored().siblings().size(), 1U);
}

TEST_F(DraftsTest, ANewConnectionGetsTheDraftOnlyAfterAnOlderOneHasConfirmedIt) {
  bench_.Advance(std::chrono::milliseconds(10));
  bench_.PeerDown(third_);
  bench_.PeerUp(third_);
  wire::ForwardRequest forward{.op = 1, .request = Increment(), .command = {.id = {7, 1}}};
  forward.request.age = std::chrono::milliseconds(5);  // it has waited for admission
  bench_.node().Receive(bench_.now(), second_, std::move(forward));
  // This one is not older than the connection, but is made of the forwarded command.
  bench_.node().Submit(bench_.now(), /*ticket=*/100, Increment());
  AnswerReads();
  const std::vector<wire::WriteRequest> writes = Writes();
  ASSERT_EQ(writes.size(), 2U);
  EXPECT_FALSE(bench_.HasSent<wire::WriteRequest>(third_));
  for (const wire::WriteRequest& write : writes) Arrive(write);
  EXPECT_EQ(bench_.Sent<wire::WriteRequest>(third_).size(), 2U);
}

TEST_F(DraftsTest, AFallbackNodeThatHasADraftDeniesNoEarlierCommandOfItsLeader) {
  bench_.Advance(std::chrono::milliseconds(500));
  bench_.Receive(second_, wire::WriteRequest{.op = 7,
                                             .key = RecordKeyOf(key_),
                                             .record = storage::EncodeRecord(RecordOf(1, 1, "v")),
                                             .budget = std::chrono::seconds(1),
                                             .hint_for = third_,
                                             .confirmer = Bench::Self()});
  bench_.Advance(std::chrono::milliseconds(10));
  bench_.node().PeerDown(bench_.now(), second_, /*closed=*/true);
  bench_.Receive(
      third_, wire::OutcomeRequest{
                  .op = 8, .command = {7, 1}, .leader = second_, .life = 1, .epoch = UINT32_MAX});
  bench_.Sync();
  const wire::OutcomeReply reply = bench_.Sent<wire::OutcomeReply>(third_).at(0);
  EXPECT_EQ(reply.finding, wire::OutcomeReply::Finding::kRevoked);
  EXPECT_EQ(reply.complete_for, std::chrono::milliseconds(10));
}

TEST_F(DraftsTest, AScriptWhoseDraftIsLostPublishesNothing) {
  bench_.node().SetProgramRunner([&](const ProgramInput& input) {
    input.keys->Run(key_, PackWords(std::vector<std::string_view>{"INCRBY", "1"}));
    return ProgramOutput{.reply = "counted", .published = {{.message = "news"}}};
  });
  wire::ForwardRequest forward{.op = 1, .request = Increment(), .command = {.id = {7, 1}}};
  forward.request.action =
      wire::EditAction{PackWords(std::vector<std::string_view>{kProgramCommand, "count", key_})};
  bench_.Receive(second_, forward);
  AnswerReads();
  ASSERT_EQ(Writes().size(), 1U);
  bench_.PeerDown(second_);
  bench_.PeerDown(third_);
  EXPECT_TRUE(bench_.published().empty());
}

TEST_F(DraftsTest, OnlyTheConfirmerRepliesBeforeItsSync) {
  for (const NodeId confirmer : {third_, Bench::Self()}) {
    bench_.Receive(second_, wire::WriteRequest{.op = 7,
                                               .key = RecordKeyOf(key_),
                                               .record = storage::EncodeRecord(RecordOf(1, 1, "v")),
                                               .budget = std::chrono::seconds(1),
                                               .confirmer = confirmer});
  }
  EXPECT_EQ(bench_.Sent<wire::WriteReply>(second_),
            (std::vector{wire::WriteReply{.op = 7, .is_arrival = true}}));
}

}  // namespace
}  // namespace eddy::node
