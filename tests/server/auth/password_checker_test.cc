#include "server/auth/password_checker.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "server/auth/acl/hashed/password.h"

namespace eddy::server {
namespace {

class PasswordCheckerTest : public testing::Test {
 protected:
  using enum PasswordChecker::Outcome;

  PasswordChecker::Outcome Try(const std::string& user, const std::string& password) {
    return checker_.Check(now_, user, hashes_, password);
  }
  // Returns how many of the guesses were checked.
  int Guess(const std::string& user, int count) {
    int checked = 0;
    for (int i = 0; i < count; ++i)
      checked += Try(user, std::to_string(++guess_)) == kWrong ? 1 : 0;
    return checked;
  }

  PasswordChecker checker_;
  MonotonicTime now_ = MonotonicTime() + std::chrono::hours(1);
  std::vector<std::string> hashes_ = {access::HashChosen("old"), access::HashChosen("new"),
                                      access::HashDrawn("drawn")};
  int guess_ = 0;
};

TEST_F(PasswordCheckerTest, AForgottenClientDoesNotUseUpItsUsersShare) {
  for (int i = 0; i < 100; ++i) ASSERT_EQ(Try("shop", "revoked"), kWrong);
  EXPECT_EQ(Try("shop", "new"), kRight);
}

TEST_F(PasswordCheckerTest, GuessesHoldUpNoOtherUserAndNoKnownPassword) {
  ASSERT_EQ(Try("shop", "old"), kRight);
  ASSERT_EQ(Try("shop", "new"), kRight);
  EXPECT_EQ(Guess("shop", 100), 2);
  for (int i = 0; i < 1000; ++i) checker_.CheckForNobody(now_, std::to_string(i), "guess");
  for (const char* password : {"old", "new", "drawn"}) EXPECT_EQ(Try("shop", password), kRight);
  EXPECT_EQ(Try("other", "new"), kRight);
  now_ += std::chrono::seconds(1);
  EXPECT_EQ(Guess("shop", 100), 2);
}

TEST_F(PasswordCheckerTest, GuessesAtManyUsersShareOneRate) {
  constexpr int kUsers = 20;
  int checked = 0;
  for (int second = 0; second < 10; ++second, now_ += std::chrono::seconds(1)) {
    for (int user = 0; user < kUsers; ++user) checked += Guess(std::to_string(user), 5);
  }
  EXPECT_LE(checked, 2 * kUsers + 60) << "each user alone would get 20";
}

TEST_F(PasswordCheckerTest, ANameWithoutAUserIsAnsweredAlike) {
  for (const char* password : {"a", "a", "b", "c", "a"}) {
    EXPECT_EQ(checker_.CheckForNobody(now_, "nobody", password), Try("shop", password)) << password;
  }
}

TEST_F(PasswordCheckerTest, AChangeOfTheUserEndsBothMemories) {
  ASSERT_EQ(Try("shop", "old"), kRight);
  ASSERT_EQ(Try("shop", "next"), kWrong);
  hashes_ = {access::HashChosen("next")};
  checker_.Forget("shop");
  EXPECT_EQ(Try("shop", "old"), kWrong);
  EXPECT_EQ(Try("shop", "next"), kRight);
}

}  // namespace
}  // namespace eddy::server
