#include "model/tables/item_key.h"

#include <string>

#include <gtest/gtest.h>

#include "base/random.h"

namespace eddy::tables {
namespace {

KeySchema BinaryKeys() { return {{"p", Type::kBinary}, KeyAttribute{"s", Type::kBinary}}; }

// Of the bytes that the encoding treats specially, so that prefixes and escapes meet often.
std::string AwkwardBytes(Random* random) {
  std::string bytes(1 + random->Below(4), '\0');
  for (char& byte : bytes) byte = std::string_view("\0\1\2\xfe\xff", 5)[random->Below(5)];
  return bytes;
}

std::string ItemWithKeys(const std::string& partition, const std::string& sort) {
  const std::string p = MakeValue(Type::kBinary, partition);
  const std::string s = MakeValue(Type::kBinary, sort);
  return MakeMap({{"p", Value(p)}, {"s", Value(s)}});
}

std::string KeyWith(const std::string& partition, const std::string& sort) {
  return KeyOf(BinaryKeys(), Value(ItemWithKeys(partition, sort))).value();
}

TEST(ItemKey, SortsAsItsSortKeyAndGivesItsAttributesBack) {
  Random random(1);
  for (int i = 0; i < 5000; ++i) {
    const std::string partition = AwkwardBytes(&random);
    const std::string a = AwkwardBytes(&random);
    const std::string b = AwkwardBytes(&random);
    ASSERT_EQ(KeyWith(partition, a) < KeyWith(partition, b), a < b);
    ASSERT_EQ(AttributesOf(BinaryKeys(), KeyWith(partition, a)), ItemWithKeys(partition, a));
  }
}

TEST(ItemKey, RangesHoldExactlyTheItemsAndEntriesThatMeetTheirCondition) {
  using enum SortCondition::Kind;
  Random random(2);
  for (int i = 0; i < 5000; ++i) {
    const std::string wanted = AwkwardBytes(&random);
    const std::string partition = random.Chance(3, 4) ? wanted : AwkwardBytes(&random);
    const std::string sort = AwkwardBytes(&random);
    const std::string low = AwkwardBytes(&random);
    const std::string high = AwkwardBytes(&random);
    const std::string key = KeyWith(partition, sort);
    const std::string entry =
        EntryKey{key, KeyWith(AwkwardBytes(&random), "x"), {{}, random.Next()}}.Encode();
    for (const auto& [kind, holds] : {std::pair{kAll, true},
                                      {kEqual, sort == low},
                                      {kLess, sort < low},
                                      {kAtMost, sort <= low},
                                      {kGreater, sort > low},
                                      {kAtLeast, sort >= low},
                                      {kBetween, sort >= low && sort <= high},
                                      {kPrefix, sort.starts_with(low)}}) {
      const KeyRange range = RangeOf(wanted, {kind, low, high});
      ASSERT_EQ(range.Contains(key), holds && partition == wanted) << int(kind);
      ASSERT_EQ(range.Contains(entry), holds && partition == wanted) << int(kind);
    }
    ASSERT_EQ(EntryKey::Decode(entry).value().index_key, key);
  }
}

TEST(ItemKey, IsMissingForAnAttributeThatCannotBeAKey) {
  EXPECT_FALSE(KeyOf(BinaryKeys(), Value(ItemWithKeys("", "s"))));
  EXPECT_FALSE(
      KeyOf(BinaryKeys(), Value(ItemWithKeys("p", std::string(kSortKeyBytesMax + 1, 's')))));
  EXPECT_FALSE(KeyOf({{"p", Type::kString}}, Value(ItemWithKeys("p", "s"))));
  EXPECT_FALSE(KeyOf({{"other", Type::kBinary}}, Value(ItemWithKeys("p", "s"))));
}

}  // namespace
}  // namespace eddy::tables
