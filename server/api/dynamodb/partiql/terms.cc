#include "server/api/dynamodb/partiql/terms.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <iterator>
#include <utility>

#include "server/api/dynamodb/requests/attribute_values.h"

namespace eddy::dynamodb::partiql {

using tables::Expression;
using tables::Operator;
using tables::Type;
using tables::Value;

namespace {

constexpr size_t kParenthesesMax = tables::kOperatorsMax;

struct Comparator {
  std::string_view spelling;
  Operator op;
  Operator mirrored = op;
};
constexpr auto kComparators = std::to_array<Comparator>({
    {"=", Operator::kEqual},
    {"<>", Operator::kNotEqual},
    {"!=", Operator::kNotEqual},
    {"<", Operator::kLess, Operator::kGreater},
    {"<=", Operator::kAtMost, Operator::kAtLeast},
    {">", Operator::kGreater, Operator::kLess},
    {">=", Operator::kAtLeast, Operator::kAtMost},
});

struct Function {
  std::string_view spelling;
  Operator op;
  size_t operands = 2;
};
constexpr auto kFunctions = std::to_array<Function>({
    {"begins_with", Operator::kBeginsWith},
    {"contains", Operator::kContains},
    {"attribute_type", Operator::kHasType},
    {"size", Operator::kSize, 1},
    {"attribute_exists", Operator::kExists, 1},
    {"exists", Operator::kExists, 1},
    {"attribute_not_exists", Operator::kNotExists, 1},
    {"missing", Operator::kNotExists, 1},
    {"if_not_exists", Operator::kIfNotExists},
    {"list_append", Operator::kListAppend},
});

struct TypeName {
  std::string_view spelling;
  Type type;
};
constexpr auto kTypeNames = std::to_array<TypeName>({
    {"MISSING", Type::kNone},
    {"NULL", Type::kNull},
    {"STRING", Type::kString},
    {"NUMBER", Type::kNumber},
    {"DECIMAL", Type::kNumber},
    {"BINARY", Type::kBinary},
    {"BLOB", Type::kBinary},
    {"BOOLEAN", Type::kBoolean},
    {"BOOL", Type::kBoolean},
    {"LIST", Type::kList},
    {"MAP", Type::kMap},
    {"TUPLE", Type::kMap},
    {"STRUCT", Type::kMap},
});

constexpr auto kUnsupportedOperators =
    std::to_array<std::string_view>({"+", "-", "*", "/", "%", "||", "like"});

// Null: the token is none of them.
template <class Row, size_t kCount>
const Row* RowSpelled(const std::array<Row, kCount>& rows, const Token& token) {
  for (const Row& row : rows) {
    if (token.Is(row.spelling)) return &row;
  }
  return nullptr;
}

bool IsCondition(const Expression& tree) { return tree.op >= Operator::kEqual; }

// Unlike a braced list, it moves the operands.
template <class... Operands>
Expression Apply(Operator op, Operands... operands) {
  Expression operation{.op = op};
  operation.operands.reserve(sizeof...(operands));
  (operation.operands.push_back(std::move(operands)), ...);
  return operation;
}

Expression NegatedIf(bool is_negated, Expression condition) {
  if (!is_negated) return condition;
  return Apply(Operator::kNot, std::move(condition));
}

Expression OfLiteral(std::string value) {
  return {.op = Operator::kValue, .value = std::move(value)};
}

}  // namespace

Expression TermReader::Condition() {
  in_update_ = false;
  operators_ = 0;
  const Token first = tokens_.next();
  Expression condition = Junction(Operator::kOr);
  RequireCondition(first, condition);
  return condition;
}

Expression TermReader::SetAction() {
  in_update_ = true;
  CountOperator();
  Expression target = Path();
  tokens_.Expect("=");
  if (tokens_.next().Is("SET_ADD") || tokens_.next().Is("SET_DELETE")) {
    return ChangeOfSet(std::move(target));
  }
  return Apply(Operator::kSet, std::move(target), Sum());
}

Expression TermReader::RemoveAction() {
  CountOperator();
  return Apply(Operator::kRemove, Path());
}

void TermReader::Finish(const Expression* update) {
  if (update != nullptr && tokens_.validation()->ok()) mistakes_.CheckPathsAreApart(*update);
  if (mistakes_.text()) tokens_.Refuse(*mistakes_.text());
}

// `op` is kOr or kAnd.
Expression TermReader::Junction(Operator op) {
  const std::string_view keyword = op == Operator::kOr ? "OR" : "AND";
  Expression junction{.op = op};
  do {
    const Token first = tokens_.next();
    Expression part = op == Operator::kOr ? Junction(Operator::kAnd) : Negation();
    const bool continues = tokens_.next().Is(keyword);
    if (!continues && junction.operands.empty()) return part;
    if (continues) CountOperator();
    junction.operands.reserve(2);
    RequireCondition(first, part);
    if (part.op == op) {
      std::ranges::move(part.operands, std::back_inserter(junction.operands));
    } else {
      junction.operands.push_back(std::move(part));
    }
  } while (tokens_.Accept(keyword));
  return junction;
}

Expression TermReader::Negation() {
  size_t negations = 0;
  for (; tokens_.Accept("NOT"); ++negations) CountOperator();
  const Token first = tokens_.next();
  Expression predicate = Predicate();
  if (negations > 0) RequireCondition(first, predicate);
  return NegatedIf(negations % 2 == 1, std::move(predicate));
}

Expression TermReader::Predicate() {
  const Token first = tokens_.next();
  Expression left = Term();
  const Token& next = tokens_.next();
  const Comparator* const comparator = RowSpelled(kComparators, next);
  if (comparator == nullptr && !next.Is("IS") && !next.Is("NOT") && !next.Is("IN") &&
      !next.Is("BETWEEN")) {
    RefuseUnsupportedOperator();
    return left;
  }
  RequireOperand(first, left);
  CountOperator();
  if (comparator != nullptr) {
    tokens_.Take();
    Expression comparison = Apply(comparator->op, std::move(left), Operand());
    if (comparison.operands[0].op == Operator::kValue) {
      std::swap(comparison.operands[0], comparison.operands[1]);
      comparison.op = comparator->mirrored;
    }
    return WithCheckedOperands(comparator->spelling, std::move(comparison));
  }
  if (tokens_.Accept("IS")) return TypeTest(first, std::move(left));
  const bool is_negated = tokens_.Accept("NOT");
  if (tokens_.Accept("IN")) return NegatedIf(is_negated, Membership(std::move(left)));
  RefuseUnsupportedOperator();
  if (!tokens_.Accept("BETWEEN")) tokens_.RefuseNext("IN or BETWEEN");
  Expression between = Apply(Operator::kBetween, std::move(left), Operand());
  tokens_.Expect("AND");
  between.operands.push_back(Operand());
  return NegatedIf(is_negated, WithCheckedOperands("BETWEEN", std::move(between)));
}

Expression TermReader::Term() {
  if (literals_.AtLiteral()) return OfLiteral(literals_.AttributeValue());
  const Token first = tokens_.next();
  if (first.Is("(")) {
    Open();
    Expression inner = in_update_ ? Sum() : Junction(Operator::kOr);
    Close();
    return inner;
  }
  if (first.Is("MISSING")) return Call(tokens_.Take());
  if (first.kind != Token::Kind::kWord && first.kind != Token::Kind::kQuotedName) {
    tokens_.RefuseNext("a value or an attribute");
  }
  std::string name = tokens_.TakeName();
  return tokens_.next().Is("(") ? Call(first) : PathFrom(std::move(name));
}

Expression TermReader::Operand() {
  if (in_update_) return Sum();
  const Token first = tokens_.next();
  Expression operand = Term();
  RequireOperand(first, operand);
  RefuseUnsupportedOperator();
  return operand;
}

Expression TermReader::Sum() {
  Expression sum = Term();
  while (tokens_.next().Is("+") || tokens_.next().Is("-")) {
    CountOperator();
    const Token sign = tokens_.Take();
    const Operator op = sign.Is("+") ? Operator::kPlus : Operator::kMinus;
    sum = WithCheckedOperands(sign.text, Apply(op, std::move(sum), Term()));
  }
  RefuseUnsupportedOperator();
  return sum;
}

Expression TermReader::Call(const Token& name) {
  const Function* const function = RowSpelled(kFunctions, name);
  const bool changes_set = name.Is("SET_ADD") || name.Is("SET_DELETE");
  if (function == nullptr) {
    tokens_.RefuseAt(name,
                     fmt::format(fmt::runtime(changes_set ? "{} must be the whole value of a SET"
                                                          : "Unrecognized function: {}"),
                                 name.text));
    return {};
  }
  if (in_update_ !=
      (function->op == Operator::kIfNotExists || function->op == Operator::kListAppend)) {
    tokens_.RefuseAt(name, fmt::format("The function {} is not allowed in {}", function->spelling,
                                       in_update_ ? "SET" : "WHERE"));
  }
  CountOperator();
  Expression call{.op = function->op};
  Open();
  if (name.Is("EXISTS") && tokens_.next().Is("SELECT")) {
    tokens_.RefuseAt(name, "EXISTS(SELECT ...) must be a whole statement of ExecuteTransaction");
  }
  do {
    call.operands.push_back(Operand());
  } while (tokens_.Accept(","));
  Close();
  if (call.operands.size() != function->operands) {
    tokens_.RefuseAt(name, fmt::format("Incorrect number of operands for operator or function; "
                                       "operator or function: {}, number of operands: {}",
                                       function->spelling, call.operands.size()));
  }
  return WithCheckedOperands(function->spelling, std::move(call));
}

Expression TermReader::ChangeOfSet(Expression target) {
  const Token function = tokens_.Take();
  const bool adds = function.Is("SET_ADD");
  const std::string_view name = adds ? "SET_ADD" : "SET_DELETE";
  tokens_.Expect("(");
  if (Path() != target) {
    tokens_.RefuseAt(function,
                     fmt::format("The first argument to {} must equal the assignment value", name));
  }
  tokens_.Expect(",");
  Expression elements = OfLiteral(literals_.AttributeValue());
  if (tables::ElementTypeOf(Value(elements.value).type()) == Type::kNone) {
    tokens_.RefuseAt(function,
                     fmt::format("The second argument to {} must be a value with type SET", name));
  }
  tokens_.Expect(")");
  return Apply(adds ? Operator::kAdd : Operator::kDelete, std::move(target), std::move(elements));
}

Expression TermReader::TypeTest(const Token& first, Expression operand) {
  const bool is_negated = tokens_.Accept("NOT");
  const TypeName* const name = RowSpelled(kTypeNames, tokens_.next());
  if (name == nullptr) {
    tokens_.RefuseNext("MISSING, NULL or a type");
    return {};
  }
  tokens_.Take();
  if (name->type == Type::kNone) {
    if (operand.op != Operator::kPath) tokens_.RefuseAt(first, "IS MISSING requires an attribute");
    return Apply(is_negated ? Operator::kExists : Operator::kNotExists, std::move(operand));
  }
  Expression type = OfLiteral(tables::MakeValue(Type::kString, tables::NameOf(name->type)));
  return NegatedIf(is_negated, Apply(Operator::kHasType, std::move(operand), std::move(type)));
}

Expression TermReader::Membership(Expression operand) {
  const Token opening = tokens_.Take();
  const std::string_view closing = opening.Is("(") ? ")" : "]";
  if ((!opening.Is("(") && !opening.Is("[")) || tokens_.next().Is(closing)) {
    tokens_.RefuseAt(opening,
                     "IN operator must have a left hand argument of type Variable Reference and "
                     "right hand argument of type Seq with at least one member");
  }
  Expression membership = Apply(Operator::kIn, std::move(operand));
  do {
    membership.operands.push_back(Operand());
  } while (tokens_.Accept(","));
  tokens_.Expect(closing);
  return WithCheckedOperands("IN", std::move(membership));
}

Expression TermReader::PathFrom(std::string attribute) {
  Expression operand{.op = Operator::kPath};
  operand.path.push_back({.name = std::move(attribute)});
  while (tokens_.next().Is(".") || tokens_.next().Is("[")) {
    if (operand.path.size() == tables::kDepthMax) {
      tokens_.RefuseAt(tokens_.next(), "The document path has too many nesting levels");
    }
    if (tokens_.Take().Is("[")) {
      operand.path.push_back(Subscript());
    } else {
      const bool is_word = tokens_.next().kind == Token::Kind::kWord;
      operand.path.push_back({.name = is_word ? tokens_.Take().Unquoted() : tokens_.TakeName()});
    }
  }
  return operand;
}

tables::PathStep TermReader::Subscript() {
  const Token token = tokens_.next();
  tables::PathStep step;
  if (token.kind == Token::Kind::kString) {
    step.name = token.Unquoted();
    CheckAttributeName(step.name, tokens_.validation());
  } else if (token.kind == Token::Kind::kNumber) {
    int32_t index = 0;
    const auto [end, error] = std::from_chars(token.text.begin(), token.text.end(), index);
    if (error != std::errc() || end != token.text.end()) {
      tokens_.RefuseAt(
          token,
          fmt::format("List index is not within the allowable range; index: [{}]", token.text));
    }
    step.index = static_cast<uint32_t>(index);
  } else {
    tokens_.RefuseNext("a list index or a string");
  }
  tokens_.Take();
  tokens_.Expect("]");
  return step;
}

void TermReader::RequireCondition(const Token& first, const Expression& tree) {
  if (IsCondition(tree)) return;
  tokens_.RefuseAt(first, fmt::format("{}Expected a condition", kMalformed));
}

void TermReader::RequireOperand(const Token& first, const Expression& tree) {
  if (!IsCondition(tree)) return;
  tokens_.RefuseAt(first, fmt::format("{}A condition cannot be used as a value", kMalformed));
}

void TermReader::RefuseUnsupportedOperator() {
  for (const std::string_view spelling : kUnsupportedOperators) {
    if (!tokens_.next().Is(spelling)) continue;
    tokens_.RefuseAt(tokens_.next(),
                     fmt::format("Unsupported operator in {} Expression. Operator: {}",
                                 in_update_ ? "Update" : "Condition", spelling));
  }
}

Expression TermReader::WithCheckedOperands(std::string_view name, Expression operation) {
  if (tokens_.validation()->ok()) mistakes_.CheckOperands(name, operation);
  mistakes_.EndComparison();
  return operation;
}

void TermReader::CountOperator() {
  // NOT IN and NOT BETWEEN count once but add two levels. Their operands hold no conditions, so
  // that happens once on the way to a leaf. A write puts two more levels around its condition.
  static_assert(tables::kOperatorsMax + 4 <= tables::kExpressionDepthMax);
  if (++operators_ <= tables::kOperatorsMax) return;
  tokens_.RefuseAt(
      tokens_.next(),
      fmt::format("The expression contains too many operators; operator count: {}", operators_));
}

void TermReader::Open() {
  if (++depth_ > kParenthesesMax) {
    tokens_.RefuseAt(
        tokens_.next(),
        fmt::format("The expression has more than {} levels of parentheses", kParenthesesMax));
  }
  tokens_.Expect("(");
}

void TermReader::Close() {
  tokens_.Expect(")");
  --depth_;
}

}  // namespace eddy::dynamodb::partiql
