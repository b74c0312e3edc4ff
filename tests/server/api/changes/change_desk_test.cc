#include "server/api/changes/change_desk.h"

#include <optional>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "storage/records/key.h"

namespace eddy::server {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class ChangeDeskTest : public testing::Test {
 protected:
  void Ask(const ChangeQuestion& question) {
    answer_.reset();
    desk_.Ask(ChangeQuestionToAdmin(question), now_, [this](const wire::AdminReply& reply) {
      const auto answer = ChangeAnswerFromAdmin(reply);
      ASSERT_TRUE(answer);
      answer_ = answer->page;
      equal_ago_ = answer->equal_ago;
    });
  }
  void Note(const std::string& key) {
    log_.Note(storage::EncodeKey({.token = 1, .bucket = "b", .key = key}));
  }
  void Look(Duration later) {
    now_ += later;
    desk_.Look(now_);
  }

  MonotonicTime now_{std::chrono::seconds(1)};
  storage::ChangeLog log_{{}, 1};
  std::optional<MonotonicTime> equal_since_;
  ChangeDesk desk_{&log_, [this] { return equal_since_; }};
  std::optional<std::chrono::milliseconds> equal_ago_;
  std::optional<storage::ChangeLog::Page> answer_;
};

TEST_F(ChangeDeskTest, AQuestionWaitsForNewsThatAreWanted) {
  Ask({.wanted = {.bucket = "b"}, .after = {}, .wait = std::chrono::seconds(5)});
  ASSERT_TRUE(answer_) << "where it stands now is known at once";
  EXPECT_FALSE(equal_ago_);
  equal_since_ = now_;
  const storage::ChangePlace begun = answer_->next;
  Ask({.wanted = {.bucket = "b", .prefix = "cart"},
       .after = begun,
       .wait = std::chrono::seconds(5)});
  EXPECT_FALSE(answer_);
  Note("user");
  EXPECT_TRUE(desk_.has_news());
  Look(std::chrono::milliseconds(5));
  EXPECT_FALSE(answer_ || desk_.has_news());
  Note("cart/1");
  Look(std::chrono::milliseconds(5));
  ASSERT_TRUE(answer_);
  EXPECT_THAT(answer_->keys, ElementsAre("cart/1"));
  EXPECT_EQ(answer_->next.number, begun.number + 2);
  EXPECT_EQ(equal_ago_, std::chrono::milliseconds(10));
}

TEST_F(ChangeDeskTest, WithoutNewsTheAnswerComesWhenItWasWaitedForLongEnough) {
  Ask({.wanted = {.bucket = "b"}, .after = {}, .wait = {}});
  Ask({.wanted = {.bucket = "b"}, .after = answer_->next, .wait = std::chrono::seconds(5)});
  Look(std::chrono::seconds(4));
  EXPECT_FALSE(answer_);
  Look(std::chrono::seconds(1));
  ASSERT_TRUE(answer_);
  EXPECT_THAT(answer_->keys, IsEmpty());
  EXPECT_FALSE(answer_->lost);
}

TEST_F(ChangeDeskTest, WhatIsNoQuestionIsRefused) {
  std::optional<Error> refused;
  desk_.Ask({.id = {}, .call = std::string(kChangesQuestion), .arguments = "[1]"}, now_,
            [&](const wire::AdminReply& reply) { refused = reply.error; });
  ASSERT_TRUE(refused);
  EXPECT_EQ(refused->code, Code::kInvalidArgument);
}

}  // namespace
}  // namespace eddy::server
