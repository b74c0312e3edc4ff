#include "server/api/json_input.h"

#include <string>

#include <gmock/gmock.h>

namespace eddy::server {
namespace {

TEST(JsonInput, GivesWhatTheLibraryGives) {
  for (const char* text :
       {"null", " -1", "1.5e3", "18446744073709551615", R"("a\u00e4\n")", "[]", "{}",
        R"({"z":[1,{"y":{},"x":[[],true]}],"a":"b"})", R"({"a":1,"b":2,"a":[3]})"}) {
    const auto parsed = ParseJsonInput(text);
    ASSERT_TRUE(parsed.has_value()) << text;
    EXPECT_EQ(parsed->dump(), nlohmann::ordered_json::parse(text).dump());
  }
}

TEST(JsonInput, NamesThePositionOfAnErrorAndNoneOfTheText) {
  for (const char* text : {"", "[1,", R"({"password":hunter2})", "{} hunter2", "\"\xff\""}) {
    const auto parsed = ParseJsonInput(text);
    ASSERT_FALSE(parsed.has_value()) << text;
    EXPECT_EQ(parsed.error().code, Code::kInvalidArgument);
    EXPECT_THAT(parsed.error().text, testing::MatchesRegex("[^2]*at byte [0-9]+"));
  }
}

TEST(JsonInput, RefusesNestingThatWouldOverflowTheStack) {
  const std::string deep =
      R"({"a":)" + std::string(64'000, '[') + std::string(64'000, ']') + R"(,"b":1})";
  EXPECT_EQ(ParseJsonInput(deep).error().code, Code::kTooLarge);
}

}  // namespace
}  // namespace eddy::server
