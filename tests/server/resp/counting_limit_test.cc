#include "server/resp/commands/counting_limit.h"

#include <string>

#include <gtest/gtest.h>

#include "node/log/listings.h"
#include "server/resp/resp_clients.h"
#include "tests/server/resp/resp_fakes.h"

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

}  // namespace
}  // namespace eddy::server
