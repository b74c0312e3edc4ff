// Commands and options that Redis 7.0 lacks, so tests against Debian's server cannot cover them.
// The expected replies are those of Redis 8.8.
#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "model/types/command.h"
#include "model/types/reply.h"
#include "server/api/redis/events/field_timers.h"
#include "server/api/redis/resp_clients.h"
#include "tests/server/api/redis/resp_fakes.h"

namespace eddy::server {
namespace {

class RespRecentCommandsTest : public testing::Test {
 protected:
  RespRecentCommandsTest() { clients_.eventual_databases = {0}; }

  // The reply, with spaces between its lines.
  std::string Ask(const std::string& line) {
    connection_.Receive(line + "\r\n");
    connection_.Turn();
    while (front_.Step()) connection_.Turn();
    std::string reply = connection_.TakeSent();
    std::erase(reply, '\r');
    std::ranges::replace(reply, '\n', ' ');
    return reply.substr(0, reply.size() - 1);
  }

  FakeFront front_{1};
  RespClients clients_;
  FakeConnection connection_{&front_, {.clients = &clients_}};
};

TEST_F(RespRecentCommandsTest, HashFieldsExpire) {
  EXPECT_EQ(Ask("HSETEX h PXAT 4000000000100 FIELDS 2 a 1 b 2"), ":1");
  EXPECT_EQ(Ask("HSETEX h FNX FIELDS 2 a 5 z 5"), ":0");
  EXPECT_EQ(Ask("HSETEX h FXX KEEPTTL FIELDS 1 a 3"), ":1");
  EXPECT_EQ(Ask("HSETEX h FIELDS 1 b 4"), ":1");
  EXPECT_EQ(Ask("HEXPIRETIME h FIELDS 3 a b z"), "*3 :4000000001 :-1 :-2");
  EXPECT_EQ(Ask("HSETEX h FIELDS 2 a 1"), "-ERR wrong number of arguments");
  EXPECT_EQ(Ask("HSETEX h EX -1 FIELDS 1 a 1"), "-ERR invalid expire time, must be >= 0");
  EXPECT_EQ(Ask("HGETEX h PERSIST FIELDS 2 a z"), "*2 $1 3 $-1");
  EXPECT_EQ(Ask("HTTL h FIELDS 1 a"), "*1 :-1");
  EXPECT_EQ(Ask("HGETEX h PXAT 1 FIELDS 2 a a"), "*2 $1 3 $-1");
  EXPECT_EQ(Ask("HGETDEL h FIELDS 1 b"), "*1 $1 4");
  EXPECT_EQ(Ask("EXISTS h"), ":0");
}

TEST_F(RespRecentCommandsTest, OnlyFieldsThatReachTheirExpiryAreReportedAndByOneNode) {
  for (const bool first_crashes : {false, true}) {
    std::string expired;
    const auto publish = [&](FieldTimers::Key key) { expired += key.name; };
    // Without memory, so that every timer passes through the file.
    FieldTimers first(&front_, {testing::TempDir(), 0}, publish);
    FieldTimers second(&front_, {testing::TempDir(), 0}, publish);
    const std::vector<std::string_view> fields = {"f"};
    for (const char* key : {"kept", "deleted", "renewed"}) {
      Ask(std::string("HSETEX ") + key + " EX 1 FIELDS 1 f v");
      first.Add(FieldExpiries::TimerOf({"redis", key}, fields,
                                       front_.now().wall + std::chrono::seconds(1)));
    }
    Ask("HDEL deleted f");
    Ask("HEXPIRE renewed 60 FIELDS 1 f");
    for (int tick = 0; tick < 120; ++tick) {
      second.Receive(first.TakeNotice());
      front_.Advance(std::chrono::milliseconds(50));
      if (!first_crashes) first.Tick(front_.now().wall);
      second.Tick(front_.now().wall);
      while (front_.Step()) connection_.Turn();
    }
    EXPECT_EQ(expired, "kept") << first_crashes;
  }
}

TEST_F(RespRecentCommandsTest, HSetExTakesValkeysConditionsOnTheKey) {
  EXPECT_EQ(Ask("HSETEX h XX FIELDS 1 a 1"), ":0");
  EXPECT_EQ(Ask("HSETEX h NX FIELDS 1 a 1"), ":1");
  EXPECT_EQ(Ask("HSETEX h NX FIELDS 1 b 1"), ":0");
  EXPECT_EQ(Ask("HSETEX h XX FNX FIELDS 1 b 1"), ":1");
}

TEST_F(RespRecentCommandsTest, MSetExSetsAllOrNone) {
  Ask("SELECT 1");  // all its keys share a hash slot
  EXPECT_EQ(Ask("MSETEX 2 x 1 y 2 EXAT 4000000000"), ":1");
  EXPECT_EQ(Ask("MSETEX 2 x 3 z 3 NX"), ":0");
  EXPECT_EQ(Ask("MSETEX 2 x 3 z 3 XX"), ":0");
  EXPECT_EQ(Ask("MSETEX 1 x 3 NX"), ":0");
  EXPECT_EQ(Ask("MSETEX 1 y 4 XX KEEPTTL"), ":1");
  EXPECT_EQ(Ask("EXPIRETIME y"), ":4000000000");
  EXPECT_EQ(Ask("MGET x y z"), "*3 $1 1 $1 4 $-1");
  EXPECT_EQ(Ask("MSETEX 2 x 1"), "-ERR wrong number of key-value pairs");
  EXPECT_EQ(Ask("COMMAND GETKEYS MSETEX 2 x 1 y 2 NX"), "*2 $1 x $1 y");
}

TEST_F(RespRecentCommandsTest, BitsAreCombinedAndCounted) {
  Ask("SELECT 1");  // all its keys share a hash slot
  EXPECT_EQ(Ask("MSET a ux b F c lmn"), "+OK");
  EXPECT_EQ(Ask("BITOP DIFF d a b c"), ":3");
  EXPECT_EQ(Ask("BITFIELD_RO d GET u24 0"), "*1 :1118208");
  EXPECT_EQ(Ask("BITOP DIFF1 d a b c"), ":3");
  EXPECT_EQ(Ask("BITFIELD_RO d GET u24 0"), "*1 :656750");
  EXPECT_EQ(Ask("BITOP ANDOR d a b c"), ":3");
  EXPECT_EQ(Ask("BITFIELD_RO d GET u24 0"), "*1 :6580224");
  EXPECT_EQ(Ask("BITOP ONE d a b c"), ":3");
  EXPECT_EQ(Ask("BITFIELD_RO d GET u24 0"), "*1 :1774958");
  EXPECT_EQ(Ask("BITOP AND d a b c"), ":3");
  EXPECT_EQ(Ask("BITFIELD_RO d GET u24 0"), "*1 :4456448");
  EXPECT_EQ(Ask("BITCOUNT b -2 -2"), ":3");
  EXPECT_EQ(Ask("BITCOUNT b -2 -3"), ":0");
  EXPECT_EQ(Ask("BITPOS b 1 -2 -3"), ":1");
}

TEST_F(RespRecentCommandsTest, StreamDeletionsRegardGroups) {
  EXPECT_EQ(Ask("XADD s 1 f v"), "$3 1-0");
  EXPECT_EQ(Ask("XADD s 2 f v"), "$3 2-0");
  EXPECT_EQ(Ask("XADD s 3 f v"), "$3 3-0");
  EXPECT_EQ(Ask("XADD s 4 f v"), "$3 4-0");
  EXPECT_EQ(Ask("XADD s 5 f v"), "$3 5-0");
  EXPECT_EQ(Ask("XREAD STREAMS s +"), "*1 *2 $1 s *1 *2 $3 5-0 *2 $1 f $1 v");
  EXPECT_EQ(Ask("XGROUP CREATE s g 0"), "+OK");
  EXPECT_EQ(Ask("XREADGROUP GROUP g c COUNT 1 CLAIM 9000 STREAMS s >"),
            "*1 *2 $1 s *1 *4 $3 1-0 *2 $1 f $1 v :0 :0");
  EXPECT_EQ(Ask("XCLAIM s g c 0 2 3 FORCE JUSTID LASTID 4"), "*2 $3 2-0 $3 3-0");
  EXPECT_EQ(Ask("XDELEX s ACKED IDS 2 1 5"), "*2 :2 :2");
  EXPECT_EQ(Ask("XACKDEL s g ACKED IDS 2 2 4"), "*2 :1 :-1");
  EXPECT_EQ(Ask("XTRIM s MAXLEN 0 ACKED"), ":1");
  EXPECT_EQ(Ask("XDELEX s DELREF IDS 2 3 9"), "*2 :1 :-1");
  EXPECT_EQ(Ask("XTRIM s MAXLEN 1 DELREF"), ":1");
  EXPECT_EQ(Ask("XPENDING s g"), "*4 :0 $-1 $-1 *-1");
  EXPECT_EQ(Ask("XLEN s"), ":1");
}

TEST_F(RespRecentCommandsTest, ALimitedIntersectionIsExactWhereverItsMembersAre) {
  for (int i = 0; i < 200; ++i) {
    Ask("SADD low " + std::to_string(i));
    Ask("ZADD high 5 " + std::to_string(i + 197));
  }
  EXPECT_EQ(Ask("SINTERCARD 1 low LIMIT 9"), ":9");
  EXPECT_EQ(Ask("SINTERCARD 2 low none LIMIT 9"), ":0");
  for (const char* const command : {"ZINTERCARD 2 low high", "ZINTERCARD 2 high low"}) {
    EXPECT_EQ(Ask(std::string(command) + " LIMIT 2"), ":2");
    EXPECT_EQ(Ask(std::string(command) + " LIMIT 4"), ":3");
  }
  EXPECT_TRUE(Ask("SINTERCARD 2 low high LIMIT 1").starts_with("-WRONGTYPE"));
}

TEST_F(RespRecentCommandsTest, IntersectionsAndDifferencesReadOnlyTheSmallSet) {
  Ask("SADD few 7 x");
  for (int i = 0; i < 40; ++i) {
    Ask("SADD many " + std::to_string(i));
    Ask("ZADD ranked 3 " + std::to_string(i));
  }
  EXPECT_EQ(Ask("SINTER many few"), "*1 $1 7");
  EXPECT_EQ(Ask("SDIFF few many"), "*1 $1 x");
  EXPECT_EQ(Ask("ZINTER 3 ranked many few WEIGHTS 100 20 1 WITHSCORES"), "*2 $1 7 $3 321");
  for (const wire::ClientRequest& request : front_.requests()) {
    const auto* const get = std::get_if<wire::GetAction>(&request.action);
    EXPECT_TRUE(get == nullptr || !get->words.contains("EDDY.DUMP") || request.key == "few");
  }
  EXPECT_TRUE(Ask("SINTER few ranked").starts_with("-WRONGTYPE"));
}

TEST_F(RespRecentCommandsTest, ClientKillMaxAgeSparesYoungerConnections) {
  FakeConnection older(&front_, {.clients = &clients_});
  front_.Advance(std::chrono::seconds(10));
  FakeConnection younger(&front_, {.clients = &clients_});
  EXPECT_TRUE(Ask("CLIENT KILL MAXAGE 0").starts_with("-ERR"));
  EXPECT_EQ(Ask("CLIENT KILL MAXAGE 11"), ":0");
  EXPECT_EQ(Ask("CLIENT KILL MAXAGE 10"), ":1");
  older.Turn();
  younger.Turn();
  EXPECT_TRUE(older.closed());
  EXPECT_FALSE(younger.closed());
}

TEST_F(RespRecentCommandsTest, InfoKeepsTheLastCountWhileReplicasAreBusy) {
  front_.holds = true;
  const auto info_after = [&](const wire::ClientReply& count) {
    front_.Advance(std::chrono::minutes(1));
    Ask("INFO keyspace");
    EXPECT_FALSE(front_.held.empty());
    for (Front::Done& done : std::exchange(front_.held, {})) done(wire::ClientReply(count));
    connection_.Turn();
    return connection_.TakeSent();
  };
  wire::ClientReply counted;
  types::ReplyWriter writer(&counted.result);
  writer.Array(5);
  // One partition, with its cursor, keys, expiries and bytes.
  for (const int figure : {1, 0, 900, 0, 9000}) writer.Integer(figure);
  const std::string before = info_after(counted);
  EXPECT_TRUE(before.contains("db1:keys=")) << before;
  EXPECT_EQ(info_after({.error = Error{Code::kBusy, "counting"}}), before);
}

}  // namespace
}  // namespace eddy::server
