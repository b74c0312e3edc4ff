// A database with a replicated log, at its leader, message by message.
#include "node/features/log/database_log.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text/words.h"
#include "model/types/chunks/chunks.h"
#include "model/types/reply.h"
#include "node/features/commands/programs/paced_reads.h"
#include "node/features/commands/reads/read_run.h"
#include "node/features/leaders/confirmations.h"
#include "node/features/leaders/write_lanes.h"
#include "storage/features/log/log_row.h"
#include "storage/features/voted/voted.h"
#include "storage/records/record_codec.h"
#include "tests/node/bench.h"
#include "wire/restore_request.h"

namespace eddy::node {
namespace {

std::string StringOfGeneration(uint64_t generation) {
  lattice::Record record;
  record.Put(
      {},
      {.dot = {{77, 77}, 1}, .timestamp = {}, .expires_at = lattice::Sibling::kNever, .value = "v"},
      {});
  std::string encoded = storage::EncodeRecord(record);
  storage::Clearings clearings;
  clearings.Add({.generation = generation});
  clearings.Stamp("", &encoded);
  return encoded;
}

class DatabaseLogTest : public ::testing::Test {
 protected:
  using Words = std::vector<std::string_view>;

  static std::string DatabaseLedBy(NodeId leader) {
    const ring::Layout layout = LayoutOf(3);
    for (uint32_t number = 1;; ++number) {
      const std::string name = BucketTable::RedisBucket(number);
      const ring::PartitionId partition = layout.PartitionOf(ring::TokenOf(name, ""));
      if (layout.members()[layout.OwnerOf(partition).value].id == leader) return name;
    }
  }
  static BucketTable WithLogs() {
    BucketTable buckets;
    EXPECT_TRUE(buckets.Set("redis", {.log_databases = true, .conflict = Conflict::kLastWriter}));
    return buckets;
  }

  DatabaseLogTest() {
    bench_.GrantLeases();
    bench_.node().SetReplicaReader([this](std::string_view key, storage::Tier tier) {
      return bench_.store().PeekExactly(key, tier);
    });
    bench_.Advance(std::chrono::milliseconds(5));
  }

  void MakeSmallCache() {
    BucketTable buckets = WithLogs();
    BucketProperties cache = buckets.Find(database_);
    cache.bytes_max = 1000;
    ASSERT_TRUE(buckets.Set(database_, cache));
    bench_.node().Follow(bench_.now(), std::move(buckets));
  }
  std::string KeyOf(std::string_view key) const {
    return storage::EncodeKey({ring::TokenOf(database_, key).value, database_, key});
  }
  wire::ClientRequest IncrementRequest() const {
    return {.bucket = database_,
            .key = "n",
            .deadline = std::chrono::seconds(2),
            .action = wire::EditAction{PackWords(Words{"INCR"})}};
  }
  uint64_t Increment() { return bench_.Submit(IncrementRequest()); }
  uint64_t Get() {
    return bench_.Submit({.bucket = database_, .key = "n", .action = wire::GetAction{}});
  }

  // The other replicas promise the round, and have `row`. They hold no record.
  void AnswerReads(const std::string& row = {}) {
    for (int step = 0; step < 4; ++step) {
      bench_.Sync();
      for (const NodeId peer : {Bench::Peer(2), Bench::Peer(3)}) {
        for (const auto& asked : bench_.Sent<wire::DigestRequest>(peer)) {
          bench_.Receive(peer, wire::DigestReply{.op = asked.op, .digests = {}});
        }
        for (const auto& read : bench_.Sent<wire::ReadRequest>(peer)) {
          storage::Voted voted = *storage::DecodeVoted(row);
          if (read.promise) voted.promised = *read.promise;
          bench_.Receive(
              peer, wire::ReadReply{.op = read.op,
                                    .same = !read.promise,
                                    .record = read.promise ? storage::EncodeVoted(voted) : ""});
        }
      }
    }
  }
  // The one request for a promise that the peer has got since the last call.
  wire::ReadRequest PromiseAskedOf(NodeId peer) {
    bench_.Sync();
    const auto reads = bench_.Sent<wire::ReadRequest>(peer);
    EXPECT_EQ(reads.size(), 1U);
    return reads.at(0);
  }
  // `ahead`: by how much the round that the peer has promised exceeds the one that was asked for.
  void AnswerPromise(NodeId peer, const wire::ReadRequest& read, uint64_t ahead = 0) {
    storage::Voted voted;
    voted.promised = read.promise.value_or(lattice::Round());
    voted.promised.number += ahead;
    bench_.Receive(peer, wire::ReadReply{.op = read.op, .record = storage::EncodeVoted(voted)});
  }
  // Returns the vote that peer 2 has got, after both peers have answered it.
  wire::WriteRequest AnswerVote(const std::optional<Error>& error = {}) {
    bench_.Sync();
    const auto votes = bench_.Sent<wire::WriteRequest>(Bench::Peer(2));
    bench_.Sent<wire::WriteRequest>(Bench::Peer(3));
    EXPECT_EQ(votes.size(), 1U);
    if (votes.empty()) return {};
    for (const NodeId peer : {Bench::Peer(2), Bench::Peer(3)}) {
      bench_.Receive(peer, wire::WriteReply{.op = votes[0].op, .error = error});
    }
    return votes[0];
  }
  // The first command waits for an election, and for the vote that follows every election.
  void Elect() {
    AnswerReads();
    AnswerVote();
  }
  static std::string RowIn(const wire::WriteRequest& vote) {
    return storage::IsLogKey(vote.key) ? vote.record : vote.more.back().record;
  }
  int64_t NumberIn(uint64_t ticket) const {
    const wire::ClientReply* const reply = bench_.Reply(ticket);
    return reply == nullptr || reply->error ? -1 : types::ReplyReader(reply->result).Next()->number;
  }

