// Pipelined scripts in a database with a replicated log, from the connection's side.
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include <gtest/gtest.h>

#include "base/words.h"
#include "server/resp/programs/resp_program.h"
#include "tests/server/resp/resp_fakes.h"

namespace eddy::server {
namespace {

class ScriptBatchTest : public testing::Test {
 protected:
  ScriptBatchTest() {
    clients_.logged_databases.set(1);
    Send("SELECT 1\r\n");
    front_.holds = true;
  }

  // Returns the replies that have left since the last call.
  std::string Send(const std::string& bytes) {
    connection_.Receive(bytes);
    connection_.Turn();
    return connection_.TakeSent();
  }
  void SendScripts(int count) {
    for (int i = 0; i < count; ++i) Send("EVAL return 1 a\r\n");
  }
  std::string Answer(size_t request, wire::ClientReply reply) {
    auto done = std::move(front_.held.at(request));
    done(std::move(reply));
    return Send("");
  }
  std::string Answer(size_t request, std::string_view result) {
    return Answer(request, {.result = std::string(result)});
  }
  RespProgram ProgramIn(size_t request) const {
    const auto& edit = std::get<wire::EditAction>(front_.requests().at(request).action);
    return RespProgram::Unpack(UnpackWords(edit.words).value()[1]).value();
  }

  FakeFront front_{1};
  RespClients clients_;
  FakeConnection connection_{&front_, {.clients = &clients_}};
};

TEST_F(ScriptBatchTest, AScriptLeavesBeforeTheLastOnesReplyAndNamesIt) {
  SendScripts(2);
  Send("GET a\r\n");
  ASSERT_EQ(front_.held.size(), 2U);
  EXPECT_EQ(ProgramIn(0).after, 0U);
  EXPECT_EQ(ProgramIn(1).after, ProgramIn(0).id);
  EXPECT_EQ(Answer(1, ":2\r\n"), "");
  EXPECT_EQ(front_.held.size(), 2U) << "the GET waits for both";
  EXPECT_EQ(Answer(0, ":1\r\n"), ":1\r\n:2\r\n");
  EXPECT_EQ(front_.held.size(), 3U);
}

TEST_F(ScriptBatchTest, BeyondFourInFlightScriptsGatherInOneProgram) {
  SendScripts(7);
  ASSERT_EQ(front_.held.size(), 4U);
  Answer(0, ":1\r\n");
  ASSERT_EQ(front_.held.size(), 5U);
  EXPECT_EQ(ProgramIn(4).commands.size(), 3U);
  EXPECT_EQ(ProgramIn(4).after, ProgramIn(3).id);
}

TEST_F(ScriptBatchTest, AScriptThatCameTooEarlyIsSentAgainWhenTheEarlierOnesHaveEnded) {
  SendScripts(2);
  Answer(1, kRespTooEarly);
  Answer(0, kRespOneByOne);
  SendScripts(1);
  ASSERT_EQ(front_.held.size(), 3U) << "only the first is sent again, and the third stays";
  EXPECT_EQ(Answer(2, ":1\r\n"), ":1\r\n");
  ASSERT_EQ(front_.held.size(), 5U);
  EXPECT_EQ(ProgramIn(3).after, 0U);
  EXPECT_EQ(ProgramIn(4).after, ProgramIn(3).id);
  EXPECT_EQ(Answer(3, ":2\r\n"), ":2\r\n");
}

TEST_F(ScriptBatchTest, NothingIsSentAgainForAClientThatIsGone) {
  SendScripts(2);
  Answer(1, kRespTooEarly);
  connection_.Leave();
  front_.held.at(0)({.result = ":1\r\n"});
  EXPECT_EQ(front_.held.size(), 2U);
}

}  // namespace
}  // namespace eddy::server
