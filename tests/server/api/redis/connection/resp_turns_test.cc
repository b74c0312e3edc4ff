// Busy connections take turns while a quiet one is there.
#include <chrono>
#include <cstddef>
#include <deque>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "server/api/client_turns.h"
#include "tests/server/api/redis/resp_fakes.h"

namespace eddy::server {
namespace {

class RespTurnsTest : public testing::Test {
 protected:
  static constexpr size_t kTurn = 16;

  RespTurnsTest() {
    front_.holds = true;
    clients_.turns().limits = {.light = 4, .burst = 40, .turn = kTurn};
    RespOptions options;
    options.clients = &clients_;
    for (int i = 0; i < 4; ++i) connections_.emplace_back(&front_, options);
  }

  void Send(size_t connection, size_t commands, size_t value_bytes = 100) {
    const std::string set =
        RespArray({"SET", std::to_string(connection), std::string(value_bytes, 'x')});
    for (; commands > 0; --commands) connections_[connection].Receive(set);
    Serve();
  }
  void Serve() {
    for (int twice = 0; twice < 2; ++twice) {
      for (FakeConnection& connection : connections_) connection.Turn();
    }
  }
  void Pass(size_t milliseconds) {
    front_.Advance(std::chrono::milliseconds(milliseconds));
    clients_.turns().Tick(front_.now().monotonic);
    Serve();
  }
  void Answer() {
    for (Front::Done& done : std::exchange(front_.held, {})) done({});
    Serve();
  }
  // Connections 1 to 3 become busy, and connection 0 is quiet.
  void BeginTurns() {
    for (size_t busy = 1; busy <= 3; ++busy) Send(busy, 200);
    Send(0, 1);
    Answer();
  }
  size_t in_flight() const { return front_.held.size(); }
  const std::string& last_sender() const { return front_.requests().back().key; }

  FakeFront front_{1};
  RespClients clients_;
  std::deque<FakeConnection> connections_;
};

TEST_F(RespTurnsTest, NobodyWaitsWithoutAQuietClient) {
  BeginTurns();
  Pass(1000);
  for (size_t busy = 1; busy <= 3; ++busy) Send(busy, 200);
  EXPECT_EQ(in_flight(), 600U);
}

TEST_F(RespTurnsTest, AnOccasionalPipelineIsNotDivided) {
  for (int round = 0; round < 5; ++round) {
    Send(0, 1);
    Send(1, 40);
    EXPECT_EQ(in_flight(), 41U);
    Answer();
    Pass(200);
  }
}

TEST_F(RespTurnsTest, AQuietCommandFindsOneTurnBeforeItAndTheTurnsGoRound) {
  BeginTurns();
  for (size_t busy = 1; busy <= 3; ++busy) Send(busy, 200);
  for (const char* sender : {"1", "2", "3", "1"}) {
    EXPECT_EQ(last_sender(), sender);
    Send(0, 1);
    EXPECT_EQ(in_flight(), kTurn + 1);
    Answer();
  }
  while (in_flight() > 0) Answer();
  EXPECT_EQ(connections_[3].TakeSent().size(), 400 * std::string("+OK\r\n").size());
}

TEST_F(RespTurnsTest, ALargeValueFillsATurnAndASingleSmallOneNeedsNone) {
  BeginTurns();
  Send(1, 2, 100'000);
  Send(2, 1, 100'000);
  EXPECT_EQ(in_flight(), 1U);
  EXPECT_TRUE(connections_[2].session().awaiting()) << "it runs even if its client closes";
  Send(3, 1);
  EXPECT_EQ(in_flight(), 2U);
}

TEST_F(RespTurnsTest, ALargeReplyMakesTheNextCommandFillATurn) {
  BeginTurns();
  ClientTurns::Connection reader(&clients_.turns(), [] {});
  reader.NoteReplies(1, 100'000);
  EXPECT_TRUE(reader.MayRun({}, {.bytes = 20, .words = 2}));
  EXPECT_FALSE(reader.MayRun({}, {.bytes = 20, .words = 2, .unanswered = 1}));
}

TEST_F(RespTurnsTest, ATransactionCountsWithAllItsCommands) {
  BeginTurns();
  for (size_t busy = 1; busy <= 3; ++busy) {
    connections_[busy].Receive("MULTI\r\n");
    Serve();
    Send(busy, kTurn);
    connections_[busy].Receive("EXEC\r\n");
  }
  Serve();
  EXPECT_EQ(in_flight(), 1U);
}

TEST_F(RespTurnsTest, ATurnPassesOnWhenItsConnectionHangsOrCloses) {
  BeginTurns();
  for (size_t busy = 1; busy <= 3; ++busy) Send(busy, 200);
  Pass(100);
  EXPECT_EQ(last_sender(), "2");
  connections_[2].Leave();
  Pass(1);
  EXPECT_EQ(last_sender(), "3");
}

TEST_F(RespTurnsTest, TurnsGrowOnASlowDiskAndShrinkWhenTheirWorkTakesTheTime) {
  BeginTurns();
  Send(1, 6000);
  for (int round = 0; round < 26; ++round) {
    Pass(10);
    Answer();
  }
  EXPECT_GT(in_flight(), 6 * kTurn);
  for (int round = 0; round < 12; ++round) {
    Pass(10 * in_flight() / kTurn);
    Answer();
  }
  EXPECT_GE(in_flight(), kTurn);
  EXPECT_LE(in_flight(), 2 * kTurn);
}

}  // namespace
}  // namespace eddy::server
