// What a connection does with its replies: on the standalone port, under CLIENT REPLY, and during
// CLIENT PAUSE.
#include <chrono>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/server/api/redis/resp_fakes.h"

namespace eddy::server {
namespace {

class RespPortsTest : public testing::Test {
 protected:
  std::string Send(FakeConnection* connection, const std::string& bytes) {
    if (!bytes.empty()) connection->Receive(bytes);
    do {
      connection->Turn();
    } while (front_.Step());
    return connection->TakeSent();
  }

  RespOptions OptionsAt(RespPort port) {
    RespOptions options;
    options.port = port;
    options.clients = &clients_;
    return options;
  }

  FakeFront front_{1};
  RespClients clients_;
  FakeConnection standalone_{&front_, OptionsAt(RespPort::kStandalone)};
  FakeConnection plain_{&front_, OptionsAt(RespPort::kCluster)};
};

TEST_F(RespPortsTest, TheStandalonePortClosesInPlaceOfAnUnknownOutcome) {
  for (const std::string command : {"INCR a", "MSET a 1 b 2", "EVAL \"return 1\" 1 a"}) {
    FakeConnection connection(&front_, OptionsAt(RespPort::kStandalone));
    front_.AnswerNext({.error = Error{Code::kUnknownOutcome, "silence"}});
    EXPECT_EQ(Send(&connection, "ECHO before\r\n" + command + "\r\nECHO after\r\n"),
              "$6\r\nbefore\r\n")
        << command;
    EXPECT_TRUE(connection.closed()) << command;
  }
}

TEST_F(RespPortsTest, TheStandalonePortReportsErrorsAfterWhichNothingHasChanged) {
  front_.AnswerNext({.error = Error{Code::kBusy, "full"}});
  EXPECT_EQ(Send(&standalone_, "INCR a\r\n"), "-TRYAGAIN full\r\n");
  EXPECT_FALSE(standalone_.closed());
}

TEST_F(RespPortsTest, ClientReplyDropsRepliesButRunsTheCommands) {
  EXPECT_EQ(Send(&plain_, "INCR a\r\nCLIENT REPLY OFF\r\nINCR a\r\nPING\r\nWRONG\r\n"), ":1\r\n");
  EXPECT_EQ(Send(&plain_, "PING\r\n"), "");
  EXPECT_EQ(Send(&plain_, "CLIENT REPLY ON\r\nCLIENT REPLY SKIP\r\nINCR a\r\nINCR a\r\n"),
            "+OK\r\n:4\r\n");
  EXPECT_EQ(Send(&plain_, "CLIENT REPLY OFF\r\nRESET\r\n"), "+RESET\r\n");
}

TEST_F(RespPortsTest, APauseOfWritesHoldsThemUntilItsTimeIsUp) {
  EXPECT_EQ(Send(&plain_, "CLIENT PAUSE 1000 WRITE\r\n"), "+OK\r\n");
  EXPECT_EQ(Send(&standalone_, "GET a\r\nSET a 1\r\nGET a\r\n"), "$-1\r\n");
  front_.Advance(std::chrono::milliseconds(999));
  clients_.Tick(&front_);
  EXPECT_EQ(Send(&standalone_, ""), "");
  front_.Advance(std::chrono::milliseconds(1));
  clients_.Tick(&front_);
  EXPECT_EQ(Send(&standalone_, ""), "+OK\r\n$1\r\n1\r\n");
}

TEST_F(RespPortsTest, UnpauseEndsAPauseOfAllCommands) {
  EXPECT_EQ(Send(&plain_, "CLIENT PAUSE 1000\r\n"), "+OK\r\n");
  EXPECT_EQ(Send(&standalone_, "PING\r\n"), "");
  EXPECT_EQ(Send(&plain_, "CLIENT UNPAUSE\r\n"), "+OK\r\n");
  EXPECT_EQ(Send(&standalone_, ""), "+PONG\r\n");
}

TEST_F(RespPortsTest, SentinelSaysWhatToSetWhenNoNodeHasAStandalonePort) {
  EXPECT_THAT(Send(&plain_, "SENTINEL MASTERS\r\n"), testing::HasSubstr("standalone = 6379"));
}

}  // namespace
}  // namespace eddy::server
