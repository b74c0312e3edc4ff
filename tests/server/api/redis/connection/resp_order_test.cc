// A connection to a database with a replicated log is in order and complete, or closed.
#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/features/commands/write_size.h"
#include "node/features/log/messages/log_messages.h"
#include "server/api/redis/programs/resp_program.h"
#include "storage/identity.h"
#include "tests/server/api/redis/resp_fakes.h"

namespace eddy::server {
namespace {

class RespOrderTest : public testing::Test {
 protected:
  RespOrderTest() {
    clients_.logged_databases.set().reset(0);
    clients_.tracking().Fed();
  }

  // Returns the replies that have left since the last call.
  std::string Send(FakeConnection* connection, const std::string& bytes) {
    connection->Receive(bytes);
    do {
      connection->Turn();
    } while (front_.Step());
    return connection->TakeSent();
  }
  std::string Send(const std::string& bytes) { return Send(&connection_, bytes); }
  std::string Answer(size_t request, wire::ClientReply reply) {
    auto done = std::move(front_.held.at(request));
    done(std::move(reply));
    return Send("");
  }
  static wire::ClientReply Timeout() { return {.error = Error{Code::kTimeout, "late"}}; }
  static wire::ClientReply Value(std::string value) {
    wire::ClientReply reply;
    reply.siblings.push_back({.value = std::move(value)});
    return reply;
  }
  RespOptions Standalone() {
    RespOptions options;
    options.port = RespPort::kStandalone;
    options.clients = &clients_;
    return options;
  }
  size_t RequestsFor(const std::string& commands) {
    const size_t before = front_.requests().size();
    Send(commands);
    return front_.requests().size() - before;
  }

