// Rounds of questions to members that answer at once, later, or never.
#include "server/admin/member_rounds.h"

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace eddy::server {
namespace {

constexpr NodeId kAnn{1, 1};
constexpr NodeId kBob{2, 2};
constexpr Now kNow{.monotonic = MonotonicTime(std::chrono::seconds(9)),
                   .wall = WallTime(std::chrono::seconds(5))};

class MemberRoundsTest : public ::testing::Test {
 protected:
  void Begin(const std::vector<std::string>& calls) {
    std::vector<wire::AdminRequest> questions;
    for (const std::string& call : calls) {
      questions.push_back({.id = {}, .call = call, .arguments = {}});
    }
    rounds_.Begin(
        {{.id = kAnn, .name = "ann"}, {.id = kBob, .name = "bob"}}, questions, kNow,
        [this](NodeId to, wire::AdminRequest question) -> Status {
          if (away_ == to) return Fail(Code::kUnavailable, "there is no way to it");
          asked_[{to, question.call}] = question.id;
          if (at_once_ == to) Answer(to, question.call);
          return {};
        },
        [this](std::vector<MemberAnswers> answers) {
          ++ended_;
          answers_ = std::move(answers);
        });
  }
  void Answer(NodeId from, const std::string& call) {
    rounds_.Take(from, {.id = asked_.at({from, call}), .error = {}, .result = call, .data = {}},
                 kNow.wall);
  }

  MemberRounds rounds_;
  std::map<std::pair<NodeId, std::string>, RequestId> asked_;
  std::optional<NodeId> away_;
  std::optional<NodeId> at_once_;
  int ended_ = 0;
  std::vector<MemberAnswers> answers_;
};

TEST_F(MemberRoundsTest, EndWhenAllHaveAnsweredEverything) {
  at_once_ = kAnn;
  Begin({"x", "y"});
  Answer(kBob, "y");
  Answer(kBob, "y");
  EXPECT_EQ(ended_, 0) << "the same answer twice is one";
  Answer(kBob, "x");
  ASSERT_EQ(ended_, 1);
  for (const MemberAnswers& member : answers_) {
    EXPECT_EQ(member.said.at(0)->result, "x") << member.member.name;
    EXPECT_EQ(member.said.at(1)->result, "y") << member.member.name;
  }
  Answer(kBob, "x");
  EXPECT_EQ(ended_, 1) << "an answer that comes too late is dropped";
}

TEST_F(MemberRoundsTest, SayWhoCannotBeAskedAndWhoIsSilent) {
  away_ = kAnn;
  Begin({"x"});
  rounds_.Look(kNow.monotonic + MemberRounds::kWaitMax / 2);
  EXPECT_EQ(ended_, 0);
  rounds_.Look(kNow.monotonic + MemberRounds::kWaitMax);
  ASSERT_EQ(ended_, 1);
  EXPECT_EQ(answers_.at(0).said.at(0).error().code, Code::kUnavailable);
  EXPECT_EQ(answers_.at(1).said.at(0).error().code, Code::kTimeout);
}

TEST_F(MemberRoundsTest, EndAtOnceWhereNobodyCanBeAsked) {
  at_once_ = kBob;
  away_ = kAnn;
  Begin({"x"});
  EXPECT_EQ(ended_, 1);
}

}  // namespace
}  // namespace eddy::server
