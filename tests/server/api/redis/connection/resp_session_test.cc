// What a Redis client is told, command by command, and what the node is asked in its name.
#include "server/api/redis/connection/resp_session.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "model/types/reply.h"
#include "model/types/run.h"
#include "node/features/commands/write_size.h"
#include "server/api/redis/programs/resp_scripts.h"
#include "server/api/redis/resp_command.h"
#include "tests/server/api/redis/resp_fakes.h"
#include "wire/context_token.h"

namespace eddy::server {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::StartsWith;

using Words = std::vector<std::string>;

class RespSessionTest : public testing::Test {
 protected:
  RespSessionTest() { clients_.eventual_databases = {0}; }

  // Sends and lets everything complete.
  std::string Send(const std::string& bytes) {
    connection_.Receive(bytes);
    Settle();
    return connection_.TakeSent();
  }
  std::string Ask(const Words& words) { return Send(RespArray(words)); }
  void Settle() {
    do {
      connection_.Turn();
    } while (front_.Step());
  }

  static wire::ClientReply Failure(Code code, const std::string& text, uint8_t answered = 1) {
    return {.error = Error{code, text}, .needed = 2, .answered = answered};
  }

  FakeFront front_{1};
  RespClients clients_;
  FakeConnection connection_{
      &front_,
      {.peer_address = "10.0.0.1:5555", .local_address = "127.0.0.1:7379", .clients = &clients_}};
};

TEST_F(RespSessionTest, SpeaksInlineToo) {
  EXPECT_EQ(Send("PING\r\n"), "+PONG\r\n");
  EXPECT_EQ(Send("set a \"b c\"\r\nget a\n\r\n"), "+OK\r\n$3\r\nb c\r\n");
}

// --- Arity and unknown commands

TEST_F(RespSessionTest, RefusesEveryCommandWithTheWrongNumberOfArguments) {
  for (const RespCommand& command : RespCommands()) {
    const size_t least = static_cast<size_t>(std::abs(command.arity));
    Words words{std::string(command.name)};
    if (const size_t bar = words[0].find('|'); bar != std::string::npos) {
      words = {words[0].substr(0, bar), words[0].substr(bar + 1)};
    }
    const std::string expected =
        "-ERR wrong number of arguments for '" + command.LowerName() + "' command\r\n";
    if (least > words.size()) {
      Words few = words;
      few.resize(least - 1, "0");
      EXPECT_EQ(Ask(few), expected);
    }
    if (command.arity > 0) {
      Words many = words;
      many.resize(least + 1, "0");
      EXPECT_EQ(Ask(many), expected);
    }
  }
  EXPECT_TRUE(front_.requests().empty());
}

TEST_F(RespSessionTest, NamesTheCommandThatIsUnknown) {
  EXPECT_EQ(Ask({"FOO", "bar", "a b"}),
            "-ERR unknown command 'FOO', with args beginning with: 'bar' 'a b' \r\n");
  EXPECT_EQ(Ask({"CLIENT", "FOO"}), "-ERR unknown subcommand 'FOO' of CLIENT\r\n");
  EXPECT_EQ(Ask({"CLIENT|ID"}), "-ERR unknown command 'CLIENT|ID', with args beginning with: \r\n");
  EXPECT_EQ(Ask({""}), "-ERR unknown command '', with args beginning with: \r\n");
  // Neither line breaks nor great lengths come back.
  EXPECT_EQ(Ask({"a\r\n+OK"}), "-ERR unknown command 'a  +OK', with args beginning with: \r\n");
  EXPECT_LT(Ask(Words(1000, std::string(1000, 'x'))).size(), 1000u);
}

TEST_F(RespSessionTest, SaysWhyACommandOfRedisIsAbsentAndWhatToDo) {
  EXPECT_THAT(Ask({"AUTH", "secret"}), StartsWith("-ERR this port has no users"));
  EXPECT_THAT(Ask({"SWAPDB", "0", "1"}), HasSubstr("MOVE key n"));
  EXPECT_THAT(Ask({"CONFIG", "SET", "a", "b"}), StartsWith("-ERR CONFIG SET is not supported: "));
  EXPECT_THAT(Ask({"CLUSTER", "MEET", "a", "b"}), HasSubstr("eddyctl"));
  EXPECT_TRUE(front_.requests().empty());
}

TEST_F(RespSessionTest, DoesNothingOfATransactionWithAWrongCommand) {
  EXPECT_EQ(Send("MULTI\r\nSET a 1\r\nSET a\r\nEXEC\r\nGET a\r\n"),
            "+OK\r\n+QUEUED\r\n-ERR wrong number of arguments for 'set' command\r\n"
            "-EXECABORT Transaction discarded because of previous errors.\r\n$-1\r\n");
  EXPECT_EQ(Send("multi\r\nset a 1\r\ndiscard\r\nGET a\r\n"), "+OK\r\n+QUEUED\r\n+OK\r\n$-1\r\n");
  EXPECT_EQ(Send("MULTI\r\nRESET\r\nEXEC\r\n"), "+OK\r\n+RESET\r\n-ERR EXEC without MULTI\r\n");
}

TEST_F(RespSessionTest, RunsAtOnceWhatNeedsNoKey) {
  EXPECT_EQ(Send("MULTI\r\nPING\r\nECHO x\r\nEXEC\r\n"),
            "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+PONG\r\n$1\r\nx\r\n");
  EXPECT_EQ(Ask({"EVAL", "return {KEYS[1], 2}", "0"}), "*0\r\n");
  EXPECT_EQ(Ask({"EVAL", "return ARGV[1]", "0", "x"}), "$1\r\nx\r\n");
}

// --- The connection

TEST_F(RespSessionTest, ChangesTheProtocolForTheCommandsThatFollow) {
  EXPECT_EQ(Send("GET none\r\nHELLO 3\r\nGET none\r\nHELLO 2\r\nGET none\r\n"),
            "$-1\r\n"
            "%7\r\n$6\r\nserver\r\n$5\r\nredis\r\n$7\r\nversion\r\n$5\r\n7.4.0\r\n"
            "$5\r\nproto\r\n:3\r\n$2\r\nid\r\n:1\r\n$4\r\nmode\r\n$7\r\ncluster\r\n"
            "$4\r\nrole\r\n$6\r\nmaster\r\n$7\r\nmodules\r\n*0\r\n"
            "_\r\n"
            "*14\r\n$6\r\nserver\r\n$5\r\nredis\r\n$7\r\nversion\r\n$5\r\n7.4.0\r\n"
            "$5\r\nproto\r\n:2\r\n$2\r\nid\r\n:1\r\n$4\r\nmode\r\n$7\r\ncluster\r\n"
            "$4\r\nrole\r\n$6\r\nmaster\r\n$7\r\nmodules\r\n*0\r\n"
            "$-1\r\n");
}

TEST_F(RespSessionTest, RefusesAGreetingThatItCannotMeetAndChangesNothing) {
  EXPECT_EQ(Ask({"HELLO", "4"}), "-NOPROTO unsupported protocol version\r\n");
  EXPECT_EQ(Ask({"HELLO", "x"}), "-ERR Protocol version is not an integer or out of range\r\n");
  EXPECT_THAT(Ask({"HELLO", "3", "AUTH", "user", "secret"}),
              StartsWith("-ERR this port has no users"));
  EXPECT_EQ(Ask({"HELLO", "3", "SETNAME"}), "-ERR Syntax error in HELLO\r\n");
  EXPECT_THAT(Ask({"HELLO", "3", "SETNAME", "a b"}), StartsWith("-ERR Client names cannot"));
  EXPECT_EQ(Ask({"GET", "none"}), "$-1\r\n");
}

TEST_F(RespSessionTest, KnowsItsClientByName) {
  EXPECT_EQ(Ask({"CLIENT", "GETNAME"}), "$-1\r\n");
  EXPECT_EQ(Ask({"CLIENT", "SETNAME", "worker"}), "+OK\r\n");
  EXPECT_EQ(Ask({"CLIENT", "SETINFO", "lib-name", "redis-py"}), "+OK\r\n");
  EXPECT_EQ(Ask({"CLIENT", "SETINFO", "LIB-VER", "4.3.4"}), "+OK\r\n");
  EXPECT_EQ(Ask({"CLIENT", "SETINFO", "LIB-FOO", "4.3.4"}),
            "-ERR Unrecognized option 'LIB-FOO'\r\n");
  EXPECT_EQ(Ask({"CLIENT", "NO-EVICT", "on"}), "+OK\r\n");
  EXPECT_EQ(Ask({"CLIENT", "NO-TOUCH", "maybe"}), "-ERR syntax error\r\n");
  EXPECT_EQ(Ask({"CLIENT", "GETNAME"}), "$6\r\nworker\r\n");
  front_.Advance(std::chrono::seconds(5));
  EXPECT_THAT(
      Ask({"CLIENT", "INFO"}),
      testing::AllOf(
          HasSubstr("id=1 addr=10.0.0.1:5555 laddr=127.0.0.1:7379 fd=-1 name=worker age=5 idle=0 "
                    "flags=e db=0 sub=0 psub=0 ssub=0 multi=-1 qbuf=0 "),
          HasSubstr(" cmd=client|info user=default redir=-1 resp=2 "
                    "lib-name=redis-py lib-ver=4.3.4\n")));
  EXPECT_EQ(Ask({"RESET"}), "+RESET\r\n");
  EXPECT_EQ(Ask({"CLIENT", "GETNAME"}), "$-1\r\n");
}

TEST_F(RespSessionTest, ListsAndKillsTheConnectionsOfItsDoor) {
  FakeConnection other(&front_, {.peer_address = "10.0.0.2:1", .clients = &clients_});
  EXPECT_EQ(Ask({"CLIENT", "ID"}), ":1\r\n");
  EXPECT_THAT(Ask({"CLIENT", "LIST"}), testing::AllOf(HasSubstr("id=1 "), HasSubstr("\nid=2 ")));
  EXPECT_THAT(Ask({"CLIENT", "LIST", "ID", "2"}), testing::Not(HasSubstr("id=1 ")));
  EXPECT_EQ(Ask({"CLIENT", "KILL", "10.0.0.9:1"}), "-ERR No such client\r\n");
  EXPECT_EQ(Ask({"CLIENT", "KILL", "ID", "2", "ADDR", "10.0.0.9:1"}), ":0\r\n");
  EXPECT_FALSE(other.closed());
  EXPECT_EQ(Ask({"CLIENT", "KILL", "ID", "2"}), ":1\r\n");
  EXPECT_TRUE(other.closed());
  other.Leave();
  EXPECT_THAT(Ask({"CLIENT", "LIST"}), testing::Not(HasSubstr("id=2 ")));
  EXPECT_EQ(Ask({"CLIENT", "KILL", "ID", "1"}), ":0\r\n");
  EXPECT_EQ(Ask({"CLIENT", "KILL", "ID", "1", "SKIPME", "no"}), ":1\r\n");
  EXPECT_TRUE(connection_.closed());
}

TEST_F(RespSessionTest, LeavesAfterTheRepliesBeforeQuit) {
  connection_.Receive("SET a 1\r\nGET a\r\nQUIT\r\nSET a 2\r\n");
  connection_.Turn();
  EXPECT_FALSE(connection_.closed());
  Settle();
  EXPECT_EQ(connection_.TakeSent(), "+OK\r\n$1\r\n1\r\n+OK\r\n");
  EXPECT_TRUE(connection_.closed());
  EXPECT_EQ(front_.requests().size(), 2u);
}

TEST_F(RespSessionTest, EndsAStreamThatItCannotUnderstandAfterTheRepliesBefore) {
  EXPECT_EQ(Send("SET a 1\r\n*1\r\n:5\r\n"),
            "+OK\r\n-ERR Protocol error: expected '$', got ':'\r\n");
  EXPECT_TRUE(connection_.closed());
}

TEST_F(RespSessionTest, LetsNoLineBreakIntoAnErrorOfTheProtocol) {
  EXPECT_EQ(Send("*1\r\n\rx"), "-ERR Protocol error: expected '$', got ' '\r\n");
}

TEST_F(RespSessionTest, HangsUpOnHttpBeforeItsBodyIsTakenForCommands) {
  EXPECT_THAT(Send("POST / HTTP/1.1\r\n\r\nSET a 1\r\n"), StartsWith("-ERR this port speaks RESP"));
  EXPECT_TRUE(connection_.closed());
  EXPECT_TRUE(front_.requests().empty());
}

TEST_F(RespSessionTest, AClientThatLeavesIsNotAnswered) {
  connection_.Receive("SET a 1\r\nAPPEND a 2\r\n");
  connection_.Turn();
  connection_.Leave();
  front_.Drain();
  EXPECT_EQ(connection_.TakeSent(), "");
}

TEST_F(RespSessionTest, YieldsToTheSocketWhenRepliesAreLarge) {
  std::string input;
  for (int i = 0; i < 1000; ++i) input += "COMMAND\r\n";
  connection_.Receive(input);
  size_t most = 0;
  std::string sent;
  while (!connection_.input().empty()) {
    connection_.TurnOnce();
    most = std::max(most, connection_.TakeSent().size());
  }
  EXPECT_LT(most, 2u * 1024 * 1024);
}

// --- Requests

TEST_F(RespSessionTest, WhatDependsOnTheKeyIsOneRequest) {
  Ask({"SET", "a", "1"});
  Ask({"APPEND", "a", "2"});
  Ask({"SET", "a", "3", "NX"});
  Ask({"SELECT", "3"});
  Ask({"DEL", "a"});
  ASSERT_EQ(front_.requests().size(), 4u);
  EXPECT_TRUE(std::holds_alternative<wire::PutAction>(front_.requests()[0].action));
  for (size_t i = 1; i < 4; ++i) {
    EXPECT_EQ(front_.requests()[i].key, "a");
    EXPECT_TRUE(std::holds_alternative<wire::EditAction>(front_.requests()[i].action));
  }
  EXPECT_EQ(front_.requests()[2].bucket, "redis");
  EXPECT_EQ(front_.requests()[3].bucket, "redis:3");
}

TEST_F(RespSessionTest, PassesEveryCommandOnOneKeyToItsHandler) {
  for (const types::Command* command : types::Commands()) {
    if ((command->flags & types::Command::kStep) != 0) continue;
    Words words{std::string(command->name)};
    if (const size_t bar = words[0].find('|'); bar != std::string::npos) {
      words = {words[0].substr(0, bar), words[0].substr(bar + 1)};
    }
    words.emplace_back("key");
    words.resize(static_cast<size_t>(std::abs(command->arity)), "1");
    const size_t before = front_.requests().size();
    const std::string reply = Send(RespArray(words));
    ASSERT_EQ(front_.requests().size(), before + 1) << command->name;
    EXPECT_EQ(front_.requests().back().key, "key") << command->name;
    EXPECT_EQ(front_.requests().back().IsWrite(), (command->flags & types::Command::kWrite) != 0);
    EXPECT_FALSE(reply.empty()) << command->name;
  }
}

TEST_F(RespSessionTest, AsksManyKeysAtOnceAndNoMoreThanItsWindow) {
  FakeConnection connection(&front_, {.pipeline = {.operations_max = 10}});
  Words words{"MGET"};
  for (int i = 0; i < 100; ++i) words.push_back(std::to_string(i));
  connection.Receive(RespArray(words));
  connection.Turn();
  EXPECT_EQ(front_.pending(), 10u);
  front_.Drain();
  EXPECT_EQ(front_.pending_max(), 10u);
  EXPECT_EQ(front_.requests().size(), 100u);
}

TEST_F(RespSessionTest, TakesNoMoreInputThanItsPipelineHolds) {
  FakeConnection connection(&front_, {.pipeline = {.commands_max = 5}});
  std::string input;
  for (int i = 0; i < 20; ++i) input += std::string("GET ") + static_cast<char>('a' + i) + "\r\n";
  connection.Receive(input);
  connection.Turn();
  EXPECT_EQ(front_.pending(), 5u);
  EXPECT_EQ(connection.input().size(), 15u * 7);
  EXPECT_TRUE(connection.session().paused());
}

TEST_F(RespSessionTest, TakesOneAfterTheOtherWhileMemoryIsShort) {
  FakeConnection connection(&front_);
  connection.memory_is_short = true;
  connection.Receive(RespArray({"SET", "a", "1"}) + RespArray({"SET", "b", "2"}) +
                     RespArray({"GET", "a"}));
  do {
    connection.Turn();
    EXPECT_LE(front_.pending(), 1u);
  } while (front_.Step());
  connection.Turn();
  EXPECT_EQ(connection.TakeSent(), "+OK\r\n+OK\r\n$1\r\n1\r\n");
  EXPECT_EQ(connection.input(), "");
}

TEST_F(RespSessionTest, SaysWhatItHoldsAndKeepsNothingOnceItRests) {
  FakeConnection connection(&front_);
  const size_t at_first = 4 * 1024;
  std::string input;
  for (int i = 0; i < 200; ++i) input += RespArray({"SET", "a", std::string(300, 'x')});
  connection.Receive(input);
  connection.Turn();
  EXPECT_GT(connection.held, 200u * 300);
  do {
    connection.Turn();
  } while (front_.Step());
  EXPECT_GT(connection.held, at_first) << "room for the next pipeline";
  connection.Rest();
  EXPECT_LT(connection.held, at_first);
  connection.Receive(RespArray({"GET", "a"}));
  connection.Turn();
  connection.Rest();
  EXPECT_EQ(front_.pending(), 1u) << "what is awaited is kept";
  front_.Drain();
  connection.TakeSent();
  connection.Turn();
}

TEST(RespScripts, ForgetsTheOldestOfManyShortScripts) {
  RespScripts scripts;
  const size_t most = RespScripts::kBytesMax / RespScripts::kEntryBytes;
  const std::string first = scripts.Add("return 0");
  for (size_t i = 1; i <= most; ++i) scripts.Add("return " + std::to_string(i));
  EXPECT_LT(scripts.size(), most);
  EXPECT_EQ(scripts.Find(first), nullptr);
}

TEST_F(RespSessionTest, TakesNoMoreInputWhileItHoldsManyBytes) {
  FakeConnection connection(&front_, {.pipeline = {.held_bytes_max = 1000}});
  std::string input;
  for (int i = 0; i < 20; ++i) input += RespArray({"SET", "a", std::string(300, 'x')});
  connection.Receive(input);
  connection.Turn();
  EXPECT_EQ(front_.pending(), 4u);
  EXPECT_TRUE(connection.session().paused());
  do {
    connection.Turn();
  } while (front_.Step());
  EXPECT_FALSE(connection.session().paused());
  EXPECT_EQ(front_.requests().size(), 20u);
}

// --- Errors of the quorum

TEST_F(RespSessionTest, TellsTheClassesOfFailureApart) {
  const std::vector<std::pair<Code, std::string>> table = {
      {Code::kInvalidArgument, "-ERR why (needed 2, answered 1)\r\n"},
      {Code::kTooLarge, "-ERR why (needed 2, answered 1)\r\n"},
      {Code::kUnavailable, "-CLUSTERDOWN why (needed 2, answered 1)\r\n"},
      {Code::kUnknownOutcome, "-EDDYUNKNOWN write outcome unknown: why (needed 2, answered 1)\r\n"},
      {Code::kBusy, "-TRYAGAIN why (needed 2, answered 1)\r\n"},
      {Code::kTimeout, "-TIMEOUT why (needed 2, answered 1)\r\n"},
      {Code::kIo, "-IOERR why (needed 2, answered 1)\r\n"},
      {Code::kCorruption, "-IOERR why (needed 2, answered 1)\r\n"},
  };
  for (const auto& [code, expected] : table) {
    for (const Words& words : std::vector<Words>{
             {"GET", "a"}, {"SET", "a", "1"}, {"APPEND", "a", "1"}, {"DEL", "a"}, {"MGET", "a"}}) {
      front_.AnswerNext(Failure(code, "why"));
      EXPECT_EQ(Ask(words), expected) << words[0];
    }
  }
}

TEST_F(RespSessionTest, ProposesNoRequestIdAfterAnUnknownOutcome) {
  // These are also the words of a leader that runs version 0.3.
  front_.AnswerNext(Failure(Code::kUnknownOutcome, "read it, or retry with the same request id"));
  EXPECT_EQ(Ask({"INCR", "a"}),
            "-EDDYUNKNOWN write outcome unknown: read the key, or retry if the command is safe to "
            "run twice (needed 2, answered 1)\r\n");
}

TEST_F(RespSessionTest, AStartingNodeSaysThatItIsLoading) {
  front_.set_ready(false);
  front_.AnswerNext(Failure(Code::kUnavailable, "nothing done: this node is starting"));
  EXPECT_THAT(Ask({"GET", "a"}), StartsWith("-LOADING nothing done: this node is starting"));
  EXPECT_THAT(Ask({"INFO", "persistence"}), HasSubstr("loading:1\r\n"));
  EXPECT_EQ(Ask({"PING"}), "-LOADING this node is not ready: \r\n");
}

TEST_F(RespSessionTest, SaysHowManyKeysOfACommandFailedAndTheGravestWhy) {
  front_.AnswerNext({.needed = 2, .answered = 2});
  front_.AnswerNext(Failure(Code::kUnavailable, "too few"));
  front_.AnswerNext(Failure(Code::kUnknownOutcome, "silence"));
  EXPECT_EQ(Ask({"MSET", "a", "1", "b", "2", "c", "3"}),
            "-EDDYUNKNOWN write outcome unknown: silence (needed 2, answered 1); this affected 2 "
            "of 3 keys, the others are done\r\n");
}

TEST_F(RespSessionTest, AnErrorInvitesARetryOnlyIfNoWriteRunsBehindIt) {
  const auto first_reply_to = [&](const std::string& pipeline, Code code) {
    front_.AnswerNext(Failure(code, "refused"));
    return Send(pipeline);
  };
  for (const Code code : {Code::kUnavailable, Code::kBusy}) {
    const std::string usual = code == Code::kBusy ? "-TRYAGAIN refused" : "-CLUSTERDOWN refused";
    EXPECT_THAT(first_reply_to("INCR a\r\n", code), StartsWith(usual));
    EXPECT_THAT(first_reply_to("INCR a\r\nGET b\r\n", code), StartsWith(usual));
    EXPECT_THAT(first_reply_to("INCR a\r\nSET b 1\r\n", code),
                testing::AllOf(StartsWith("-EDDYREFUSED refused"), testing::EndsWith("+OK\r\n")));
    front_.AnswerNext(Failure(code, "refused"));
    EXPECT_THAT(first_reply_to("INCR a\r\nINCR b\r\n", code), StartsWith(usual));
    // The rest of the pipeline has not been parsed.
    EXPECT_THAT(first_reply_to("INCR a\r\nSET b", code), StartsWith("-EDDYREFUSED refused"));
    EXPECT_EQ(Send(" 1\r\n"), "+OK\r\n");
  }
}

TEST_F(RespSessionTest, RefusesAcrossSlotsWhatCouldLoseAnotherClientsWrite) {
  for (const char* command :
       {"RENAME a b", "RENAMENX a b", "SMOVE a b m", "MSETNX a 1 b 2", "MSETEX 2 a 1 b 2 NX",
        "SUNIONSTORE a b c", "ZUNIONSTORE a 1 b", "ZRANGESTORE a b 0 -1", "BITOP NOT a b",
        "SORT a STORE b", "GEOSEARCHSTORE a b FROMLONLAT 0 0 BYRADIUS 1 km"}) {
    EXPECT_THAT(Send(std::string(command) + "\r\n"), StartsWith("-CROSSSLOT ")) << command;
  }
  EXPECT_TRUE(front_.requests().empty());
}

TEST_F(RespSessionTest, ReadsKeysOfOneSlotInOneProgram) {
  Ask({"MGET", "{a}1", "{a}2"});
  ASSERT_EQ(front_.requests().size(), 1U);
  EXPECT_TRUE(node::RunsProgram(front_.requests()[0]));
}

// --- WAIT

TEST_F(RespSessionTest, WaitAsksTheNodeOnlyIfTheAcknowledgementsShowTooFewReplicas) {
  front_.AnswerNext({.needed = 2, .answered = 2});
  std::string none;
  types::ReplyWriter(&none).Integer(0);
  front_.AnswerNext({.result = none});  // a DEL that changes nothing
  EXPECT_EQ(Ask({"SET", "a", "1"}), "+OK\r\n");
  Ask({"DEL", "absent"});
  EXPECT_EQ(Ask({"WAIT", "1", "100"}), ":1\r\n");
  EXPECT_EQ(front_.requests().size(), 2U);

  front_.AnswerNext({.needed = 3, .answered = 2});
  EXPECT_EQ(Ask({"WAIT", "2", "0"}), "");
  EXPECT_TRUE(node::IsRequestForCopies(front_.requests().back()));
  front_.AnswerNext({.needed = 3, .answered = 3});
  front_.Advance(std::chrono::milliseconds(5));
  clients_.replica_waits().Tick(&front_);
  EXPECT_EQ(Send(""), ":2\r\n");
  EXPECT_EQ(Ask({"WAIT", "5", "0"}), ":2\r\n");
  EXPECT_EQ(front_.requests().size(), 4U);
  EXPECT_EQ(Ask({"WAIT", "1", "-1"}), "-ERR timeout is negative\r\n");
  EXPECT_EQ(Ask({"WAIT", "x", "0"}), "-ERR value is not an integer or out of range\r\n");
}

TEST_F(RespSessionTest, GetShowsWhatTheReadFoundEvenIfThisClockIsAhead) {
  wire::ClientReply reply;
  reply.siblings.push_back({.value = "v"});
  reply.siblings.back().expires_at = front_.now().wall - std::chrono::seconds(1);
  front_.AnswerNext(reply);
  EXPECT_EQ(Ask({"GET", "k"}), "$1\r\nv\r\n");
}

// --- EDDY.*

TEST_F(RespSessionTest, ShowsContextAndSiblingsOfAnyBucket) {
  const std::string context = "\x01\xff\x02";
  front_.AnswerNext({.needed = 2,
                     .answered = 2,
                     .context = context,
                     .siblings = {{.dot = {ActorId{1, 2}, 3},
                                   .timestamp = {uint64_t{1'700'000'000'123} << 16},
                                   .value = "x"},
                                  {.dot = {ActorId{1, 2}, 4},
                                   .timestamp = {},
                                   .expires_at = WallTime(std::chrono::milliseconds(99)),
                                   .value = ""}}});
  const wire::ClientReply reply{.needed = 2, .answered = 2};
  EXPECT_EQ(Ask({"EDDY.GET", "carts", "k", "R", "1", "timeout", "250"}),
            "*2\r\n$4\r\nAf8C\r\n*2\r\n$1\r\nx\r\n$0\r\n\r\n");
  const wire::ClientRequest& request = front_.requests().back();
  EXPECT_EQ(request.bucket, "carts");
  EXPECT_EQ(request.key, "k");
  EXPECT_EQ(request.quorum.r, 1);
  EXPECT_EQ(request.deadline, std::chrono::milliseconds(250));
  EXPECT_TRUE(std::get<wire::GetAction>(request.action).all_siblings);

  front_.AnswerNext({.needed = 2,
                     .answered = 2,
                     .context = context,
                     .siblings = {{.dot = {ActorId{1, 2}, 3},
                                   .timestamp = {uint64_t{1'700'000'000'123} << 16},
                                   .value = "x"}}});
  EXPECT_EQ(Ask({"EDDY.GET", "carts", "k", "METADATA"}),
            "*2\r\n$4\r\nAf8C\r\n*1\r\n*8\r\n$5\r\nvalue\r\n$1\r\nx\r\n$3\r\ndot\r\n"
            "$34\r\n00000000000000010000000000000002:3\r\n$10\r\nwritten_ms\r\n:1700000000123\r\n"
            "$10\r\nexpires_ms\r\n$-1\r\n");
  EXPECT_EQ(Ask({"EDDY.GET", "carts", "none"}), "*2\r\n$0\r\n\r\n*0\r\n");
}

TEST_F(RespSessionTest, WritesWithTheContextThatItIsGiven) {
  front_.AnswerNext({.needed = 3, .answered = 3, .context = "\x01\xff\x02"});
  EXPECT_EQ(
      Ask({"EDDY.PUT", "carts", "k", "v", "CONTEXT", "Af8C", "W", "3", "PW", "1", "PX", "10"}),
      "$4\r\nAf8C\r\n");
  const wire::ClientRequest put = front_.requests().back();
  EXPECT_EQ(put.quorum.w, 3);
  EXPECT_EQ(put.quorum.pw, 1);
  EXPECT_EQ(std::get<wire::PutAction>(put.action),
            (wire::PutAction{.value = "v",
                             .context = "\x01\xff\x02",
                             .expires_at = front_.now().wall + std::chrono::milliseconds(10)}));
  EXPECT_EQ(Ask({"EDDY.DEL", "carts", "k", "CONTEXT", "Af8C"}), "+OK\r\n");
  EXPECT_EQ(std::get<wire::DeleteAction>(front_.requests().back().action).context, "\x01\xff\x02");
}

TEST_F(RespSessionTest, RefusesEddyCommandsThatItDoesNotUnderstand) {
  EXPECT_THAT(Ask({"EDDY.GET", "", "k"}), StartsWith("-ERR "));
  EXPECT_THAT(Ask({"EDDY.GET", std::string(256, 'b'), "k"}), StartsWith("-ERR "));
  EXPECT_THAT(Ask({"EDDY.GET", "b", ""}), StartsWith("-ERR "));
  EXPECT_THAT(Ask({"EDDY.GET", "b", "k", "R"}), HasSubstr("lacks its argument"));
  EXPECT_THAT(Ask({"EDDY.GET", "b", "k", "R", "256"}), HasSubstr("0 to 255"));
  EXPECT_THAT(Ask({"EDDY.GET", "b", "k", "CONTEXT", "Af8C"}), HasSubstr("unknown option"));
  EXPECT_THAT(Ask({"EDDY.GET", "b", "k", "TIMEOUT", "0"}), HasSubstr("milliseconds"));
  EXPECT_THAT(Ask({"EDDY.PUT", "b", "k", "v", "CONTEXT", "!"}), StartsWith("-ERR "));
  EXPECT_THAT(Ask({"EDDY.PUT", "b", "k", "v", "EX", "0"}),
              HasSubstr("invalid expire time in 'eddy.put' command"));
  EXPECT_THAT(Ask({"EDDY.DEL", "b", "k", "EX", "1"}), HasSubstr("unknown option"));
  EXPECT_TRUE(front_.requests().empty());
}

// --- What clients ask before they begin

TEST_F(RespSessionTest, AnswersConfigGetAsBenchmarksWantIt) {
  EXPECT_EQ(Ask({"CONFIG", "GET", "save"}), "*2\r\n$4\r\nsave\r\n$0\r\n\r\n");
  EXPECT_EQ(Ask({"CONFIG", "GET", "appendonly"}), "*2\r\n$10\r\nappendonly\r\n$3\r\nyes\r\n");
  EXPECT_EQ(Ask({"CONFIG", "GET", "nothing-like-it"}), "*0\r\n");
  EXPECT_THAT(Ask({"CONFIG", "GET", "MAXMEM*", "p?rt"}),
              testing::AllOf(StartsWith("*6\r\n"), HasSubstr("maxmemory-policy"),
                             HasSubstr("$4\r\nport\r\n$4\r\n7379\r\n")));
}

TEST_F(RespSessionTest, DescribesEveryCommandInTheFormOfRedis) {
  EXPECT_EQ(Ask({"COMMAND", "INFO", "get", "no-such"}),
            "*2\r\n*10\r\n$3\r\nget\r\n:2\r\n*2\r\n+readonly\r\n+fast\r\n:1\r\n:1\r\n:1\r\n"
            "*3\r\n+@read\r\n+@string\r\n+@fast\r\n"
            "*0\r\n*0\r\n*0\r\n$-1\r\n");
  const std::string count = Ask({"COMMAND", "COUNT"});
  EXPECT_EQ("*" + count.substr(1), Ask({"COMMAND"}).substr(0, count.size()));
  EXPECT_TRUE(Ask({"COMMAND", "LIST"}).contains("client|kill"));
  EXPECT_EQ(Ask({"COMMAND", "LIST", "FILTERBY", "PATTERN", "eddy.*"}),
            "*4\r\n$8\r\neddy.del\r\n$8\r\neddy.get\r\n$9\r\neddy.lock\r\n$8\r\neddy.put\r\n");
  EXPECT_EQ(Ask({"COMMAND", "DOCS", "del"}),
            "*2\r\n$3\r\ndel\r\n*6\r\n$7\r\nsummary\r\n$13\r\nDeletes keys.\r\n$5\r\nsince\r\n"
            "$5\r\n1.0.0\r\n$5\r\ngroup\r\n$7\r\ngeneric\r\n");
  EXPECT_EQ(Ask({"COMMAND", "GETKEYS", "MSET", "a", "1", "b", "2"}),
            "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
  EXPECT_EQ(Ask({"COMMAND", "GETKEYS", "EDDY.PUT", "b", "k", "v"}), "*1\r\n$1\r\nk\r\n");
  EXPECT_THAT(Ask({"COMMAND", "GETKEYS", "PING", "x"}), StartsWith("-ERR "));
  EXPECT_THAT(Ask({"COMMAND", "GETKEYS", "GET"}), StartsWith("-ERR "));
}

TEST_F(RespSessionTest, InfoHasTheSectionsThatWereAskedFor) {
  const std::string all = Ask({"INFO"});
  for (const char* part : {"# Server\r\n", "redis_version:7.4.0\r\n", "loading:0\r\n",
                           "role:master\r\n", "cluster_enabled:1\r\n", "# Eddy\r\n"}) {
    EXPECT_THAT(all, HasSubstr(part));
  }
  const std::string one = Ask({"INFO", "REPLICATION"});
  EXPECT_THAT(one, HasSubstr("role:master\r\n"));
  EXPECT_THAT(one, testing::Not(HasSubstr("# Server")));
  EXPECT_EQ(Ask({"INFO", "no-such"}), "$0\r\n\r\n");
}

TEST_F(RespSessionTest, InfoCountsTheKeysOfEachDatabaseWhateverWasWrittenOverThem) {
  EXPECT_THAT(Ask({"INFO"}), testing::Not(HasSubstr("db0:")));
  for (const char* value : {"1", "2", "3"}) Ask({"MSET", "a", value, "b", value});
  Ask({"DEL", "b"});
  Send("SELECT 3\r\nMSET c 1 d 1\r\n");
  front_.Advance(RespKeyspace::kPeriodMin);
  EXPECT_THAT(Ask({"INFO", "keyspace"}),
              HasSubstr("# Keyspace\r\ndb0:keys=1,expires=0,avg_ttl=0\r\n"
                        "db3:keys=2,expires=0,avg_ttl=0\r\n"));
}

TEST_F(RespSessionTest, InfoCountsNoMoreOftenThanNowAndThen) {
  Ask({"INFO"});
  Ask({"SET", "a", "1"});
  const size_t asked = front_.requests().size();
  // What was counted last answers at once.
  connection_.Receive(RespArray({"INFO"}));
  connection_.Turn();
  EXPECT_THAT(connection_.TakeSent(), HasSubstr("# Keyspace"));
  EXPECT_EQ(front_.requests().size(), asked);
  front_.Advance(RespKeyspace::kPeriodMin);
  EXPECT_THAT(Ask({"INFO"}), testing::Not(HasSubstr("db0:")));
  EXPECT_GT(front_.requests().size(), asked);
  EXPECT_THAT(Ask({"INFO"}), HasSubstr("db0:keys=1,"));
}

// --- What took long, and who is shown everything

TEST_F(RespSessionTest, SlowCommandsAreNotedWithTheirWords) {
  connection_.Receive(RespArray({"SET", "k", std::string(200, 'v')}));
  connection_.Turn();
  front_.Advance(std::chrono::milliseconds(30));
  Settle();
  EXPECT_EQ(connection_.TakeSent(), "+OK\r\n");
  Ask({"GET", "k"});
  EXPECT_EQ(Ask({"SLOWLOG", "LEN"}), ":1\r\n");
  EXPECT_EQ(Ask({"SLOWLOG", "GET"}),
            "*1\r\n*6\r\n:0\r\n:1700000000\r\n:30000\r\n*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$147\r\n" +
                std::string(128, 'v') +
                "... (72 more bytes)\r\n$13\r\n10.0.0.1:5555\r\n$0\r\n\r\n");
  EXPECT_EQ(Ask({"SLOWLOG", "GET", "0"}), "*0\r\n");
  EXPECT_THAT(Ask({"SLOWLOG", "GET", "-2"}), StartsWith("-ERR count should be greater"));
  EXPECT_EQ(Ask({"SLOWLOG", "RESET"}), "+OK\r\n");
  EXPECT_EQ(Ask({"SLOWLOG", "LEN"}), ":0\r\n");
}

TEST_F(RespSessionTest, ConfigSetSaysWhatIsSlowAndHowMuchIsRemembered) {
  EXPECT_EQ(Ask({"CONFIG", "SET", "slowlog-log-slower-than", "0", "SLOWLOG-MAX-LEN", "2"}),
            "+OK\r\n");
  EXPECT_EQ(Ask({"CONFIG", "GET", "slowlog*"}),
            "*4\r\n$23\r\nslowlog-log-slower-than\r\n$1\r\n0\r\n$15\r\nslowlog-max-len\r\n"
            "$1\r\n2\r\n");
  Ask({"PING"});
  Ask({"GET", "a"});
  EXPECT_EQ(Ask({"SLOWLOG", "LEN"}), ":2\r\n");
  EXPECT_THAT(Ask({"SLOWLOG", "GET", "1"}), HasSubstr("$7\r\nSLOWLOG\r\n$3\r\nLEN\r\n"));
  Ask({"CONFIG", "SET", "slowlog-log-slower-than", "-1"});
  Ask({"SLOWLOG", "RESET"});
  EXPECT_EQ(Ask({"SLOWLOG", "LEN"}), ":0\r\n");
  for (const Words& wrong : {Words{"slowlog-max-len", "x"}, Words{"slowlog-max-len", "-1"},
                             Words{"slowlog-log-slower-than", "-2"}}) {
    EXPECT_THAT(Ask({"CONFIG", "SET", wrong[0], wrong[1]}),
                StartsWith("-ERR CONFIG SET failed (possibly related to argument '" + wrong[0]));
  }
}

TEST_F(RespSessionTest, PasswordsAreNeitherNotedNorShown) {
  FakeConnection monitor(&front_, {.peer_address = "10.0.0.2:1", .clients = &clients_});
  monitor.Receive(RespArray({"MONITOR"}));
  monitor.Turn();
  EXPECT_EQ(monitor.TakeSent(), "+OK\r\n");
  Ask({"CONFIG", "SET", "slowlog-log-slower-than", "0"});
  Ask({"AUTH", "ann", "secret"});
  Ask({"auth", "secret"});
  Ask({"HELLO", "2", "AUTH", "ann", "secret"});
  Ask({"ACL", "SETUSER", "ann", ">secret"});
  const std::string noted = Ask({"SLOWLOG", "GET", "-1"});
  monitor.Turn();
  const std::string shown = monitor.TakeSent();
  EXPECT_THAT(noted, testing::AllOf(HasSubstr("AUTH"), HasSubstr("SETUSER"),
                                    HasSubstr("(redacted)"), testing::Not(HasSubstr("secret"))));
  EXPECT_THAT(shown, testing::AllOf(HasSubstr("\"HELLO\" \"2\" \"AUTH\" \"(redacted)\""),
                                    testing::Not(HasSubstr("secret"))));
}

TEST_F(RespSessionTest, MonitorShowsWhatOthersSendUntilItIsReset) {
  FakeConnection monitor(&front_, {.peer_address = "10.0.0.2:1", .clients = &clients_});
  const auto shown = [&] {
    monitor.Turn();
    return monitor.TakeSent();
  };
  monitor.Receive(RespArray({"MONITOR"}));
  EXPECT_EQ(shown(), "+OK\r\n");
  Ask({"SELECT", "3"});
  Ask({"SET", "k\n", "\"v\"\x01"});
  Ask({"CONFIG", "GET", "save"});
  EXPECT_EQ(shown(),
            "+1700000000.000000 [0 10.0.0.1:5555] \"SELECT\" \"3\"\r\n"
            "+1700000000.000000 [3 10.0.0.1:5555] \"SET\" \"k\\n\" \"\\\"v\\\"\\x01\"\r\n")
      << "what administers is not shown";
  EXPECT_THAT(Ask({"CLIENT", "LIST"}), HasSubstr("flags=O "));
  monitor.Receive(RespArray({"RESET"}));
  EXPECT_THAT(shown(), testing::EndsWith("+RESET\r\n"));
  Ask({"PING"});
  EXPECT_EQ(shown(), "");
}

TEST_F(RespSessionTest, LatencyHasFiguresOfEachCommandAndTheWorstOfEachSecond) {
  EXPECT_EQ(Ask({"LATENCY", "LATEST"}), "*0\r\n");
  EXPECT_THAT(Ask({"LATENCY", "DOCTOR"}), HasSubstr("latency-monitor-threshold"));
  Ask({"CONFIG", "SET", "latency-monitor-threshold", "10"});
  for (const int ms : {20, 40}) {
    connection_.Receive(RespArray({"SET", "k", "v"}));
    connection_.Turn();
    front_.Advance(std::chrono::milliseconds(ms));
    Settle();
  }
  connection_.TakeSent();
  EXPECT_EQ(Ask({"LATENCY", "LATEST"}),
            "*1\r\n*4\r\n$7\r\ncommand\r\n:1700000000\r\n:40\r\n:40\r\n");
  EXPECT_EQ(Ask({"LATENCY", "HISTORY", "command"}), "*1\r\n*2\r\n:1700000000\r\n:40\r\n");
  EXPECT_EQ(Ask({"LATENCY", "HISTORY", "fork"}), "*0\r\n");
  EXPECT_THAT(Ask({"LATENCY", "DOCTOR"}), HasSubstr("command: slow in 1 seconds"));
  EXPECT_EQ(Ask({"LATENCY", "HISTOGRAM", "set", "get"}),
            "*2\r\n$3\r\nset\r\n*4\r\n$5\r\ncalls\r\n:2\r\n$14\r\nhistogram_usec\r\n"
            "*4\r\n:32768\r\n:1\r\n:65536\r\n:2\r\n");
  EXPECT_EQ(Ask({"LATENCY", "RESET", "fork"}), ":0\r\n");
  EXPECT_EQ(Ask({"LATENCY", "RESET"}), ":1\r\n");
  EXPECT_THAT(Ask({"LATENCY", "HELP"}), HasSubstr("HISTOGRAM"));
}

// --- A key under another name

TEST_F(RespSessionTest, FieldsKeepTheirExpiryUnderAnotherName) {
  Ask({"SELECT", "1"});  // all its keys share a hash slot
  Ask({"HSET", "h", "a", "1", "b", "2"});
  Ask({"HPEXPIREAT", "h", "1800000000000", "FIELDS", "1", "a"});
  EXPECT_EQ(Ask({"COPY", "h", "copy"}), ":1\r\n");
  EXPECT_EQ(Ask({"RENAME", "h", "renamed"}), "+OK\r\n");
  for (const char* name : {"copy", "renamed"}) {
    EXPECT_EQ(Ask({"HPEXPIRETIME", name, "FIELDS", "2", "a", "b"}),
              "*2\r\n:1800000000000\r\n:-1\r\n")
        << name;
    EXPECT_EQ(Ask({"TTL", name}), ":-1\r\n");
  }
}

TEST_F(RespSessionTest, HasSixteenDatabases) {
  EXPECT_EQ(Ask({"SELECT", "0"}), "+OK\r\n");
  EXPECT_THAT(Ask({"SELECT", "16"}), StartsWith("-ERR DB index is out of range"));
  EXPECT_EQ(Ask({"DBSIZE"}), ":0\r\n");
  Ask({"MSET", "a", "1", "b", "2"});
  EXPECT_EQ(Ask({"DBSIZE"}), ":2\r\n");
}

TEST_F(RespSessionTest, ClusterClientsMaySayThatTheyReadFromReplicas) {
  EXPECT_EQ(Send("READONLY\r\nREADWRITE\r\nASKING\r\n"), "+OK\r\n+OK\r\n+OK\r\n");
}

}  // namespace
}  // namespace eddy::server
