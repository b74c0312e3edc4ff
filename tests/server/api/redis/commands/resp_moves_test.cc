// Commands on several keys when one of their steps fails, or another client gets in between.
#include <array>
#include <chrono>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/text/words.h"
#include "model/types/reply.h"
#include "node/features/commands/programs/program.h"
#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/resp_clients.h"
#include "tests/server/api/redis/resp_fakes.h"

namespace eddy::server {
namespace {

class RespMovesTest : public testing::Test {
 protected:
  using Command = std::vector<std::string>;

  RespMovesTest() { clients_.eventual_databases = {0}; }

  std::string Finish(FakeConnection* connection) {
    do {
      connection->Turn();
    } while (front_.Step());
    return connection->TakeSent();
  }
  std::string Ask(const Command& command) {
    other_.Receive(RespArray(command));
    return Finish(&other_);
  }
  // Sends the command, and stops when it has submitted so many requests, or has ended.
  void Begin(const Command& command, size_t requests) {
    requests += front_.requests().size();
    mover_.Receive(RespArray(command));
    do {
      mover_.Turn();
    } while (front_.requests().size() < requests && front_.Step());
  }
  static wire::ClientReply Refused(Code code) { return {.error = Error{code, "nothing done"}}; }
  std::string LastCommand() {
    const auto& edit = std::get<wire::EditAction>(front_.requests().back().action);
    return std::string(UnpackWords(edit.words)->front());
  }

