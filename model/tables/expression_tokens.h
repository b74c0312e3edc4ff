// The tokens of an expression's text. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace eddy::tables {

struct ExpressionToken {
  enum class Kind : uint8_t {
    kWord,      // an attribute or a function
    kKeyword,   // AND, SET and so on, in any case
    kNameKey,   // #name
    kValueKey,  // :value
    kIndex,
    kSymbol,  // a comparator, or any other single character
    kEnd,
  };

  Kind kind = Kind::kEnd;
  std::string_view text = {};
  size_t closed_at = 0;  // of "(": the position of its ")"; 0 if there is none
};

// They borrow from `text`, and the last one is Kind::kEnd.
std::vector<ExpressionToken> TokensOfExpression(std::string_view text);

// DynamoDB's text for a token that the grammar does not allow at this position.
std::string SyntaxErrorAt(const std::vector<ExpressionToken>& tokens, size_t position);

// `mark` is '#' or ':'.
bool IsPlaceholderKey(std::string_view text, char mark);

}  // namespace eddy::tables
