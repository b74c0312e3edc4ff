#include "tools/ctl/terminal_text.h"

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

namespace eddy::tools {
namespace {

TEST(TerminalText, EscapesWhatATerminalWouldActOn) {
  EXPECT_EQ(TerminalText("a\x1b[31m\nb\r\a"), R"(a\x1b[31m\x0ab\x0d\x07)");
  EXPECT_EQ(TerminalText("\x7f \xc2\x9b \x9b"), R"(\u007f \u009b \x9b)");
  EXPECT_EQ(TerminalText("\xe2\x80\xae \xe2\x80\xac \xe2\x81\xa6 \xe2\x81\xa9 \xe2\x80\xa8"),
            R"(\u202e \u202c \u2066 \u2069 \u2028)");
  EXPECT_EQ(TerminalText("a\n\x1b", LineBreaks::kKeep), "a\n\\x1b");
}

TEST(TerminalText, LeavesOrdinaryTextAlone) {
  const std::string text = "tab\t back\\slash gr\xc3\xbc\xc3\x9f \xe6\x97\xa5 \xf0\x9f\x99\x82";
  EXPECT_EQ(TerminalText(text), text);
}

TEST(TerminalText, KeepsTheMeaningOfJson) {
  const nlohmann::json json = {{"key", "\x1b\n\x7f\\\xc2\x9b\xe2\x80\xa8"}};
  EXPECT_EQ(nlohmann::json::parse(TerminalText(json.dump())), json);
}

}  // namespace
}  // namespace eddy::tools
