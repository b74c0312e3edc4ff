#include "model/rdb/value.h"

#include <algorithm>
#include <bit>
#include <set>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "model/rdb/checksum.h"
#include "model/types/structures/number.h"
#include "tests/tools/rdb/writer.h"

namespace eddy::rdb {
namespace {

using ::testing::HasSubstr;
using types::Type;
using Element = types::Collection::Element;

// Bytes, numbers of every size, and what is long enough for each kind of length.
rc::Gen<std::string> ArbitraryText() {
  return rc::gen::oneOf(
      rc::gen::arbitrary<std::string>(),
      rc::gen::map(rc::gen::arbitrary<int64_t>(), [](int64_t n) { return std::to_string(n); }),
      rc::gen::map(rc::gen::arbitrary<int16_t>(), [](int16_t n) { return std::to_string(n); }),
      rc::gen::map(rc::gen::inRange<size_t>(0, 20000),
                   [](size_t n) { return std::string(n, 'x'); }));
}

Texts Read(Packing packing, std::string_view bytes, bool* damaged) {
  Texts texts;
  Packed packed(packing, bytes);
  while (const auto next = packed.Next()) texts.emplace_back(*next);
  *damaged = packed.damaged();
  return texts;
}

RC_GTEST_PROP(Packed, GivesBackWhatWasPacked, ()) {
  const Packing packing =
      *rc::gen::element(Packing::kZiplist, Packing::kListpack, Packing::kZipmap);
  Texts texts = *rc::gen::container<Texts>(ArbitraryText());
  if (packing == Packing::kZipmap && texts.size() % 2 == 1) texts.pop_back();
  bool damaged = false;
  RC_ASSERT(Read(packing, Pack(packing, texts), &damaged) == texts);
  RC_ASSERT(!damaged);
}

RC_GTEST_PROP(Packed, GivesBackTheNumbersOfAnIntset, (const std::vector<int64_t>& numbers)) {
  Texts texts;
  for (const int64_t number : numbers) texts.push_back(std::to_string(number));
  bool damaged = false;
  RC_ASSERT(Read(Packing::kIntset, Pack(Packing::kIntset, texts), &damaged) == texts);
  RC_ASSERT(!damaged);
}

RC_GTEST_PROP(Packed, ReadsAnyBytesToAnEnd, (const std::string& bytes)) {
  const Packing packing =
      *rc::gen::element(Packing::kIntset, Packing::kZiplist, Packing::kListpack, Packing::kZipmap);
  bool damaged = false;
  // Each element takes a byte at least.
  RC_ASSERT(Read(packing, bytes, &damaged).size() <= bytes.size());
}

RC_GTEST_PROP(Lzf, GivesBackWhatWasCompressed, ()) {
  std::string text;
  for (const std::string& part : *rc::gen::container<Texts>(rc::gen::oneOf(
           ArbitraryText(), rc::gen::element<std::string>("apples", "and ", "pears, ")))) {
    text += part;
  }
  RC_PRE(Compress(text).size() < text.size());
  const std::string compressed = Compressed(text);
  RC_ASSERT(Input(compressed).Text().bytes == text);
}

RC_GTEST_PROP(Lzf, NeverGivesMoreThanWasSaid, (const std::string& bytes)) {
  const size_t size = *rc::gen::inRange<size_t>(0, 300);
  const std::string compressed = "\xc3" + Length(bytes.size()) + Length(size) + bytes;
  Input input(compressed);
  const Input::String text = input.Text();
  RC_ASSERT(text.bytes.size() == (input.ok() ? size : 0));
}

TEST(Packed, ReadsBothFormsOfTheLargestSizeOfEachWidth) {
  for (const size_t bytes : {size_t{2}, size_t{3}}) {
    // The entry's own header takes five bytes.
    const Texts texts = {std::string((size_t{1} << (7 * bytes)) - 1 - 5, 'x'), "0"};
    std::string packed = Pack(Packing::kListpack, texts);
    bool damaged = false;
    EXPECT_TRUE(Read(Packing::kListpack, packed, &damaged) == texts);
    EXPECT_FALSE(damaged);

    packed.replace(packed.rfind('x') + 1, 1, std::string("\0\xff", 2));
    packed.replace(0, 4, LittleEndian(packed.size(), 4));
    EXPECT_TRUE(Read(Packing::kListpack, packed, &damaged) == texts);
    EXPECT_FALSE(damaged);
  }
}

TEST(Checksum, IsThatOfRedis) {
  EXPECT_EQ(Checksum("123456789"), 0xe9c6d914c4b8d9caU);
  EXPECT_EQ(Checksum("6789", Checksum("12345")), Checksum("123456789"));
}

// --- Values

// A value in the bytes of one encoding, and what it must be read as.
struct Written {
  uint8_t type;
  std::string bytes;
  types::Collection collection;
};

std::string AnyString(const std::string& text) {
  const auto number = types::ParseInteger(text);
  if (number && *number >= INT32_MIN && *number <= INT32_MAX) {
    return Numbered(static_cast<int32_t>(*number));
  }
  return *rc::gen::arbitrary<bool>() ? Compressed(text) : Plain(text);
}

std::string Strings(const Texts& texts) {
  std::string bytes = Length(texts.size());
  for (const std::string& text : texts) bytes += AnyString(text);
  return bytes;
}

Written ArbitraryList() {
  const Texts texts = *rc::gen::nonEmpty(rc::gen::container<Texts>(ArbitraryText()));
  Written written{.type = *rc::gen::element<uint8_t>(1, 10, 14, 18),
                  .collection = {.type = Type::kList}};
  for (const std::string& text : texts) written.collection.elements.push_back({.value = text});
  if (written.type == 1) written.bytes = Strings(texts);
  if (written.type == 10) written.bytes = AnyString(Pack(Packing::kZiplist, texts));
  if (written.type < 14) return written;
  const auto half = texts.begin() + static_cast<ptrdiff_t>(texts.size() / 2);
  const Texts first(texts.begin(), half);
  const Texts rest(half, texts.end());
  if (written.type == 14) {
    written.bytes = Length(2) + AnyString(Pack(Packing::kZiplist, first)) +
                    AnyString(Pack(Packing::kZiplist, rest));
  } else {
    written.bytes =
        Length(1 + rest.size()) + Length(2) + AnyString(Pack(Packing::kListpack, first));
    for (const std::string& text : rest) written.bytes += Length(1) + AnyString(text);
  }
  return written;
}

Written ArbitrarySet() {
  Written written{.type = *rc::gen::element<uint8_t>(2, 11, 20),
                  .collection = {.type = Type::kSet}};
  std::set<std::string> texts = *rc::gen::nonEmpty(rc::gen::container<std::set<std::string>>(
      written.type == 11
          ? rc::gen::map(rc::gen::arbitrary<int64_t>(), [](int64_t n) { return std::to_string(n); })
          : ArbitraryText()));
  for (const std::string& text : texts) written.collection.elements.push_back({.name = text});
  const Texts all(texts.begin(), texts.end());
  written.bytes =
      written.type == 2
          ? Strings(all)
          : AnyString(Pack(written.type == 11 ? Packing::kIntset : Packing::kListpack, all));
  return written;
}

// Fields with values, or members with scores, one after the other.
Written ArbitraryPairs(Type type) {
  const bool scores = type == Type::kSortedSet;
  Written written{.type = scores ? *rc::gen::element<uint8_t>(3, 5, 12, 17)
                                 : *rc::gen::element<uint8_t>(4, 9, 13, 16, 24, 25),
                  .collection = {.type = type}};
  Texts all;
  std::string plain;
  std::string expiring;
  constexpr int64_t kLeast = 4102444800000;
  for (const std::string& name :
       *rc::gen::nonEmpty(rc::gen::container<std::set<std::string>>(ArbitraryText()))) {
    Element element{.name = name};
    std::string value;
    if (scores) {
      element.score = *rc::gen::element(0.0, 7.0, -1.5, 1e300, 0.1);
      value = types::FormatScore(element.score);
      plain += AnyString(name);
      if (written.type == 3) plain += static_cast<char>(value.size()) + value;
      if (written.type == 5) plain += LittleEndian(std::bit_cast<uint64_t>(element.score), 8);
    } else {
      value = element.value = *ArbitraryText();
      plain += AnyString(name) + AnyString(value);
    }
    all.push_back(name);
    all.push_back(value);
    if (written.type >= 24) {
      const int64_t later = *rc::gen::inRange(-1, 1000);  // -1: it does not expire
      if (later >= 0) element.expires_at = WallTime(std::chrono::milliseconds(kLeast + later));
      all.push_back(later < 0 ? "0" : std::to_string(kLeast + later));
      expiring += Length(static_cast<uint64_t>(later + 1)) + AnyString(name) + AnyString(value);
    }
    written.collection.elements.push_back(element);
  }
  const size_t size = written.collection.elements.size();
  const std::string least = LittleEndian(kLeast, 8);
  if (written.type <= 5) written.bytes = Length(size) + plain;
  if (written.type == 9) written.bytes = AnyString(Pack(Packing::kZipmap, all));
  if (written.type == 12 || written.type == 13) {
    written.bytes = AnyString(Pack(Packing::kZiplist, all));
  }
  if (written.type == 16 || written.type == 17) {
    written.bytes = AnyString(Pack(Packing::kListpack, all));
  }
  if (written.type == 24) written.bytes = least + Length(size) + expiring;
  if (written.type == 25) written.bytes = least + AnyString(Pack(Packing::kListpack, all));
  return written;
}

Written ArbitraryValue() {
  switch (*rc::gen::inRange(0, 4)) {
    case 0:
      return ArbitraryList();
    case 1:
      return ArbitrarySet();
    case 2:
      return ArbitraryPairs(Type::kHash);
    default:
      return ArbitraryPairs(Type::kSortedSet);
  }
}

std::string DumpOf(uint8_t type, std::string_view value, uint64_t version = 11) {
  std::string payload(1, static_cast<char>(type));
  payload.append(value) += LittleEndian(version, 2);
  return payload + LittleEndian(Checksum(payload), 8);
}

RC_GTEST_PROP(Value, IsReadFromEveryEncoding, ()) {
  const Written written = ArbitraryValue();
  const Result<Value> value = ReadDump(DumpOf(written.type, written.bytes));
  RC_LOG() << "type " << int{written.type} << (value ? "" : ": " + value.error().text);
  RC_ASSERT(value.has_value());
  RC_ASSERT(!value->refused);
  RC_ASSERT(value->collection == written.collection);
}

RC_GTEST_PROP(Value, ThatIsDamagedIsRefusedOrRead, ()) {
  Written written = ArbitraryValue();
  std::string& bytes = written.bytes;
  bytes[*rc::gen::inRange<size_t>(0, bytes.size())] = *rc::gen::arbitrary<char>();
  bytes.resize(*rc::gen::inRange<size_t>(0, bytes.size() + 1));
  const Result<Value> value = ReadDump(DumpOf(written.type, bytes));
  if (!value) RC_ASSERT(value.error().code == Code::kCorruption);
  // Nothing becomes much more than there is, but by compression.
  if (value) RC_ASSERT(value->collection.elements.size() <= 264 * bytes.size());
}

RC_GTEST_PROP(Value, OfAnyBytesIsRefusedOrRead, (const std::string& bytes)) {
  const Result<Value> value = ReadDump(DumpOf(*rc::gen::inRange<uint8_t>(0, 29), bytes));
  RC_ASSERT((value || value.error().code == Code::kCorruption));
}

TEST(Value, ThatClaimsToBeEnormousTakesNoMemory) {
  const std::string claim = Length(uint64_t{1} << 62);
  for (uint8_t type = 0; type <= 28; ++type) {
    const auto value = ReadDump(DumpOf(type, claim + "apples"));
    EXPECT_TRUE(!value || value->refused) << int{type};
  }
  const std::string compressed = "\xc3" + Length(6) + Length(uint64_t{1} << 40) + "apples";
  EXPECT_FALSE(ReadDump(DumpOf(0, compressed)).has_value());
}

TEST(Value, ThatEddyDoesNotTakeIsNamedWithTheLimit) {
  const auto long_string = ReadDump(DumpOf(0, Compressed(std::string((16 << 20) + 1, 'x'))));
  ASSERT_TRUE(long_string && long_string->refused);
  EXPECT_EQ(long_string->refused->code, Code::kTooLarge);
  EXPECT_THAT(long_string->refused->text, HasSubstr("the limit is 16.0 MiB"));

  std::string elements = Length(9);
  for (int i = 0; i < 9; ++i)
    elements += Compressed(std::string(8'000'000, static_cast<char>('a' + i)));
  const auto large_set = ReadDump(DumpOf(2, elements));
  ASSERT_TRUE(large_set && large_set->refused);
  EXPECT_THAT(large_set->refused->text, HasSubstr("the set has more than 64.0 MiB"));
  EXPECT_TRUE(large_set->collection.elements.empty());
}

TEST(Value, OfAnUnknownTypeIsNamedAndNotCalledDamaged) {
  EXPECT_EQ(ReadDump(DumpOf(99, "anything")).value().unsupported_type, "RDB type 99");
  // Redis has a hash under this number.
  EXPECT_EQ(ReadDump(DumpOf(23, "anything", 81)).value().unsupported_type, "RDB type 23");
}

TEST(Value, IsFoundBehindTheMetadataOfModules) {
  const std::string metadata = Length(1) + "meta" + Length(5) + Plain("x") + Length(0);
  EXPECT_EQ(ReadDump(DumpOf(243, metadata + '\0' + Plain("apples"), 13)).value().bytes, "apples");
}

TEST(Value, OfAModuleIsReadOverAndNamed) {
  // ReJSON-RL, version 3 of its encoding.
  const std::string id = "\x81" + BigEndian(0x45e25238df912c03, 8);
  const auto value = ReadDump(DumpOf(7, id + Length(5) + Plain("{}") + Length(2) + Length(7) +
                                            Length(4) + "12345678" + Length(0)));
  ASSERT_TRUE(value && value->refused) << value.error().text;
  EXPECT_EQ(value->refused->code, Code::kUnsupported);
  EXPECT_THAT(value->refused->text, HasSubstr("the module ReJSON-RL"));
}

}  // namespace
}  // namespace eddy::rdb