  const std::string database_ = DatabaseLedBy(Bench::Self());
  const Error superseded_{Code::kBusy, "taken over", Reason::kSuperseded};
  Bench bench_{3, {}, WithLogs()};
};

TEST_F(DatabaseLogTest, AReplyWaitsForAMajorityAndTheRecordsForTheNextVote) {
  const uint64_t ticket = Increment();
  Elect();
  EXPECT_EQ(bench_.Reply(ticket), nullptr);
  EXPECT_TRUE(AnswerVote().more.empty());
  EXPECT_EQ(NumberIn(ticket), 1);
  EXPECT_TRUE(bench_.Stored(KeyOf("n")).empty());
  EXPECT_TRUE(bench_.node().runs_commands());

  bench_.Advance(std::chrono::milliseconds(5));
  EXPECT_EQ(AnswerVote().more.size(), 1U);
  EXPECT_FALSE(bench_.Stored(KeyOf("n")).empty());
  EXPECT_FALSE(bench_.node().runs_commands());
  bench_.Advance(std::chrono::milliseconds(200));
  EXPECT_TRUE(storage::DecodeLogRow(RowIn(AnswerVote()))->changes.empty());
}

TEST_F(DatabaseLogTest, AReplicaThatFailsDuringAVoteGetsHints) {
  const auto miss_a_write = [&] {
    AnswerVote();
    bench_.Advance(std::chrono::milliseconds(25));
    bench_.Sync();
    const uint64_t op = bench_.Sent<wire::WriteRequest>(Bench::Peer(2)).at(0).op;
    bench_.Receive(Bench::Peer(2), wire::WriteReply{.op = op});
    bench_.Receive(Bench::Peer(3), wire::WriteReply{.op = op, .error = Error{Code::kIo, "no"}});
    return bench_.node().hint_book().MayHold(Bench::Peer(3));
  };
  Increment();
  Elect();
  EXPECT_TRUE(miss_a_write());
  bench_.Sync();
  EXPECT_EQ(bench_.store().hints().usage().at(Bench::Peer(3)).rows, 1U) << "not the log's row";
}

// The leader has the key "n" in memory, and no other.
class LoggedReadRunTest : public DatabaseLogTest {
 protected:
  LoggedReadRunTest() {
    Increment();
    Elect();
    AnswerVote();
  }
  uint64_t Read(const std::vector<std::vector<std::string>>& reads) {
    ReadRunBuilder run;
    for (const auto& keys : reads) run.Add(PackWords(Words{"MGET"}), keys);
    return bench_.Submit(std::move(run).Finish(database_));
  }
};

TEST_F(LoggedReadRunTest, ItWaitsForAVoteAndEndsBeforeTheFirstReadWithAColdKey) {
  const uint64_t ticket = Read({{"n"}, {"n", "n", "n"}, {"n", "cold", "n"}, {"n"}});
  EXPECT_EQ(bench_.Reply(ticket), nullptr);
  AnswerVote();
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  std::string one;
  types::ReplyWriter(&one).Bulk("1");
  std::string three;
  types::ReplyWriter(&three).Array(3);
  three += one + one + one;
  EXPECT_EQ(bench_.Reply(ticket)->result, PackWords(Words{one, three}));
}

TEST_F(LoggedReadRunTest, AKeyThatItRepeatsExpiresOnce) {
  wire::ClientRequest expire = IncrementRequest();
  expire.action = wire::EditAction{PackWords(Words{"PEXPIRE", "1"})};
  bench_.Submit(std::move(expire));
  AnswerVote();
  bench_.Advance(std::chrono::milliseconds(3));
  const uint64_t ticket = Read({{"n"}, {"n"}});
  AnswerVote();
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_EQ(bench_.Reply(ticket)->result, PackWords(Words{"_", "_"}));
  const auto counters = bench_.node().Counters();
  EXPECT_EQ(std::ranges::find(counters, "keys_expired", &wire::Counter::name)->value, 1U);
}

TEST_F(LoggedReadRunTest, OneThatReadsNothingNeedsNoVote) {
  const uint64_t ticket = Read({{"cold"}, {"n"}});
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_EQ(*bench_.Reply(ticket), wire::ClientReply());
}

TEST_F(LoggedReadRunTest, ADeposedLeaderShowsNothing) {
  const uint64_t ticket = Read({{"n"}, {"n"}});
  AnswerVote(superseded_);
  bench_.Advance(std::chrono::milliseconds(5));
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_EQ(bench_.Reply(ticket)->result, "");
}

TEST_F(DatabaseLogTest, AnElectionOutbidsARefusalAndTakesNoLateReplyForAPromise) {
  const uint64_t ticket = Increment();
  const wire::ReadRequest first = PromiseAskedOf(Bench::Peer(3));
  AnswerPromise(Bench::Peer(2), PromiseAskedOf(Bench::Peer(2)), lattice::Round::kStep);
  bench_.Advance(std::chrono::milliseconds(500));
  EXPECT_TRUE(PromiseAskedOf(Bench::Peer(2)).promise > first.promise);

  bench_.Receive(Bench::Peer(3), wire::ReadReply{.op = first.op, .same = true, .record = {}});
  AnswerPromise(Bench::Peer(3), first);
  bench_.Sync();
  EXPECT_TRUE(bench_.Sent<wire::WriteRequest>(Bench::Peer(2)).empty());
  Elect();
  AnswerVote();
  EXPECT_EQ(NumberIn(ticket), 1);
}

TEST_F(DatabaseLogTest, AnElectionAsksAStartingReplicaAgainWhileAnotherIsSilent) {
  Increment();
  const wire::ReadRequest first = PromiseAskedOf(Bench::Peer(2));
  const Error starting{Code::kUnavailable, "this node is starting"};
  bench_.Receive(Bench::Peer(2), wire::ReadReply{.op = first.op, .error = starting, .record = {}});
  bench_.Advance(std::chrono::milliseconds(500));
  EXPECT_TRUE(PromiseAskedOf(Bench::Peer(2)).promise == first.promise);
  AnswerPromise(Bench::Peer(2), first);
  EXPECT_TRUE(storage::IsLogKey(AnswerVote().key));
}

TEST_F(DatabaseLogTest, ACommandWithTimeLeftOutlastsAnElectionThatGetsNoAnswer) {
  wire::ClientRequest request = IncrementRequest();
  request.deadline = std::chrono::seconds(4);
  const uint64_t ticket = bench_.Submit(std::move(request));
  for (const NodeId peer : {Bench::Peer(2), Bench::Peer(3)}) PromiseAskedOf(peer);
  bench_.Advance(std::chrono::seconds(2));
  bench_.Advance(std::chrono::milliseconds(5));
  Elect();
  AnswerVote();
  EXPECT_EQ(NumberIn(ticket), 1);
}

TEST_F(DatabaseLogTest, ALogThatIsGivenUpAppliesItsLastEntryBeforeItReplies) {
  const uint64_t ticket = Increment();
  Elect();
  BucketTable buckets = WithLogs();
  ASSERT_TRUE(buckets.Set(database_, {.gives_up_log = true, .conflict = Conflict::kLastWriter}));
  bench_.node().Follow(bench_.now(), std::move(buckets));
  AnswerVote();
  EXPECT_EQ(bench_.Reply(ticket), nullptr);
  EXPECT_EQ(AnswerVote().more.size(), 1U);
  EXPECT_EQ(NumberIn(ticket), 1);
  EXPECT_FALSE(bench_.Stored(KeyOf("n")).empty());
}

TEST_F(DatabaseLogTest, CommandsThatArriveDuringAVoteShareTheNextOne) {
  Increment();
  Elect();
  const std::vector<uint64_t> tickets = {Increment(), Increment(), Increment()};
  AnswerVote();
  EXPECT_EQ(bench_.Reply(tickets[0]), nullptr);
  AnswerVote();
  EXPECT_EQ(NumberIn(tickets[0]), 2);
  EXPECT_EQ(NumberIn(tickets[2]), 4);
}

TEST_F(DatabaseLogTest, AReadIsConfirmedWithoutASync) {
  Increment();
  Elect();
  AnswerVote();
  const uint64_t ticket = Get();
  EXPECT_EQ(bench_.Reply(ticket), nullptr);
  EXPECT_EQ(AnswerVote().durability, static_cast<uint8_t>(storage::Durability::kOs));
  EXPECT_EQ(bench_.Reply(ticket)->siblings.at(0).value, "1");
}

TEST_F(DatabaseLogTest, ADeposedLeaderAnswersNoReadAndAppliesNoChange) {
  const uint64_t sent = Increment();
  Elect();
  const uint64_t unsent = Increment();
  const uint64_t read = Get();
  AnswerVote(superseded_);
  EXPECT_TRUE(bench_.Stored(KeyOf("n")).empty());
  for (const uint64_t ticket : {sent, unsent, read}) EXPECT_EQ(bench_.Reply(ticket), nullptr);
  // They are routed again, until their deadlines.
  bench_.Advance(std::chrono::seconds(10));
  EXPECT_EQ(bench_.Reply(sent)->error->code, Code::kUnknownOutcome);
  EXPECT_NE(bench_.Reply(unsent)->error->code, Code::kUnknownOutcome);
  EXPECT_TRUE(bench_.Reply(read)->error);
}

TEST_F(DatabaseLogTest, ATypeErrorDoesNotRevealAChangeThatWasNotDecided) {
  // So many fields that both commands share a run on the key's chunks.
  std::vector<std::string> words = {"HSET"};
  for (int field = 0; field < 200; ++field) words.insert(words.end(), {std::to_string(field), "v"});
  wire::ClientRequest hset = IncrementRequest();
  hset.action = wire::EditAction{PackWords(Words(words.begin(), words.end()))};
  bench_.Submit(std::move(hset));
  const uint64_t read = Get();
  Elect();
  AnswerVote(Error{Code::kIo, "the disk has failed"});
  bench_.Advance(std::chrono::seconds(10));
  ASSERT_TRUE(bench_.Reply(read)->error);
  EXPECT_NE(bench_.Reply(read)->error->reason, Reason::kWrongType);
}

TEST_F(DatabaseLogTest, AReadBesideAnUndecidedWriteToALargeKeyHasNoUnknownOutcome) {
  std::vector<std::string> words = {"HSET"};
  for (int field = 0; field < 200; ++field) words.insert(words.end(), {std::to_string(field), "v"});
  wire::ClientRequest request = IncrementRequest();
  request.action = wire::EditAction{PackWords(Words(words.begin(), words.end()))};
  bench_.Receive(Bench::Peer(2), wire::ForwardRequest{.op = 1, .request = request});
  request.action = wire::GetAction{.words = PackWords(Words{"HLEN"})};
  bench_.Receive(Bench::Peer(2), wire::ForwardRequest{.op = 2, .request = request});
  Elect();
  AnswerVote(superseded_);
  const auto replies = bench_.Sent<wire::ForwardReply>(Bench::Peer(2));
  ASSERT_EQ(replies.size(), 2U);
  EXPECT_EQ(replies[0].reply.error.value().code, Code::kUnknownOutcome);
  EXPECT_EQ(replies[1].reply.error.value().code, Code::kBusy);
  EXPECT_EQ(replies[1].reply.error.value().reason, Reason::kSuperseded);
}

TEST_F(DatabaseLogTest, TheNextTermRunsNoCommandOfAPipelineWhoseEarlierOneWasSentBack) {
  const auto forward = [&](uint64_t op, uint64_t round) {
    bench_.Receive(Bench::Peer(2),
                   wire::ForwardRequest{
                       .op = op, .request = IncrementRequest(), .passed_over = 0, .round = round});
  };
  forward(1, /*round=*/5);
  Elect();
  AnswerVote(superseded_);
  forward(2, /*round=*/5);
  forward(3, /*round=*/6);
  for (int step = 0; step < 8; ++step) {
    AnswerReads();
    for (const auto& vote : bench_.Sent<wire::WriteRequest>(Bench::Peer(2))) {
      bench_.Receive(Bench::Peer(2), wire::WriteReply{.op = vote.op});
    }
  }
  const auto replies = bench_.Sent<wire::ForwardReply>(Bench::Peer(2));
  ASSERT_EQ(replies.size(), 3U);
  EXPECT_EQ(replies[0].reply.error.value().code, Code::kUnknownOutcome);
  EXPECT_EQ(replies[1].reply.error.value().code, Code::kBusy);
  EXPECT_EQ(replies[2].op, 3U);
  EXPECT_FALSE(replies[2].reply.error);
}

TEST_F(DatabaseLogTest, ACommandOnAKeyInMemoryWaitsForAnEarlierOneWhoseKeyIsBeingRead) {
  Increment();
  Elect();
  const auto increment = [&](std::string key, uint64_t connection) {
    wire::ClientRequest request = IncrementRequest();
    request.key = std::move(key);
    request.connection = connection;
    return bench_.Submit(std::move(request));
  };
  const uint64_t cold = increment("cold", 7);
  const uint64_t behind = increment("n", 7);
  const uint64_t again = increment("cold", 7);
  AnswerVote();
  EXPECT_FALSE(bench_.HasSent<wire::WriteRequest>(Bench::Peer(2)));
  AnswerReads();
  AnswerVote();
  EXPECT_EQ(NumberIn(cold), 1);
  EXPECT_EQ(NumberIn(behind), 2);
  EXPECT_EQ(NumberIn(again), 2);
}

TEST_F(DatabaseLogTest, ADeposedLeaderResendsAPipelineThatBeginsWithAWriteWithoutEffect) {
  Increment();
  Elect();
  wire::ClientRequest request = IncrementRequest();
  request.connection = 7;
  wire::ClientRequest without_effect = request;
  without_effect.action = wire::EditAction{PackWords(Words{"PERSIST"})};
  const uint64_t first = bench_.Submit(std::move(without_effect));
  const uint64_t second = bench_.Submit(std::move(request));
  AnswerVote();
  const std::string row = RowIn(AnswerVote(superseded_));
  for (int step = 0; step < 12; ++step) {
    bench_.Advance(std::chrono::milliseconds(1));
    AnswerReads(row);
    for (const auto& vote : bench_.Sent<wire::WriteRequest>(Bench::Peer(2))) {
      bench_.Receive(Bench::Peer(2), wire::WriteReply{.op = vote.op});
    }
  }
  EXPECT_EQ(NumberIn(first), 0);
  EXPECT_EQ(NumberIn(second), 2);
  const auto counters = bench_.node().Counters();
  EXPECT_EQ(std::ranges::find(counters, "unknown_outcomes", &wire::Counter::name)->value, 0U);
}

TEST_F(DatabaseLogTest, AReadWaitsBehindItsConnectionsWriteThatWaitsForRoomInACache) {
  MakeSmallCache();
  wire::ClientRequest write = IncrementRequest();
  write.connection = 7;
  bench_.Submit(std::move(write));
  const auto read = [&](uint64_t connection) {
    return bench_.Submit({.bucket = database_,
                          .key = "other",
                          .action = wire::GetAction{},
                          .connection = connection});
  };
  const uint64_t same = read(7);
  const uint64_t other = read(8);
  Elect();
  AnswerVote();
  EXPECT_NE(bench_.Reply(other), nullptr);
  EXPECT_EQ(bench_.Reply(same), nullptr);
}

TEST_F(DatabaseLogTest, APipelineEndsWithTheConnectionOfItsForwarderAndLeavesNoRoundBehind) {
  const auto forward = [&](uint64_t op, uint64_t round) {
    bench_.Receive(Bench::Peer(2),
                   wire::ForwardRequest{
                       .op = op, .request = IncrementRequest(), .passed_over = 0, .round = round});
  };
  forward(1, /*round=*/500);
  bench_.PeerDown(Bench::Peer(2));
  bench_.PeerUp(Bench::Peer(2));
  forward(2, /*round=*/1);
  for (int step = 0; step < 8; ++step) {
    AnswerReads();
    for (const auto& vote : bench_.Sent<wire::WriteRequest>(Bench::Peer(3))) {
      bench_.Receive(Bench::Peer(3), wire::WriteReply{.op = vote.op});
    }
  }
  const auto replies = bench_.Sent<wire::ForwardReply>(Bench::Peer(2));
  ASSERT_EQ(replies.size(), 2U);
  EXPECT_TRUE(replies[0].reply.error);
  ASSERT_FALSE(replies[1].reply.error);
  EXPECT_EQ(types::ReplyReader(replies[1].reply.result).Next()->number, 1);
}

TEST_F(DatabaseLogTest, ANewLeaderDecidesTheLastEntryAgainBeforeItAppliesIt) {
  lattice::Record record;
  record.Put({}, {.dot = {{9, 9}, 1}, .value = "41"}, {});
  const std::string key = KeyOf("n");
  const std::string encoded = storage::EncodeRecord(record);
  const uint64_t ticket = Increment();
  AnswerReads(
      storage::EncodeLogRow({.ballot = {{4096, {{9, 9}, 1}}, 1}, .changes = {{key, encoded}}}));
  EXPECT_TRUE(AnswerVote().more.empty());
  EXPECT_EQ(AnswerVote().more.size(), 1U);
  AnswerReads();
  AnswerVote();
  EXPECT_EQ(NumberIn(ticket), 42);
}

TEST_F(DatabaseLogTest, ALeaderThatHasStoodInSendsItsWaitingCommandsBackWhenItIsDeposed) {
  wire::ClientRequest request = IncrementRequest();
  request.bucket = DatabaseLedBy(Bench::Peer(3));
  const std::string key =
      storage::EncodeKey({ring::TokenOf(request.bucket, "n").value, request.bucket, "n"});
  const std::string record = storage::EncodeRecord(RecordOf(9, 1, "41"));
  bench_.Receive(Bench::Peer(2), wire::ForwardRequest{.op = 1, .request = request});
  AnswerReads(
      storage::EncodeLogRow({.ballot = {{4096, {{9, 9}, 1}}, 1}, .changes = {{key, record}}}));
  AnswerVote(superseded_);
  const auto replies = bench_.Sent<wire::ForwardReply>(Bench::Peer(2));
  ASSERT_EQ(replies.size(), 1U);
  EXPECT_EQ(replies[0].reply.error.value().reason, Reason::kSuperseded);
}

TEST_F(DatabaseLogTest, ADeposedLeaderRoutesAgainAPutOfItsOwnClientThatItHasNotRun) {
  const uint64_t ticket =
      bench_.Submit({.bucket = database_, .key = "n", .action = wire::PutAction{.value = "1"}});
  AnswerReads();
  AnswerVote(superseded_);
  EXPECT_EQ(bench_.Reply(ticket), nullptr);
  bench_.Advance(std::chrono::milliseconds(500));
  Elect();
  AnswerVote();
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_FALSE(bench_.Reply(ticket)->error);
}

TEST_F(DatabaseLogTest, AListingWaitsUntilTheRecordsHaveTheAcknowledgedWrites) {
  Increment();
  Elect();
  AnswerVote();
  bench_.Submit({.bucket = database_, .action = wire::ListAction{}});
  EXPECT_FALSE(bench_.HasSent<wire::SegmentRequest>(Bench::Peer(2)));
  EXPECT_EQ(AnswerVote().more.size(), 1U);
  EXPECT_TRUE(bench_.HasSent<wire::SegmentRequest>(Bench::Peer(2)) ||
              bench_.HasSent<wire::SegmentRequest>(Bench::Peer(3)));
}

TEST_F(DatabaseLogTest, AScriptWithManyKeysGetsMoreTimeAfterTheOthersAreTold) {
  std::vector<bool> runs;
  bench_.node().SetProgramRunner([&](const ProgramInput& input) {
    for (int key = 0; key < 1000; ++key) {
      input.keys->Run(std::to_string(key), PackWords(Words{"DEL"}));
    }
    runs.push_back(input.may_continue(8 * kTrialRunTimeMax));
    input.keys->TakeBack();
    return ProgramOutput{.reply = "-ERR stopped\r\n", .timed_out = true};
  });
  const uint64_t script =
      bench_.Submit({.bucket = database_,
                     .key = "n",
                     .action = wire::EditAction{PackWords(Words{kProgramCommand, "script", "n"})}});
  AnswerReads();
  EXPECT_EQ(runs, std::vector{false});
  EXPECT_EQ(bench_.Sent<wire::FailureNotice>(Bench::Peer(2)).at(0).kind,
            wire::FailureNotice::Kind::kBusy);
  for (int tick = 0; tick < 10; ++tick) bench_.Advance(std::chrono::milliseconds(5));
  EXPECT_EQ(runs, (std::vector{false, true}));
  ASSERT_NE(bench_.Reply(script), nullptr);
  EXPECT_EQ(bench_.Reply(script)->result, "-ERR stopped\r\n");
}

TEST_F(DatabaseLogTest, AScriptWaitsForALargeVoteUnlessItsClientHasSetADeadline) {
  bench_.node().SetProgramRunner([](const ProgramInput&) { return ProgramOutput{"+OK\r\n"}; });
  Increment();
  Elect();
  AnswerVote();
  const wire::PutAction large{.value = std::string(size_t{9} << 20, 'v')};
  bench_.Submit({.bucket = database_, .key = "n", .action = large});
  AnswerVote();  // applies the increment
  wire::ClientRequest script = IncrementRequest();
  script.action = wire::EditAction{PackWords(Words{kProgramCommand, "program", "n"})};
  const uint64_t hurried = bench_.Submit(script);
  script.deadline = {};
  const uint64_t patient = bench_.Submit(script);
  for (int step = 0; step < 30; ++step) bench_.Advance(std::chrono::milliseconds(100));
  EXPECT_NE(bench_.Reply(hurried), nullptr);
  EXPECT_EQ(bench_.Reply(patient), nullptr);
}

TEST_F(DatabaseLogTest, AReadWaitsForLargeEntriesThatAreStillToBeVotedOn) {
  const auto put_large = [&](std::string key) {
    bench_.Submit({.bucket = database_,
                   .key = std::move(key),
                   .action = wire::PutAction{.value = std::string(size_t{3} << 20, 'v')}});
    AnswerReads();
  };
  Increment();
  Elect();
  AnswerVote();
  // Its vote has time until this deadline, and the other replicas do not answer.
  wire::ClientRequest slow = IncrementRequest();
  slow.deadline = std::chrono::seconds(10);
  bench_.Submit(slow);
  AnswerReads();
  const uint64_t behind_little = Get();
  AnswerReads();
  for (int step = 0; step < 21; ++step) bench_.Advance(std::chrono::milliseconds(100));
  ASSERT_NE(bench_.Reply(behind_little), nullptr);
  EXPECT_TRUE(bench_.Reply(behind_little)->error.has_value());

  put_large("first");
  put_large("second");
  const uint64_t behind_much = Get();
  AnswerReads();
  for (int step = 0; step < 50; ++step) bench_.Advance(std::chrono::milliseconds(100));
  EXPECT_EQ(bench_.Reply(behind_much), nullptr);
  for (int step = 0; step < 30; ++step) bench_.Advance(std::chrono::milliseconds(100));
  EXPECT_NE(bench_.Reply(behind_much), nullptr) << "it ends with the vote that fails";
}

TEST_F(DatabaseLogTest, AReadOfARedisClientGetsTwoMoreDeadlinesWhenItsLeaderFails) {
  const auto wait = [&](int tenths_of_seconds) {
    for (int step = 0; step < tenths_of_seconds; ++step) {
      bench_.Advance(std::chrono::milliseconds(100));
    }
  };
  wire::ClientRequest read{
      .bucket = DatabaseLedBy(Bench::Peer(2)), .key = "n", .action = wire::GetAction{}};
  const uint64_t native = bench_.Submit(read);
  read.connection = 1;
  const uint64_t patient = bench_.Submit(read);
  read.connection = 2;
  read.deadline = std::chrono::seconds(2);
  const uint64_t hurried = bench_.Submit(read);
  ASSERT_EQ(bench_.Sent<wire::ForwardRequest>(Bench::Peer(2)).size(), 3U);
  wait(15);
  bench_.PeerDown(Bench::Peer(2));
  wait(6);
  EXPECT_NE(bench_.Reply(native), nullptr);
  EXPECT_NE(bench_.Reply(hurried), nullptr);
  wait(38);
  EXPECT_EQ(bench_.Reply(patient), nullptr);
  wait(2);
  EXPECT_NE(bench_.Reply(patient), nullptr);
}

TEST_F(DatabaseLogTest, AProgramOfAnEarlierTermIsNoPredecessor) {
  constexpr uint64_t kId = 7;
  std::vector<bool> found;
  bench_.node().SetProgramRunner([&](const ProgramInput& input) {
    found.push_back(input.has_run(kId));
    return ProgramOutput{.reply = "+OK\r\n", .id = kId};
  });
  wire::ClientRequest request = IncrementRequest();
  request.action = wire::EditAction{PackWords(Words{kProgramCommand, "program", "n"})};
  const auto forward = [&](uint64_t op) {
    bench_.Receive(Bench::Peer(2), wire::ForwardRequest{.op = op, .request = request});
    bench_.Advance(std::chrono::milliseconds(1));
  };
  forward(1);
  Elect();
  forward(2);
  AnswerReads();
  // Neither program is decided.
  AnswerVote(superseded_);
  forward(3);
  Elect();
  EXPECT_EQ(found, (std::vector<bool>{false, true, false}));
}

TEST_F(DatabaseLogTest, AProgramReadsItsLargeKeysInBatches) {
  bench_.node().SetReplicaReader(nullptr);
  bench_.node().SetSizeEstimator([](std::string_view) { return PacedReads::kBatchBytes / 2; });
  bench_.node().SetProgramRunner([](const ProgramInput&) { return ProgramOutput{"+OK\r\n"}; });
  Increment();
  Elect();
  AnswerVote();
  wire::ClientRequest request = IncrementRequest();
  request.action =
      wire::EditAction{PackWords(Words{kProgramCommand, "program", "a", "b", "c", "d", "e"})};
  bench_.Submit(std::move(request));
  bench_.Advance(std::chrono::milliseconds(1));
  std::vector<size_t> batches;
  do {
    std::vector<std::pair<NodeId, uint64_t>> reads;
    for (const NodeId peer : {Bench::Peer(2), Bench::Peer(3)}) {
      for (const auto& asked : bench_.Sent<wire::DigestRequest>(peer)) {
        bench_.Receive(peer, wire::DigestReply{.op = asked.op, .digests = {}});
      }
    }
    for (const NodeId peer : {Bench::Peer(2), Bench::Peer(3)}) {
      for (const auto& read : bench_.Sent<wire::ReadRequest>(peer))
        reads.emplace_back(peer, read.op);
    }
    for (const auto& [peer, op] : reads)
      bench_.Receive(peer, wire::ReadReply{.op = op, .same = true, .record = ""});
    batches.push_back(reads.size());
  } while (batches.back() > 0);
  EXPECT_EQ(batches, (std::vector<size_t>{2, 2, 1, 0}));
}

// The leader has all records, and none of them in memory.
class ColdReadTest : public DatabaseLogTest {
 protected:
  void SetUp() override {
    bench_.node().SetReplicaReader([](std::string_view, storage::Tier) { return std::nullopt; });
    Increment();
    Elect();
    for (int step = 0; step < 100; ++step) {
      bench_.Advance(std::chrono::milliseconds(20));
      AgreeToAll();
    }
    quorum_reads_ = Counted("log_quorum_reads");
  }

