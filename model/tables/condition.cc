#include <algorithm>

#include "model/tables/expression.h"
#include "model/tables/number.h"

namespace eddy::tables {
namespace {

// DynamoDB measures a string in UTF-16 code units.
size_t Utf16Length(std::string_view utf8) {
  size_t units = 0;
  for (const char c : utf8) {
    const auto byte = static_cast<uint8_t>(c);
    if ((byte & 0xc0) != 0x80) units += byte >= 0xf0 ? 2 : 1;
  }
  return units;
}

std::optional<size_t> SizeFunction(Value value) {
  const Type type = value.type();
  if (type == Type::kString) return Utf16Length(value.payload());
  if (type == Type::kBinary) return value.payload().size();
  if (type >= Type::kStringSet && type <= Type::kMap) return value.Count();
  return std::nullopt;
}

// The result may borrow from `computed`.
Value ConditionOperand(const Expression& operand, Value item, std::string* computed) {
  if (operand.op == Operator::kPath) return ValueAt(operand.path, item);
  if (operand.op == Operator::kValue) return Value(operand.value);
  if (operand.op != Operator::kSize) return {};
  const auto size = SizeFunction(ConditionOperand(operand.operands[0], item, computed));
  if (!size) return {};
  *computed = MakeValue(Type::kNumber, NumberOf(static_cast<int64_t>(*size)));
  return Value(*computed);
}

bool AreOfOneOrderedType(Value left, Value right) {
  return left.type() == right.type() && IsOrdered(left.type());
}

bool AreTexts(Value left, Value right) {
  return AreOfOneOrderedType(left, right) && left.type() != Type::kNumber;
}

// In linear time (Knuth, Morris and Pratt), because the client chooses both and each can be 400 KB.
bool HasLongSubstring(std::string_view text, std::string_view part) {
  std::vector<size_t> border(part.size(), 0);
  const auto extend = [&](size_t matched, char next) {
    while (matched > 0 && part[matched] != next) matched = border[matched - 1];
    return part[matched] == next ? matched + 1 : 0;
  };
  for (size_t i = 1; i < part.size(); ++i) border[i] = extend(border[i - 1], part[i]);
  size_t matched = 0;
  for (size_t i = 0; i < text.size() && matched < part.size(); ++i) {
    matched = extend(matched, text[i]);
  }
  return matched == part.size();
}

bool ContainsFunction(Value whole, Value part) {
  if (AreTexts(whole, part)) {
    constexpr size_t kShortBytesMax = 256;
    const std::string_view text = whole.payload();
    if (part.payload().size() <= kShortBytesMax) return text.contains(part.payload());
    return part.payload().size() <= text.size() && HasLongSubstring(text, part.payload());
  }
  for (const Value value : whole.values()) {
    if (value == part) return true;
  }
  if (ElementTypeOf(whole.type()) != part.type()) return false;
  for (const std::string_view element : whole.elements()) {
    if (element == part.payload()) return true;
  }
  return false;
}

bool Compares(Operator op, Value left, Value right) {
  if (!left || !right) return op == Operator::kNotEqual;
  switch (op) {
    case Operator::kEqual:
      return left == right;
    case Operator::kNotEqual:
      return left != right;
    case Operator::kLess:
      return AreOfOneOrderedType(left, right) && left.payload() < right.payload();
    case Operator::kAtMost:
      return AreOfOneOrderedType(left, right) && left.payload() <= right.payload();
    case Operator::kGreater:
      return AreOfOneOrderedType(left, right) && left.payload() > right.payload();
    case Operator::kAtLeast:
      return AreOfOneOrderedType(left, right) && left.payload() >= right.payload();
    case Operator::kBeginsWith:
      return AreTexts(left, right) && left.payload().starts_with(right.payload());
    case Operator::kContains:
      return ContainsFunction(left, right);
    case Operator::kHasType:
      return right.type() == Type::kString && NameOf(left.type()) == right.payload();
    default:
      return false;
  }
}

bool ComparisonHolds(const Expression& comparison, Value item) {
  std::string computed_first;
  std::string computed_other;
  const Value first = ConditionOperand(comparison.operands[0], item, &computed_first);
  const auto compares = [&](Operator op, size_t other) {
    return Compares(op, first, ConditionOperand(comparison.operands[other], item, &computed_other));
  };
  switch (comparison.op) {
    case Operator::kExists:
      return static_cast<bool>(first);
    case Operator::kNotExists:
      return !first;
    case Operator::kBetween:
      return compares(Operator::kAtLeast, 1) && compares(Operator::kAtMost, 2);
    case Operator::kIn:
      for (size_t i = 1; i < comparison.operands.size(); ++i) {
        if (compares(Operator::kEqual, i)) return true;
      }
      return false;
    default:
      return compares(comparison.op, 1);
  }
}

}  // namespace

bool Holds(const Expression& condition, Value item) {
  const std::vector<Expression>& operands = condition.operands;
  const auto holds = [item](const Expression& operand) { return Holds(operand, item); };
  if (condition.op == Operator::kAnd) return std::all_of(operands.begin(), operands.end(), holds);
  if (condition.op == Operator::kOr) return std::any_of(operands.begin(), operands.end(), holds);
  if (condition.op == Operator::kNot) return !holds(operands[0]);
  return condition.op >= Operator::kEqual && condition.op <= Operator::kNotExists &&
         ComparisonHolds(condition, item);
}

}  // namespace eddy::tables
