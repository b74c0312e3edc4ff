#include <utility>

#include "model/tables/expression_parser.h"

namespace eddy::tables {
namespace {

// Empty: a key condition may use it.
std::string_view ForbiddenInKeyCondition(Operator op) {
  switch (op) {
    case Operator::kOr:
      return "OR";
    case Operator::kNot:
      return "NOT";
    case Operator::kIn:
      return "IN";
    case Operator::kNotEqual:
      return "<>";
    case Operator::kExists:
      return "attribute_exists";
    case Operator::kNotExists:
      return "attribute_not_exists";
    case Operator::kHasType:
      return "attribute_type";
    case Operator::kContains:
      return "contains";
    default:
      return {};
  }
}

// The operator that says the same with its operands exchanged.
Operator Mirrored(Operator op) {
  if (op == Operator::kLess) return Operator::kGreater;
  if (op == Operator::kGreater) return Operator::kLess;
  if (op == Operator::kAtMost) return Operator::kAtLeast;
  return op == Operator::kAtLeast ? Operator::kAtMost : op;
}

Result<KeyComparison> KeyComparisonOf(const Expression& condition) {
  const auto refuse = [](std::string_view mistake) {
    return Fail(Code::kInvalidArgument,
                std::string("Invalid condition in KeyConditionExpression: ").append(mistake));
  };
  const Operator op = condition.op;
  const bool attribute_is_first = condition.operands[0].op == Operator::kPath;
  if (!attribute_is_first && (op == Operator::kBetween || op == Operator::kBeginsWith)) {
    return refuse(std::string(op == Operator::kBetween ? "BETWEEN" : "begins_with") +
                  " operator must have the key attribute as its first operand");
  }
  KeyComparison comparison{.attribute = {}, .op = attribute_is_first ? op : Mirrored(op)};
  for (const Expression& operand : condition.operands) {
    if (operand.op == Operator::kValue) {
      comparison.values.push_back(operand.value);
    } else if (operand.op != Operator::kPath) {
      return Fail(Code::kInvalidArgument,
                  "KeyConditionExpressions cannot contain nested operations");
    } else if (!comparison.attribute.empty()) {
      return refuse("Multiple attribute names used in one condition");
    } else if (operand.path.size() > 1) {
      return Fail(Code::kInvalidArgument,
                  "KeyConditionExpressions cannot have conditions on nested attributes");
    } else {
      comparison.attribute = operand.path.front().name;
    }
  }
  if (comparison.attribute.empty()) return refuse("No key attribute specified");
  return comparison;
}

Status CollectKeyComparisons(const Expression& condition, std::vector<KeyComparison>* comparisons) {
  if (const std::string_view name = ForbiddenInKeyCondition(condition.op); !name.empty()) {
    return Fail(Code::kInvalidArgument,
                std::string("Invalid operator used in KeyConditionExpression: ").append(name));
  }
  if (condition.op == Operator::kAnd) {
    for (const Expression& operand : condition.operands) {
      if (Status collected = CollectKeyComparisons(operand, comparisons); !collected) {
        return collected;
      }
    }
    return {};
  }
  Result<KeyComparison> comparison = KeyComparisonOf(condition);
  if (!comparison) return std::unexpected(std::move(comparison.error()));
  for (const KeyComparison& earlier : *comparisons) {
    if (earlier.attribute == comparison->attribute) {
      return Fail(Code::kInvalidArgument,
                  "KeyConditionExpressions must only contain one condition per key");
    }
  }
  comparisons->push_back(std::move(*comparison));
  return {};
}

}  // namespace

Result<std::vector<KeyComparison>> KeyComparisonsOf(const Expression& key_condition) {
  std::vector<KeyComparison> comparisons;
  const Status collected = CollectKeyComparisons(key_condition, &comparisons);
  if (!collected) return std::unexpected(collected.error());
  return comparisons;
}

}  // namespace eddy::tables