  const std::string timeout_ = "-TIMEOUT late\r\n";
  const std::string refusal_ =
      "-TRYAGAIN nothing done, because an earlier command of the pipeline failed with: TIMEOUT "
      "late\r\n";
  FakeFront front_{1};
  RespClients clients_;
  FakeConnection connection_{&front_, Standalone()};
};

TEST_F(RespOrderTest, NoKindOfCommandRunsBehindAnyThatIsRefused) {
  for (const char* first : {"LRANGE a 0 9", "SET a 1", "MGET a b", "WATCH a", "KEYS *", "MOVE a 1",
                            "PUBLISH a b", "BLPOP a 0"}) {
    for (const char* second :
         {"SET b 1", "GET b", "PUBLISH b c", "FLUSHDB", "EVAL return 0", "BLPOP b 0", "WAIT 1 0",
          "EDDY.PUT default b 1", "PING", "TIME", "COMMAND COUNT"}) {
      SCOPED_TRACE(std::string(first) + ", " + second);
      front_.AnswerNext(Timeout());
      EXPECT_EQ(Send(std::string(first) + "\r\nGET c\r\n" + second + "\r\n"),
                timeout_ + refusal_ + refusal_);
      EXPECT_EQ(Send("GET b\r\n"), "$-1\r\n");
    }
  }
}

TEST_F(RespOrderTest, AStalledMoveDeletesNoWriteToEitherDatabase) {
  FakeConnection other(&front_, Standalone());
  // Time or a change of leader has ended the hold.
  for (const auto& [write, seconds] :
       {std::tuple("SET k old", 5), std::tuple("EXPIRE k 99", 0), std::tuple("SET k old", 0)}) {
    Send(&other, "SELECT 1\r\nDEL k\r\nSELECT 0\r\nSET k old\r\n");
    // Two holds, two reads and the copy come before the deletion.
    const size_t copied = front_.requests().size() + 5;
    FakeConnection mover(&front_, Standalone());
    mover.Receive("MOVE k 1\r\n");
    mover.Turn();
    while (front_.requests().size() < copied) ASSERT_TRUE(front_.Step());
    front_.holds = true;
    front_.Drain();
    front_.holds = false;
    front_.Advance(std::chrono::seconds(seconds));
    Send(&other, std::string("DEL k\r\nSELECT 1\r\n") + write + "\r\n");

    Answer(front_.held.size() - 1, {.result = std::string(kRespBatchAborted)});
    EXPECT_EQ(Send(&other, "GET k\r\n"), "$3\r\nold\r\n") << write;
    EXPECT_TRUE(mover.closed()) << "its outcome is unknown";
  }
}

TEST_F(RespOrderTest, SelectWaitsAndStillRunsBehindAFailure) {
  front_.holds = true;
  Send("SET a 1\r\nSELECT 1\r\nSET b 1\r\n");
  ASSERT_EQ(front_.held.size(), 1U);
  EXPECT_EQ(Answer(0, Timeout()), timeout_ + "+OK\r\n" + refusal_);
  Send("GET b\r\n");
  EXPECT_EQ(front_.requests().at(1).bucket, "redis:1");
}

TEST_F(RespOrderTest, ATransactionBehindAFailureGetsErrorsAndClosesIfItLacksItsEnd) {
  front_.AnswerNext(Timeout());
  EXPECT_EQ(Send("GET a\r\nMULTI\r\nINCR a\r\nEXEC\r\n"),
            timeout_ + refusal_ + refusal_ + refusal_);
  EXPECT_EQ(Send("INCR a\r\n"), ":1\r\n");

  front_.AnswerNext(Timeout());
  EXPECT_EQ(Send("GET a\r\nMULTI\r\nDEL a\r\n"), timeout_ + refusal_ + refusal_);
  EXPECT_TRUE(connection_.closed());
}

TEST_F(RespOrderTest, AFullDiskStopsThePipelineBecauseClientsRepeatItsError) {
  front_.AnswerNext({.error = Error{Code::kUnavailable, "full", Reason::kDiskFull}});
  EXPECT_THAT(Send("SET a 1\r\nSELECT 1\r\nDEL a\r\n"), testing::HasSubstr("+OK\r\n-TRYAGAIN"));
  EXPECT_EQ(Send("DEL a\r\n"), ":0\r\n");
}

TEST_F(RespOrderTest, AScriptsOwnErrorStopsNothing) {
  EXPECT_THAT(Send("EVAL \"return {err='TRYAGAIN x'}\" 0\r\nSELECT 2\r\nDEL a\r\n"),
              testing::EndsWith(":0\r\n"));
}

TEST_F(RespOrderTest, CommandsThatWereStillInTheKernelAreRefusedToo) {
  const std::string later = "SET b 1\r\n";
  connection_.bytes_in_kernel = later.size();
  front_.AnswerNext(Timeout());
  EXPECT_EQ(Send("GET a\r\n"), timeout_);
  connection_.bytes_in_kernel = 0;
  EXPECT_EQ(Send(later), refusal_);
  EXPECT_EQ(Send(later), "+OK\r\n");
}

TEST_F(RespOrderTest, AFailedPipelineThatIsStillArrivingIsClosed) {
  front_.AnswerNext(Timeout());
  EXPECT_EQ(Send("GET a\r\nSET b 1\r\nSET c"), timeout_ + refusal_);
  EXPECT_TRUE(connection_.closed());

  FakeConnection growing(&front_, Standalone());
  const std::string later = "SET b 1\r\n";
  growing.bytes_in_kernel = later.size();
  front_.AnswerNext(Timeout());
  Send(&growing, "GET a\r\n");
  EXPECT_EQ(Send(&growing, later + later), refusal_);
  EXPECT_TRUE(growing.closed());
}

TEST_F(RespOrderTest, AFailureWithoutAReplyCloses) {
  front_.AnswerNext(Timeout());
  EXPECT_EQ(Send("CLIENT REPLY OFF\r\nSET a 1\r\n"), "");
  EXPECT_TRUE(connection_.closed());
}

TEST_F(RespOrderTest, AReadThatOvertakesAnotherIsRepeated) {
  front_.holds = true;
  Send("GET a\r\nGET b\r\n");
  EXPECT_EQ(Answer(1, Value("old")), "");
  EXPECT_EQ(Answer(0, Value("new")), "$3\r\nnew\r\n");
  EXPECT_EQ(front_.requests().at(2).key, "b");
  EXPECT_EQ(Answer(2, Value("new")), "$3\r\nnew\r\n");
}

TEST_F(RespOrderTest, LargeReadsStayOutOfBatchesAndWritesWaitForThem) {
  Send(RespArray({"SET", "a", std::string(100'000, 'v')}));
  Send("GET a\r\n");
  front_.holds = true;
  Send("GET a\r\nSET b 1\r\n");
  EXPECT_EQ(front_.held.size(), 1U);
  EXPECT_FALSE(front_.requests().back().IsWrite());
}

TEST_F(RespOrderTest, ARefusedWatchAbortsItsTransactionOnBothPorts) {
  FakeConnection spread(&front_, {.clients = &clients_});
  for (FakeConnection* const connection : {&connection_, &spread}) {
    const std::string transaction = "MULTI\r\nINCR a\r\nEXEC\r\n";
    front_.AnswerNext(Timeout());
    EXPECT_EQ(Send(connection, "WATCH a\r\n"), timeout_);
    EXPECT_THAT(Send(connection, transaction), testing::EndsWith("*-1\r\n"));
    EXPECT_THAT(Send(connection, transaction), testing::EndsWith("*1\r\n:1\r\n"));
  }
}

TEST_F(RespOrderTest, ABatchStopsAtACommandThatBlocks) {
  EXPECT_EQ(Send("INCR a\r\nBLPOP jobs 0\r\nINCR a\r\n"), ":1\r\n");
  ASSERT_EQ(front_.blocked().size(), 1U);
  front_.AnswerBlocked(1, {.waiting = wire::Waiting::kOver});
  EXPECT_EQ(Send(""), "*-1\r\n:2\r\n");
}

// Mostly its name and as many ones as it needs.
std::string PipelinedSampleOf(const RespCommand& command) {
  static constexpr auto kSamples = std::to_array<std::string_view>(
      {"BITOP NOT to 1", "BLMOVE list list LEFT LEFT 0", "BLMPOP 0 1 list LEFT", "BLPOP list 0",
       "BRPOP list 0", "BRPOPLPUSH list list 0", "BZMPOP 0 1 zset MIN", "BZPOPMAX zset 0",
       "BZPOPMIN zset 0", "COPY 1 2", "EVAL return 0", "EVAL_RO return 0",
       "LMOVE list list LEFT LEFT", "LMPOP 1 list LEFT", "SELECT 0", "XREAD STREAMS stream 0",
       "XREADGROUP GROUP g c STREAMS stream >", "ZMPOP 1 zset MIN"});
  for (const std::string_view sample : kSamples) {
    if (sample.substr(0, sample.find(' ')) == command.name) return std::string(sample);
  }
  std::string sample(command.name);
  if (command.IsSubcommand()) sample[sample.find('|')] = ' ';
  for (int words = command.IsSubcommand() ? 2 : 1; words < std::abs(command.arity); ++words) {
    sample += " 1";
  }
  return sample;
}

// A request takes one vote at most.
TEST_F(RespOrderTest, EveryPairOfCommandsTakesAtMostTwiceTheRequestsOfItsTransaction) {
  for (int i = 0; i < 100; ++i) Send("RPUSH list a b\r\nZADD zset 1 " + std::to_string(i) + "\r\n");
  for (const RespCommand& command : RespCommands()) {
    // These list keys or use two databases, which takes several requests in any case.
    if (command.handler == nullptr || !RespIsForPrograms(command) || RespWalksKeys(command) ||
        command.name == "INFO" || command.name == "MOVE" || command.name == "WATCH") {
      continue;
    }
    for (const char* other : {"SET other 1", "PUBLISH other 1", "EVAL return 1 other"}) {
      std::string pairs;
      for (int i = 0; i < 4; ++i) pairs += other + ("\r\n" + PipelinedSampleOf(command)) + "\r\n";
      const size_t together = std::max<size_t>(RequestsFor("MULTI\r\n" + pairs + "EXEC\r\n"), 1);
      EXPECT_LE(RequestsFor(pairs), 2 * together) << other << ", " << command.name;
      ASSERT_TRUE(front_.blocked().empty()) << command.name;
    }
  }
}

TEST_F(RespOrderTest, TheWritesOfAClientWithNoLoopShareABatch) {
  front_.AnswerNext({});
  ASSERT_EQ(Send("CLIENT TRACKING ON NOLOOP\r\n"), "+OK\r\n");
  EXPECT_EQ(Send("INCR a\r\nINCR b\r\nINCR a\r\n"), ":1\r\n:1\r\n:2\r\n");
  EXPECT_EQ(std::ranges::count_if(front_.requests(), node::RunsProgram), 1);
}

TEST_F(RespOrderTest, ACacheTakesBatchesThatFitItsCredit) {
  node::BucketTable buckets;
  ASSERT_TRUE(buckets.Set("redis:0", {.bytes_max = 100'000}));
  clients_.size_limits().Follow(buckets, {}, {});
  front_.holds = true;
  std::string writes;
  for (int i = 0; i < 8; ++i) writes += "SET a 1\r\n";
  EXPECT_EQ(RequestsFor(writes), 2U);
}

TEST_F(RespOrderTest, ANodeThatCannotReadClosesThoseWhoWaitForNews) {
  FakeConnection subscriber(&front_, Standalone());
  FakeConnection tracker(&front_, Standalone());
  FakeConnection worker(&front_, Standalone());
  FakeConnection sentinel(&front_, Standalone());
  FakeConnection spread(&front_, {.clients = &clients_});
  Send(&subscriber, "SUBSCRIBE news\r\n");
  Send(&spread, "SUBSCRIBE news\r\n");
  Send(&sentinel, "SUBSCRIBE +switch-master\r\n");
  Send(&worker, "BLPOP jobs 0\r\n");
  front_.AnswerNext({});
  EXPECT_EQ(Send(&tracker, "CLIENT TRACKING ON\r\n"), "+OK\r\n");

  // The leader may be running a long script.
  front_.holds = true;
  clients_.leader_watch().Tick(&front_);
  front_.Advance(std::chrono::seconds(4));
  clients_.leader_watch().Tick(&front_);
  EXPECT_FALSE(subscriber.closed());

  Answer(0, Timeout());
  clients_.leader_watch().Tick(&front_);
  EXPECT_TRUE(subscriber.closed() && tracker.closed() && worker.closed());
  EXPECT_FALSE(sentinel.closed() || spread.closed() || connection_.closed());
}

TEST_F(RespOrderTest, AMessageStaysBehindAnInvalidationThatWaitsForItsRead) {
  front_.AnswerNext({});
  Send("HELLO 3\r\nSUBSCRIBE news\r\nCLIENT TRACKING ON\r\n");
  front_.holds = true;
  Send("GET a\r\n");
  const std::string channel = std::string(node::kInvalidationPrefix) + "redis:0";
  clients_.Deliver({.channel = channel, .message = "a", .sharded = true});
  clients_.Deliver({.channel = "news", .message = "changed"});
  EXPECT_THAT(Answer(front_.held.size() - 1, Value("old")),
              testing::ContainsRegex("old.*invalidate.*changed"));

  clients_.Deliver(
      {.channel = std::string(node::kTrackingChannel), .message = "redis:0", .sharded = true});
  EXPECT_TRUE(connection_.closed()) << "the leader has ended its invalidations";
}

}  // namespace
}  // namespace eddy::server
