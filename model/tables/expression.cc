#include "model/tables/expression.h"

#include <limits>
#include <utility>

// An expression travels as:
//
//   expression = operator(1 byte) (count step* | value(bytes) | count expression*)
//   step       = 0 name(bytes) | 1 + index
//
// All numbers are varints.
namespace eddy::tables {
namespace {

// What may stand in a place of the tree.
enum class Role : uint8_t { kPath, kValue, kOperand, kCondition, kAction };

bool HasRole(Operator op, Role role) {
  switch (role) {
    case Role::kPath:
      return op == Operator::kPath;
    case Role::kValue:
      return op == Operator::kValue;
    case Role::kOperand:
      return op <= Operator::kMinus;
    case Role::kCondition:
      return op >= Operator::kEqual && op <= Operator::kOr;
    case Role::kAction:
      return op >= Operator::kSet && op <= Operator::kLegacyDelete;
  }
  return false;
}

struct Shape {
  static constexpr size_t kAny = std::numeric_limits<size_t>::max();

  size_t operands_min;
  size_t operands_max;
  Role first;
  Role others = first;
};

Shape ShapeOf(Operator op) {
  switch (op) {
    case Operator::kSize:
      return {1, 1, Role::kOperand};
    case Operator::kIfNotExists:
    case Operator::kSet:
      return {2, 2, Role::kPath, Role::kOperand};
    case Operator::kBetween:
      return {3, 3, Role::kOperand};
    case Operator::kIn:
      return {2, Shape::kAny, Role::kOperand};
    case Operator::kExists:
    case Operator::kNotExists:
    case Operator::kRemove:
      return {1, 1, Role::kPath};
    case Operator::kNot:
      return {1, 1, Role::kCondition};
    case Operator::kAnd:
    case Operator::kOr:
      return {0, Shape::kAny, Role::kCondition};
    case Operator::kAdd:
    case Operator::kDelete:
    case Operator::kLegacyAdd:
    case Operator::kLegacyDelete:
      return {2, 2, Role::kPath, Role::kValue};
    case Operator::kUpdate:
      return {0, Shape::kAny, Role::kAction};
    case Operator::kProjection:
      return {0, Shape::kAny, Role::kPath};
    default:
      return {2, 2, Role::kOperand};
  }
}

bool ReadPath(ByteReader* reader, Path* path) {
  const uint64_t steps = reader->Varint();
  if (steps == 0 || steps > kDepthMax) return false;
  path->resize(steps);
  for (PathStep& step : *path) {
    const uint64_t code = reader->Varint();
    if (code == 0) {
      step.name = reader->Bytes();
    } else if (code - 1 <= std::numeric_limits<uint32_t>::max()) {
      step.index = static_cast<uint32_t>(code - 1);
    } else {
      return false;
    }
  }
  return reader->ok() && !path->front().index;
}

bool ReadTree(ByteReader* reader, size_t levels, Expression* tree) {
  tree->op = static_cast<Operator>(reader->U8());
  if (levels == 0 || tree->op > Operator::kProjection) return false;
  if (tree->op == Operator::kPath) return ReadPath(reader, &tree->path);
  if (tree->op == Operator::kValue) {
    tree->value = reader->Bytes();
    return !tree->value.empty();
  }
  const Shape shape = ShapeOf(tree->op);
  const uint64_t count = reader->Varint();
  if (count < shape.operands_min || count > shape.operands_max) return false;
  for (uint64_t i = 0; i < count; ++i) {
    Expression& operand = tree->operands.emplace_back();
    if (!ReadTree(reader, levels - 1, &operand)) return false;
    if (!HasRole(operand.op, i == 0 ? shape.first : shape.others)) return false;
  }
  return reader->ok();
}

void CollectTouched(const Expression& tree, const Expression* action,
                    std::vector<TouchedAttribute>* touched) {
  if (tree.op == Operator::kPath) {
    touched->push_back({tree.path.front().name, tree.path.size() > 1, action});
  }
  for (size_t i = 0; i < tree.operands.size(); ++i) {
    const bool written = i == 0 && HasRole(tree.op, Role::kAction);
    CollectTouched(tree.operands[i], written ? &tree : nullptr, touched);
  }
}

}  // namespace

Expression Expression::OfAttribute(std::string_view name) {
  return {.op = Operator::kPath, .path = {PathStep{.name = std::string(name)}}};
}

Expression Expression::OfValue(Value value) {
  return {.op = Operator::kValue, .value = std::string(value.encoded())};
}

Expression Expression::Of(Operator op, std::vector<Expression> operands) {
  return {.op = op, .operands = std::move(operands)};
}

Value ValueAt(const Path& path, Value item) {
  for (const PathStep& step : path) item = step.index ? item.At(*step.index) : item.Find(step.name);
  return item;
}

void AppendExpression(std::string* out, const Expression& expression) {
  AppendU8(out, static_cast<uint8_t>(expression.op));
  if (expression.op == Operator::kPath) {
    AppendVarint(out, expression.path.size());
    for (const PathStep& step : expression.path) {
      AppendVarint(out, step.index ? uint64_t{*step.index} + 1 : 0);
      if (!step.index) AppendBytes(out, step.name);
    }
  } else if (expression.op == Operator::kValue) {
    AppendBytes(out, expression.value);
  } else {
    AppendVarint(out, expression.operands.size());
    for (const Expression& operand : expression.operands) AppendExpression(out, operand);
  }
}

std::optional<Expression> ReadExpression(ByteReader* reader) {
  Expression expression;
  if (!ReadTree(reader, kExpressionDepthMax, &expression)) return std::nullopt;
  return expression;
}

std::vector<TouchedAttribute> TouchedAttributes(const Expression& expression) {
  std::vector<TouchedAttribute> touched;
  CollectTouched(expression, nullptr, &touched);
  return touched;
}

}  // namespace eddy::tables
