// The same objects, however a program has laid them out and encoded them.
#include "tools/backup/export/json_reader.h"

#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

namespace eddy::tools {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using State = JsonReader::State;

struct Found {
  std::vector<std::string> objects;  // in one form, or as they are where they are no JSON
  std::vector<uint64_t> lines;
  std::string error;
};

Found Read(const std::string& content, uint64_t first_line = 1) {
  char name[] = "/tmp/json_reader_test.XXXXXX";
  close(mkstemp(name));
  std::ofstream(name, std::ios::binary) << content;
  auto reader = JsonReader::Open(name, 1024, first_line);
  Found found;
  JsonReader::Line line;
  for (;;) {
    const auto state = reader->Next(&line);
    if (!state) found.error = state.error().text;
    if (!state || *state == State::kEnd) break;
    const auto json = nlohmann::json::parse(line.text, nullptr, false);
    found.objects.push_back(json.is_discarded() ? line.text : json.dump());
    found.lines.push_back(line.number);
  }
  std::filesystem::remove(name);
  return found;
}

std::string Utf16(const std::string& ascii, bool big, bool mark) {
  std::string bytes = !mark ? "" : big ? "\xfe\xff" : "\xff\xfe";
  for (const char c : ascii) {
    if (big) bytes += '\0';
    bytes += c;
    if (!big) bytes += '\0';
  }
  return bytes;
}

const std::string kLines = "{\"key\":\"a\"}\n{\"key\":\"b{\"}\n";
const auto kBoth = ElementsAre(R"({"key":"a"})", R"({"key":"b{"})");

TEST(JsonReader, ReadsTheSameObjectsFromEveryLayout) {
  EXPECT_THAT(Read(kLines).objects, kBoth);
  EXPECT_THAT(Read("\r\n{\"key\":\"a\"}\r\n \t\r\n{\"key\":\"b{\"}").objects, kBoth);
  EXPECT_THAT(Read("[{\"key\":\"a\"},{\"key\":\"b{\"}]").objects, kBoth);
  EXPECT_THAT(Read("[\n{\"key\":\"a\"},\n{\"key\":\"b{\"}\n]\n").objects, kBoth);
  const Found spread = Read("[\n  {\n    \"key\": \"a\"\n  },\n  {\n    \"key\": \"b{\"\n  }\n]\n");
  EXPECT_THAT(spread.objects, kBoth);
  EXPECT_THAT(spread.lines, ElementsAre(2, 5));
  EXPECT_THAT(Read("{\n  \"key\": \"a\"\n}\n{\n  \"key\": \"b{\"\n}\n").objects, kBoth);
  EXPECT_THAT(Read("").objects, IsEmpty());
  EXPECT_THAT(Read("[]\n").objects, IsEmpty());
}

TEST(JsonReader, AByteOrderMarkDecidesTheEncoding) {
  EXPECT_THAT(Read("\xef\xbb\xbf" + kLines).objects, kBoth);
  EXPECT_THAT(Read(kLines + "\xef\xbb\xbf" + kLines).objects.size(), 4U) << "one behind the other";
  for (const bool big : {false, true}) {
    EXPECT_THAT(Read(Utf16(kLines, big, true)).objects, kBoth);
    EXPECT_THAT(Read(Utf16(kLines, big, false)).error, HasSubstr("line 1 is not UTF-8"));
  }
  using std::string_literals::operator""s;
  // A character of one unit, and one of two.
  EXPECT_THAT(Read("\xff\xfe{\0\"\0\xfc\0\x3d\xd8\x00\xde\"\0:\0001\0}\0"s).objects,
              ElementsAre("{\"\u00fc\U0001f600\":1}"));
  EXPECT_THAT(Read("\xff\xfe\0\0{\0\0\0"s).error, HasSubstr("UTF-32"));
  EXPECT_THAT(Read("\xff\xfe{\0\0\xdc"s).error, HasSubstr("save it as UTF-8"));
  EXPECT_THAT(Read("\x1f\x8b\x08\0"s).error, HasSubstr("zcat"));
}

TEST(JsonReader, AWrongLineAmongLinesIsGivenAsItIs) {
  EXPECT_THAT(Read("Keys of May\n" + kLines).objects,
              ElementsAre("Keys of May", R"({"key":"a"})", R"({"key":"b{"})"));
  EXPECT_THAT(Read("{\"key\":\n" + kLines).objects.size(), 3U);
  EXPECT_THAT(Read(kLines + "oops\n" + kLines).objects.size(), 5U);
  EXPECT_THAT(Read("{}").objects, ElementsAre("{}"));
}

TEST(JsonReader, WhatIsNoJsonAtAllIsNamedOnce) {
  const Found table = Read("bucket,key,value\ndefault,a,1\ndefault,b,2\n");
  EXPECT_THAT(table.objects, IsEmpty());
  EXPECT_THAT(table.error, HasSubstr("line 1: 'bucket,key,value' is not JSON"));
}

TEST(JsonReader, AMistakeBetweenSpreadObjectsEndsTheReadingAndIsNamed) {
  EXPECT_THAT(Read("[\n{\"key\":\"a\"},\noops\n]").error, HasSubstr("line 3: expected an object"));
  EXPECT_THAT(Read("[\n{\"key\":\"a\n\"}\n]").error, HasSubstr("line 2: a string is not closed"));
  EXPECT_THAT(Read("[\n{\"key\":\"a\"\n").error, HasSubstr("line 2: the object that begins here"));
  EXPECT_THAT(
      Read("[{\"key\":\n" + std::string(800, ' ') + "1,\n" + std::string(800, ' ') + "2").error,
      HasSubstr("over 1024 bytes"));
}

TEST(JsonReader, AnArrayThatIsCutOffBetweenObjectsIsAnError) {
  EXPECT_THAT(Read("[\n{\"key\":\"a\"},\n").error, HasSubstr("line 2: the array is not closed"));
  EXPECT_EQ(Read("[\n{\"key\":\"a\"}\n]\n").error, "");
}

TEST(JsonReader, GoesOnFromALine) {
  EXPECT_THAT(Read("oops\noops\n" + kLines, 3).objects, kBoth);
  EXPECT_THAT(Read(kLines, 2).objects, ElementsAre(R"({"key":"b{"})"));
  EXPECT_THAT(Read("[\n{\"key\":\"a\"},\n{\"key\":\"b{\"}\n]\n", 3).objects,
              ElementsAre(R"({"key":"b{"})"));
}

}  // namespace
}  // namespace eddy::tools
