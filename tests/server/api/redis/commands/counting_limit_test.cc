#include "server/api/redis/commands/counting_limit.h"

#include <cstdint>
#include <iterator>
#include <map>
#include <string>

#include <gtest/gtest.h>

#include "model/types/reply.h"
#include "node/features/log/listings.h"
#include "ring/token.h"
#include "server/api/redis/resp_clients.h"
#include "tests/server/api/redis/resp_fakes.h"

namespace eddy::server {
namespace {

TEST(CountingLimit, ADatabaseWithTooManyNamesIsCountedWithoutThem) {
  FakeFront front(1);
  RespClients clients;
  FakeConnection connection(&front, {.clients = &clients});
  const auto ask = [&](const std::string& line) {
    connection.Receive(line + "\r\n");
    connection.Turn();
    while (front.Step()) connection.Turn();
    return connection.TakeSent();
  };
  for (const char* command : {"SELECT 1", "SET a 1", "SET b 1", "SET c 1"}) ask(command);
  clients.logged_databases.set(1);
  for (const size_t names_max : {3U, 2U}) {
    clients.counting_limit.names_max = names_max;
    front.AnswerNext({.result = node::ListingReply{.listing = 1}.Encode()});
    EXPECT_EQ(ask("DBSIZE"), ":3\r\n");
    EXPECT_EQ(clients.counting_limit.exceeded, 3 - names_max);
  }
}

TEST(CountingLimit, AnOverloadedLeaderGivesNoEstimate) {
  FakeFront front(1);
  RespClients clients;
  FakeConnection connection(&front, {.clients = &clients});
  const auto ask = [&](const std::string& line) {
    connection.Receive(line + "\r\n");
    connection.Turn();
    while (front.Step()) connection.Turn();
    return connection.TakeSent();
  };
  for (const char* command : {"SELECT 1", "SET a 1"}) ask(command);
  clients.logged_databases.set(1);
  // Only a serial listing minds this limit.
  clients.counting_limit.names_max = 0;
  for (const Reason reason : {Reason::kCounting, Reason::kNone}) {
    front.AnswerNext({.result = node::ListingReply{.listing = 1}.Encode()});
    front.AnswerNext({.error = Error{Code::kBusy, "try again later", reason}});
    EXPECT_EQ(ask("DBSIZE"), ":1\r\n");
    EXPECT_EQ(clients.counting_limit.exceeded, reason == Reason::kNone ? 1U : 0U);
  }
}

TEST(CountingLimit, WithoutCountsTheSizeIsExtrapolatedFromTheFirstKeys) {
  constexpr int kKeys = 40'000;
  std::map<uint64_t, std::string> by_token;
  for (int i = 0; i < kKeys; ++i) {
    const std::string key = std::to_string(i);
    by_token[ring::TokenOf("redis:1", key).value] = key;
  }
  // The walk gets only the first half, so it cannot have counted the keys.
  by_token.erase(std::next(by_token.begin(), kKeys / 2), by_token.end());
  wire::ClientReply page;
  types::ReplyWriter writer(&page.result);
  writer.Array(1 + 2 * by_token.size());
  writer.Integer(0);
  for (const auto& [token, key] : by_token) {
    writer.Bulk(key);
    writer.Status("string");
  }

  FakeFront front(1);
  RespClients clients;
  FakeConnection connection(&front, {.clients = &clients});
  front.AnswerNext({.error = Error{Code::kBusy, "the replicas are still counting"}});
  front.AnswerNext(page);
  connection.Receive("SELECT 1\r\nDBSIZE\r\n");
  connection.Turn();
  while (front.Step()) connection.Turn();
  const std::string replies = connection.TakeSent();
  ASSERT_TRUE(replies.starts_with("+OK\r\n:")) << replies;
  EXPECT_NEAR(std::stod(replies.substr(replies.find(':') + 1)), kKeys, 0.03 * kKeys);
}

}  // namespace
}  // namespace eddy::server
