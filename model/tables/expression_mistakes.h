// What can be wrong with an expression whose syntax is right, and which of several mistakes
// DynamoDB reports. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "model/tables/expression.h"
#include "model/tables/expression_parser.h"

namespace eddy::tables {

enum class Mistake : uint8_t {
  kSyntax,
  kParentheses,
  kLimit,
  kUnknownFunction,
  kMisplacedFunction,
  kReservedWord,
  kRepeatedClause,
  kUndefinedName,
  kUndefinedValue,
  kOverlap,
  kConflict,
  kActionType,
  kOperandCount,
  kSameOperand,
  kOperandType,
};

// Keeps the mistake that takes precedence; of equal ones, the first.
class Mistakes {
 public:
  explicit Mistakes(ExpressionKind kind) : kind_(kind) {}

  void Note(Mistake mistake, std::string text);
  // In a condition, the operands of an earlier comparison take precedence over those of a later.
  void EndComparison() { ++comparisons_; }

  // Checks the operands of a function, a comparison or an arithmetic operator, which the text calls
  // `name`. Requires that their number is right.
  void CheckOperands(std::string_view name, const Expression& operation);
  // Of ADD and DELETE.
  void CheckAction(const Expression& action);
  // Of an update or a projection.
  void CheckPathsAreApart(const Expression& list);

  const std::optional<std::string>& text() const { return text_; }

 private:
  void NoteOperandType(std::string_view name, std::string_view type);
  void CheckBounds(Value lower, Value upper);
  void CheckTypeName(std::string_view name, const Expression& operand);

  const ExpressionKind kind_;
  size_t comparisons_ = 0;
  size_t rank_ = 0;  // of `text_`; the lowest wins
  std::optional<std::string> text_;
};

}  // namespace eddy::tables
