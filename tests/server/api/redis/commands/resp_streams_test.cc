// XREADGROUP on several streams, of which one fails after another has given entries.
#include <string>
#include <utility>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "model/types/reply.h"
#include "server/api/redis/resp_clients.h"
#include "tests/server/api/redis/resp_fakes.h"

namespace eddy::server {
namespace {

class RespStreamsTest : public testing::Test {
 protected:
  // Each command comes on a new connection, as it may from a pool. The stream "broken" answers
  // changes with `failure`, and the other one always has an entry.
  std::string Read(const std::string& options, Code failure) {
    FakeConnection connection(&front_, {.clients = &clients_});
    front_.holds = true;
    connection.Receive("XREADGROUP GROUP g c NOACK " + options + " STREAMS busy broken > >\r\n");
    for (connection.Turn(); answered_ < front_.held.size(); connection.Turn()) {
      const wire::ClientRequest& request = front_.requests()[answered_];
      wire::ClientReply reply;
      if (request.IsWrite() && request.key == "broken") {
        reply.error = Error{failure, "broken"};
      } else if (request.IsWrite()) {
        ++taken_;
        reply.result = options.empty() ? EntryOfStream() : "*1\r\n$5\r\nentry\r\n";
      }
      auto done = std::move(front_.held[answered_++]);
      done(std::move(reply));
    }
    return connection.TakeSent();
  }
  static std::string EntryOfStream() {
    std::string result;
    types::ReplyWriter(&result).Bulk("entry");
    return result;
  }

  FakeFront front_{1};
  RespClients clients_;
  size_t answered_ = 0;
  int taken_ = 0;
};

TEST_F(RespStreamsTest, EntriesAreDeliveredAndTheNextCallReportsTheFailure) {
  for (const std::string options : {"", "BLOCK 0"}) {
    for (const Code failure : {Code::kUnknownOutcome, Code::kBusy}) {
      taken_ = 0;
      EXPECT_THAT(Read(options, failure), testing::HasSubstr("entry")) << options;
      EXPECT_THAT(Read(options, failure),
                  testing::StartsWith(failure == Code::kBusy ? "-TRYAGAIN" : "-EDDYUNKNOWN"))
          << options;
      EXPECT_EQ(taken_, 1) << options;
    }
  }
}

TEST_F(RespStreamsTest, TheLagCountsOnlyEntriesThatCanStillBeRead) {
  FakeConnection connection(&front_, {.clients = &clients_});
  const auto lag_after = [&](const std::string& command) {
    connection.Receive(command + "\r\nXINFO GROUPS s\r\n");
    for (connection.Turn(); front_.Step();) connection.Turn();
    const std::string sent = connection.TakeSent();
    return sent.substr(sent.rfind("lag\r\n") + 5);
  };
  const std::string read = "XREADGROUP GROUP g c COUNT 1 STREAMS s >";
  EXPECT_EQ(lag_after("XGROUP CREATE s g 0 MKSTREAM"), ":0\r\n");
  for (int id = 1; id <= 9; ++id) lag_after("XADD s " + std::to_string(id) + " f v");
  EXPECT_EQ(lag_after(read), ":8\r\n");
  EXPECT_EQ(lag_after("XTRIM s MAXLEN 4"), ":4\r\n");
  EXPECT_EQ(lag_after(read), ":3\r\n");
  EXPECT_EQ(lag_after("XDEL s 7"), "$-1\r\n");
  lag_after(read);
  EXPECT_EQ(lag_after(read), ":0\r\n");
}

}  // namespace
}  // namespace eddy::server
