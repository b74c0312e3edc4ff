#include "model/tables/expression_mistakes.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/core.h>

#include "base/text/base64.h"
#include "model/tables/number.h"

namespace eddy::tables {
namespace {

std::string DescribePath(const Path& path) {
  std::string text;
  for (const PathStep& step : path) {
    text += text.empty() ? "[" : ", ";
    text += step.index ? fmt::format("[{}]", *step.index) : step.name;
  }
  return text + "]";
}

std::string DescribeBound(Value bound) {
  std::string text(bound.payload());
  if (bound.type() == Type::kNumber) text = FormatNumber(bound.payload());
  if (bound.type() == Type::kBinary) text = EncodeBase64(bound.payload(), Base64::kStandard);
  return fmt::format("AttributeValue: {{{}:{}}}", NameOf(bound.type()), text);
}

// Type::kNone: it depends on the item.
Type KnownTypeOf(const Expression& operand) {
  return operand.op == Operator::kSize ? Type::kNumber : Value(operand.value).type();
}

bool TakesType(Operator op, Type type) {
  switch (op) {
    case Operator::kSize:
      return type != Type::kNumber && type != Type::kBoolean && type != Type::kNull;
    case Operator::kListAppend:
      return type == Type::kList;
    case Operator::kPlus:
    case Operator::kMinus:
      return type == Type::kNumber;
    case Operator::kLess:
    case Operator::kAtMost:
    case Operator::kGreater:
    case Operator::kAtLeast:
    case Operator::kBetween:
      return IsOrdered(type);
    case Operator::kBeginsWith:
      return type == Type::kString || type == Type::kBinary;
    default:
      return true;
  }
}

constexpr size_t kMistakeCount = static_cast<size_t>(Mistake::kOperandType) + 1;

// The order of the enumeration, with the exceptions of each kind of expression.
size_t RankOf(Mistake mistake, ExpressionKind kind) {
  const auto rank = [](Mistake like) { return static_cast<size_t>(like); };
  if (kind != ExpressionKind::kUpdate) {
    return rank(mistake == Mistake::kUndefinedValue ? Mistake::kUndefinedName : mistake);
  }
  if (mistake == Mistake::kReservedWord) return rank(Mistake::kUnknownFunction);
  if (mistake == Mistake::kUnknownFunction) return rank(Mistake::kReservedWord);
  return rank(mistake == Mistake::kOperandCount ? Mistake::kOperandType : mistake);
}

// nullopt: the paths lead to different places.
std::optional<Mistake> CollisionOf(const Path& one, const Path& two) {
  const auto [left, right] = std::mismatch(one.begin(), one.end(), two.begin(), two.end());
  if (left == one.end() || right == two.end()) return Mistake::kOverlap;
  if (left->index.has_value() != right->index.has_value()) return Mistake::kConflict;
  return std::nullopt;
}

}  // namespace

void Mistakes::Note(Mistake mistake, std::string text) {
  size_t rank = RankOf(mistake, kind_);
  if (mistake >= Mistake::kUndefinedName) rank += comparisons_ * kMistakeCount;
  if (text_ && rank_ <= rank) return;
  rank_ = rank;
  text_ = std::move(text);
}

void Mistakes::CheckOperands(std::string_view name, const Expression& operation) {
  const Operator op = operation.op;
  const std::vector<Expression>& operands = operation.operands;
  const bool begins_with_path = operands[0].op == Operator::kPath;
  if (op >= Operator::kEqual && op <= Operator::kHasType && begins_with_path &&
      operands[0] == operands[1]) {
    Note(Mistake::kSameOperand,
         fmt::format("The first operand must be distinct from the remaining operands for this "
                     "operator or function; operator: {}, first operand: {}",
                     name, DescribePath(operands[0].path)));
  }
  if (!begins_with_path &&
      (op == Operator::kExists || op == Operator::kNotExists || op == Operator::kIfNotExists)) {
    Note(Mistake::kOperandType,
         fmt::format("Operator or function requires a document path; operator or function: {}",
                     name));
  }
  for (const Expression& operand : operands) {
    const Type type = KnownTypeOf(operand);
    if (type != Type::kNone && !TakesType(op, type)) NoteOperandType(name, NameOf(type));
  }
  if (op == Operator::kHasType) CheckTypeName(name, operands[1]);
  if (op == Operator::kBetween) CheckBounds(Value(operands[1].value), Value(operands[2].value));
  if (op == Operator::kIn && operands.size() - 1 > kInOperandsMax) {
    Note(Mistake::kOperandCount,
         fmt::format("The IN operator is provided with too many operands; number of operands: {}",
                     operands.size() - 1));
  }
}

void Mistakes::CheckAction(const Expression& action) {
  static constexpr std::array<std::string_view, 11> kLongNames = {
      "", "STRING", "NUMBER", "BINARY", "BOOLEAN", "NULL", "", "", "", "LIST", "MAP"};
  const Type type = KnownTypeOf(action.operands[1]);
  const bool adds = action.op == Operator::kAdd;
  if (type == Type::kNone || type > Type::kMap || ElementTypeOf(type) != Type::kNone ||
      (adds && type == Type::kNumber)) {
    return;
  }
  Note(Mistake::kActionType,
       fmt::format("Incorrect operand type for operator or function; operator: {0}, operand type: "
                   "{1}, typeSet: ALLOWED_FOR_{0}_OPERAND",
                   adds ? "ADD" : "DELETE", kLongNames[static_cast<size_t>(type)]));
}

void Mistakes::CheckPathsAreApart(const Expression& list) {
  const auto path_at = [&](size_t i) -> const Path& {
    return (list.op == Operator::kUpdate ? list.operands[i].operands[0] : list.operands[i]).path;
  };
  bool has_conflict = false;
  for (size_t two = 1; two < list.operands.size(); ++two) {
    for (size_t one = 0; one < two; ++one) {
      const std::optional<Mistake> mistake = CollisionOf(path_at(one), path_at(two));
      if (!mistake || (mistake == Mistake::kConflict && has_conflict)) continue;
      Note(*mistake,
           fmt::format("Two document paths {} with each other; must remove or rewrite one of these "
                       "paths; path one: {}, path two: {}",
                       mistake == Mistake::kOverlap ? "overlap" : "conflict",
                       DescribePath(path_at(one)), DescribePath(path_at(two))));
      if (mistake == Mistake::kOverlap) return;
      has_conflict = true;
    }
  }
}

void Mistakes::NoteOperandType(std::string_view name, std::string_view type) {
  Note(Mistake::kOperandType,
       fmt::format("Incorrect operand type for operator or function; operator or function: {}, "
                   "operand type: {}",
                   name, type));
}

void Mistakes::CheckBounds(Value lower, Value upper) {
  if (!lower || !upper) return;
  const bool same_type = lower.type() == upper.type();
  if (same_type && lower.payload() <= upper.payload()) return;
  Note(Mistake::kOperandType,
       fmt::format("The BETWEEN operator requires {}; lower bound operand: {}, upper bound "
                   "operand: {}",
                   same_type ? "upper bound to be greater than or equal to lower bound"
                             : "same data type for lower and upper bounds",
                   DescribeBound(lower), DescribeBound(upper)));
}

void Mistakes::CheckTypeName(std::string_view name, const Expression& operand) {
  const Type type = KnownTypeOf(operand);
  const std::string_view type_name = Value(operand.value).payload();
  if (type != Type::kString) {
    NoteOperandType(name, type == Type::kNone ? "{NS,SS,L,BS,N,M,B,BOOL,NULL,S}" : NameOf(type));
  } else if (TypeNamed(type_name) == Type::kNone) {
    Note(Mistake::kOperandType,
         fmt::format("Invalid attribute type name found; type: {}, valid types: "
                     "{{B,NULL,SS,BOOL,L,BS,N,NS,S,M}}",
                     type_name));
  }
}

}  // namespace eddy::tables
