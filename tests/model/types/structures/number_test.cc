#include "model/types/structures/number.h"

#include <cmath>
#include <limits>

#include <gtest/gtest.h>

namespace eddy::types {
namespace {

TEST(Number, IsReadAsRedisReadsIt) {
  EXPECT_EQ(ParseInteger("-9223372036854775808"), std::numeric_limits<int64_t>::min());
  for (const char* text : {"", " 1", "1 ", "+1", "01", "-0", "1.0", "9223372036854775808"}) {
    EXPECT_FALSE(ParseInteger(text).has_value()) << text;
  }
  EXPECT_EQ(ParseScore("+inf"), std::numeric_limits<double>::infinity());
  for (const char* text : {"", " 1", "1 ", "nan", "1x", "1e999"}) {
    EXPECT_FALSE(ParseScore(text).has_value()) << text;
  }
}

TEST(Number, IsWrittenShortestAndWithoutNeedlessExponent) {
  EXPECT_EQ(FormatScore(100000), "100000");
  EXPECT_EQ(FormatScore(1.1), "1.1");
  EXPECT_EQ(FormatScore(-0.001), "-0.001");
  EXPECT_EQ(FormatScore(1e300), "1e+300");
  EXPECT_EQ(FormatFloat(10.5L + 0.1L), "10.6");
  EXPECT_EQ(FormatFloat(-0.0L), "0");
}

TEST(Number, AmountsStayWithinTheirBounds) {
  constexpr int64_t kLeast = std::numeric_limits<int64_t>::min();
  constexpr int64_t kMost = std::numeric_limits<int64_t>::max();
  Amount amount{.whole = kMost};
  EXPECT_EQ((amount += {.whole = 1}).whole, kMost);
  EXPECT_EQ((amount -= {.whole = kLeast}).whole, kMost);
  Amount infinite{.fraction = INFINITY};
  EXPECT_EQ((infinite -= {.fraction = INFINITY}).fraction, 0);
  const Amount half = DecodeAmount(EncodeAmount({.whole = -3, .fraction = 0.1L}));
  EXPECT_EQ(half.whole, -3);
  EXPECT_EQ(half.fraction, 0.1L);
}

}  // namespace
}  // namespace eddy::types
