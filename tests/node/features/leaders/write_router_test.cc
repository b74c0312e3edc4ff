// Where writes go, and that those of one connection keep their order on the way.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text/words.h"
#include "model/types/key_steps.h"
#include "node/features/leaders/leadership.h"
#include "node/features/leaders/write_lanes.h"
#include "node/routing/placement.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

class WriteRouting : public ::testing::Test {
 protected:
  static constexpr uint64_t kConnection = 7;

  explicit WriteRouting(BucketTable buckets = {}) : bench_(5, {}, std::move(buckets)) {}

  // Chooses a key of which this node is the replica in that place; 3: it is none.
  void Start(size_t own_place) {
    bench_.GrantLeases();
    const ring::Layout& layout = bench_.layout();
    for (int i = 0;; ++i) {
      key_ = "k" + std::to_string(i);
      replicas_.clear();
      for (const auto member :
           layout.PreferenceList(layout.PartitionOf(ring::TokenOf("b", key_)), 3)) {
        replicas_.push_back(layout.member(member).id);
      }
      if (std::ranges::find(replicas_, Bench::Self()) - replicas_.begin() ==
          static_cast<ptrdiff_t>(own_place)) {
        return;
      }
    }
  }

  // The peer announces its fitness, and acknowledges this node's notices.
  void Announce(NodeId peer, wire::Fitness fitness) {
    wire::LeaderNotice notice{.op = ++term_, .life = 1, .fitness = fitness};
    bench_.Receive(peer, notice);
    const wire::LeaderNotice ours = bench_.Sent<wire::LeaderNotice>(peer).back();
    notice.acknowledged = ours.life + ours.op;
    bench_.Receive(peer, notice);
  }
  void AnnounceAll() {
    for (uint64_t k = 2; k <= 5; ++k) Announce(Bench::Peer(k), wire::Fitness::kFit);
  }

  uint64_t Set(const std::string& value, uint64_t connection = kConnection) {
    wire::ClientRequest request = PutOf(key_, value);
    request.connection = connection;
    return bench_.Submit(std::move(request));
  }
  wire::ClientRequest Push(std::string_view value) const {
    return {.bucket = "b",
            .key = key_,
            .deadline = std::chrono::seconds(1),
            .action = wire::EditAction{PackWords(std::vector<std::string_view>{"RPUSH", value})},
            .connection = kConnection};
  }
  std::vector<wire::ForwardRequest> SentTo(size_t place) {
    return bench_.Sent<wire::ForwardRequest>(replicas_[place]);
  }
  void Refuse(size_t place, const wire::ForwardRequest& request, Code code,
              bool redirects = false) {
    bench_.Receive(replicas_[place], wire::ForwardReply{.op = request.op,
                                                        .reply = {.error = Error{code, "no"}},
                                                        .redirected = redirects});
  }
  void Confirm(size_t place, const wire::ForwardRequest& request) {
    bench_.Receive(replicas_[place], wire::ForwardReply{.op = request.op});
  }
  // Forwards a command from the third replica, and returns whether it was redirected.
  bool IsRedirected(uint64_t round, PlaceMask passed_over = 0) {
    bench_.Receive(replicas_[2],
                   wire::ForwardRequest{
                       .op = 9, .request = Push("a"), .passed_over = passed_over, .round = round});
    const auto replies = bench_.Sent<wire::ForwardReply>(replicas_[2]);
    return !replies.empty() && replies.back().redirected;
  }

  Bench bench_;
  std::string key_;
  std::vector<NodeId> replicas_;
  uint64_t term_ = 0;
};

TEST_F(WriteRouting, SendsAPipelineOnOneKeyWithoutWaiting) {
  Start(3);
  for (int i = 0; i < 10; ++i) Set("v");
  EXPECT_EQ(SentTo(0).size(), 10u);
}

TEST_F(WriteRouting, ChangesTheCoordinatorOnlyWhenEarlierWritesHaveEnded) {
  Start(3);
  Set("old");
  const auto first = SentTo(0);
  Announce(replicas_[0], wire::Fitness::kFull);
  Set("new");
  EXPECT_TRUE(SentTo(1).empty());
  Set("of another connection", kConnection + 1);
  EXPECT_EQ(SentTo(1).size(), 1u);
  Confirm(0, first.at(0));
  EXPECT_EQ(SentTo(1).at(0).request.action, PutOf(key_, "new").action);
}

