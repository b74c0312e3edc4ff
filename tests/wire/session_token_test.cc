#include "wire/session_token.h"

#include <string>

#include <gtest/gtest.h>

#include "model/record/seen.h"

namespace eddy::wire {
namespace {

std::string SeenUpTo(uint64_t counter) {
  lattice::Seen seen;
  seen.context.Add({ActorId{1, 2}, 0, counter});
  return seen.Encode();
}

TEST(SessionToken, RemembersEachKeyAndTheLastThatWasSeenOfIt) {
  SessionToken session;
  session.Note("b", "k", SeenUpTo(1));
  session.Note("b", "other", SeenUpTo(2));
  session.Note("b", "k", SeenUpTo(3));
  session.Note("b", "k", "");
  const auto passed_on = SessionToken::FromText(session.ToText());
  ASSERT_TRUE(passed_on.has_value());
  EXPECT_EQ(passed_on->SeenOf("b", "k"), SeenUpTo(3));
  EXPECT_EQ(passed_on->SeenOf("b", "other"), SeenUpTo(2));
  EXPECT_EQ(passed_on->SeenOf("other", "k"), lattice::Seen().Encode());
}

TEST(SessionToken, ForgetsTheKeysUsedLongestAgoAndStaysSmall) {
  SessionToken session;
  for (int i = 0; i < 1000; ++i) session.Note("b", std::to_string(i), SeenUpTo(7));
  EXPECT_LE(session.ToText().size(), SessionToken::kBytesMax * 4 / 3 + 1);
  const auto passed_on = SessionToken::FromText(session.ToText());
  ASSERT_TRUE(passed_on.has_value());
  EXPECT_EQ(passed_on->SeenOf("b", "0"), lattice::Seen().Encode());
  EXPECT_EQ(passed_on->SeenOf("b", "960"), SeenUpTo(7));
}

TEST(SessionToken, RefusesWhatIsNotWhole) {
  SessionToken session;
  session.Note("b", "k", SeenUpTo(1));
  const std::string text = session.ToText();
  for (size_t length = 0; length < text.size(); ++length) {
    EXPECT_FALSE(SessionToken::FromText(text.substr(0, length)).has_value()) << length;
  }
  EXPECT_FALSE(SessionToken::FromText("!!").has_value());
  EXPECT_FALSE(SessionToken::FromText(std::string(100'000, 'A')).has_value());
}

}  // namespace
}  // namespace eddy::wire
