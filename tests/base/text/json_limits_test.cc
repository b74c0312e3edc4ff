#include "base/text/json_limits.h"

#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace eddy {
namespace {

constexpr JsonLimits kSmallJson{.bytes_max = 64, .depth_max = 3, .members_max = 2, .values_max = 6};

std::string JsonRefusal(std::string_view text) {
  const Status ok = CheckJsonLimits(text, kSmallJson);
  if (ok) return "";
  EXPECT_EQ(ok.error().code, Code::kTooLarge);
  return ok.error().text;
}

TEST(JsonLimits, AcceptsATextAtEachLimitAndNamesTheLimitAboveIt) {
  EXPECT_EQ(JsonRefusal("[[[]]]"), "");
  EXPECT_THAT(JsonRefusal(R"([[{"a":[]}]])"), testing::HasSubstr("3 levels of nesting"));
  EXPECT_EQ(JsonRefusal(R"({"a": 1, "b": {"c": 1, "d": { }}})"), "");
  EXPECT_THAT(JsonRefusal(R"({"a":1,"b":[],"c":3})"), testing::HasSubstr("2 members"));
  EXPECT_EQ(JsonRefusal("[1, 2, 3, [ ], [5]]"), "");
  EXPECT_THAT(JsonRefusal("[1,2,3,[4],[5]]"), testing::HasSubstr("6 values"));
  EXPECT_EQ(JsonRefusal(std::string(64, ' ')), "");
  EXPECT_THAT(JsonRefusal(std::string(65, ' ')), testing::HasSubstr("64 bytes"));
}

TEST(JsonLimits, CountsNothingInsideStrings) {
  EXPECT_EQ(JsonRefusal(R"(["[[[[,,,,,,,", "\"{{{{"])"), "");
  EXPECT_NE(JsonRefusal(R"(["\\", [[[]]]])"), "");
  EXPECT_NE(JsonRefusal(R"([[["]]]", []]]])"), "");
}

TEST(JsonLimits, LeavesSyntaxErrorsToTheParser) {
  for (const char* text : {"", "]]]],,1", "\"open", "\"\\", "{,", "[1"}) {
    EXPECT_EQ(JsonRefusal(text), "") << text;
  }
}

}  // namespace
}  // namespace eddy
