// Pipelines in a database with a replicated log, from the connection's side.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/text/words.h"
#include "model/types/reply.h"
#include "node/features/commands/write_size.h"
#include "node/features/log/listings.h"
#include "server/api/redis/programs/resp_program.h"
#include "tests/server/api/redis/resp_fakes.h"

namespace eddy::server {
namespace {

class RespBatchTest : public testing::Test {
 protected:
  RespBatchTest() {
    clients_.logged_databases.set(1);
    Send("SELECT 1\r\n");
    front_.holds = true;
  }

  // Returns the replies that have left since the last call.
  std::string Send(const std::string& bytes) {
    connection_.Receive(bytes);
    connection_.Turn();
    return connection_.TakeSent();
  }
  void SendScripts(int count) {
    for (int i = 0; i < count; ++i) Send("EVAL return 1 a\r\n");
  }
  std::string Answer(size_t request, wire::ClientReply reply) {
    auto done = std::move(front_.held.at(request));
    done(std::move(reply));
    return Send("");
  }
  std::string Answer(size_t request, std::string_view result) {
    return Answer(request, {.result = std::string(result)});
  }
  std::string AnswerParts(size_t request, const std::vector<std::string_view>& replies) {
    return Answer(request, {.result = "=" + PackWords(replies)});
  }
  // Lets the front run the requests, and returns all replies.
  std::string Exchange(const std::string& bytes) {
    front_.holds = false;
    std::string replies = Send(bytes);
    while (front_.Step()) replies += Send("");
    return replies;
  }
  RespProgram ProgramIn(size_t request) const {
    const auto& edit = std::get<wire::EditAction>(front_.requests().at(request).action);
    return RespProgram::Unpack(UnpackWords(edit.words).value()[1]).value();
  }