  FakeFront front_{1};
  RespClients clients_;
  FakeConnection mover_{&front_, {.clients = &clients_}};
  FakeConnection other_{&front_, {.clients = &clients_}};
};

TEST_F(RespMovesTest, KeysOfOneSlotMakeOneRequest) {
  for (const Command& command : std::vector<Command>{{"LMOVE", "{t}a", "{t}b", "LEFT", "LEFT"},
                                                     {"RPOPLPUSH", "{t}a", "{t}b"},
                                                     {"RENAME", "{t}a", "{t}b"},
                                                     {"COPY", "{t}a", "{t}b"},
                                                     {"SMOVE", "{t}a", "{t}b", "m"},
                                                     {"MSET", "{t}a", "1", "{t}b", "2"},
                                                     {"MSETNX", "{t}a", "1", "{t}b", "2"},
                                                     {"SUNIONSTORE", "{t}a", "{t}b"},
                                                     {"ZINTERSTORE", "{t}a", "1", "{t}b"},
                                                     {"ZRANGESTORE", "{t}a", "{t}b", "0", "1"},
                                                     {"BITOP", "NOT", "{t}a", "{t}b"},
                                                     {"PFMERGE", "{t}a", "{t}b"},
                                                     {"SORT", "{t}a", "STORE", "{t}b"}}) {
    const size_t before = front_.requests().size();
    front_.AnswerNext(Refused(Code::kBusy));
    EXPECT_THAT(Ask(command), testing::StartsWith("-TRYAGAIN")) << command[0];
    EXPECT_EQ(front_.requests().size(), before + 1) << command[0];
    EXPECT_EQ(LastCommand(), node::kProgramCommand) << command[0];
  }
}

TEST_F(RespMovesTest, ACommandThatIsTooLargeForAProgramRunsInStepsOnlyIfThatLosesNothing) {
  Ask({"SET", "{t}a", "1"});
  front_.AnswerNext(Refused(Code::kTooLarge));
  EXPECT_THAT(Ask({"RENAME", "{t}a", "{t}b"}), testing::StartsWith("-ERR"));
  EXPECT_EQ(Ask({"EXISTS", "{t}b"}), ":0\r\n");
  front_.AnswerNext(Refused(Code::kTooLarge));
  EXPECT_EQ(Ask({"COPY", "{t}a", "{t}b"}), ":1\r\n");
  EXPECT_EQ(Ask({"GET", "{t}b"}), "$1\r\n1\r\n");
}

TEST_F(RespMovesTest, ACopyKeepsWhatAnotherClientHasWrittenMeanwhile) {
  Ask({"SET", "a", "copied"});
  // Both looks at the destination find nothing, although it is written by then.
  Ask({"SET", "b", "mine"});
  std::string absent;
  types::ReplyWriter(&absent).Integer(0);
  front_.AnswerNext({.result = absent});
  Begin({"COPY", "a", "b"}, 1);
  front_.holds = true;
  front_.Drain();
  front_.holds = false;
  ASSERT_EQ(front_.held.size(), 2U);
  front_.Submit(RespSteps::Way::Command(0, "a", {"EDDY.DUMP"}), std::move(front_.held[0]));
  front_.held[1]({.result = absent});
  EXPECT_EQ(Finish(&mover_), ":0\r\n");
  EXPECT_EQ(Ask({"GET", "b"}), "$4\r\nmine\r\n");
}

TEST_F(RespMovesTest, AcrossSlotsNoFailureLosesDataAndTryAgainMeansThatNothingChanged) {
  for (size_t served = 1; served < 6; ++served) {
    SCOPED_TRACE(served);
    Ask({"DEL", "a", "b"});
    Ask({"RPUSH", "a", "x"});
    Begin({"LMOVE", "a", "b", "LEFT", "RIGHT"}, served);
    // The node stays overloaded.
    const size_t before = front_.requests().size();
    constexpr size_t kRefusals = 4;
    for (size_t i = 0; i < kRefusals; ++i) front_.AnswerNext(Refused(Code::kBusy));
    const std::string reply = Finish(&mover_);
    while (front_.requests().size() < before + kRefusals) Ask({"EXISTS", "a"});

    const std::string in_a_and_b = Ask({"EXISTS", "a"}) + Ask({"EXISTS", "b"});
    if (reply.starts_with("-TRYAGAIN")) {
      EXPECT_EQ(in_a_and_b, ":1\r\n:0\r\n");
    } else {
      EXPECT_EQ(in_a_and_b, reply.starts_with("-EDDYUNKNOWN") ? ":1\r\n:1\r\n" : ":0\r\n:1\r\n");
    }
  }
}

TEST_F(RespMovesTest, APartlyWrittenMSetIsNotToBeRetried) {
  front_.AnswerNext(Refused(Code::kBusy));
  EXPECT_THAT(Ask({"MSET", "a", "1", "b", "2"}), testing::StartsWith("-EDDYUNKNOWN"));
}

TEST_F(RespMovesTest, ConcurrentMovesAcrossSlotsTakeDifferentElements) {
  Ask({"RPUSH", "a", "x", "y"});
  Begin({"LMOVE", "a", "b", "LEFT", "RIGHT"}, 2);
  EXPECT_EQ(Ask({"LMOVE", "a", "c", "LEFT", "RIGHT"}), "$1\r\ny\r\n");
  EXPECT_EQ(Finish(&mover_), "$1\r\nx\r\n");
  EXPECT_EQ(Ask({"EXISTS", "a"}) + Ask({"LLEN", "b"}) + Ask({"LLEN", "c"}), ":0\r\n:1\r\n:1\r\n");
}

TEST_F(RespMovesTest, AMoveWhoseElementIsPoppedMeanwhileTakesTheNext) {
  Ask({"RPUSH", "a", "x", "y"});
  Begin({"LMOVE", "a", "b", "LEFT", "RIGHT"}, 2);
  EXPECT_EQ(Ask({"LPOP", "a"}), "$1\r\nx\r\n");
  EXPECT_EQ(Finish(&mover_), "$1\r\ny\r\n");
  EXPECT_EQ(Ask({"LRANGE", "b", "0", "-1"}), "*1\r\n$1\r\ny\r\n");
}

TEST_F(RespMovesTest, TheClaimOfAnInterruptedMoveExpires) {
  const Command move = {"RPOPLPUSH", "a", "b"};
  Ask({"RPUSH", "a", "x"});
  Begin(move, 1);
  front_.AnswerNext(Refused(Code::kUnavailable));
  front_.AnswerNext(Refused(Code::kUnavailable));
  EXPECT_THAT(Finish(&mover_), testing::StartsWith("-CLUSTERDOWN"));
  EXPECT_EQ(Ask(move), "$-1\r\n");
  front_.Advance(std::chrono::seconds(10));
  EXPECT_EQ(Ask(move), "$1\r\nx\r\n");
}

}  // namespace
}  // namespace eddy::server