TEST_F(WriteRouting, DoesNotForwardPastAWriteThatItCoordinatesItself) {
  Start(0);
  Set("old");
  bench_.node().NoRoom(true);
  Set("new");
  EXPECT_TRUE(SentTo(1).empty());
  bench_.Receive(replicas_[1],
                 wire::WriteReply{.op = bench_.Sent<wire::WriteRequest>(replicas_[1]).at(0).op});
  bench_.Sync();
  EXPECT_EQ(SentTo(1).size(), 1u);
}

TEST_F(WriteRouting, SendsRefusedWritesAgainInTheirOrder) {
  Start(3);
  Set("1");
  Set("2");
  const auto sent = SentTo(0);
  Refuse(0, sent.at(1), Code::kBusy);
  EXPECT_TRUE(SentTo(1).empty());
  Refuse(0, sent.at(0), Code::kBusy);
  const auto again = SentTo(1);
  ASSERT_EQ(again.size(), 2u);
  EXPECT_EQ(again[0].request.action, sent[0].request.action);
  EXPECT_EQ(again[1].request.action, sent[1].request.action);
}

TEST_F(WriteRouting, FailsARefusedWriteThatALaterOneHasOvertaken) {
  Start(3);
  const uint64_t old = Set("old");
  Set("new");
  const auto sent = SentTo(0);
  Refuse(0, sent.at(0), Code::kBusy);
  Confirm(0, sent.at(1));
  EXPECT_TRUE(SentTo(1).empty());
  ASSERT_NE(bench_.Reply(old), nullptr);
  EXPECT_EQ(bench_.Reply(old)->error->code, Code::kBusy);
}

TEST_F(WriteRouting, LeavesAnOverloadedLeaderItsKey) {
  Start(3);
  AnnounceAll();
  const uint64_t ticket = bench_.Submit(Push("a"));
  Refuse(0, SentTo(0).at(0), Code::kBusy);
  EXPECT_TRUE(SentTo(1).empty());
  EXPECT_NE(bench_.Reply(ticket), nullptr);
}

TEST_F(WriteRouting, RunsACommandItselfWhenItIsNextAfterALeaderThatCannot) {
  Start(1);
  bench_.Submit(Push("a"));
  Refuse(0, SentTo(0).at(0), Code::kUnavailable);
  EXPECT_TRUE(SentTo(2).empty());
  EXPECT_TRUE(bench_.HasSent<wire::ReadRequest>(replicas_[0]) ||
              bench_.HasSent<wire::ReadRequest>(replicas_[2]));
}

TEST_F(WriteRouting, TakesARedirectedCommandToTheSuccessor) {
  Start(3);
  AnnounceAll();
  const uint64_t ticket = bench_.Submit(Push("a"));
  Refuse(0, SentTo(0).at(0), Code::kBusy, true);
  EXPECT_TRUE(SentTo(1).empty());
  Announce(replicas_[0], wire::Fitness::kAbsent);
  Confirm(1, SentTo(1).at(0));
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_FALSE(bench_.Reply(ticket)->error);
}

TEST_F(WriteRouting, RefusesAWaitingCommandAtItsDeadline) {
  Start(3);
  const uint64_t ticket = bench_.Submit(Push("a"));
  Refuse(0, SentTo(0).at(0), Code::kBusy, true);
  bench_.Advance(std::chrono::seconds(1));
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_EQ(bench_.Reply(ticket)->error->code, Code::kBusy);
  EXPECT_EQ(bench_.node().operations_in_flight(), 0u);
}

TEST_F(WriteRouting, RedirectsTheRestOfARoundAfterBecomingTheLeader) {
  Start(1);
  AnnounceAll();
  EXPECT_TRUE(IsRedirected(5));
  Announce(replicas_[0], wire::Fitness::kAbsent);
  EXPECT_TRUE(IsRedirected(5));
  EXPECT_FALSE(IsRedirected(6));
}

TEST_F(WriteRouting, LeadsForANodeThatCannotReachTheFirstReplicaUnlessItHasJustConnected) {
  Start(1);
  AnnounceAll();
  EXPECT_TRUE(IsRedirected(5, PlaceBit(0)));
  // In steps, or the node would find that it has stalled.
  for (int step = 0; step < 10; ++step) bench_.Advance(Leadership::kHandoverMax / 10);
  EXPECT_FALSE(IsRedirected(6, PlaceBit(0)));
}