  FakeFront front_{1};
  RespClients clients_;
  FakeConnection connection_{&front_, {.clients = &clients_}};
};

TEST_F(RespBatchTest, AScriptLeavesBeforeTheLastOnesReplyAndNamesIt) {
  SendScripts(2);
  Send("GET a\r\n");
  ASSERT_EQ(front_.held.size(), 2U);
  EXPECT_EQ(ProgramIn(0).after, 0U);
  EXPECT_EQ(ProgramIn(1).after, ProgramIn(0).id);
  EXPECT_EQ(AnswerParts(1, {":2\r\n"}), "");
  EXPECT_EQ(front_.held.size(), 2U) << "the GET waits for both";
  EXPECT_EQ(AnswerParts(0, {":1\r\n"}), ":1\r\n:2\r\n");
  EXPECT_EQ(front_.held.size(), 3U);
}

TEST_F(RespBatchTest, BeyondFourInFlightScriptsGatherInOneProgram) {
  SendScripts(7);
  ASSERT_EQ(front_.held.size(), 4U);
  AnswerParts(0, {":1\r\n"});
  ASSERT_EQ(front_.held.size(), 5U);
  EXPECT_EQ(ProgramIn(4).parts.size(), 3U);
  EXPECT_EQ(ProgramIn(4).after, ProgramIn(3).id);
}

TEST_F(RespBatchTest, AScriptThatCameTooEarlyIsSentAgainWhenTheEarlierOnesHaveEnded) {
  SendScripts(2);
  Answer(1, kRespTooEarly);
  Answer(0, kRespOneByOne);
  SendScripts(1);
  ASSERT_EQ(front_.held.size(), 3U) << "only the first is sent again, and the third stays";
  EXPECT_EQ(Answer(2, ":1\r\n"), ":1\r\n");
  ASSERT_EQ(front_.held.size(), 4U);
  EXPECT_EQ(ProgramIn(3).after, 0U);
  EXPECT_EQ(ProgramIn(3).parts.size(), 2U);
  EXPECT_EQ(AnswerParts(3, {":2\r\n"}), ":2\r\n");
}

TEST_F(RespBatchTest, NothingIsSentAgainForAClientThatIsGone) {
  SendScripts(2);
  Answer(1, kRespTooEarly);
  connection_.Leave();
  front_.held.at(0)({.result = ":1\r\n"});
  EXPECT_EQ(front_.held.size(), 2U);
}

TEST_F(RespBatchTest, CommandsTransactionsAndScriptsShareOneRequestAndKeepTheirReplies) {
  const std::string script = RespArray({"EVAL", "return redis.call('INCR', KEYS[1])", "1", "a"});
  EXPECT_EQ(
      Exchange("SET a 1\r\nMULTI\r\nINCR a\r\nEXEC\r\n" + script +
               "MGET a b\r\nGET a\r\nDEL a\r\nWAIT 1 0\r\n"),
      "+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n:2\r\n:3\r\n*2\r\n$1\r\n3\r\n$-1\r\n$1\r\n3\r\n:1\r\n:1\r\n");
  EXPECT_EQ(front_.requests().size(), 1U);
}

TEST_F(RespBatchTest, AnMSetAScriptAndAPipelineOfWritesAreOneRequestEach) {
  EXPECT_EQ(Exchange("MSET a 1 b 2 c 3\r\n"), "+OK\r\n");
  EXPECT_EQ(front_.requests().size(), 1U);
  EXPECT_EQ(Exchange(RespArray(
                {"EVAL", "for i = 1, 3 do redis.call('INCR', KEYS[i]) end", "3", "a", "b", "c"})),
            "$-1\r\n");
  EXPECT_EQ(front_.requests().size(), 2U);
  EXPECT_EQ(
      Exchange("MSET a 1 b 2\r\nINCR c\r\nHSET h f v\r\nSADD s m\r\nLPUSH l e\r\nZADD z 1 m\r\n"),
      "+OK\r\n:5\r\n:1\r\n:1\r\n:1\r\n:1\r\n");
  EXPECT_EQ(front_.requests().size(), 3U);
}

TEST_F(RespBatchTest, PlainCommandsFormABatchUnlessTheyAreAloneOrOnlyRead) {
  EXPECT_EQ(Exchange("SET a 1\r\nGET b\r\nINCR c\r\n"), "+OK\r\n$-1\r\n:1\r\n");
  EXPECT_EQ(ProgramIn(0).parts.size(), 3U);
  Exchange("SET a 1\r\n");
  Exchange("GET a\r\nGET b\r\n");
  EXPECT_EQ(std::ranges::count_if(front_.requests(), node::RunsProgram), 1);
}

TEST_F(RespBatchTest, TheRestOfAStoppedBatchStaysAheadOfItsSuccessor) {
  Send("EVAL return 1 a\r\nEVAL return 1 b\r\n");
  Send("EVAL return 1 c\r\n");
  EXPECT_EQ(AnswerParts(0, {":1\r\n"}), ":1\r\n");
  ASSERT_EQ(front_.held.size(), 2U);
  Answer(1, kRespTooEarly);
  EXPECT_THAT(ProgramIn(2).parts,
              testing::ElementsAre(ProgramIn(0).parts[1], ProgramIn(1).parts[0]));
}

TEST_F(RespBatchTest, NothingRunsBehindAWriteThatItsClientIsToRetry) {
  SendScripts(2);
  Send("INCR b\r\n");
  EXPECT_EQ(Answer(0, {.error = Error{Code::kBusy, "full"}}), "-TRYAGAIN full\r\n");
  const std::string refusal =
      "-TRYAGAIN nothing done, because an earlier command of the pipeline failed with: TRYAGAIN "
      "full\r\n";
  EXPECT_EQ(Answer(1, kRespTooEarly), "");
  EXPECT_EQ(Answer(2, kRespTooEarly), refusal + refusal);
  EXPECT_EQ(front_.held.size(), 3U);
}

TEST_F(RespBatchTest, ACommandThatIsTooLargeRunsKeyByKeyAheadOfLaterOnes) {
  const wire::ClientReply too_large{.error = Error{Code::kTooLarge, "nothing done"}};
  front_.AnswerNext(too_large);  // the batch
  front_.AnswerNext(too_large);  // the MGET alone
  EXPECT_EQ(Exchange("MGET a b\r\nSET b 1\r\n"), "*2\r\n$-1\r\n$-1\r\n+OK\r\n");
}

TEST_F(RespBatchTest, WithoutALogAScriptCountsForWaitAndTheSlowLog) {
  Exchange("SELECT 0\r\nCONFIG SET slowlog-log-slower-than 0\r\n");
  EXPECT_EQ(Exchange("EVAL return 1 a\r\nWAIT 1 0\r\nWAITAOF 1 1 0\r\n"),
            "$-1\r\n:1\r\n*2\r\n:1\r\n:1\r\n");
  EXPECT_THAT(Exchange("SLOWLOG GET\r\n"), testing::HasSubstr("EVAL"));
}

TEST_F(RespBatchTest, OnlyATransactionThatRunsNamesTheConnection) {
  const std::string naming = "MULTI\r\nCLIENT SETNAME n\r\nEXEC\r\nCLIENT GETNAME\r\n";
  EXPECT_THAT(Exchange("WATCH a\r\nSET a 1\r\n" + naming), testing::EndsWith("*-1\r\n$-1\r\n"));
  EXPECT_THAT(Exchange(naming), testing::EndsWith("$1\r\nn\r\n"));
}

TEST_F(RespBatchTest, WatchNoticesAKeyThatWasCreatedAndDeletedInOneBatch) {
  EXPECT_THAT(Exchange("WATCH a\r\nLPUSH a x\r\nLPOP a\r\nECHO x\r\nMULTI\r\nGET a\r\nEXEC\r\n"),
              testing::EndsWith("*-1\r\n"));
}

TEST_F(RespBatchTest, WatchNoticesAnElementThatWasAddedAndRemovedInOneBatch) {
  Exchange("HSET h f v\r\nRPUSH l e\r\nSADD s m\r\nZADD z 1 m\r\nEXPIRE s 100\r\n");
  const std::string watch = "WATCH h l s z\r\n";
  const std::string transaction = "MULTI\r\nTTL s\r\nEXEC\r\n";
  for (const char* undone : {"HSET h x v\r\nHDEL h x\r\n", "LPUSH l x\r\nLPOP l\r\n",
                             "SADD s x\r\nSREM s x\r\n", "ZADD z 0 x\r\nZPOPMIN z\r\n"}) {
    Exchange(watch);
    EXPECT_THAT(Exchange(undone + transaction), testing::EndsWith("*-1\r\n")) << undone;
    Exchange(watch + undone);
    EXPECT_THAT(Exchange(transaction), testing::EndsWith("*-1\r\n")) << undone;
  }
  Exchange(watch + "SADD s m\r\nSREM s x\r\n");
  EXPECT_THAT(Exchange(transaction), testing::EndsWith("*1\r\n:100\r\n"));
}

TEST_F(RespBatchTest, RotatingAListOfOneElementKeepsItsExpiry) {
  Exchange("RPUSH l e\r\nEXPIRE l 100\r\n");
  EXPECT_EQ(Exchange("RPOPLPUSH l l\r\nLLEN l\r\nTTL l\r\n"), "$1\r\ne\r\n:1\r\n:100\r\n");
}

TEST_F(RespBatchTest, ASortReadsTheKeysOfItsPatternsInOneRequest) {
  Exchange("RPUSH l a b\r\nMSET w:a 2 w:b 1\r\n");
  const size_t before = front_.requests().size();
  EXPECT_EQ(Exchange("SORT l BY w:*\r\n"), "*2\r\n$1\r\nb\r\n$1\r\na\r\n");
  EXPECT_EQ(front_.requests().size(), before + 1);
}

TEST_F(RespBatchTest, ABlockingGroupReadTakesNothingIfOneStreamLacksTheGroup) {
  Exchange("SELECT 0\r\nXADD a 1-1 f v\r\nXGROUP CREATE a g 0\r\n");
  EXPECT_THAT(Exchange("XREADGROUP GROUP g c BLOCK 0 STREAMS a b > >\r\n"),
              testing::StartsWith("-NOGROUP"));
}

TEST_F(RespBatchTest, TheCallsOfAScriptCountOnlyForItsLastRun) {
  Send("EVAL \"return redis.call('get','a')\" 1 a\r\n");
  const std::string program = ProgramIn(0).Pack();
  const WallTime now = front_.now().wall;
  node::ProgramOutput output;
  for (int run = 0; run < 2; ++run) {
    types::Overlay keys({}, {.now = now}, 1);
    output = RunRespProgram({&front_, &clients_, nullptr},
                            {.program = program, .keys = &keys, .now = now});
  }
  output.on_done();
  const std::vector<std::string_view> get = {"GET", "a"};
  EXPECT_EQ(clients_.times().FiguresOf(*FindRespCommand(get))->calls, 1U);
}

TEST_F(RespBatchTest, ADeleteInACacheIsOneProgramThatNeedsNoRoom) {
  EXPECT_EQ(Exchange("SET a 1\r\nSET b 2\r\n"), "+OK\r\n+OK\r\n");
  node::BucketTable buckets;
  ASSERT_TRUE(buckets.Set("redis:1", {.bytes_max = 1000}));
  clients_.size_limits().Follow(buckets, {}, {});
  const size_t before = front_.requests().size();

  EXPECT_EQ(Exchange("DEL a b c\r\n"), ":2\r\n");

  ASSERT_EQ(front_.requests().size(), before + 1);
  EXPECT_FALSE(node::MayGrow(front_.requests().back()));
}

TEST_F(RespBatchTest, ADeleteOfFiftyThousandKeysIsOneProgramWithMoreTime) {
  std::vector<std::string> words = {"DEL"};
  for (int key = 0; key < 50'000; ++key) words.push_back(std::to_string(key));
  Send(RespArray(words));
  ASSERT_EQ(front_.held.size(), 1U);
  EXPECT_EQ(front_.requests().at(0).deadline, std::chrono::seconds(30));
  EXPECT_EQ(Answer(0, ":50000\r\n"), ":50000\r\n");
}

TEST_F(RespBatchTest, AnMGetWithAHugeReplyIsLeftToItsSenderOfEitherRelease) {
  lattice::Record record;
  record.Put({}, {.dot = {{9, 9}, 1}, .timestamp = {1}, .value = std::string(size_t{1} << 20, 'v')},
             {});
  std::vector<std::string_view> words(66, "a");
  words.front() = "MGET";
  RespProgram mget;
  mget.database = 1;
  mget.commands = {PackWords(words)};
  const auto run = [&](const std::string& program) {
    const WallTime now = front_.now().wall;
    types::Overlay keys({}, {.now = now}, 1);
    keys.GuessWith([&](std::string_view) { return record; });
    return RunRespProgram({&front_, &clients_, nullptr},
                          {.program = program, .keys = &keys, .now = now});
  };
  const std::string packed = mget.Pack();
  const std::string mark = PackWords(std::vector<std::string_view>{"EDDY.SMALL"});
  std::vector<std::string_view> of_format_15 = UnpackWords(packed).value();
  of_format_15.emplace_back(mark);

  EXPECT_EQ(run(PackWords(of_format_15)).error.value().code, Code::kTooLarge);

  front_.AnswerNext({.result = run(packed).reply});
  EXPECT_EQ(Exchange("MGET a b\r\n"), "*2\r\n$-1\r\n$-1\r\n");
}

TEST_F(RespBatchTest, AMissedMessageClosesOnlyTheSubscribersOfItsTime) {
  const MonotonicTime published_at = front_.now().monotonic;
  FakeConnection earlier(&front_, {.clients = &clients_});
  front_.Advance(std::chrono::seconds(1));
  FakeConnection later(&front_, {.clients = &clients_});
  for (FakeConnection* const subscriber : {&earlier, &later}) {
    subscriber->Receive("SUBSCRIBE jobs\r\n");
    subscriber->Turn();
  }

  clients_.CloseSubscribers(published_at);

  EXPECT_TRUE(earlier.closed());
  EXPECT_FALSE(later.closed());
  EXPECT_FALSE(connection_.closed());
}

TEST_F(RespBatchTest, AListingThatBeginsAgainLeavesNoneOpen) {
  using Step = wire::ListAction::Step;
  std::set<uint64_t> open;
  bool has_lost_first = false;
  std::string replies = Send("KEYS *\r\n");
  for (size_t i = 0; i < front_.requests().size(); ++i) {
    ASSERT_LT(i, 100U);
    const auto list = std::get<wire::ListAction>(front_.requests()[i].action);
    std::string result;
    if (list.step == Step::kBegin) {
      open.insert(i + 1);
      result = node::ListingReply{.listing = i + 1}.Encode();
    } else if (list.step == Step::kEnd) {
      node::ListingReply ended;
      if (open.erase(list.listing) > 0 && has_lost_first) ended.changes.emplace();
      has_lost_first = true;
      result = ended.Encode();
    } else {
      // Only the first walk needs more than one slice.
      types::ReplyWriter page(&result);
      page.Array(1);
      page.Integer(has_lost_first ? 0 : static_cast<int64_t>(list.cursor + 1));
    }
    replies += Answer(i, std::string_view(result));
  }
  EXPECT_EQ(replies, "*0\r\n");
  EXPECT_THAT(open, testing::IsEmpty());
}

TEST_F(RespBatchTest, OnlyAMarkedProgramNeedsNoRoom) {
  Send("MGET a EDDY.NOGROWTH\r\n");
  wire::ClientRequest request = front_.requests().at(0);
  EXPECT_TRUE(node::MayGrow(request));
  node::ForbidGrowth(&request);
  EXPECT_FALSE(node::MayGrow(request));
}

}  // namespace
}  // namespace eddy::server
