#include "tools/backup/export/json_lines.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "base/limits.h"

namespace eddy::tools {
namespace {

using ::testing::HasSubstr;

Entry EntryOf(std::string bucket, std::string key, std::string value) {
  return {.bucket = std::move(bucket), .key = std::move(key), .values = {{std::move(value)}}};
}

std::string ErrorOf(std::string_view line) {
  const Result<Entry> entry = ParseJsonLine(line, "default");
  return entry ? "no error" : entry.error().text;
}

TEST(JsonLines, ATimeMayHaveAFractionOrQuotes) {
  const std::string line = R"({"key":"k","value":"v","expires_at_ms":)";
  for (const std::string time : {"4102444800000.25", "4.1024448e12", "\"4102444800000\""}) {
    EXPECT_EQ(ParseJsonLine(line + time + "}", "b").value().values[0].expires_at,
              WallTime(std::chrono::milliseconds(4102444800000)));
  }
  for (const std::string time : {"1e300", "-1.5", "18446744073709551615", "\"N/A\""}) {
    EXPECT_THAT(ErrorOf(line + time + "}"), HasSubstr("milliseconds since 1970")) << time;
  }
}

TEST(JsonLines, TextIsWrittenAsText) {
  EXPECT_EQ(FormatJsonLine(EntryOf("b", "k\n\"", "grüß")),
            R"({"bucket":"b","key":"k\n\"","value":"grüß"})");
}

TEST(JsonLines, BytesThatAreNotUtf8AreWrittenInBase64) {
  EXPECT_EQ(FormatJsonLine(EntryOf("b", "\xff", std::string("\0\xc0", 2))),
            R"({"bucket":"b","key_base64":"/w==","value_base64":"AMA="})");
}

RC_GTEST_PROP(JsonLines, WhatIsWrittenIsReadBackByteForByte, ()) {
  const auto bytes = rc::gen::container<std::string>(rc::gen::arbitrary<char>());
  Entry entry{.bucket = *rc::gen::nonEmpty(bytes), .key = *rc::gen::nonEmpty(bytes), .values = {}};
  entry.bucket.resize(std::min(entry.bucket.size(), kBucketBytesMax));
  entry.key.resize(std::min(entry.key.size(), kKeyBytesMax));
  for (int i = *rc::gen::inRange(1, 4); i > 0; i--) {
    Entry::Value value{.bytes = *bytes};
    if (*rc::gen::arbitrary<bool>()) {
      value.expires_at =
          WallTime(std::chrono::milliseconds(*rc::gen::inRange<int64_t>(0, 1 << 30)));
    }
    entry.values.push_back(std::move(value));
  }
  const std::string line = FormatJsonLine(entry);
  RC_ASSERT(line.find('\n') == std::string::npos);
  const Result<Entry> back = ParseJsonLine(line, "other");
  RC_ASSERT(back.has_value());
  RC_ASSERT(*back == entry);
}

TEST(JsonLines, ALineWithoutABucketGetsTheReadersDefault) {
  EXPECT_EQ(*ParseJsonLine(R"({"key":"k","value":"v"})", "mine"), EntryOf("mine", "k", "v"));
}

TEST(JsonLines, Base64IsTakenAlsoForText) {
  EXPECT_EQ(*ParseJsonLine(R"({"bucket":"b","key_base64":"aw==","value_base64":""})", ""),
            EntryOf("b", "k", ""));
}

TEST(JsonLines, EveryMistakeIsNamed) {
  EXPECT_THAT(ErrorOf("{\"key\":"), HasSubstr("not JSON: column 8"));
  EXPECT_THAT(ErrorOf(""), HasSubstr("not JSON"));
  EXPECT_THAT(ErrorOf("{\"key\":\"\xff\",\"value\":\"v\"}"), HasSubstr("not JSON"));
  EXPECT_THAT(ErrorOf("[1]"), HasSubstr("array where an object is expected"));
  EXPECT_THAT(ErrorOf(R"({"value":"v"})"), HasSubstr("no \"key\""));
  EXPECT_THAT(ErrorOf(R"({"key":"k"})"), HasSubstr("no \"value\""));
  EXPECT_THAT(ErrorOf(R"({"key":"","value":"v"})"), HasSubstr("empty"));
  EXPECT_THAT(ErrorOf(R"({"key":7,"value":"v"})"), HasSubstr("\"key\" is number, not a string"));
  EXPECT_THAT(ErrorOf(R"({"key":"k","vlaue":"v"})"), HasSubstr("did you mean \"value\"?"));
  EXPECT_THAT(ErrorOf(R"({"key":"k","value":"v","value_base64":""})"), HasSubstr("keep one"));
  EXPECT_THAT(ErrorOf(R"({"key":"k","value_base64":"a"})"), HasSubstr("not Base64"));
  EXPECT_THAT(ErrorOf(R"({"key":"k","value":"v","expires_at_ms":-1})"), HasSubstr("expires_at_ms"));
  EXPECT_THAT(ErrorOf(R"({"key":"k","siblings":[]})"), HasSubstr("siblings"));
  EXPECT_THAT(ErrorOf(R"({"key":"k","siblings":[{"value":"a"}],"value":"b"})"),
              HasSubstr("keep one"));
  EXPECT_THAT(ErrorOf(R"({"key":"k","siblings":[{"key":"a"}]})"), HasSubstr("unknown member"));
}

TEST(JsonLines, TimesOfAValueAreKept) {
  const std::string line = R"({"bucket":"b","key":"k","value":"v","written_at_ms":1700000000000})";
  const Result<Entry> entry = ParseJsonLine(line, "");
  ASSERT_TRUE(entry.has_value());
  EXPECT_EQ(entry->values.front().written_at,
            WallTime(std::chrono::milliseconds(1'700'000'000'000)));
  EXPECT_EQ(FormatJsonLine(*entry), line);
}

TEST(JsonLines, CollectionsAreWrittenAndReadBackExactly) {
  const std::vector<std::string> lines = {
      R"({"bucket":"b","key":"k","type":"hash","value":[["b","2"],["a","1",4102444800000]]})",
      R"({"bucket":"b","key":"k","type":"set","value":["x",{"base64":"/w=="}],"expires_at_ms":5})",
      R"({"bucket":"b","key":"k","type":"zset","value":[["b",-1],["a","inf"]],"written_at_ms":7})",
      R"({"bucket":"b","key":"k","type":"list","value":["x","x",""]})",
      R"({"bucket":"b","key":"k","siblings":[{"value":"v"},{"type":"set","value":["x"]}]})"};
  for (const std::string& line : lines) {
    const Result<Entry> entry = ParseJsonLine(line, "");
    ASSERT_TRUE(entry.has_value()) << entry.error().text;
    EXPECT_EQ(FormatJsonLine(*entry), line);
  }
}

TEST(JsonLines, CollectionsAreTakenAsPeopleWriteThem) {
  const auto same = [](std::string_view line, std::string_view exact) {
    const Result<Entry> entry = ParseJsonLine(line, "b");
    ASSERT_TRUE(entry.has_value()) << entry.error().text;
    EXPECT_EQ(FormatJsonLine(*entry), exact);
  };
  same(R"({"key":"k","type":"Hash","value":{"a":"1"}})",
       R"({"bucket":"b","key":"k","type":"hash","value":[["a","1"]]})");
  same(R"({"key":"k","type":"zset","value":{"a":5,"b":"+inf","c":"2.5"}})",
       R"({"bucket":"b","key":"k","type":"zset","value":[["a",5],["b","inf"],["c",2.5]]})");
  same(R"({"key":"k","type":"string","value":"v"})", R"({"bucket":"b","key":"k","value":"v"})");
}

TEST(JsonLines, EveryMistakeInACollectionIsNamed) {
  EXPECT_THAT(ErrorOf(R"({"key":"k","value":["a"]})"), HasSubstr("add \"type\":\"list\""));
  EXPECT_THAT(ErrorOf(R"({"key":"k","value":{"a":"1"}})"), HasSubstr("add \"type\":\"hash\""));
  EXPECT_THAT(ErrorOf(R"({"key":"k","type":"hsh","value":{}})"),
              HasSubstr("did you mean \"hash\""));
  EXPECT_THAT(ErrorOf(R"({"key":"k","type":7,"value":{}})"), HasSubstr("string, hash, set"));
  EXPECT_THAT(ErrorOf(R"({"key":"k","type":"set"})"), HasSubstr("no \"value\""));
  EXPECT_THAT(ErrorOf(R"({"key":"k","type":"set","value":[]})"), HasSubstr("empty"));
  EXPECT_THAT(ErrorOf(R"({"key":"k","type":"set","value":"a"})"), HasSubstr("not an array"));
  EXPECT_THAT(ErrorOf(R"({"key":"k","type":"set","value":[7]})"), HasSubstr("7"));
  EXPECT_THAT(ErrorOf(R"({"key":"k","type":"set","value":[{"base64":"/"}]})"), HasSubstr("base64"));
  EXPECT_THAT(ErrorOf(R"({"key":"k","type":"hash","value":["a","1"]})"), HasSubstr("field"));
  EXPECT_THAT(ErrorOf(R"({"key":"k","type":"hash","value":{"a":1}})"), HasSubstr("quotes"));
  EXPECT_THAT(ErrorOf(R"({"key":"k","type":"hash","value":[["a","1",-5]]})"), HasSubstr("1970"));
  EXPECT_THAT(ErrorOf(R"({"key":"k","type":"zset","value":{"a":"nan"}})"), HasSubstr("score"));
}

TEST(JsonLines, LimitsAreHeld) {
  EXPECT_THAT(ErrorOf(R"({"key":")" + std::string(kKeyBytesMax + 1, 'k') + R"(","value":""})"),
              HasSubstr("65536"));
  EXPECT_THAT(ErrorOf(R"({"key":"k","value":")" + std::string(kValueBytesMax + 1, 'v') + "\"}"),
              HasSubstr("16777216"));
}

TEST(JsonLines, DeepNestingIsRefusedWithoutHarm) {
  EXPECT_THAT(ErrorOf(std::string(1'000'000, '[')), HasSubstr("levels of nesting"));
}

}  // namespace
}  // namespace eddy::tools
