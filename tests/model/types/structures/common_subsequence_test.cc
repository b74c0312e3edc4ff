#include "model/types/structures/common_subsequence.h"

#include <algorithm>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "base/random.h"

namespace eddy::types {
namespace {

std::string CommonText(std::string_view first, std::string_view second) {
  std::string text;
  size_t before_first = first.size();
  size_t before_second = second.size();
  for (const CommonRun& run : CommonSubsequence(first, second)) {
    EXPECT_GT(run.size, 0u);
    EXPECT_LE(run.at_first + run.size, before_first);
    EXPECT_LE(run.at_second + run.size, before_second);
    EXPECT_EQ(first.substr(run.at_first, run.size), second.substr(run.at_second, run.size));
    before_first = run.at_first;
    before_second = run.at_second;
    text.insert(0, first.substr(run.at_first, run.size));
  }
  return text;
}

// By its definition.
size_t LongestLength(std::string_view first, std::string_view second) {
  if (first.empty() || second.empty()) return 0;
  if (first[0] == second[0]) return 1 + LongestLength(first.substr(1), second.substr(1));
  return std::max(LongestLength(first.substr(1), second), LongestLength(first, second.substr(1)));
}

TEST(CommonSubsequence, IsThatOfTwoWords) {
  EXPECT_EQ(CommonText("ohmytext", "mynewtext"), "mytext");
  EXPECT_EQ(CommonText("same", "same"), "same");
  EXPECT_EQ(CommonText("abc", "xyz"), "");
  EXPECT_EQ(CommonText("", "xyz"), "");
}

TEST(CommonSubsequence, IsAsLongAsCanBe) {
  Random random(5);
  const auto draw = [&] {
    std::string text(random.Below(9), '\0');
    for (char& letter : text) letter = static_cast<char>('a' + random.Below(3));
    return text;
  };
  for (int i = 0; i < 2'000; ++i) {
    const std::string first = draw();
    const std::string second = draw();
    EXPECT_EQ(CommonText(first, second).size(), LongestLength(first, second))
        << first << " " << second;
  }
}

}  // namespace
}  // namespace eddy::types
