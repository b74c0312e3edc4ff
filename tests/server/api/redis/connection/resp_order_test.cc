// A connection to a database with a replicated log is in order and complete, or closed.
#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <variant>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/text/words.h"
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
  // Without a quorum, a subscription does not wait for its place in the log.
  void Subscribe(FakeConnection* connection, const std::string& channel) {
    Send(connection, "SUBSCRIBE " + channel + "\r\n");
    front_.has_quorum = false;
    clients_.SendNotices(front_.now().monotonic, [](const wire::Send&) {});
    front_.has_quorum = true;
    Send(connection, "");
  }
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
  // The requests that have waited for an earlier reply, or were the first.
  size_t RoundsFor(const std::string& commands) {
    const auto begins_round = [](const wire::ClientRequest& request) {
      return !node::RunsProgram(request) || ProgramOf(request).after == 0;
    };
    const size_t count = RequestsFor(commands);
    return static_cast<size_t>(
        std::ranges::count_if(std::span(front_.requests()).last(count), begins_round));
  }
  void SetLimit(uint64_t bytes) {
    node::BucketTable buckets;
    ASSERT_TRUE(buckets.Set("redis:0", {.bytes_max = bytes}));
    clients_.size_limits().Follow(buckets, {}, {});
  }
  static RespProgram ProgramOf(const wire::ClientRequest& request) {
    const auto& edit = std::get<wire::EditAction>(request.action);
    return RespProgram::Unpack(UnpackWords(edit.words).value()[1]).value();
  }
  static std::string Repeated(std::string_view text, size_t count) {
    std::string all;
    for (; count > 0; --count) all += text;
    return all;
  }

  static constexpr const char* kSetScript = "redis.call('SET', KEYS[1], ARGV[1])";
  static constexpr const char* kFillScript =
      "redis.call('SET', KEYS[1], string.rep('x', 10000)) return 1";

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

TEST_F(RespOrderTest, ExpectedRepliesEndABatchAndNothingFollowsIt) {
  Send(RespArray({"SET", "a", std::string(100'000, 'v')}));
  for (int i = 0; i < 30; ++i) Send("GET a\r\n");
  front_.holds = true;
  EXPECT_EQ(RequestsFor(Repeated("GET a\r\nSET b 1\r\n", 50)), 1U);
  EXPECT_EQ(ProgramOf(front_.requests().back()).parts.size(), 21U) << "11 values fill it";
}

TEST_F(RespOrderTest, RoundsForEachByteDoNotJumpAtAnySize) {
  // The clock stands still, so the connection would take turns with its own short pipelines.
  clients_.turns().limits.burst = SIZE_MAX / 2;
  for (const uint64_t limit : {uint64_t{0}, uint64_t{1} << 30}) {
    SetLimit(limit);
    for (const std::string_view kind : {"SET", "GET", "EVAL"}) {
      connection_.Rest();  // it forgets the sizes of the last sweep
      double last = 1;
      for (const size_t size : {10U, 1'000U, 5'000U, 30'000U, 200'000U, 300'000U, 1'048'576U}) {
        const size_t count = std::clamp<size_t>(2'000'000 / size, 3, 100);
        const std::string value(size, 'v');
        std::string step = "GET a\r\nEXPIRE a 900\r\n";
        if (kind == "SET") step = RespArray({"SET", "a", value});
        if (kind == "EVAL") step = RespArray({"EVAL", kSetScript, "1", "a", value});
        Send(RespArray({"SET", "a", value}) + Repeated(step, 2));

        const size_t rounds = RoundsFor(Repeated(step, count));

        const double for_each_byte =
            static_cast<double>(rounds) / static_cast<double>(count * size);
        EXPECT_LE(rounds, 3 + count * size / 1'000'000) << kind << ' ' << size << ' ' << limit;
        EXPECT_LE(for_each_byte, 2.1 * last) << kind << ' ' << size << ' ' << limit;
        last = for_each_byte;
      }
    }
  }
}

TEST_F(RespOrderTest, ScriptsAndPaddingCommandsShareABatchInACache) {
  SetLimit(uint64_t{1} << 30);
  EXPECT_EQ(RequestsFor(Repeated(RespArray({"EVAL", kSetScript, "1", "a", "v"}), 200)), 1U);
  EXPECT_EQ(ProgramOf(front_.requests().back()).reserved_bytes, 0U);
  EXPECT_EQ(RequestsFor(Repeated("SETBIT b 80000 1\r\n", 200)), 1U);
  EXPECT_EQ(ProgramOf(front_.requests().back()).reserved_bytes, 10'000U);
  EXPECT_EQ(RequestsFor(Repeated("SETBIT c 8000000 1\r\n", 2)), 2U) << "too much to reserve";
}

TEST_F(RespOrderTest, ABatchInACacheStopsAtItsReservedBytesAndTheNextOneReservesMore) {
  SetLimit(uint64_t{1} << 30);
  std::string scripts;
  for (int i = 0; i < 6; ++i) scripts += RespArray({"EVAL", kFillScript, "1", std::to_string(i)});

  EXPECT_EQ(Send(scripts), Repeated(":1\r\n", 6));

  ASSERT_EQ(front_.requests().at(0).key, "0");
  EXPECT_EQ(ProgramOf(front_.requests().at(0)).parts.size(), 6U);
  EXPECT_EQ(front_.requests().at(1).key, "1") << "one script has added more than the batch's size";
  EXPECT_GE(ProgramOf(front_.requests().at(1)).reserved_bytes, 20'000U);
}

TEST_F(RespOrderTest, ACacheWithoutALogBatchesOnlyScriptsThatAddLittle) {
  SetLimit(uint64_t{1} << 30);
  clients_.logged_databases.reset();
  EXPECT_EQ(RequestsFor(Repeated(RespArray({"EVAL", kSetScript, "1", "a", "v"}), 10)), 1U);
  EXPECT_EQ(RequestsFor(Repeated(RespArray({"EVAL", kFillScript, "1", "b"}), 10)), 11U);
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
  SetLimit(100'000);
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
  Subscribe(&subscriber, "news");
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

TEST_F(RespOrderTest, AClientForgetsAKeyWhoseNextExpiryWasLookedUpTooLate) {
  front_.AnswerNext({});
  Send("HELLO 3\r\nCLIENT TRACKING ON\r\n");
  front_.holds = true;
  for (const int delay_ms : {999, 1000}) {
    front_.held.clear();
    Send("HGET key" + std::to_string(delay_ms) + " field\r\n");
    ASSERT_EQ(front_.held.size(), 2U) << "the read and the look-up";
    front_.Advance(std::chrono::milliseconds(delay_ms));
    std::string sent = Answer(0, {.result = ":0\r\n"});
    sent += Answer(1, {.result = ":0\r\n"});
    clients_.tracking().Expire(front_.now());
    sent += Send("");
    EXPECT_EQ(sent.contains("invalidate"), delay_ms == 1000) << sent;
  }
}

TEST_F(RespOrderTest, AMessageStaysBehindAnInvalidationThatWaitsForItsRead) {
  Send("HELLO 3\r\n");
  Subscribe(&connection_, "news");
  front_.AnswerNext({});
  Send("CLIENT TRACKING ON\r\n");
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
