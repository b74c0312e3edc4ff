// What becomes of a connection whose client waits for a key.
#include "server/api/redis/programs/resp_blocking.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/text/words.h"
#include "model/types/overlay.h"
#include "node/features/commands/programs/program.h"
#include "server/api/redis/programs/resp_program.h"
#include "tests/server/api/redis/resp_fakes.h"

namespace eddy::server {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::StartsWith;

class RespBlockingTest : public testing::Test {
 protected:
  std::string Send(FakeConnection* connection, const std::string& bytes) {
    connection->Receive(bytes);
    do {
      connection->Turn();
    } while (front_.Step());
    return connection->TakeSent();
  }
  std::string Send(const std::string& bytes) { return Send(&connection_, bytes); }
  // What the first owner makes of the program that waits.
  node::ProgramOutput RunBlocked(types::Overlay* keys, bool has_waited = false) {
    const auto& edit = std::get<wire::EditAction>(front_.blocked().begin()->second.request.action);
    const auto words = *UnpackWords(edit.words);
    EXPECT_EQ(words[0], node::kProgramCommand);
    return RunRespProgram({&front_, &clients_, nullptr}, {.program = words[1],
                                                          .keys = keys,
                                                          .now = front_.now().wall,
                                                          .may_wait = true,
                                                          .has_waited = has_waited});
  }
  static types::Overlay KeysWith(const std::vector<std::string_view>& words) {
    types::Overlay::Records records;
    records.emplace("a", lattice::Record());
    records.emplace("b", lattice::Record());
    types::Overlay keys(std::move(records), {}, 1);
    if (!words.empty()) keys.Run("b", PackWords(words));
    return keys;
  }

