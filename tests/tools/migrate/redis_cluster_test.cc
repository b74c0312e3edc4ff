#include "tools/migrate/redis_cluster.h"

#include <gtest/gtest.h>

namespace eddy::tools {
namespace {

client::Address AskedRedis() { return {.host = "seed", .port = 7000}; }

constexpr std::string_view kRedisNodesReply =
    "aaa :7000@17000 myself,master - 0 0 3 connected 0-99 200 [7->-bbb] [16383-<-bbb]\n"
    "bbb ::1:7001@17001,b.example,shard-id=1 master - 0 17 2 connected 100-199 16383\n"
    "ccc 10.0.0.3:7002@17002 slave bbb 0 17 2 connected\n";

TEST(RedisClusterReply, ListsTheSlotsOfEachNode) {
  const auto nodes = ParseRedisNodes(kRedisNodesReply, AskedRedis(), false).value();
  ASSERT_EQ(nodes.size(), 3U);
  EXPECT_TRUE(nodes[0].is_self);
  EXPECT_EQ(nodes[0].address, AskedRedis());
  EXPECT_EQ(nodes[0].epoch, "3");
  EXPECT_EQ(nodes[0].owned.count(), 101U);
  EXPECT_EQ(nodes[0].migrating.at(7), "bbb");
  EXPECT_TRUE(nodes[0].importing[16383]);
  EXPECT_EQ(nodes[1].address, (client::Address{"::1", 7001}));
  EXPECT_TRUE(nodes[1].owned[100] && nodes[1].owned[199] && nodes[1].owned[16383]);
  EXPECT_TRUE((nodes[0].owned & nodes[1].owned).none());
  EXPECT_TRUE(nodes[2].owned.none());
  EXPECT_EQ(ParseRedisNodes(kRedisNodesReply, AskedRedis(), true)->at(1).address.host, "b.example");
}

TEST(RedisClusterReply, ThatIsMalformedIsAnError) {
  for (const std::string slots : {"16384", "9-3", "x", "[->-bbb]", "-1"}) {
    const std::string line = "aaa :7000@17000 myself,master - 0 0 3 connected " + slots;
    EXPECT_FALSE(ParseRedisNodes(line, AskedRedis(), false)) << slots;
  }
  EXPECT_FALSE(ParseRedisNodes("", AskedRedis(), false));
}

TEST(RedisClusterReply, RedirectsToAnotherNode) {
  const auto moved = ParseRedisRedirect("MOVED 3999 10.0.0.2:6379", AskedRedis()).value();
  EXPECT_EQ(moved.address, (client::Address{"10.0.0.2", 6379}));
  EXPECT_FALSE(moved.needs_asking);
  const auto ask = ParseRedisRedirect("ASK 3999 :7001", AskedRedis()).value();
  EXPECT_EQ(ask.address, (client::Address{"seed", 7001}));
  EXPECT_TRUE(ask.needs_asking);
  EXPECT_FALSE(ParseRedisRedirect("CLUSTERDOWN The cluster is down", AskedRedis()));
}

}  // namespace
}  // namespace eddy::tools
