// Patterns against a slow model that tries everything, and against those that cost others dearly.
#include "base/text/glob.h"

#include <string>

#include <gtest/gtest.h>

#include "base/random.h"

namespace eddy {
namespace {

// Of stars, question marks and plain bytes alone.
bool Model(std::string_view pattern, std::string_view text) {
  if (pattern.empty()) return text.empty();
  if (pattern[0] == '*') {
    return Model(pattern.substr(1), text) || (!text.empty() && Model(pattern, text.substr(1)));
  }
  return !text.empty() && (pattern[0] == '?' || pattern[0] == text[0]) &&
         Model(pattern.substr(1), text.substr(1));
}

TEST(Glob, MatchesWhatTheModelDoes) {
  Random random(5);
  const auto draw = [&](std::string_view alphabet, uint64_t most) {
    std::string text;
    for (uint64_t left = random.Below(most + 1); left > 0; --left) {
      text += alphabet[random.Below(alphabet.size())];
    }
    return text;
  };
  int matched = 0;
  for (int i = 0; i < 20'000; ++i) {
    const std::string pattern = draw("ab*?", 8);
    const std::string text = draw("ab", 8);
    ASSERT_EQ(GlobMatches(pattern, text), Model(pattern, text)) << pattern << " " << text;
    matched += GlobMatches(pattern, text) ? 1 : 0;
  }
  EXPECT_GT(matched, 2000);
}

TEST(Glob, KnowsSetsAndEscapes) {
  EXPECT_TRUE(GlobMatches("h[ae]llo", "hallo"));
  EXPECT_FALSE(GlobMatches("h[^ae]llo", "hallo"));
  EXPECT_TRUE(GlobMatches("k[0-9]", "k7"));
  EXPECT_FALSE(GlobMatches("k[0-9]", "kx"));
  EXPECT_TRUE(GlobMatches("a\\*b", "a*b"));
  EXPECT_FALSE(GlobMatches("a\\*b", "axb"));
  EXPECT_TRUE(GlobMatches("cart:*", std::string_view("cart:\0x", 7)));
  EXPECT_FALSE(GlobMatches("cart", std::string_view("cart\0x", 6))) << "a NUL ends nothing";
  for (const char* broken : {"[", "[a", "[^", "\\", "[a-"}) GlobMatches(broken, "a");
}

TEST(Glob, CostsNoMoreThanBothLengthsTogether) {
  // A matcher that goes back over every star would take longer than this machine lives.
  std::string pattern;
  for (int i = 0; i < 200; ++i) pattern += "a*";
  EXPECT_FALSE(GlobMatches(pattern + "b", std::string(10'000, 'a')));
  // And one that tries plain text at every position would take hours.
  const std::string plain(2'000'000, 'a');
  EXPECT_FALSE(GlobMatches("*" + plain + "b", plain + plain));
  EXPECT_FALSE(GlobMatches("*" + plain + "b*", plain + plain));
  EXPECT_FALSE(GlobMatches("*?" + plain + "b", plain + plain));
}

TEST(Glob, ChargesOnlyForWhatCostsMoreThanTheText) {
  const std::string marks(6400, '?');
  const auto steps = [](const std::string& pattern) { return GlobCost(pattern).StepsFor(64'000); };
  EXPECT_GE(steps("*" + marks + "*"), 100 * 64'000u);
  EXPECT_EQ(GlobCost("*" + marks + "*").StepsFor(20), 0u) << "the text is too short to match";
  EXPECT_EQ(steps(marks + "*" + marks), 0u) << "those match at one place only";
  EXPECT_EQ(steps("*" + std::string(100'000, 'a') + "*"), 0u);
  EXPECT_GE(steps("[" + std::string(5000, 'a') + "]"), 5000u);
  EXPECT_GE(steps(std::string(5001, '*')), 5000u);
}

TEST(Glob, SetsMeanTheSameFarIntoAText) {
  for (const std::string set : {"[a-f]", "[^a-f]", "[f-a\\]z]", "[\x80-\x10]", "[]", "\\?", "?"}) {
    for (int value = 0; value < 256; ++value) {
      const std::string end = {'<', static_cast<char>(value), '>'};
      ASSERT_EQ(GlobMatches("*<" + set + ">*", std::string(2000, '.') + end),
                GlobMatches("<" + set + ">", end))
          << set << " " << value;
    }
  }
}

TEST(Glob, ReadsNoMoreOfAPatternThanTheTextCanMatch) {
  // Reading all of it for each text would take hours.
  const std::string pattern = "*" + std::string(10'000'000, '?');
  for (int i = 0; i < 100'000; ++i) ASSERT_FALSE(GlobMatches(pattern, "key"));
}

TEST(Glob, FindsLongPartsWithWildcardsBetweenStars) {
  for (const size_t length : {62U, 63U, 64U, 300U}) {
    const std::string run(length, 'a');
    const std::string text = std::string(5000, 'a') + "bc";
    EXPECT_TRUE(GlobMatches("*?" + run + "[b-c]*c", text)) << length;
    EXPECT_FALSE(GlobMatches("*?" + run + "[b-c]*bc", text)) << length;
    EXPECT_FALSE(GlobMatches("*?" + run + "[c-d]*", text)) << length;
  }
}

}  // namespace
}  // namespace eddy
