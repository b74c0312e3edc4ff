// Without a replicated log, a hash slot acts as one Redis server for each connection.
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/bytes.h"
#include "model/types/reply.h"
#include "node/features/commands/reads/read_run.h"
#include "node/features/commands/write_size.h"
#include "tests/server/api/redis/resp_fakes.h"

namespace eddy::server {
namespace {

class RespLanesTest : public testing::Test {
 protected:
  static constexpr std::string_view kRefused = "-(TRYAGAIN|EDDYREFUSED) nothing done[^\r]*\r\n";

  RespLanesTest() { clients_.eventual_databases = {0, 1}; }

  // These return the replies that have left since the last call.
  std::string Receive(const std::string& bytes) {
    connection_.Receive(bytes);
    connection_.Turn();
    return connection_.TakeSent();
  }
  std::string Complete(const std::string& bytes) {
    std::string sent = Receive(bytes);
    while (front_.Step()) sent += Receive("");
    return sent;
  }
  void FailNext(Code code) { front_.AnswerNext({.error = Error{code, "why"}}); }
  RespOptions WithClients() {
    RespOptions options;
    options.clients = &clients_;
    return options;
  }

  FakeFront front_{1};
  RespClients clients_;
  FakeConnection connection_{&front_, WithClients()};
};

TEST_F(RespLanesTest, KeysOfOneSlotWaitForEachOtherAndOtherSlotsDoNot) {
  Receive("HSET {a}job f v\r\nLPUSH {a}queue job\r\nLPUSH b job\r\n");
  ASSERT_EQ(front_.requests().size(), 2U);
  EXPECT_EQ(front_.requests()[0].key, "{a}job");
  EXPECT_EQ(front_.requests()[1].key, "b");
  EXPECT_EQ(Complete(""), ":1\r\n:1\r\n:1\r\n");
}

TEST_F(RespLanesTest, WritesOfOneKindToOneKeyTravelTogether) {
  Receive("INCR {a}n\r\nINCR {a}n\r\nINCR {a}m\r\nINCR {a}n\r\n");
  EXPECT_EQ(front_.pending(), 2U);
  EXPECT_EQ(Complete(""), ":1\r\n:2\r\n:1\r\n:3\r\n");
}

TEST_F(RespLanesTest, SeveralCommandsOfASlotAreOneBatch) {
  EXPECT_EQ(Complete("SELECT 1\r\nSET a 1\r\nINCR b\r\nGET a\r\nLPOP a\r\nGET c\r\n"),
            "+OK\r\n+OK\r\n:1\r\n$1\r\n1\r\n"
            "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n$-1\r\n");
  ASSERT_EQ(front_.requests().size(), 1U);
  EXPECT_TRUE(node::RunsProgram(front_.requests()[0]));
}

TEST_F(RespLanesTest, OnlyABatchOfPlainSetsAndGetsDoesWithoutTheLeader) {
  Complete("SET {a}1 v\r\nSET {a}2 v EX 9\r\nGET {a}1\r\nSET {a}4 v\r\n");
  Complete("SET {a}1 v\r\nSET {a}2 v\r\nSET {a}3 v NX\r\nSET {a}4 v\r\n");
  ASSERT_EQ(front_.requests().size(), 2U);
  EXPECT_TRUE(front_.requests()[0].is_plain_batch);
  EXPECT_FALSE(front_.requests()[1].is_plain_batch);
}

TEST_F(RespLanesTest, AnMgetThatItsLeaderHasFailedIsNotReadKeyByKey) {
  FailNext(Code::kUnknownOutcome);
  EXPECT_EQ(Complete("MGET {a}1 {a}2\r\n"), "*2\r\n$-1\r\n$-1\r\n");
  ASSERT_EQ(front_.requests().size(), 2U);
  EXPECT_TRUE(node::RunsProgram(front_.requests()[1]));
  EXPECT_TRUE(front_.requests()[1].is_plain_batch);
}

TEST_F(RespLanesTest, ARefusedBatchRunsOneByOne) {
  FailNext(Code::kUnavailable);
  EXPECT_EQ(Complete("SET {a}1 v\r\nSET {a}2 v\r\nSADD {a}3 v\r\nSET {a}4 v\r\n"),
            "+OK\r\n+OK\r\n:1\r\n+OK\r\n");
  EXPECT_EQ(front_.requests().size(), 5U);
  EXPECT_EQ(front_.pending_max(), 1U);
}

TEST_F(RespLanesTest, ABatchOfUnknownOutcomeIsNotRepeated) {
  FailNext(Code::kUnknownOutcome);
  EXPECT_THAT(Complete("INCR {a}1\r\nINCR {a}2\r\nGET {a}3\r\nINCR {a}4\r\n"),
              testing::MatchesRegex("(-EDDYUNKNOWN[^\r]*\r\n){4}"));
  EXPECT_EQ(front_.requests().size(), 1U);
}

TEST_F(RespLanesTest, TheReadsOfASlotBehindAnUnreadKeyAreRepeated) {
  clients_.sends_read_runs = true;
  wire::ClientReply run;
  for (const int length : {7, -1, 9}) {
    std::string result;
    if (length >= 0) types::ReplyWriter(&result).Integer(length);
    AppendBytes(&run.result, result);
  }
  front_.AnswerNext(std::move(run));
  EXPECT_EQ(Complete("LLEN {a}1\r\nLLEN {a}2\r\nLLEN {a}3\r\n"), ":7\r\n:0\r\n:0\r\n");
  EXPECT_TRUE(node::IsReadRun(front_.requests()[0]));
}

TEST_F(RespLanesTest, NoKindOfCommandRunsBehindAFailureInItsSlot) {
  for (const std::string_view first : {"LRANGE {a}jobs 0 9", "EVAL return 1 {a}jobs"}) {
    for (const std::string_view behind :
         {"DEL {a}other", "DEL {a}jobs {a}other", "RENAME {a}jobs {a}other", "BLPOP {a}jobs 1",
          "EVAL return 1 {a}jobs", "PUBLISH done 1", "FLUSHDB"}) {
      const size_t before = front_.requests().size();
      FailNext(Code::kTimeout);
      EXPECT_THAT(Complete(std::string(first) + "\r\n" + std::string(behind) + "\r\n"),
                  testing::MatchesRegex("-TIMEOUT why\r\n" + std::string(kRefused)))
          << behind;
      EXPECT_EQ(front_.requests().size(), before + 1) << behind;
    }
  }
}

TEST_F(RespLanesTest, AFailureRefusesTheRestOfItsPipelineInItsSlotOnly) {
  FailNext(Code::kTimeout);
  EXPECT_THAT(Complete("LRANGE {a}jobs 0 9\r\nMSET {b}1 v {b}2 v\r\n"
                       "MULTI\r\nDEL {a}jobs\r\nEXEC\r\nSET {a}done 1\r\nSET b 1\r\n"),
              testing::MatchesRegex("-TIMEOUT why\r\n[+]OK\r\n[+]OK\r\n[+]QUEUED\r\n(" +
                                    std::string(kRefused) + "){2}[+]OK\r\n"));
  // The client has seen the error.
  EXPECT_EQ(Complete("SET {a}done 1\r\n"), "+OK\r\n");
}

TEST_F(RespLanesTest, AnErrorOfACommandItselfStopsNoOther) {
  EXPECT_THAT(Complete("SET {a}1 text\r\nINCR {a}1\r\nINCR {a}2\r\n"), testing::EndsWith(":1\r\n"));
}

}  // namespace
}  // namespace eddy::server