  void AgreeToAll() {
    bench_.Sync();
    for (const NodeId peer : {Bench::Peer(2), Bench::Peer(3)}) {
      for (const auto& asked : bench_.Sent<wire::TreeRequest>(peer)) {
        bench_.Receive(peer, wire::TreeReply{.op = asked.op,
                                             .known = true,
                                             .same = true,
                                             .hashes = {},
                                             .question = asked.question});
      }
      for (const auto& read : bench_.Sent<wire::ReadRequest>(peer)) {
        const std::string record = storage::EncodeRecord(bench_.Stored(read.key));
        bench_.Receive(peer, wire::ReadReply{.op = read.op, .record = record});
      }
      for (const auto& vote : bench_.Sent<wire::WriteRequest>(peer)) {
        bench_.Receive(peer, wire::WriteReply{.op = vote.op});
      }
    }
  }
  // Returns the id of its disk read, which gets no result.
  uint64_t BeginStuckIncrement() {
    bench_.node().Submit(bench_.now(), kStuck, IncrementRequest());
    Effects effects;
    bench_.node().TakeEffects(&effects);
    return effects.verbs.at(0).id;
  }
  uint64_t Counted(std::string_view name) {
    const std::vector<wire::Counter> counters = bench_.node().Counters();
    return std::ranges::find(counters, name, &wire::Counter::name)->value;
  }
  void ExpectFallback() {
    for (int step = 0; step < 4; ++step) AgreeToAll();
    EXPECT_EQ(NumberIn(kStuck), 2);
    EXPECT_EQ(Counted("log_disk_fallbacks"), 1U);
    EXPECT_GT(Counted("log_quorum_reads"), quorum_reads_);
  }

