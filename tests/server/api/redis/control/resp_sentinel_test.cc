// What Sentinel clients and health checks are told, and when clients must find the master anew.
#include <chrono>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/api/redis/resp_clients.h"
#include "tests/server/api/redis/resp_fakes.h"

namespace eddy::server {
namespace {

using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

class RespSentinelTest : public testing::Test {
 protected:
  RespSentinelTest() { front_.standalone_port = 6379; }

  RespOptions OptionsAt(RespPort port) {
    RespOptions options;
    options.port = port;
    options.clients = &clients_;
    return options;
  }
  std::string Send(FakeConnection* connection, const std::string& line) {
    if (!line.empty()) connection->Receive(line + "\r\n");
    connection->Turn();
    while (front_.Step()) connection->Turn();
    return connection->TakeSent();
  }
  std::string Ask(const std::string& line) { return Send(&client_, line); }
  void Pass(std::chrono::seconds time) {
    for (auto left = time / RespSentinel::kCheckEvery; left > 0; --left) {
      front_.Advance(std::chrono::ceil<std::chrono::milliseconds>(RespSentinel::kCheckEvery));
      clients_.Tick(&front_);
    }
  }

  FakeFront front_{1};  // is n1
  RespClients clients_;
  FakeConnection client_{&front_, OptionsAt(RespPort::kStandalone)};
  FakeConnection listener_{&front_, OptionsAt(RespPort::kStandalone)};
  FakeConnection cluster_{&front_, OptionsAt(RespPort::kCluster)};
};

TEST_F(RespSentinelTest, ANameOutsideTheConfiguredOnesIsRefused) {
  clients_.sentinel().names.Configure({"mymaster"});
  EXPECT_THAT(Ask("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"), HasSubstr("127.0.0.1"));
  EXPECT_EQ(Ask("SENTINEL GET-MASTER-ADDR-BY-NAME other"), "*-1\r\n");
  for (const std::string command : {"MASTER", "REPLICAS", "SLAVES", "SENTINELS", "CKQUORUM"}) {
    EXPECT_EQ(Ask("SENTINEL " + command + " other"), "-ERR No such master with that name\r\n");
  }
}

TEST_F(RespSentinelTest, ANodeWithoutAQuorumFailsEveryCheck) {
  front_.has_quorum = false;
  EXPECT_THAT(Ask("PING"), StartsWith("-CLUSTERDOWN"));
  EXPECT_THAT(Ask("ROLE"), StartsWith("*5\r\n$5\r\nslave"));
  EXPECT_THAT(Ask("INFO replication"), HasSubstr("role:slave\r\nmaster_link_status:down"));
  EXPECT_THAT(Ask("HELLO 2"), HasSubstr("replica"));
  EXPECT_EQ(Ask("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"), "*-1\r\n");
  EXPECT_EQ(Ask("SENTINEL MASTERS"), "*0\r\n");
  EXPECT_THAT(Ask("SENTINEL CKQUORUM mymaster"), StartsWith("-NOQUORUM"));
  EXPECT_THAT(Send(&cluster_, "CLUSTER SLOTS"), StartsWith("-CLUSTERDOWN"));
  EXPECT_THAT(Send(&cluster_, "CLUSTER SHARDS"), StartsWith("-CLUSTERDOWN"));
  EXPECT_THAT(Send(&cluster_, "CLUSTER INFO"), HasSubstr("cluster_state:fail"));
  EXPECT_THAT(Send(&cluster_, "CLUSTER NODES"), HasSubstr("myself,master - 0 0 1 connected\n"));
}

TEST_F(RespSentinelTest, ANodeThatLosesItsPeersOneByOneAnnouncesNothing) {
  front_.leader_order = {1, 0, 2};
  Send(&listener_, "SUBSCRIBE +switch-master");
  front_.set_reachable(1, false);
  front_.is_quorum_certain = false;
  Pass(std::chrono::seconds(1));
  EXPECT_EQ(Send(&listener_, ""), "");
  front_.is_quorum_certain = true;
  Pass(std::chrono::seconds(1));
  EXPECT_THAT(Send(&listener_, ""), HasSubstr("mymaster 127.0.0.2 6379 127.0.0.1 6379"));
}

TEST_F(RespSentinelTest, OnlyNodesPublishOnReservedChannels) {
  Send(&listener_, "PSUBSCRIBE *");
  for (const std::string command :
       {"PUBLISH +switch-master x", "PUBLISH -sdown x", "SPUBLISH __eddy__:script-load x",
        "EVAL \"return redis.call('PUBLISH', '+switch-master', 'x')\" 0"}) {
    EXPECT_THAT(Send(&cluster_, command), StartsWith("-ERR this channel is reserved")) << command;
  }
  clients_.Deliver({.channel = "+switch-master", .message = "from a client of an older node"});
  EXPECT_EQ(Send(&listener_, ""), "");
  EXPECT_EQ(Ask("PUBLISH +4917 x"), ":1\r\n");
}

TEST_F(RespSentinelTest, AFormerMasterDisconnectsOnlyTheClientsThatCameWhileItWasNamed) {
  front_.leader_order = {1, 0, 2};
  front_.set_reachable(1, false);
  Pass(std::chrono::seconds(5));
  clients_.sentinel().NoteReferral(front_.now().monotonic);
  FakeConnection referred(&front_, OptionsAt(RespPort::kStandalone));
  FakeConnection sentinel(&front_, OptionsAt(RespPort::kStandalone));
  Send(&sentinel, "SUBSCRIBE +switch-master");
  Pass(std::chrono::seconds(5));
  front_.set_reachable(1, true);
  for (int i = 0; i < 5; ++i) {
    clients_.sentinel().NoteReferral(front_.now().monotonic);
    Pass(std::chrono::seconds(1));
  }
  EXPECT_FALSE(referred.closed()) << "another Sentinel still names it";
  referred.Receive("INCR a\r\n");
  referred.Turn();
  Pass(std::chrono::seconds(5));
  EXPECT_EQ(Send(&referred, ""), ":1\r\n");
  EXPECT_TRUE(referred.closed());
  EXPECT_FALSE(sentinel.closed());
  EXPECT_FALSE(client_.closed());
}

// The handshakes of StackExchange.Redis.
TEST_F(RespSentinelTest, TheModeIsSentinelOnlyForAClientThatAsksNothingElse) {
  EXPECT_THAT(Ask("SENTINEL MASTERS\r\nINFO server"), HasSubstr("redis_mode:sentinel"));
  EXPECT_THAT(Send(&listener_, "CONFIG GET databases\r\nSENTINEL MASTERS\r\nINFO server"),
              HasSubstr("redis_mode:standalone"));
}

TEST_F(RespSentinelTest, TheSentinelPortHasNoKeysAndNoMessagesOfApplications) {
  FakeConnection sentinel(&front_, OptionsAt(RespPort::kSentinel));
  EXPECT_THAT(Send(&sentinel, "GET a"), StartsWith("-ERR unknown command"));
  EXPECT_EQ(Send(&sentinel, "ROLE"), "*2\r\n$8\r\nsentinel\r\n*1\r\n$8\r\nmymaster\r\n");
  EXPECT_THAT(Send(&sentinel, "INFO"),
              testing::AllOf(HasSubstr("redis_mode:sentinel"), Not(HasSubstr("role:"))));
  front_.leader_order = {1, 2, 0};
  Send(&sentinel, "PSUBSCRIBE *");
  EXPECT_EQ(Ask("PUBLISH news x"), ":0\r\n");
  front_.set_reachable(1, false);
  Pass(std::chrono::seconds(1));
  EXPECT_THAT(Send(&sentinel, ""), HasSubstr("mymaster 127.0.0.2 6379 127.0.0.3 6379"));
}

}  // namespace
}  // namespace eddy::server
