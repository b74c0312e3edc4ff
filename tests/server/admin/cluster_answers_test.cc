// What a node makes of the members' answers.
#include "server/admin/cluster_answers.h"

#include <utility>
#include <vector>

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "tests/server/members.h"

namespace eddy::server {
namespace {

class ClusterAnswersTest : public ::testing::Test {
 protected:
  ClusterAnswersTest()
      : layout_(LayoutOf({Seed{"n1", "127.0.0.1", 7401, ""}, Seed{"n2", "127.0.0.2", 7401, ""}})) {
    status_ = {.cluster = "test", .software = "eddyd 9", .name = "n1", .ready = true};
    for (const ring::Member& member : layout_.members()) {
      if (member.name == "n1") status_.node = member.id;
      status_.members.push_back({.id = member.id, .name = member.name, .reachable = true});
    }
  }

  // Of n1, which says all, and n2, which answers no other node.
  nlohmann::json Answer() {
    const wire::AdminRequest request{.id = {}, .call = "cluster.status", .arguments = {}};
    auto asked = QuestionsFor({.status = status_, .layout = layout_, .buckets = buckets_}, request);
    EXPECT_EQ(asked->members.size(), 2u);
    std::vector<MemberAnswers> answers;
    for (const wire::MemberStatus& member : asked->members) {
      MemberAnswers said{.member = member, .asked = {}, .answered = {}, .said = {}};
      for (const wire::AdminRequest& question : asked->questions) {
        if (member.name == "n2") {
          said.said.emplace_back(Fail(Code::kUnavailable, "no connection"));
        } else if (question.call == kStatusQuestion) {
          said.said.emplace_back(StatusAnswer({}, status_));
        } else {
          said.said.emplace_back(
              wire::AdminReply{.id = {}, .error = {}, .result = "{}", .data = {}});
        }
      }
      answers.push_back(std::move(said));
    }
    const auto reply = AnswerOfMembers({.status = status_, .layout = layout_, .buckets = buckets_},
                                       request, answers);
    EXPECT_FALSE(reply.error.has_value());
    return nlohmann::json::parse(reply.result);
  }

  const ring::Layout layout_;
  const node::BucketTable buckets_;
  wire::NodeStatus status_;
};

TEST_F(ClusterAnswersTest, AMemberThatDoesNotAnswerIsUnreachable) {
  const auto node = Answer().at("nodes").at(1);
  EXPECT_EQ(node.at("name"), "n2");
  EXPECT_EQ(node.at("state"), "unreachable");
}

TEST(ClusterAnswers, ANodeAsksOthersNothingThatChangesThem) {
  EXPECT_TRUE(IsForNodes("process.show"));
  for (const char* call : {"cluster.commit", "settings.change", "backup.begin", "cluster.status",
                           "login", "nonsense"}) {
    EXPECT_FALSE(IsForNodes(call)) << call;
  }
}

}  // namespace
}  // namespace eddy::server
