// The order of replies to a command's steps, and how long the steps live.
#include "server/api/redis/programs/resp_steps.h"

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "tests/server/fake_front.h"

namespace eddy::server {
namespace {

class StepsLifetime : public testing::Test {
 public:
  RespSteps AskAll(size_t count) {
    const std::shared_ptr<std::string> held = results;
    std::vector<wire::ClientRequest> requests(count);
    const auto replies = co_await way.Ask(std::move(requests));
    for (const wire::ClientReply& reply : replies) *held += reply.result;
    *held += '.';
  }
  RespSteps ReadTwoOfThree() {
    const std::shared_ptr<std::string> held = results;
    for (RespReads reads = way.ReadWhole(three_keys); reads.taken() < 2;) {
      const wire::ClientReply reply = co_await reads.Next();
      *held += reply.result;
    }
  }

  void ReplyTo(size_t index) {
    wire::ClientReply reply;
    reply.result = std::to_string(index);
    std::exchange(front.waiting.at(index).second, nullptr)(std::move(reply));
  }
  bool IsAlive() const { return results.use_count() > 1; }

  std::vector<std::string> three_keys = {"a", "b", "c"};
  std::shared_ptr<std::string> results = std::make_shared<std::string>();
  FakeFront front;
  RespSteps::Way way{&front, 0, RespPipeline::Handle(nullptr), nullptr};
};

TEST_F(StepsLifetime, AskWaitsForAllRepliesAndKeepsTheirOrder) {
  AskAll(2);
  ReplyTo(1);
  EXPECT_EQ(*results, "");
  ReplyTo(0);
  EXPECT_EQ(*results, "01.");
  EXPECT_FALSE(IsAlive());
}

TEST_F(StepsLifetime, AskingNothingDoesNotWait) {
  AskAll(0);
  EXPECT_EQ(*results, ".");
}

TEST_F(StepsLifetime, ReadsKeepTheirOrderAndDropRepliesAfterTheEnd) {
  ReadTwoOfThree();
  ReplyTo(1);
  ReplyTo(0);
  EXPECT_FALSE(IsAlive());
  ReplyTo(2);
  EXPECT_EQ(*results, "01");
}

TEST_F(StepsLifetime, StepsAreCancelledWhenTheNodeDropsTheirRequests) {
  AskAll(2);
  ReadTwoOfThree();
  ReplyTo(0);
  EXPECT_TRUE(IsAlive());
  front.waiting.clear();
  EXPECT_FALSE(IsAlive());
  EXPECT_EQ(*results, "");
}

}  // namespace
}  // namespace eddy::server
