// How a connection sends its reads as runs, and what it does with those that come back unread.
#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/bytes.h"
#include "model/types/reply.h"
#include "node/features/commands/reads/read_run.h"
#include "tests/server/api/redis/resp_fakes.h"

namespace eddy::server {
namespace {

class RespReadRunTest : public testing::Test {
 protected:
  RespReadRunTest() {
    clients_.sends_read_runs = true;
    front_.holds = true;
  }

  // Both return the replies that have left since the last call.
  std::string Send(const std::string& bytes) {
    connection_.Receive(bytes);
    connection_.Turn();
    return connection_.TakeSent();
  }
  std::string Answer(size_t request, wire::ClientReply reply) {
    auto done = std::move(front_.held.at(request));
    done(std::move(reply));
    return Send("");
  }
  // A negative number stands for a key that was not read.
  static wire::ClientReply Numbers(std::initializer_list<int> numbers) {
    wire::ClientReply reply;
    for (const int number : numbers) {
      std::string result;
      if (number >= 0) types::ReplyWriter(&result).Integer(number);
      AppendBytes(&reply.result, result);
    }
    return reply;
  }
  // The keys of each request, such as "[ab] c" for a run and a single read.
  std::string Requests() const {
    std::string text;
    for (const wire::ClientRequest& request : front_.requests()) {
      if (!text.empty()) text += ' ';
      if (!node::IsReadRun(request)) {
        text += request.key;
        continue;
      }
      text += '[';
      for (const node::KeyOfReadRun& each : node::KeysOfReadRun(request)) text += each.key;
      text += ']';
    }
    return text;
  }
  RespOptions WithClients() {
    RespOptions options;
    options.clients = &clients_;
    return options;
  }

  FakeFront front_{1};
  RespClients clients_;
  FakeConnection connection_{&front_, WithClients()};
};

TEST_F(RespReadRunTest, WithALogAllBehindAnUnreadKeyAreReadAgain) {
  clients_.logged_databases.set();
  Send("LLEN a\r\nGET b\r\nGET c\r\n");
  Send("GET d\r\nGET e\r\n");
  EXPECT_EQ(Answer(0, Numbers({1})), ":1\r\n");
  EXPECT_EQ(Answer(1, Numbers({4, 5})), "");
  EXPECT_EQ(Requests(), "[abc] [de] b c d e");
}

TEST_F(RespReadRunTest, ARunThatOvertakesAReadIsRepeated) {
  clients_.logged_databases.set();
  Send("GET a\r\n");
  Send("LLEN b\r\nLLEN c\r\n");
  EXPECT_EQ(Answer(1, Numbers({2, 3})), "");
  EXPECT_EQ(Answer(0, {}), "$-1\r\n");
  EXPECT_EQ(Requests(), "a [bc] b c");
}

TEST_F(RespReadRunTest, AWriteWaitsForTheRunAndFailsWithIt) {
  clients_.logged_databases.set();
  Send("GET a\r\nMGET b c\r\n");
  Send("SET d 1\r\n");
  EXPECT_THAT(Answer(0, {.error = Error{Code::kTimeout, "late"}}),
              testing::MatchesRegex("-TIMEOUT late\r\n(-TRYAGAIN[^\r]*\r\n){2}"));
  EXPECT_EQ(Requests(), "[abc]");
}

TEST_F(RespReadRunTest, AnUnreadMGetStaysAtomic) {
  clients_.logged_databases.set();
  Send("MGET a b a\r\n");
  Answer(0, {});
  EXPECT_EQ(Requests(), "[aba] a");
  EXPECT_TRUE(front_.requests().back().IsWrite());  // a program
}

TEST_F(RespReadRunTest, WithoutALogOnlyTheUnreadKeyIsReadAgainAndItsWriteWaits) {
  Send("LLEN a\r\nGET b\r\nLLEN c\r\nSET b 1\r\n");
  EXPECT_EQ(Answer(0, Numbers({1, -1, 3})), ":1\r\n");
  EXPECT_EQ(Requests(), "[abc] b");
  EXPECT_EQ(Answer(1, {}), "$-1\r\n:3\r\n");
  EXPECT_EQ(Requests(), "[abc] b b");
}

TEST_F(RespReadRunTest, ARunStaysInOneDatabase) {
  Send("MGET a b\r\nSELECT 1\r\nGET c\r\nGET d\r\n");
  EXPECT_EQ(Requests(), "[ab] [cd]");
}

TEST_F(RespReadRunTest, AConnectionWithColdKeysRarelyTriesARun) {
  size_t answered = 0;
  for (const bool has_log : {false, true}) {
    clients_.logged_databases[0] = has_log;
    size_t runs = 0;
    for (int pipeline = 0; pipeline < 500; ++pipeline) {
      Send("GET a\r\nGET b\r\n");
      for (; answered < front_.held.size(); Answer(answered++, {})) {
        runs += node::IsReadRun(front_.requests()[answered]) ? 1U : 0U;
      }
    }
    EXPECT_EQ(runs, 7U);
  }
}

}  // namespace
}  // namespace eddy::server