TEST_F(WriteRouting, ResignsWhenItStops) {
  Start(0);
  AnnounceAll();
  bench_.node().BeginStop();
  EXPECT_TRUE(IsRedirected(5));
  EXPECT_EQ(bench_.Sent<wire::LeaderNotice>(replicas_[1]).back().fitness, wire::Fitness::kAbsent);
  EXPECT_TRUE(bench_.node().hands_over());
}

TEST_F(WriteRouting, PassesOnAnUnknownOutcomeOfAnEventualBucket) {
  Start(3);
  AnnounceAll();
  const uint64_t ticket = bench_.Submit(Push("a"));
  Refuse(0, SentTo(0).at(0), Code::kUnknownOutcome);
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_EQ(bench_.Reply(ticket)->error->code, Code::kUnknownOutcome);
}

BucketTable LinearizableBucket() {
  BucketTable buckets;
  EXPECT_TRUE(buckets.Set("b", {.consistency = Consistency::kLinearizable}).has_value());
  return buckets;
}

class LinearizableRouting : public WriteRouting {
 protected:
  LinearizableRouting() : WriteRouting(LinearizableBucket()) {
    Start(3);
    AnnounceAll();
  }
};

TEST_F(LinearizableRouting, ResendsACommandWhoseLeaderWasReplacedDuringItsVote) {
  const uint64_t ticket = bench_.Submit(Push("a"));
  const wire::ForwardRequest first = SentTo(0).at(0);
  Announce(replicas_[0], wire::Fitness::kAbsent);
  Refuse(0, first, Code::kUnknownOutcome);
  ASSERT_EQ(bench_.Reply(ticket), nullptr);
  const wire::ForwardRequest second = SentTo(1).at(0);
  EXPECT_EQ(second.command.id, first.command.id);
  EXPECT_TRUE(second.command.repeated);
  Confirm(1, second);
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_FALSE(bench_.Reply(ticket)->error);
}

// One late vote fails all commands that wait for it, and must not depose the leader.
TEST_F(LinearizableRouting, PassesOverALeaderOnlyAfterItsSecondRefusal) {
  bench_.Submit(Push("a"));
  Refuse(0, SentTo(0).at(0), Code::kUnavailable);
  ASSERT_TRUE(SentTo(1).empty());
  Refuse(0, SentTo(0).at(0), Code::kUnavailable);
  EXPECT_EQ(SentTo(1).size(), 1U);
}

TEST_F(LinearizableRouting, PassesOnTheSecondUnknownOutcome) {
  const uint64_t ticket = bench_.Submit(Push("a"));
  Refuse(0, SentTo(0).at(0), Code::kUnknownOutcome);
  Refuse(0, SentTo(0).at(0), Code::kUnknownOutcome);
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_EQ(bench_.Reply(ticket)->error->code, Code::kUnknownOutcome);
}

// The second try may arrive last, and must not run again.
TEST_F(LinearizableRouting, RaisesTheKeysFloorAboveACommandWhoseResendWasLost) {
  bench_.Submit(Push("a"));
  const wire::CommandId command = SentTo(0).at(0).command;
  bench_.PeerDown(replicas_[0]);
  ASSERT_EQ(SentTo(1).size(), 1u);
  bench_.PeerDown(replicas_[1]);
  Confirm(2, SentTo(2).at(0));
  bench_.Submit(Push("b"));
  const wire::CommandId next = SentTo(2).at(0).command;
  EXPECT_EQ(next.id.client, command.id.client);
  EXPECT_GT(next.done_below, command.id.sequence);
}

// A write in a round that another node has outbid would have an unknown outcome.
TEST_F(LinearizableRouting, ATransactionConfirmsNoOpenCommandOfTheKeyThatRecordsItsOutcome) {
  bench_.Submit(Push("a"));
  const wire::CommandId open = SentTo(0).at(0).command;

  // The hash tag gives it the same leader.
  const std::string other = "{" + key_ + "}other";
  const std::vector<types::KeyStep> steps = {{"b", key_, {"RPUSH", "b"}},
                                             {"b", other, {"RPUSH", "b"}}};
  bench_.Submit({.bucket = "b", .key = other, .action = wire::EditAction{types::PackSteps(steps)}});
  EXPECT_EQ(SentTo(0).at(0).command.done_below, open.id.sequence);
}