  static constexpr uint64_t kStuck = 1000;
  uint64_t quorum_reads_ = 0;
};

TEST_F(ColdReadTest, AsksNoOtherReplicaAndStillWaitsForAVote) {
  const uint64_t read = Get();
  EXPECT_EQ(bench_.Reply(read), nullptr);
  AgreeToAll();
  ASSERT_NE(bench_.Reply(read), nullptr);
  EXPECT_EQ(bench_.Reply(read)->siblings.at(0).value, "1");
  const uint64_t write = Increment();
  AgreeToAll();
  EXPECT_EQ(NumberIn(write), 2);
  EXPECT_EQ(Counted("log_disk_reads"), 2U);
  EXPECT_EQ(Counted("log_quorum_reads"), quorum_reads_);
}

TEST_F(ColdReadTest, FallsBackToAQuorumAfterAnError) {
  const uint64_t id = BeginStuckIncrement();
  bench_.node().Complete(bench_.now(), {.id = id, .record = Fail(Code::kUnavailable, "damaged")});
  ExpectFallback();
}

TEST_F(ColdReadTest, DoesWithoutALateDiskForAWhile) {
  BeginStuckIncrement();
  bench_.HoldStore();
  const uint64_t edits = Counted("edits");
  for (int step = 0; step < 25; ++step) {
    bench_.Advance(std::chrono::milliseconds(20));
    AgreeToAll();
  }
  EXPECT_GT(Counted("edits"), edits) << "it has run on the records of the other replicas";
  bench_.ReleaseStore();
  ExpectFallback();
  bench_.Submit({.bucket = database_, .key = "other", .action = wire::GetAction{}});
  EXPECT_EQ(Counted("log_disk_reads"), 0U);
}

TEST_F(ColdReadTest, DistrustsARecordFromAnEarlierTerm) {
  const uint64_t id = BeginStuckIncrement();
  // A flush begins a term at once, in which the leader still has all records.
  bench_.node().SetProgramRunner([](const ProgramInput& input) {
    EXPECT_TRUE(input.keys->Flush());
    return ProgramOutput{"+OK\r\n"};
  });
  bench_.Submit({.bucket = database_,
                 .key = "any",
                 .action = wire::EditAction{PackWords(Words{kProgramCommand, "flush", "any"})}});
  bench_.node().Complete(bench_.now(), {.id = id, .record = StringOfGeneration(INT64_MAX)});
  for (int step = 0; step < 4; ++step) AgreeToAll();
  EXPECT_EQ(NumberIn(kStuck), 1);
  EXPECT_EQ(Counted("log_disk_fallbacks"), 1U);
}

TEST_F(DatabaseLogTest, ACacheIsCountedOnlyOnceItsAcknowledgedWritesAreApplied) {
  MakeSmallCache();
  const auto answer_count = [&] {
    for (const NodeId peer : {Bench::Peer(2), Bench::Peer(3)}) {
      const auto asked = bench_.Sent<wire::CountRequest>(peer);
      ASSERT_EQ(asked.size(), 1U);
      bench_.Receive(peer, wire::CountReply{.op = asked[0].op, .counts = {}});
    }
  };
  // The write is larger than its node's credit, so it waits for a count.
  const uint64_t ticket = Increment();
  answer_count();
  Elect();
  AnswerVote();
  ASSERT_EQ(NumberIn(ticket), 1);
  EXPECT_FALSE(bench_.HasSent<wire::CountRequest>(Bench::Peer(2)));
  bench_.Advance(std::chrono::milliseconds(1));
  EXPECT_EQ(AnswerVote().more.size(), 1U);
  EXPECT_TRUE(bench_.HasSent<wire::CountRequest>(Bench::Peer(2)));
}

class CompleteEntryTest : public DatabaseLogTest {
 protected:
  wire::ClientRequest RequestOf(const Words& words) const {
    wire::ClientRequest request = IncrementRequest();
    request.action = wire::EditAction{PackWords(words)};
    return request;
  }
  // Answers all reads and votes that follow.
  void Settle(const std::string& row = {}) {
    for (int step = 0; step < 8; ++step) {
      AnswerReads(row);
      for (const NodeId peer : {Bench::Peer(2), Bench::Peer(3)}) {
        for (const auto& vote : bench_.Sent<wire::WriteRequest>(peer)) {
          bench_.Receive(peer, wire::WriteReply{.op = vote.op});
        }
      }
    }
  }
  void SettleFor(int ticks, Duration tick, const std::string& row = {}) {
    for (; ticks > 0; --ticks) {
      bench_.Advance(tick);
      Settle(row);
    }
  }
};

TEST_F(CompleteEntryTest, TheNextTermRepeatsALongReplyAndPublishesTheMessage) {
  int runs = 0;
  const std::string reply(100'000, 'r');
  bench_.node().SetProgramRunner([&](const ProgramInput&) {
    ++runs;
    return ProgramOutput{.reply = reply,
                         .published = {wire::Publication{.channel = "jobs", .message = "done"}}};
  });
  wire::ForwardRequest forward{.op = 1, .request = RequestOf({kProgramCommand, "program", "n"})};
  forward.command.id = {7, 1};
  bench_.Receive(Bench::Peer(2), wire::ForwardRequest(forward));
  Elect();
  const std::string row = RowIn(AnswerVote(superseded_));
  EXPECT_TRUE(bench_.published().empty());

  forward.op = 2;
  forward.command.repeated = true;
  bench_.Receive(Bench::Peer(2), wire::ForwardRequest(forward));
  Settle(row);
  EXPECT_EQ(runs, 1);
  EXPECT_EQ(bench_.Sent<wire::ForwardReply>(Bench::Peer(2)).at(1).reply.result, reply);
  // As if yet another leader repeated the message.
  bench_.Receive(Bench::Peer(2),
                 wire::Publication(bench_.Sent<wire::Publication>(Bench::Peer(3)).at(0)));
  EXPECT_EQ(bench_.published(), std::vector<std::string>{"done"});
}

// A blocking pop is resent to this node, while its first try is still on the way to a leader.
class ResentWaitTest : public CompleteEntryTest {
 protected:
  ResentWaitTest() {
    bench_.node().SetProgramRunner([this](const ProgramInput& input) {
      if (!has_job_) return ProgramOutput{.reply = "nil", .waits_as = std::string(input.program)};
      ++taken_;
      return ProgramOutput{.reply = "job"};
    });
  }
  void Send(uint64_t op, uint64_t command, bool repeated) {
    wire::ForwardRequest forward{
        .op = op, .request = RequestOf({kProgramCommand, "pop", "n"}), .waited = Duration{}};
    forward.request.id = {9, 1};
    forward.command = {.id = {7, command}, .repeated = repeated};
    bench_.Receive(Bench::Peer(2), std::move(forward));
  }
  wire::ClientReply ReplyTo(uint64_t op) {
    for (wire::ForwardReply& each : bench_.Sent<wire::ForwardReply>(Bench::Peer(2))) {
      if (each.op == op) return std::move(each.reply);
    }
    return {.result = "no reply"};
  }
  void ExpectFirstTryToTakeNothing(uint64_t command) {
    bench_.Receive(Bench::Peer(2), wire::WaitNotice{.requests = {{9, 1}}, .leave = true});
    has_job_ = true;
    Send(99, command, /*repeated=*/false);
    Settle();
    EXPECT_EQ(taken_, 0);
  }

  bool has_job_ = false;
  int taken_ = 0;
};

TEST_F(ResentWaitTest, SaysThatItFoundNothingOnlyAfterAVote) {
  Send(2, 1, /*repeated=*/true);
  Elect();
  EXPECT_FALSE(bench_.HasSent<wire::ForwardReply>(Bench::Peer(2)));
  Settle();
  EXPECT_EQ(ReplyTo(2).waiting, wire::Waiting::kOver);
  ExpectFirstTryToTakeNothing(1);
}

TEST_F(ResentWaitTest, IsNotDismissedBeforeItsOutcomeIsKnown) {
  Send(2, 1, /*repeated=*/true);
  bench_.Receive(Bench::Peer(2), wire::WaitNotice{.requests = {{9, 1}}, .leave = true});
  Settle();
  EXPECT_EQ(ReplyTo(2).waiting, wire::Waiting::kOver);
  ExpectFirstTryToTakeNothing(1);
}

TEST_F(ResentWaitTest, RunsAlthoughAnEarlierRequestOfItsClientSleepsHere) {
  Send(1, 1, /*repeated=*/false);
  Settle();
  ASSERT_EQ(ReplyTo(1).waiting, wire::Waiting::kBegun);
  Send(2, 2, /*repeated=*/true);
  Settle();
  EXPECT_EQ(ReplyTo(2).waiting, wire::Waiting::kOver);
  ExpectFirstTryToTakeNothing(2);
}

TEST_F(ResentWaitTest, DoesNotShareTheSleepOfATryThatIsUnderWay) {
  Send(1, 1, /*repeated=*/false);
  Send(3, 1, /*repeated=*/true);
  Settle();
  const wire::ClientReply reply = ReplyTo(3);
  ASSERT_TRUE(reply.error);
  EXPECT_EQ(reply.error->reason, Reason::kSuperseded);
}

TEST_F(CompleteEntryTest, AMessageByItselfIsDecidedWithoutASync) {
  bench_.node().SetProgramRunner([](const ProgramInput&) {
    return ProgramOutput{.reply = "1",
                         .published = {wire::Publication{.channel = "jobs", .message = "done"}}};
  });
  Increment();
  SettleFor(4, std::chrono::milliseconds(100));
  wire::ForwardRequest forward{.op = 1, .request = RequestOf({kProgramCommand, "program", "n"})};
  forward.command.id = {7, 1};
  bench_.Receive(Bench::Peer(2), std::move(forward));
  AnswerReads();
  EXPECT_EQ(AnswerVote().durability, static_cast<uint8_t>(storage::Durability::kOs));
  EXPECT_EQ(bench_.published(), std::vector<std::string>{"done"});
}

TEST_F(CompleteEntryTest, ARestoredRecordLosesTheGenerationThatWouldOutliveAFlush) {
  wire::ClientRequest restore = IncrementRequest();
  restore.action = wire::RestoreAction{.record = StringOfGeneration(uint64_t{1} << 62)};
  bench_.Submit(std::move(restore));
  Settle();
  bench_.Advance(std::chrono::milliseconds(5));
  Settle();
  const std::string stored =
      bench_.store().PeekExactly(KeyOf("n"), storage::Tier::kDisk).value_or("");
  EXPECT_EQ(storage::SiblingsIn(stored), 1U);
  EXPECT_EQ(storage::GenerationOf(stored), 0U);
}

TEST_F(CompleteEntryTest, TheReleaseOfAFlushedKeysLeaseClearsItsLaterChunks) {
  const auto restore = [&](lattice::Record record, uint64_t lease) {
    lattice::CausalContext context = types::ContextOfLevels(1);
    context.Add({wire::kRestoreLeaseActor, 0, lease});
    record.Delete(context);
    wire::ClientRequest request = IncrementRequest();
    request.action = wire::RestoreAction{.record = storage::EncodeRecord(record)};
    bench_.Submit(std::move(request));
  };
  const auto end_ms = static_cast<uint64_t>(bench_.now().wall.time_since_epoch().count()) + 60'000;
  restore({}, 2 * end_ms + 1);  // as a flush leaves it
  Elect();
  AnswerVote();

  restore(RecordOf(9, 1, "expiry"), 2 * end_ms + 2);

  const std::string encoded = RowIn(AnswerVote());
  const auto row = storage::DecodeLogRow(encoded);
  EXPECT_EQ(storage::SiblingsIn(storage::JoinChanges(*row)->at(KeyOf("n"))), 0U);
  std::string chunk = StringOfGeneration(1);
  storage::Clearings::Decode(row->clearings)
      .value()
      .Apply(storage::KeyOfChunk(KeyOf("n"), "a"), &chunk);
  EXPECT_EQ(storage::SiblingsIn(chunk), 0U);
}

TEST_F(CompleteEntryTest, AWriteAfterTheLogsEndWaitsForItsAcknowledgedEntry) {
  const uint64_t logged = Increment();
  Elect();
  AnswerVote();
  ASSERT_EQ(NumberIn(logged), 1);
  bench_.node().Follow(bench_.now(), BucketTable());
  const uint64_t later = Increment();
  SettleFor(10, std::chrono::milliseconds(5));
  EXPECT_EQ(NumberIn(later), 2);
}

TEST_F(CompleteEntryTest, AReplicaFinishesTheRowOfALeaderThatDiedAsTheLogEnded) {
  const std::string key = KeyOf("n");
  const std::string record = storage::EncodeRecord(RecordOf(9, 1, "41"));
  storage::Clearings clearings;
  clearings.Add({.generation = 7});
  const std::string flush = clearings.Encode(0);
  storage::LogRow last{.ballot = {{4096, {{9, 9}, 1}}, 1}, .changes = {{key, record}}};
  last.time = bench_.now().wall;
  last.clearings = flush;
  const std::string row = storage::EncodeLogRow(last);
  bench_.Receive(
      Bench::Peer(3),
      wire::WriteRequest{
          .op = 1, .key = LogKeyOf(database_), .record = row, .budget = std::chrono::seconds(2)});
  bench_.Sync();
  bench_.PeerDown(Bench::Peer(3));
  bench_.node().Follow(bench_.now(), BucketTable());

  SettleFor(80, std::chrono::milliseconds(50), row);

  EXPECT_EQ(bench_.Stored(key).siblings().size(), 1U) << "a record without a generation stays";
  const std::string finished =
      bench_.store().PeekExactly(LogKeyOf(database_), storage::Tier::kDisk).value_or(row);
  EXPECT_TRUE(storage::DecodeLogRow(finished)->changes.empty());
  EXPECT_TRUE(storage::DecodeLogRow(finished)->clearings.empty());
}

TEST_F(CompleteEntryTest, ASweepContinuesInTheLeadersNextTerm) {
  storage::Clearings clearings;
  clearings.Add({.generation = 7});
  const std::string flush = clearings.Encode(0);
  const std::string row =
      storage::EncodeLogRow({.ballot = {{4096, {{9, 9}, 1}}, 1}, .clearings = flush});
  // Returns where the page begins. It ends before the key "m".
  const auto answer_page = [&] {
    SettleFor(3, std::chrono::milliseconds(5), row);
    std::string from;
    for (const NodeId peer : {Bench::Peer(2), Bench::Peer(3)}) {
      for (const auto& asked : bench_.Sent<wire::SegmentRequest>(peer)) {
        from = asked.from;
        bench_.Receive(peer, wire::SegmentReply{.op = asked.op, .next = KeyOf("m")});
      }
    }
    return from;
  };
  Increment();
  EXPECT_LT(answer_page(), KeyOf("m"));
  EXPECT_EQ(answer_page(), KeyOf("m"));
  Increment();
  AnswerReads();
  AnswerVote(superseded_);
  Increment();
  EXPECT_EQ(answer_page(), KeyOf("m"));
  EXPECT_GT(bench_.node().SweepAge(bench_.now().wall), Duration::zero());
}

TEST_F(CompleteEntryTest, AMemberNoticesOnceThatMessagesHaveLeftTheRowWithoutIt) {
  for (const NodeId leader : {Bench::Peer(2), Bench::Peer(3)}) {
    bench_.Receive(leader, wire::Publication{.channel = IncrementRequest().bucket,
                                             .message = "\x05\x05",
                                             .kind = wire::Publication::Kind::kLogged});
  }
  EXPECT_EQ(bench_.published(), std::vector<std::string>{"(missed)"});
}

TEST_F(CompleteEntryTest, AReadDeletesTheExpiredKeyThatItFinds) {
  bench_.Submit(RequestOf({"SET", "v", "PX", "1"}));
  Elect();
  AnswerVote();
  bench_.Advance(std::chrono::milliseconds(2));
  Get();
  const std::string encoded = RowIn(AnswerVote());
  const auto row = storage::DecodeLogRow(encoded);
  ASSERT_EQ(row->changes.size(), 2U);
  EXPECT_EQ(storage::SiblingsIn(row->changes.back().record), 0U);
  EXPECT_EQ(row->time, bench_.now().wall);
}

TEST_F(CompleteEntryTest, ALeaderWithASlowerClockKeepsTheTimeOfTheLog) {
  const WallTime time = bench_.now().wall + std::chrono::seconds(8);
  bench_.Submit(RequestOf({"SET", "v", "PX", "1000"}));
  const uint64_t ticket = Get();
  Settle(storage::EncodeLogRow({.ballot = {{4096, {{9, 9}, 1}}, 1}, .time = time}));
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_EQ(bench_.Reply(ticket)->siblings.at(0).expires_at, time + std::chrono::seconds(1));
}

TEST_F(CompleteEntryTest, CommandsOnALargeKeyThatArriveDuringAVoteShareOneRun) {
  Words words(1001, "element");
  words.front() = "RPUSH";
  bench_.Submit(RequestOf(words));
  Settle();
  const auto push = [&] { return bench_.Submit(RequestOf({"RPUSH", "x"})); };
  const auto records_written = [&] {
    const auto counters = bench_.node().Counters();
    return std::ranges::find(counters, "edits", &wire::Counter::name)->value;
  };
  const uint64_t at_first = records_written();
  push();
  AnswerReads();
  const uint64_t per_run = records_written() - at_first;
  ASSERT_GT(per_run, 0U);

  uint64_t last = 0;
  for (int i = 0; i < 20; ++i) last = push();
  Settle();
  EXPECT_EQ(NumberIn(last), 1021);
  EXPECT_LT(records_written() - at_first, 10 * per_run);
}

// The requests of each test wait behind another one, and so take their turn together.
class PlainReadOfLargeKeyTest : public CompleteEntryTest {
 protected:
  void SetUp() override { bench_.Submit(RequestOf({"DEL"})); }

  void PushMany() {
    Words words(1001, "element");
    words.front() = "RPUSH";
    bench_.Submit(RequestOf(words));
  }
  uint64_t Read(wire::GetAction action = {}) {
    wire::ClientRequest request = IncrementRequest();
    request.action = std::move(action);
    return bench_.Submit(std::move(request));
  }
  std::string ValueIn(uint64_t ticket) {
    const wire::ClientReply& reply = *bench_.Reply(ticket);
    if (reply.error) return reply.error->text;
    return reply.siblings.empty() ? "absent" : reply.siblings.front().value;
  }
};

TEST_F(PlainReadOfLargeKeyTest, ItSeesTheStringThatHasJustReplacedACollection) {
  PushMany();
  bench_.Submit(RequestOf({"SET", "first"}));
  const uint64_t first = Read();
  bench_.Submit(RequestOf({"SET", "second"}));
  const uint64_t second = Read();
  // This command makes a run of its turn, although the key holds a string.
  PushMany();
  Settle();
  EXPECT_EQ(ValueIn(first), "first");
  EXPECT_EQ(ValueIn(second), "second");
}

TEST_F(PlainReadOfLargeKeyTest, ItSeesACollectionThatWasJustMadeAndItsContext) {
  PushMany();
  const uint64_t at_once = Read({.values = false});
  Settle();
  const uint64_t later = Read({.values = false});
  Settle();
  EXPECT_EQ(bench_.Reply(at_once)->siblings.size(), 1U);
  EXPECT_EQ(bench_.Reply(at_once)->context, bench_.Reply(later)->context);
}

TEST_F(CompleteEntryTest, AReplicaAppliesALargeValueFromTheRowThatItHolds) {
  const std::string value(100'000, 'v');
  bench_.Submit(RequestOf({"SET", value}));
  Elect();
  const wire::WriteRequest deciding = AnswerVote();
  const wire::WriteRequest applying = AnswerVote();
  ASSERT_EQ(applying.more.size(), 1U);
  EXPECT_LT(applying.record.size() + applying.more[0].record.size(), 100U);

  storage::MemoryEngine engine;
  storage::Store replica(&engine, {}, nullptr);
  const auto store = [&](const wire::WriteRequest& vote) {
    std::vector<storage::StoreVerb> verbs;
    verbs.push_back({.key = vote.key, .action = storage::JoinVerb{vote.record}});
    for (const auto& [key, record] : vote.more) {
      verbs.push_back({.key = key, .action = storage::JoinVerb{record}});
    }
    std::vector<storage::Fetch> fetches(verbs.size());
    std::vector<storage::StoreResult> results;
    EXPECT_TRUE(replica.ExecuteBatch(verbs, fetches, &results));
    return replica.Peek(KeyOf("n"), storage::Tier::kDisk);
  };
  EXPECT_EQ(store(applying), "") << "without the row";
  EXPECT_EQ(store(deciding), "");
  EXPECT_TRUE(store(applying).ends_with(value));
}

class LogRowBudgetTest : public CompleteEntryTest {
 protected:
  static constexpr uint64_t kCommands = 25;

  LogRowBudgetTest() {
    bench_.Receive(Bench::Peer(2),
                   wire::LayoutNews{.history = ring::LayoutHistory(bench_.layout()).Encode(),
                                    .stage = {},
                                    .settings = {},
                                    .disk_format = storage::kFormatVersion,
                                    .common_format = storage::kFormatVersion});
    bench_.node().SetProgramRunner([this](const ProgramInput&) {
      return ProgramOutput{.reply = std::to_string(++runs_) + std::string(2000, 'r'),
                           .published = {wire::Publication{.channel = "jobs", .message = "done"}}};
    });
  }

  // Peer 2 sends it, and confirms nothing.
  void Forward(uint64_t sequence, bool repeated = false) {
    wire::ForwardRequest forward{.op = sequence,
                                 .request = RequestOf({kProgramCommand, "program", "n"})};
    forward.command.id = {7, sequence};
    forward.command.repeated = repeated;
    bench_.Receive(Bench::Peer(2), std::move(forward));
  }
  void Write(size_t votes) {
    for (; votes > 0; --votes) {
      Increment();
      Settle();
    }
  }
  std::string StoredRow() {
    return bench_.store().PeekExactly(LogKeyOf(database_), storage::Tier::kDisk).value_or("");
  }

  uint64_t runs_ = 0;
};

TEST_F(LogRowBudgetTest, UnconfirmedRepliesAndMessagesLeaveTheRowAndReachTheNextTerm) {
  for (uint64_t sequence = 1; sequence <= kCommands; ++sequence) {
    Forward(sequence);
    Settle();
  }
  Write(LogPages::kVotesInRow + 3);
  EXPECT_LT(bench_.node().Describe().log_row_bytes, NodeOptions().row_kept_bytes_max + 1000);

  Increment();
  AnswerReads();
  bench_.Sent<wire::ForwardReply>(Bench::Peer(2));
  AnswerVote(superseded_);
  bench_.Sent<wire::Publication>(Bench::Peer(2));
  Forward(3, /*repeated=*/true);
  SettleFor(3, std::chrono::milliseconds(5), StoredRow());
  EXPECT_EQ(runs_, kCommands);
  EXPECT_TRUE(bench_.Sent<wire::ForwardReply>(Bench::Peer(2)).at(0).reply.result.starts_with("3r"));
  const auto repeated = bench_.Sent<wire::Publication>(Bench::Peer(2));
  EXPECT_EQ(LogMessages::Decode(repeated.at(0).message)->messages.size(), kCommands);
}

TEST_F(LogRowBudgetTest, SmallMessagesInQuickSuccessionShareAConfirmation) {
  LogMessages leader(database_);
  const auto confirmations_after = [&](uint64_t entry, size_t bytes) {
    leader.Add({.channel = "jobs", .message = std::string(bytes, 'm')}, entry, {});
    bench_.Receive(Bench::Peer(2),
                   wire::Publication{.channel = database_,
                                     .message = leader.Encode({.begin = entry, .end = entry + 1}),
                                     .kind = wire::Publication::Kind::kLogged});
    return bench_.Sent<wire::Publication>(Bench::Peer(2)).size();
  };
  EXPECT_EQ(confirmations_after(1, 10), 1U);
  EXPECT_EQ(confirmations_after(2, 10), 0U);
  EXPECT_EQ(confirmations_after(3, 2000), 1U);
  EXPECT_EQ(confirmations_after(4, 10), 0U);
  bench_.Advance(kTickPeriod);
  EXPECT_EQ(bench_.Sent<wire::Publication>(Bench::Peer(2)).at(0).op, 4U);
}

TEST_F(LogRowBudgetTest, ANoticeOfTheSenderEndsThePagesOfItsReplies) {
  for (uint64_t sequence = 1; sequence <= kCommands; ++sequence) Forward(sequence);
  Write(LogPages::kVotesInRow + 3);
  ASSERT_EQ(bench_.Stored(KeyOfLogPage(database_, 0)).siblings().size(), 1U);

  Confirmations sender;
  sender.NoteLeader(1, database_, kSelf);
  sender.Add({.key_hash = 1, .below = {7, kCommands + 1}, .reply_bytes = 2000});
  bench_.Receive(Bench::Peer(2), std::move(sender.TakeDue().at(0).publication));
  SettleFor(4, std::chrono::milliseconds(100));
  EXPECT_TRUE(bench_.Stored(KeyOfLogPage(database_, 0)).siblings().empty());
  EXPECT_LT(StoredRow().size(), 1000U);
}

TEST(Listings, NoteOnlyKeysThatAppearOrDisappear) {
  const std::string record = StringOfGeneration(1);
  Listings listings;
  listings.Begin(1, {});
  listings.NoteChange(storage::EncodeKey({1, "redis:1", "created"}), "", record, {});
  listings.NoteChange(storage::EncodeKey({2, "redis:1", "deleted"}), record, "", {});
  listings.NoteChange(storage::EncodeKey({3, "redis:1", "overwritten"}), record, record, {});
  const ListingReply sent{.complete_replica = Bench::Self(), .changes = listings.ChangesOf(1)};
  const ListingReply received = ListingReply::Decode(sent.Encode());
  const KeyChanges expected{.keys = {{"created", true}, {"deleted", false}}};
  EXPECT_EQ(received.changes.value_or(KeyChanges()).keys, expected.keys);
  EXPECT_EQ(received.complete_replica, Bench::Self());
}

TEST(Listings, TooManyChangesEndAnOldListingAndLeaveARecentOneExact) {
  const std::string record = StringOfGeneration(1);
  Listings listings;
  listings.Begin(1, {});
  for (int number = 0; number < 17'000; ++number) {
    if (number == 14'000) listings.Begin(2, {});
    const std::string key = std::to_string(number) + std::string(1000, 'k');
    listings.NoteChange(storage::EncodeKey({1, "redis:1", key}), "", record, {});
  }
  EXPECT_FALSE(listings.ChangesOf(1).has_value());
  EXPECT_EQ(listings.ChangesOf(2).value_or(KeyChanges()).keys.size(), 3000U);
}

TEST(LogOfDatabases, APropertyOfAnotherKindOfBucketTakesTheDefaultAway) {
  const BucketProperties logged{.consistency = Consistency::kLinearizable, .log = true};
  const auto resolved = [&](std::string_view bucket, std::string given) {
    BucketProperties properties = logged;
    if (!BucketTable::ResolveLog(bucket, {std::move(given)}, &properties)) return "refused";
    return properties.log ? "log" : properties.one_order() ? "votes" : "eventual";
  };
  EXPECT_STREQ(resolved("redis:7", "bytes_max"), "log");
  EXPECT_STREQ(resolved("redis:7", "w"), "eventual");
  EXPECT_STREQ(resolved("redis:7", "consistency"), "votes");
  EXPECT_STREQ(resolved("redis:7", "log"), "log");
  EXPECT_STREQ(resolved("carts", "log"), "refused");
  EXPECT_STREQ(resolved("redis", "log"), "refused");
}

TEST(LogMessages, TheRowHoldsOnlyTheNewestMegabytesAndCountsTheOthersAsDropped) {
  LogMessages messages("redis:0");
  for (int i = 0; i < 10; ++i) {
    messages.Add({.channel = "news", .message = std::string(1'000'000, 'x')}, 1, WallTime());
  }
  const auto row = LogMessages::Decode(messages.Encode({.end = 2}));
  ASSERT_TRUE(row.has_value());
  EXPECT_EQ(row->previous, 6U);
  ASSERT_EQ(row->messages.size(), 4U);
  EXPECT_EQ(row->messages.front().op, 7U);
}

}  // namespace
}  // namespace eddy::node
