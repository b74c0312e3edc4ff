// Reads the expressions of one request. Every error is kInvalidArgument with the whole text of
// DynamoDB's ValidationException, and of several mistakes it names the one that DynamoDB does.
// Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "model/tables/expression.h"

namespace eddy::tables {

inline constexpr size_t kExpressionBytesMax = 4096;
inline constexpr size_t kOperatorsMax = 300;
inline constexpr size_t kInOperandsMax = 100;
inline constexpr size_t kPlaceholderBytesMax = 255;
// Of the names and values that replace the placeholders of one expression, each time they do.
inline constexpr size_t kSubstitutedBytesMax = 4 * 1024 * 1024;

// In the order in which DynamoDB parses those of one request.
enum class ExpressionKind : uint8_t { kUpdate, kCondition, kKeyCondition, kFilter, kProjection };

// ExpressionAttributeNames and ExpressionAttributeValues.
class Placeholders {
 public:
  // They check the key, such as "#n" or ":v", and that a name is not empty. `value`: encoded.
  [[nodiscard]] Status DefineName(std::string_view key, std::string_view name);
  [[nodiscard]] Status DefineValue(std::string_view key, std::string value);

  // The name or the encoded value, which now counts as used. Null: it is not defined.
  const std::string* Use(std::string_view key);
  // For after the last expression.
  [[nodiscard]] Status CheckAllUsed() const;

 private:
  struct Definition {
    std::string replacement;
    size_t position = 0;
    bool used = false;
  };
  std::map<std::string, Definition, std::less<>> definitions_;
};

// Gives an Operator::kUpdate, an Operator::kProjection or a condition.
[[nodiscard]] Result<Expression> ParseExpression(ExpressionKind kind, std::string_view text,
                                                 Placeholders* placeholders);

// What a key condition asks of one attribute.
struct KeyComparison {
  std::string attribute;
  // kEqual, kLess, kAtMost, kGreater, kAtLeast, kBetween or kBeginsWith; the attribute is its first
  // operand.
  Operator op = Operator::kEqual;
  std::vector<std::string> values = {};  // encoded; two for kBetween, otherwise one
};
// One for each attribute, in the order of the text. The caller compares them with the key schema,
// and refuses more than two.
[[nodiscard]] Result<std::vector<KeyComparison>> KeyComparisonsOf(const Expression& key_condition);

// In any case.
bool IsReservedWord(std::string_view word);

}  // namespace eddy::tables
