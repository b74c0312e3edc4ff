#include "wire/session_token.h"

#include <string>

#include <gtest/gtest.h>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/text/base64.h"
#include "model/record/forgotten_key.h"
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
  for (int i = 0; i < 1000; ++i) session.Note("b", std::to_string(i), SeenUpTo(7), 2);
  EXPECT_LE(session.ToText().size(), SessionToken::kBytesMax * 4 / 3 + 1);
  const auto passed_on = SessionToken::FromText(session.ToText());
  ASSERT_TRUE(passed_on.has_value());
  for (int i = 0; i < 900; ++i) {
    ASSERT_EQ(passed_on->SeenOf("b", std::to_string(i)), lattice::SeenOfForgottenKey(2).Encode());
  }
  EXPECT_EQ(passed_on->SeenOf("b", "960"), SeenUpTo(7));
}

TEST(SessionToken, KnowsTheFewestReplicasBehindAnyReplyAndMostKeysThatItHasNotUsed) {
  SessionToken session;
  session.Note("b", "absent", lattice::Seen().Encode(), 0);
  session.Note("b", "weak", SeenUpTo(7), 1);
  for (int i = 0; i < 200; ++i) session.Note("b", std::to_string(i), SeenUpTo(7), 3);
  EXPECT_EQ(session.SeenOf("b", "weak"), lattice::SeenOfForgottenKey(1).Encode());
  int unused = 0;
  for (int i = 0; i < 100; ++i) {
    unused += session.SeenOf("other", std::to_string(i)) == lattice::Seen().Encode() ? 1 : 0;
  }
  EXPECT_GE(unused, 90);
}

TEST(SessionToken, ForgetsAKeyThatIsTooLargeAloneAndKeepsTheOthers) {
  SessionToken session;
  session.Note("b", "small", SeenUpTo(7), 2);
  session.Note("b", "large", std::string(SessionToken::kBytesMax, 'x'), 2);
  EXPECT_EQ(session.SeenOf("b", "small"), SeenUpTo(7));
  EXPECT_EQ(session.SeenOf("b", "large"), lattice::SeenOfForgottenKey(2).Encode());
}

TEST(SessionToken, TakesAFullTokenOfThePreviousVersionAndShrinksIt) {
  std::string old = "\x01";
  int keys = 0;
  for (; old.size() < 4040; ++keys) {
    AppendU64(&old, Hash64(std::to_string(keys), Hash64("b")));
    AppendBytes(&old, SeenUpTo(7));
  }
  AppendU64(&old, Hash64(old));
  auto session = SessionToken::FromText(EncodeBase64(old, Base64::kUrl));
  ASSERT_TRUE(session.has_value());
  const std::string oldest = std::to_string(keys - 1);
  EXPECT_EQ(session->SeenOf("b", oldest), SeenUpTo(7));
  session->Note("b", "new", SeenUpTo(8), 3);
  EXPECT_LE(session->ToText().size(), SessionToken::kBytesMax * 4 / 3 + 1);
  EXPECT_EQ(session->SeenOf("b", oldest), lattice::SeenOfForgottenKey(1).Encode());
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