  FakeFront front_{1};
  RespClients clients_;
  FakeConnection connection_{&front_, {.clients = &clients_}};
  FakeConnection other_{&front_, {.clients = &clients_}};
};

TEST_F(RespBlockingTest, WhatComesBehindWaitsToo) {
  EXPECT_EQ(Send("SELECT 1\r\nSET x 1\r\nBLPOP a b 1.5\r\nPING\r\n"), "+OK\r\n+OK\r\n");
  ASSERT_EQ(front_.blocked().size(), 1u);
  EXPECT_EQ(front_.blocked().begin()->second.wait_max, std::chrono::milliseconds(1500));
  EXPECT_FALSE(connection_.session().paused()) << "or the end of the connection would not be seen";
  EXPECT_FALSE(connection_.session().awaiting()) << "and would not end it";
  front_.AnswerBlocked(1, {.result = "*2\r\n$1\r\nb\r\n$1\r\nx\r\n"});
  EXPECT_EQ(Send(""), "*2\r\n$1\r\nb\r\n$1\r\nx\r\n+PONG\r\n");
}

TEST_F(RespBlockingTest, AScriptWaitsOnlyForWhatMayTouchItsKeys) {
  const auto at_once = [&](const std::string& bytes) {
    for (const char* reply : {":1\r\n", ":1\r\n", ":1\r\n"}) front_.AnswerNext({.result = reply});
    connection_.Receive(bytes);
    connection_.Turn();
    const size_t pending = front_.pending();
    Send("");
    EXPECT_FALSE(connection_.session().awaiting());
    return pending;
  };
  const std::string apart = "EVAL return 1 a\r\nEVAL return 1 b\r\nEVAL return 1 c\r\n";
  EXPECT_EQ(at_once(apart), 1U) << "in a linearizable database it may touch any";
  clients_.eventual_databases = {0, 1};
  EXPECT_EQ(at_once(apart), 3U);
  EXPECT_EQ(at_once("EVAL return 1 a\r\nEVAL return 1 {a}b\r\nEVAL return 1 c\r\n"), 1U);
  EXPECT_EQ(at_once("EVAL return 1 a\r\nEVAL return 1 b\r\nGET {a}b\r\n"), 2U);
  EXPECT_EQ(at_once("SET {a}b 1\r\nEVAL return 1 a\r\nEVAL return 1 b\r\n"), 1U);
}

TEST_F(RespBlockingTest, ScriptsThatGoTogetherAreRepeatedOnlyIfNothingWasDone) {
  clients_.eventual_databases = {1};
  Send("SELECT 1\r\n");
  const std::string two = "EVAL return 1 a\r\nEVAL return 1 b\r\n";
  front_.AnswerNext({.error = Error{Code::kUnknownOutcome, "late"}});
  EXPECT_THAT(Send(two), testing::MatchesRegex("(-EDDYUNKNOWN[^\n]*\n){2}"));
  EXPECT_EQ(front_.requests().size(), 1U);
  for (const std::string_view reply : {kRespOneByOne, {":1\r\n"}, {":2\r\n"}}) {
    front_.AnswerNext({.result = std::string(reply)});
  }
  EXPECT_EQ(Send(two + "PING\r\n"), ":1\r\n:2\r\n+PONG\r\n");
}

TEST_F(RespBlockingTest, NothingIsTakenForAClientThatIsGone) {
  Send("BLPOP a 0\r\n");
  connection_.Leave();
  EXPECT_THAT(front_.unblocked(), ElementsAre(1));
  front_.AnswerBlocked(1, {.waiting = wire::Waiting::kOver});
}

class RespPutBackTest : public RespBlockingTest {
 protected:
  // The command that the node sends if a client hangs up before it gets the reply to its pop.
  std::string PutBackAfter(const std::string& pop, const std::string& reply) {
    FakeConnection connection(&front_, {.clients = &clients_});
    Send(&connection, "SELECT 1\r\n" + pop + "\r\n");
    connection.Leave();
    const size_t before = front_.requests().size();
    front_.AnswerBlocked(front_.blocked().begin()->first, {.result = reply});
    return front_.requests().size() == before ? "none" : LastCommand();
  }
  std::string LastCommand() {
    const auto& edit = std::get<wire::EditAction>(front_.requests().back().action);
    const auto program = RespProgram::Unpack((*UnpackWords(edit.words))[1]);
    const auto words = UnpackWords(program->commands.at(0));
    std::string text;
    for (const std::string_view word : *words) text.append(text.empty() ? "" : " ").append(word);
    return text;
  }
};

TEST_F(RespPutBackTest, ElementsReturnToTheirEndOfTheListInTheirOrder) {
  EXPECT_EQ(PutBackAfter("BLPOP a b 0", "*2\r\n$1\r\nb\r\n$4\r\n*\r\n,\r\n"), "LPUSH b *\r\n,");
  EXPECT_EQ(PutBackAfter("brpop a 0", "*2\r\n$1\r\na\r\n$0\r\n\r\n"), "RPUSH a ");
  const std::string two = "*2\r\n$1\r\na\r\n*2\r\n$1\r\nx\r\n$1\r\ny\r\n";
  EXPECT_EQ(PutBackAfter("BLMPOP 0 2 a right left COUNT 2", two), "LPUSH a y x");
  EXPECT_EQ(PutBackAfter("BLMPOP 0 2 a LEFT RIGHT COUNT 2", two), "RPUSH a y x");
}

TEST_F(RespPutBackTest, MembersReturnWithTheirScoresInBothProtocols) {
  EXPECT_EQ(PutBackAfter("BZPOPMIN a 0", "*3\r\n$1\r\na\r\n$1\r\nx\r\n$3\r\n1.5\r\n"),
            "ZADD a NX 1.5 x");
  EXPECT_EQ(PutBackAfter("BZMPOP 0 1 a MAX COUNT 2",
                         "*2\r\n$1\r\na\r\n*2\r\n*2\r\n$1\r\nx\r\n,inf\r\n*2\r\n$1\r\ny\r\n,2\r\n"),
            "ZADD a NX 2 y inf x");
}

TEST_F(RespPutBackTest, AnElementReturnsWhileTheConnectionIsStillClosing) {
  const std::string reply = "*2\r\n$1\r\na\r\n$1\r\nx\r\n";
  Send("BLPOP a 0\r\n");
  connection_.input_has_ended = true;
  front_.AnswerBlocked(1, {.result = reply});
  EXPECT_EQ(LastCommand(), "LPUSH a x");
  EXPECT_EQ(Send(""), "");
  EXPECT_TRUE(connection_.closed());

  FakeConnection killed(&front_, {.clients = &clients_});
  Send(&killed, "BRPOP a 0\r\n");
  EXPECT_EQ(Send(&other_, "CLIENT KILL ID 3\r\n"), ":1\r\n");
  front_.AnswerBlocked(2, {.result = reply});
  EXPECT_EQ(LastCommand(), "RPUSH a x");
}

TEST_F(RespPutBackTest, EveryPlainPopIsUndoneIfItsReplyIsLateAndItsClientHasHungUp) {
  Send(&other_, "RPUSH {k}l a b c d e f\r\nZADD {k}z 1 a 2 b 3 c\r\nSADD {k}s a\r\n");
  Send(&other_, "RPUSH {k}behind a\r\n");
  const auto undone_by = [&](const std::string& pop) {
    FakeConnection connection(&front_, {.clients = &clients_});
    connection.Receive(pop + "\r\n");
    connection.Turn();
    connection.input_has_ended = true;
    front_.Advance(std::chrono::seconds(1));
    const bool is_refused = Send(&connection, "").contains("-ERR nothing popped");
    return is_refused ? LastCommand() : "nothing";
  };
  EXPECT_EQ(undone_by("LPOP {k}l"), "LPUSH {k}l a");
  EXPECT_EQ(undone_by("RPOP {k}l 2"), "RPUSH {k}l e f");
  EXPECT_EQ(undone_by("LMPOP 2 {k}none {k}l LEFT COUNT 2"), "LPUSH {k}l c b");
  EXPECT_EQ(undone_by("ZPOPMAX {k}z"), "ZADD {k}z NX 3 c");
  EXPECT_EQ(undone_by("ZMPOP 1 {k}z MIN"), "ZADD {k}z NX 1 a");
  EXPECT_EQ(undone_by("HELLO 3\r\nZPOPMIN {k}z 5"), "ZADD {k}z NX 2 b");
  EXPECT_EQ(undone_by("HELLO 3\r\nSPOP {k}s 5"), "SADD {k}s a");
  // It begins only after the late reply, and is quick.
  EXPECT_EQ(undone_by("SET {k}a 1\r\nEVAL return 1 {k}a\r\nLPOP {k}behind"), "LPUSH {k}behind a");
  for (const char* pop : {"LPOP {k}none", "SPOP {k}none 2", "ZPOPMIN {k}none", "SPOP {k}l",
                          "RPOPLPUSH {k}l {k}l", "CLIENT REPLY SKIP\r\nLPOP {k}l"}) {
    EXPECT_EQ(undone_by(pop), "nothing") << pop;
  }
}

TEST_F(RespPutBackTest, APlainPopStandsIfItsReplyIsPromptOrItsClientWaits) {
  Send("RPUSH l a b\r\n");
  other_.input_has_ended = true;
  EXPECT_EQ(Send(&other_, "LPOP l\r\n"), "$1\r\na\r\n");
  connection_.Receive("LPOP l\r\n");
  connection_.Turn();
  front_.Advance(std::chrono::seconds(1));
  EXPECT_EQ(Send(""), "$1\r\nb\r\n");
}

TEST_F(RespPutBackTest, NothingReturnsThatWasNotRemoved) {
  EXPECT_EQ(PutBackAfter("BLMOVE a b LEFT LEFT 0", "$1\r\nx\r\n"), "none");
  EXPECT_EQ(PutBackAfter("XREAD BLOCK 0 STREAMS a 0", "*1\r\n*2\r\n$1\r\na\r\n*0\r\n"), "none");
  EXPECT_EQ(PutBackAfter("BLPOP a 0", "-WRONGTYPE no list\r\n"), "none");
  EXPECT_EQ(PutBackAfter("BLPOP a 0", ""), "none");
}

TEST_F(RespPutBackTest, WithKeysInSeveralSlotsATakenElementReturnsAndAPeekedOneDoesNot) {
  const std::string reply = "*2\r\n$1\r\na\r\n$1\r\nx\r\n";
  front_.AnswerNext({.result = reply});
  connection_.Receive("BLPOP a b 0\r\n");
  connection_.Turn();
  connection_.Leave();
  front_.Drain();
  EXPECT_EQ(LastCommand(), "LPUSH a x");

  for (int key = 0; key < 2; ++key) front_.AnswerNext({.result = "*-1\r\n"});
  Send(&other_, "BLPOP a b 0\r\n");
  other_.Leave();
  const size_t before = front_.requests().size();
  front_.AnswerBlocked(1, {.result = reply});
  EXPECT_EQ(front_.requests().size(), before);
}

TEST_F(RespBlockingTest, ItsTimeIsOverWithoutAnArray) {
  Send("BRPOPLPUSH a a 1\r\n");
  front_.AnswerBlocked(1, {.waiting = wire::Waiting::kOver});
  EXPECT_EQ(Send(""), "*-1\r\n");
  Send("HELLO 3\r\nBLMOVE a a LEFT RIGHT 1\r\n");
  front_.AnswerBlocked(2, {.waiting = wire::Waiting::kOver});
  EXPECT_EQ(Send(""), "_\r\n");
}

TEST_F(RespBlockingTest, AClientCountsAsBlockedOnceEveryLeaderHasFoundNothing) {
  Send("XREAD BLOCK 0 STREAMS a $\r\n");
  front_.blocked().at(1).has_waited = false;
  EXPECT_THAT(Send(&other_, "INFO clients\r\n"), HasSubstr("blocked_clients:0\r\n"));
  EXPECT_THAT(Send(&other_, "CLIENT LIST ID 1\r\n"), HasSubstr("flags=N "));
  front_.blocked().at(1).has_waited = true;
  EXPECT_THAT(Send(&other_, "INFO clients\r\n"), HasSubstr("blocked_clients:1\r\n"));
  EXPECT_THAT(Send(&other_, "CLIENT LIST ID 1\r\n"), HasSubstr("flags=b "));
}

TEST_F(RespBlockingTest, AnotherClientMayEndIt) {
  EXPECT_EQ(Send(&other_, "CLIENT UNBLOCK 1\r\n"), ":0\r\n");
  Send("BLPOP a 0\r\n");
  EXPECT_THAT(Send(&other_, "CLIENT LIST ID 1\r\n"), HasSubstr("flags=b "));
  EXPECT_EQ(Send(&other_, "CLIENT UNBLOCK 1 ERROR\r\n"), ":1\r\n");
  front_.AnswerBlocked(1, {.waiting = wire::Waiting::kOver});
  EXPECT_THAT(Send(""), StartsWith("-UNBLOCKED "));
}

TEST_F(RespBlockingTest, ANodeThatStopsEndsTheConnection) {
  Send("BLPOP a 0\r\n");
  front_.AnswerBlocked(
      1, {.error = Error{Code::kUnavailable, "stopping"}, .waiting = wire::Waiting::kOver});
  EXPECT_EQ(Send(""), "");
  EXPECT_TRUE(connection_.closed());
}

TEST_F(RespBlockingTest, ATimeoutIsANumberOfSeconds) {
  EXPECT_THAT(Send("BLPOP a x\r\n"), StartsWith("-ERR timeout is not a float"));
  EXPECT_THAT(Send("BLPOP a -1\r\n"), StartsWith("-ERR timeout is negative"));
  EXPECT_THAT(Send("BLMPOP inf 1 a LEFT\r\n"), StartsWith("-ERR timeout is out of range"));
  EXPECT_THAT(front_.blocked(), IsEmpty());
}

TEST_F(RespBlockingTest, TakesFromTheFirstKeyThatHasSomething) {
  Send("SELECT 1\r\nBLPOP a b 0\r\n");
  types::Overlay full = KeysWith({"RPUSH", "x", "y"});
  const node::ProgramOutput popped = RunBlocked(&full);
  EXPECT_FALSE(popped.waits_as.has_value());
  EXPECT_EQ(popped.reply, "*2\r\n$1\r\nb\r\n$1\r\nx\r\n");
  types::Overlay empty = KeysWith({});
  const node::ProgramOutput waits = RunBlocked(&empty);
  EXPECT_TRUE(waits.waits_as.has_value());
  EXPECT_EQ(waits.rivals, "list");
}

TEST_F(RespBlockingTest, AWrongTypeIsAnErrorAtFirstAndNothingLater) {
  Send("SELECT 1\r\nBLPOP a b 0\r\n");
  types::Overlay keys = KeysWith({"SET", "text"});
  EXPECT_THAT(RunBlocked(&keys).reply, StartsWith("-WRONGTYPE"));
  EXPECT_TRUE(RunBlocked(&keys, true).waits_as.has_value());
}

}  // namespace
}  // namespace eddy::server
