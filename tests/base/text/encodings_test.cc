#include "base/text/encodings.h"

#include <string_view>

#include <gtest/gtest.h>

namespace eddy {
namespace {

TEST(Encodings, HexHasTwoSmallDigitsForEachByte) {
  EXPECT_EQ(EncodeHex(std::string_view("\0\x0a\xff", 3)), "000aff");
}

TEST(Encodings, PercentKeepsOnlyUnreservedCharacters) {
  EXPECT_EQ(EncodePercent("aZ9-._~ /%\xc3\xa9"), "aZ9-._~%20%2F%25%C3%A9");
}

TEST(Encodings, ACharacterCountsOnceWhateverItsBytes) {
  EXPECT_EQ(CountCharacters("a\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80"), 4U);
}

}  // namespace
}  // namespace eddy