class LinearizableLeader : public WriteRouting {
 protected:
  LinearizableLeader() : WriteRouting(LinearizableBucket()) {
    Start(0);
    EXPECT_TRUE(PushBeginsRound());
    EXPECT_FALSE(PushBeginsRound());
  }

  bool PushBeginsRound() {
    bench_.Submit(Push("a"));
    return BeginsRound();
  }
  // The second replica agrees to everything.
  bool BeginsRound() {
    const auto prepares = bench_.Sent<wire::ReadRequest>(replicas_[1]);
    for (const auto& prepare : prepares) {
      bench_.Receive(replicas_[1], wire::ReadReply{.op = prepare.op, .same = true});
    }
    bench_.Sync();
    for (const auto& vote : bench_.Sent<wire::WriteRequest>(replicas_[1])) {
      bench_.Receive(replicas_[1], wire::WriteReply{.op = vote.op});
    }
    bench_.Sync();
    return !prepares.empty();
  }
};

TEST_F(LinearizableLeader, BeginsANewRoundAfterItWasNotConnectedWithAMember) {
  bench_.PeerDown(replicas_[2]);
  bench_.PeerUp(replicas_[2]);
  EXPECT_TRUE(PushBeginsRound());
  EXPECT_FALSE(PushBeginsRound());
}

TEST_F(LinearizableLeader, BeginsANewRoundAfterItsDiskWasFull) {
  bench_.node().NoRoom(true, true);
  bench_.node().NoRoom(false, true);
  EXPECT_TRUE(PushBeginsRound());
}

TEST_F(LinearizableLeader, BeginsANewRoundForAResentCommand) {
  bench_.Receive(replicas_[2],
                 wire::ForwardRequest{
                     .op = 9, .request = Push("a"), .command = {.id = {1, 1}, .repeated = true}});
  EXPECT_TRUE(BeginsRound());
}

// A blocking pop has a request id besides its command id, so the leader remembers the first try.
TEST_F(LinearizableLeader, AsksTheKeyForTheOutcomeOfAResentProgramThatItRemembersAsUnknown) {
  bench_.node().SetProgramRunner([&](const ProgramInput& input) {
    input.keys->Run(key_, PackWords(std::vector<std::string_view>{"LPOP"}));
    return ProgramOutput{.reply = "popped"};
  });
  wire::ForwardRequest forward{.op = 9, .request = Push("a"), .command = {.id = {1, 1}}};
  forward.request.id = {.client = 5, .sequence = 1};
  forward.request.action =
      wire::EditAction{PackWords(std::vector<std::string_view>{kProgramCommand, "pop", key_})};
  const auto reply = [&] { return bench_.Sent<wire::ForwardReply>(replicas_[2]).at(0).reply; };
  bench_.Receive(replicas_[2], forward);
  bench_.Sync();
  ASSERT_EQ(bench_.Sent<wire::WriteRequest>(replicas_[1]).size(), 1u);
  bench_.Advance(forward.request.deadline);
  ASSERT_EQ(reply().error.value().code, Code::kUnknownOutcome);

  forward.command.repeated = true;
  bench_.Receive(replicas_[2], forward);
  EXPECT_TRUE(BeginsRound());
  EXPECT_EQ(reply().result, "popped");
}

TEST(WriteLanes, ARefusedWriteIsOvertakenByALaterOneWhoseOutcomeIsOpen) {
  enum class Try : uint8_t { kRefused, kOpen, kResentAndRefused };
  const auto is_first_overtaken = [](Try first, Try second) {
    WriteLanes lanes;
    for (const Try last : {first, second}) {
      ParkedWrite write{.request = {.action = wire::EditAction{}}};
      write.origin.command.repeated = last != Try::kRefused;
      write.routing.redirected = last != Try::kOpen;
      lanes.Number(1, &write.origin.position);
      lanes.Park(std::move(write), {});
    }
    return lanes.TakeDue({}).at(0).overtaken;
  };
  EXPECT_TRUE(is_first_overtaken(Try::kRefused, Try::kOpen));
  EXPECT_TRUE(is_first_overtaken(Try::kResentAndRefused, Try::kOpen));
  EXPECT_FALSE(is_first_overtaken(Try::kOpen, Try::kOpen));
  EXPECT_FALSE(is_first_overtaken(Try::kOpen, Try::kRefused));
  EXPECT_FALSE(is_first_overtaken(Try::kRefused, Try::kRefused));
}

}  // namespace
}  // namespace eddy::node
