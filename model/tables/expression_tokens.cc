#include "model/tables/expression_tokens.h"

#include <algorithm>
#include <array>

#include <fmt/core.h>

#include "base/text/text.h"

namespace eddy::tables {
namespace {

constexpr std::array<std::string_view, 9> kKeywords = {"and", "or",  "not",    "between", "in",
                                                       "set", "add", "remove", "delete"};

bool IsAsciiDigit(char c) { return c >= '0' && c <= '9'; }
bool IsAsciiLetter(char c) { return ToLower(c) >= 'a' && ToLower(c) <= 'z'; }
bool IsWordCharacter(char c) { return IsAsciiLetter(c) || IsAsciiDigit(c) || c == '_'; }

// The first character, and those after it that belong.
std::string_view LeadingRun(std::string_view text, bool (*belongs)(char)) {
  return {text.begin(), std::find_if_not(text.begin() + 1, text.end(), belongs)};
}

ExpressionToken FirstToken(std::string_view text) {
  using Kind = ExpressionToken::Kind;
  const char first = text.front();
  if (IsAsciiLetter(first)) {
    const std::string_view word = LeadingRun(text, IsWordCharacter);
    const bool is_keyword =
        std::any_of(kKeywords.begin(), kKeywords.end(),
                    [&](std::string_view keyword) { return WordIs(word, keyword); });
    return {is_keyword ? Kind::kKeyword : Kind::kWord, word};
  }
  if (first == '#' || first == ':') {
    const std::string_view key = LeadingRun(text, IsWordCharacter);
    if (key.size() > 1) return {first == '#' ? Kind::kNameKey : Kind::kValueKey, key};
  }
  if (first == '0') return {Kind::kIndex, text.substr(0, 1)};
  if (IsAsciiDigit(first)) return {Kind::kIndex, LeadingRun(text, IsAsciiDigit)};
  if (text.starts_with("<>") || text.starts_with("<=") || text.starts_with(">=")) {
    return {Kind::kSymbol, text.substr(0, 2)};
  }
  return {Kind::kSymbol, text.substr(0, std::max<size_t>(Utf8CharacterBytes(text), 1))};
}

}  // namespace

std::vector<ExpressionToken> TokensOfExpression(std::string_view text) {
  std::vector<ExpressionToken> tokens;
  tokens.reserve(text.size() / 2 + 2);
  std::vector<size_t> open;
  while (true) {
    text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
    if (text.empty()) break;
    const ExpressionToken token = FirstToken(text);
    if (token.text == "(") open.push_back(tokens.size());
    if (token.text == ")" && !open.empty()) {
      tokens[open.back()].closed_at = tokens.size();
      open.pop_back();
    }
    tokens.push_back(token);
    text.remove_prefix(token.text.size());
  }
  tokens.push_back({ExpressionToken::Kind::kEnd, text});
  return tokens;
}

std::string SyntaxErrorAt(const std::vector<ExpressionToken>& tokens, size_t position) {
  const size_t end = tokens.size() - 1;
  std::string_view near;
  if (end > 0) {
    near = {tokens[position == 0 ? 0 : position - 1].text.begin(),
            tokens[std::min(position + 1, end - 1)].text.end()};
  }
  return fmt::format(R"(Syntax error; token: "{}", near: "{}")",
                     position == end ? "<EOF>" : tokens[position].text, near);
}

bool IsPlaceholderKey(std::string_view text, char mark) {
  return text.size() > 1 && text.front() == mark && LeadingRun(text, IsWordCharacter) == text;
}

}  // namespace eddy::tables
