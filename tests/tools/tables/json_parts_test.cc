#include "tools/tables/json_parts.h"

#include <string>

#include <gtest/gtest.h>

namespace eddy::tools {
namespace {

TEST(JsonParts, KeepsNamesAndValuesAsTheyAreWritten) {
  for (const char* const value :
       {"12345678901234567890123456789012345678", "1.50", "null", "{}", "[ ]", R"("},\\")",
        R"(["a", {"b": []}])", R"({"a": "b", "c": {}})"}) {
    const std::string object =
        std::string(R"( { "a\":" : )") + value + " ,\r\n\t\"\":" + value + "}\n";
    const auto members = JsonPartsOf(object);
    ASSERT_EQ(members.size(), 2U) << object;
    EXPECT_EQ(members[0].name, R"("a\":")");
    EXPECT_EQ(members[0].value, value);
    EXPECT_EQ(JsonMember(object, ""), value);

    const std::string array = std::string("[ ") + value + " ," + value + "]";
    const auto elements = JsonPartsOf(array);
    ASSERT_EQ(elements.size(), 2U) << array;
    for (const JsonPart& element : elements) EXPECT_EQ(element.value, value);
  }
}

TEST(JsonParts, FindsNoneInScalarsAndEmptyOrTruncatedTexts) {
  for (const char* const json : {"", " ", "7", R"("[1]")", "{}", "[]", R"({"a":1,"b")"}) {
    EXPECT_TRUE(JsonPartsOf(json).empty()) << json;
  }
}

}  // namespace
}  // namespace eddy::tools
