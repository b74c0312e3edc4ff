#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/text/name_table.h"
#include "base/text/parsed_command.h"
#include "base/text/words.h"

namespace eddy {
namespace {

using ::testing::ElementsAre;

std::vector<std::string_view> WordsIn(const ParsedCommand& command) {
  return {command.unpacked().begin(), command.unpacked().end()};
}

TEST(ParsedCommand, TheWordsOfAShortCommandStayInPlaceWhenItIsMoved) {
  ParsedCommand first(PackWords(std::vector<std::string_view>{"SADD", "a"}));
  const char* const name = first.unpacked().front().data();
  const ParsedCommand second(std::move(first));
  EXPECT_EQ(second.unpacked().front().data(), name);
  EXPECT_THAT(WordsIn(second), ElementsAre("SADD", "a"));
}

TEST(ParsedCommand, ACopyOutlivesTheOriginal) {
  ParsedCommand original(PackWords(std::vector<std::string_view>{"SADD", ""}));
  const ParsedCommand copy = original;
  original = {};
  EXPECT_TRUE(original.empty());
  EXPECT_THAT(WordsIn(copy), ElementsAre("SADD", ""));
}

TEST(FirstWord, IsTheNameOrEmpty) {
  EXPECT_EQ(FirstWord(PackWords(std::vector<std::string_view>{"SADD", "a"})), "SADD");
  EXPECT_EQ(FirstWord(""), "");
  EXPECT_EQ(FirstWord("\x05SAD"), "");
}

TEST(ParsedCommand, OtherBytesAreKeptAndHaveNoWords) {
  const ParsedCommand cut_short(std::string("\x09SADD"));
  EXPECT_EQ(cut_short.packed(), "\x09SADD");
  EXPECT_TRUE(cut_short.unpacked().empty());
}

struct NamedRow {
  std::string name;
};

TEST(NameTable, FindsEachNameInAnyCaseAndNoOther) {
  // Many of these have the same first bytes and length.
  std::vector<NamedRow> rows = {{"GET"}, {"HGETALL"}, {"HGETDEL"}};
  for (int i = 0; i < 700; ++i) rows.push_back({"CLUSTER|" + std::to_string(i) + "X"});
  NameTable<NamedRow> table;
  for (const NamedRow& row : rows) table.Add(&row);
  for (const NamedRow& row : rows) {
    EXPECT_EQ(table.Find(row.name), &row);
    EXPECT_EQ(table.Find(LowerCase(row.name)), &row);
    EXPECT_EQ(table.Find(row.name + '\0'), nullptr);
    EXPECT_EQ(table.Find('\0' + row.name), nullptr);
  }
  EXPECT_EQ(table.Find(""), nullptr);
  EXPECT_EQ(table.Find("CLUSTER|700X"), nullptr);
  EXPECT_EQ(table.Find("GET" + std::string(256, ' ')), nullptr);
}

}  // namespace
}  // namespace eddy
