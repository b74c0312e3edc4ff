// A byte-order mark decides how a file's text is read, however its bytes arrive.
#include "base/text/text_decoder.h"

#include <sstream>
#include <string>
#include <string_view>

#include <gmock/gmock.h>

namespace eddy {
namespace {

using std::string_view_literals::operator""sv;

Result<std::string> FirstLineOf(std::string_view bytes) {
  std::istringstream file{std::string(bytes)};
  return ReadFirstLine(&file);
}

TEST(TextDecoder, ReadsUtf16ThatArrivesByteByByte) {
  // A character of one unit, and one of two.
  const std::string_view bytes = "\xff\xfe\xfc\0\x3d\xd8\x00\xde\n\0"sv;
  TextDecoder decoder;
  std::string text;
  for (size_t i = 0; i < bytes.size(); ++i) {
    ASSERT_TRUE(decoder.Add(bytes.substr(i, 1), i + 1 == bytes.size(), &text)) << i;
  }
  EXPECT_EQ(text, "\u00fc\U0001f600\n");
}

TEST(TextDecoder, NamesTheLineThatIsNotUtf16) {
  // Half a unit, a first half without its second, and the reverse.
  for (const std::string_view end : {"x"sv, "\x3d\xd8"sv, "\x3d\xd8x\0"sv, "\x00\xdex\0"sv}) {
    std::string text;
    const Status decoded =
        TextDecoder().Add(std::string("\xff\xfex\0\n\0"sv).append(end), true, &text);
    ASSERT_FALSE(decoded);
    EXPECT_THAT(decoded.error().text, testing::HasSubstr("line 2"));
  }
}

TEST(TextDecoder, TheFirstLineIsTheSameHoweverItWasSaved) {
  for (const std::string_view bytes : {"pw"sv, "pw\nmore"sv, "\xef\xbb\xbfpw\r\n"sv,
                                       "\xff\xfep\0w\0\r\0\n\0"sv, "\xfe\xff\0p\0w"sv}) {
    EXPECT_EQ(FirstLineOf(bytes), "pw");
  }
  EXPECT_FALSE(FirstLineOf("p\0w\0"sv)) << "UTF-16 without a mark";
  EXPECT_EQ(FirstLineOf("\xe9t\xe9"), "\xe9t\xe9") << "a password may be any bytes";
}

}  // namespace
}  // namespace eddy
