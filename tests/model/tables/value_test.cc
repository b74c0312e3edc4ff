#include "model/tables/value.h"

#include <gtest/gtest.h>

#include "tests/model/tables/notation.h"

namespace eddy::tables::notation {
namespace {

TEST(TableValue, EqualValuesHaveEqualBytes) {
  EXPECT_EQ(Encoded("{b:<2,1.0,-3>,a:1,a:'later'}"), Encoded("{a:'later',b:<-3,1,2>}"));
  EXPECT_EQ(Shown(Value(Encoded("{b:<10,9,-3>,a:[null,{}]}"))), "{a:[null,{}],b:<-3,9,10>}");
  EXPECT_FALSE(MakeSet(Type::kStringSet, {"a", "b", "a"}));
}

TEST(TableValue, PartsOfAnotherTypeAreAbsent) {
  const std::string list = Encoded("['a',2]");
  EXPECT_EQ(Shown(Value(list).At(1)), "2");
  EXPECT_FALSE(Value(list).At(2));
  EXPECT_FALSE(Value(list).Find("a"));
  EXPECT_TRUE(Value(list).elements().empty());
  EXPECT_EQ(Value(Encoded("<'','a'>")).Count(), 2U);
  EXPECT_EQ(Value().Count(), 0U);
}

TEST(TableValue, SizesFollowDynamoDbsFormulas) {
  const std::vector<std::pair<std::string_view, size_t>> sizes = {
      {"'é'", 2},        {"b'abc'", 3}, {"true", 1},    {"null", 1},    {"0", 1},
      {"12", 2},         {"123", 3},    {"1200", 2},    {"120", 3},     {"1.2", 3},
      {"0.12", 2},       {"0.012", 3},  {"-1", 3},      {"[]", 3},      {"{}", 3},
      {"<'a','bc'>", 3}, {"<1,23>", 4}, {"['a',1]", 8}, {"{ab:'c'}", 7}};
  for (const auto& [text, bytes] : sizes)
    EXPECT_EQ(Value(Encoded(text)).ValueBytes(), bytes) << text;
  EXPECT_EQ(Value(Encoded("{key:'ab',m:{ab:'c'}}")).StoredBytes(), 13U);
}

TEST(TableValue, DeepNestingIsNotFollowed) {
  std::string value = Encoded("1");
  for (size_t depth = 1; depth < 5000; ++depth) {
    if (depth <= kDepthMax + 1) {
      ASSERT_EQ(Value(value).Depth(), depth);
    }
    ASSERT_EQ(Value(value).IsWellFormed(), depth <= kDepthMax + 1);
    value = MakeList(std::vector{Value(value)});
  }
  EXPECT_GT(Value(value).Depth(), kDepthMax);
  EXPECT_GT(Value(value).ValueBytes(), 5000U);
}

TEST(TableValue, OnlyTheCanonicalEncodingIsWellFormed) {
  const std::string item = Encoded("{a:[1,true,null,b''],b:<'x','y'>,c:<1,2>}");
  EXPECT_TRUE(Value(item).IsWellFormed());
  EXPECT_FALSE(Value(item.substr(0, item.size() - 1)).IsWellFormed());
  EXPECT_FALSE(Value(MakeValue(Type::kStringSet, "\1b\1a")).IsWellFormed());
  EXPECT_FALSE(Value(MakeValue(Type::kStringSet, "")).IsWellFormed());
  EXPECT_FALSE(Value(MakeValue(Type::kNumberSet, "\1a")).IsWellFormed());
  EXPECT_FALSE(Value(MakeValue(Type::kBoolean, "\2")).IsWellFormed());
  EXPECT_FALSE(Value("\x7f").IsWellFormed());
}

}  // namespace
}  // namespace eddy::tables::notation
