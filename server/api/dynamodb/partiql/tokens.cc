#include "server/api/dynamodb/partiql/tokens.h"

#include <algorithm>
#include <array>

#include "base/text/encodings.h"

namespace eddy::dynamodb::partiql {

namespace {

// PartiQL reserves many more, but only these could be mistaken for a name.
constexpr auto kReservedWords = std::to_array<std::string_view>(
    {"AND", "AS", "BETWEEN", "DISTINCT", "FALSE", "FROM", "IN", "IS", "MISSING", "NOT", "NULL",
     "OR", "REMOVE", "RETURNING", "SELECT", "SET", "TRUE", "WHERE"});
constexpr auto kLongSymbols =
    std::to_array<std::string_view>({"<=", ">=", "<>", "!=", "<<", ">>", "||"});

bool IsDigit(char c) { return c >= '0' && c <= '9'; }
bool BeginsWord(char c) { return (ToLower(c) >= 'a' && ToLower(c) <= 'z') || c == '_' || c == '$'; }
bool IsSpace(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

size_t SkipDigits(std::string_view text, size_t at) {
  while (at < text.size() && IsDigit(text[at])) ++at;
  return at;
}

size_t NumberLength(std::string_view text) {
  size_t end = SkipDigits(text, 0);
  if (end < text.size() && text[end] == '.') end = SkipDigits(text, end + 1);
  if (end + 1 >= text.size() || ToLower(text[end]) != 'e') return end;
  const size_t exponent = end + (text[end + 1] == '-' || text[end + 1] == '+' ? 2 : 1);
  const size_t after = SkipDigits(text, exponent);
  return after > exponent ? after : end;
}

// 0: the quote is never closed. A doubled quote stands for itself.
size_t QuotedLength(std::string_view text) {
  const char quote = text.front();
  for (size_t at = text.find(quote, 1); at != std::string_view::npos;
       at = text.find(quote, at + 2)) {
    if (at + 1 == text.size() || text[at + 1] != quote) return at + 1;
  }
  return 0;
}

// Requires text. The token is empty if its quote is never closed.
Token FirstToken(std::string_view text) {
  using enum Token::Kind;
  const char first = text.front();
  if (BeginsWord(first)) {
    size_t end = 1;
    while (end < text.size() && (BeginsWord(text[end]) || IsDigit(text[end]))) ++end;
    return {kWord, text.substr(0, end)};
  }
  if (first == '\'' || first == '"') {
    return {first == '"' ? kQuotedName : kString, text.substr(0, QuotedLength(text))};
  }
  if (IsDigit(first) || (first == '.' && SkipDigits(text, 1) > 1)) {
    return {kNumber, text.substr(0, NumberLength(text))};
  }
  if (std::ranges::count(kLongSymbols, text.substr(0, 2)) > 0) return {kSymbol, text.substr(0, 2)};
  return {kSymbol, text.substr(0, std::max<size_t>(Utf8CharacterBytes(text), 1))};
}

}  // namespace

std::string Token::Unquoted() const {
  if (kind != Kind::kString && kind != Kind::kQuotedName) return std::string(text);
  std::string plain;
  std::string_view rest = text.substr(1, text.size() - 2);
  for (size_t at = rest.find(text.front()); at != std::string_view::npos;
       at = rest.find(text.front())) {
    plain.append(rest.substr(0, at + 1));
    rest.remove_prefix(at + 2);
  }
  plain.append(rest);
  return plain;
}

TokenReader::TokenReader(std::string_view text, Validation* validation)
    : text_(text), validation_(validation), rest_(text) {
  Advance();
}

Token TokenReader::Take() {
  const Token taken = next_;
  Advance();
  return taken;
}

void TokenReader::Expect(std::string_view spelling) {
  if (!Accept(spelling)) RefuseNext(BeginsWord(spelling.front()) ? spelling : Quoted(spelling));
}

std::string TokenReader::TakeName() {
  const auto is_next = [this](std::string_view word) { return next_.Is(word); };
  if (next_.kind != Token::Kind::kWord && next_.kind != Token::Kind::kQuotedName) {
    RefuseNext("a name");
  } else if (std::ranges::any_of(kReservedWords, is_next)) {
    RefuseNext("a name, which needs double quotes if it is a keyword");
  } else if (next_.text == R"("")") {
    Refuse("Path component cannot be an empty string");
  }
  return Take().Unquoted();
}

void TokenReader::Refuse(std::string_view message) {
  validation_->Refuse("{}", message);
  rest_ = text_.substr(text_.size());
  next_ = {Token::Kind::kEnd, rest_};
}

void TokenReader::RefuseAt(const Token& token, std::string_view message) {
  if (!validation_->ok()) return Refuse("");
  const std::string_view before(text_.data(), token.text.data());
  const std::string_view in_line = before.substr(before.rfind('\n') + 1);
  Refuse(fmt::format("{} at {}:{}:{}", message, std::ranges::count(before, '\n') + 1,
                     CountCharacters(in_line) + 1, CountCharacters(token.text)));
}

void TokenReader::RefuseNext(std::string_view expected) {
  const std::string found = next_.kind == Token::Kind::kEnd ? "the end" : Quoted(next_.text);
  RefuseAt(next_, fmt::format("{}Expected {}, but found {}", kMalformed, expected, found));
}

void TokenReader::Advance() {
  SkipSpaces();
  next_ = rest_.empty() ? Token{Token::Kind::kEnd, rest_} : FirstToken(rest_);
  if (next_.text.empty() && !rest_.empty()) {
    RefuseAt({.text = rest_.substr(0, 1)}, fmt::format("{}Unterminated quote", kMalformed));
  }
  rest_.remove_prefix(next_.text.size());
}

void TokenReader::SkipSpaces() {
  while (!rest_.empty()) {
    if (IsSpace(rest_.front())) {
      rest_.remove_prefix(1);
    } else if (rest_.starts_with("--")) {
      rest_.remove_prefix(std::min(rest_.find_first_of("\r\n"), rest_.size()));
    } else if (!rest_.starts_with("/*")) {
      return;
    } else if (const size_t end = rest_.find("*/", 2); end != std::string_view::npos) {
      rest_.remove_prefix(end + 2);
    } else {
      RefuseAt({.text = rest_.substr(0, 2)}, fmt::format("{}Unterminated comment", kMalformed));
    }
  }
}

}  // namespace eddy::dynamodb::partiql
