#include "model/tables/expression_parser.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <span>
#include <utility>

#include <fmt/core.h>

#include "base/text/text.h"
#include "model/tables/expression_mistakes.h"
#include "model/tables/expression_tokens.h"

// projection = path ("," path)*
// update     = (SET set ("," set)* | REMOVE path ("," path)* | (ADD | DELETE) add ("," add)*)+
// set        = path "=" sum
// add        = path :value
// sum        = operand (("+" | "-") operand)? | "(" sum ")"
// condition  = all (OR all)*
// all        = negation (AND negation)*
// negation   = NOT* ("(" condition ")" | comparison)
// comparison = operand (comparator operand | BETWEEN operand AND operand | IN operands) | call
// operand    = path | :value | call | "(" operand ")"
// call       = word operands
// operands   = "(" operand ("," operand)* ")"
// path       = (word | #name) ("." (word | #name) | "[" index "]")*
namespace eddy::tables {
namespace {

struct Spelling {
  std::string_view text;
  Operator op;
  size_t operands = 2;
};
constexpr std::array<Spelling, 8> kFunctions = {{{"attribute_exists", Operator::kExists, 1},
                                                 {"attribute_not_exists", Operator::kNotExists, 1},
                                                 {"attribute_type", Operator::kHasType},
                                                 {"begins_with", Operator::kBeginsWith},
                                                 {"contains", Operator::kContains},
                                                 {"size", Operator::kSize, 1},
                                                 {"if_not_exists", Operator::kIfNotExists},
                                                 {"list_append", Operator::kListAppend}}};
constexpr std::array<Spelling, 8> kComparators = {{{"=", Operator::kEqual},
                                                   {"<>", Operator::kNotEqual},
                                                   {"<", Operator::kLess},
                                                   {"<=", Operator::kAtMost},
                                                   {">", Operator::kGreater},
                                                   {">=", Operator::kAtLeast},
                                                   {"BETWEEN", Operator::kBetween},
                                                   {"IN", Operator::kIn}}};
constexpr std::array<Spelling, 2> kSigns = {{{"+", Operator::kPlus}, {"-", Operator::kMinus}}};
constexpr std::array<Spelling, 4> kClauses = {{{"SET", Operator::kSet},
                                               {"REMOVE", Operator::kRemove},
                                               {"ADD", Operator::kAdd},
                                               {"DELETE", Operator::kDelete}}};
constexpr std::array<std::string_view, 5> kParameterNames = {"Update", "Condition", "KeyCondition",
                                                             "Filter", "Projection"};
constexpr std::string_view kTooLong = "Expression size has exceeded the maximum allowed size;";

// Upper-case spellings are keywords, which match in any case.
bool IsSpelled(const ExpressionToken& token, std::string_view text) {
  if (token.kind != ExpressionToken::Kind::kKeyword) return token.text == text;
  return WordIs(token.text, text);
}

const Spelling* FindSpelling(std::span<const Spelling> spellings, const ExpressionToken& token) {
  for (const Spelling& spelling : spellings) {
    if (IsSpelled(token, spelling.text)) return &spelling;
  }
  return nullptr;
}

std::string_view FunctionName(Operator op) {
  for (const Spelling& function : kFunctions) {
    if (function.op == op) return function.text;
  }
  return {};
}

Expression Around(Operator op, Expression first) {
  Expression around{.op = op};
  around.operands.reserve(2);
  around.operands.push_back(std::move(first));
  return around;
}

// Recursive descent. After a mistake of syntax it stands at the end of the text, so that every loop
// ends, and the tree that it returns means nothing.
class ExpressionParser {
 public:
  ExpressionParser(ExpressionKind kind, std::string_view text, Placeholders* placeholders)
      : kind_(kind),
        tokens_(TokensOfExpression(text)),
        placeholders_(placeholders),
        mistakes_(kind) {}

  Expression Parse() {
    Expression tree = kind_ == ExpressionKind::kUpdate       ? Update()
                      : kind_ == ExpressionKind::kProjection ? Projection()
                                                             : Junction(Operator::kOr);
    if (Peek().kind != Kind::kEnd) StopAtSyntax();
    return tree;
  }
  const std::optional<std::string>& mistake() const { return mistakes_.text(); }

 private:
  using Kind = ExpressionToken::Kind;

  const ExpressionToken& Peek(size_t ahead = 0) const {
    return tokens_[std::min(position_ + ahead, tokens_.size() - 1)];
  }
  std::string_view Take() { return tokens_[position_++].text; }
  bool Accept(std::string_view text) {
    if (!IsSpelled(Peek(), text)) return false;
    ++position_;
    return true;
  }
  const Spelling* AcceptOneOf(std::span<const Spelling> spellings) {
    const Spelling* found = FindSpelling(spellings, Peek());
    if (found != nullptr) ++position_;
    return found;
  }
  void Expect(std::string_view text) {
    if (!Accept(text)) StopAtSyntax();
  }
  void Stop() {
    stopped_ = true;
    position_ = tokens_.size() - 1;
  }
  void StopAtSyntax() {
    if (!stopped_) mistakes_.Note(Mistake::kSyntax, SyntaxErrorAt(tokens_, position_));
    Stop();
  }

  void NoteTooManyOperators() {
    mistakes_.Note(Mistake::kLimit,
                   fmt::format("The expression contains too many operators; operator count: {}",
                               kOperatorsMax + 1));
  }
  void CountOperator() {
    if (++operators_ == kOperatorsMax + 1) NoteTooManyOperators();
  }

  // Every recursion passes through here. Parentheses that are not redundant each hold an operator,
  // so the limit of the depth refuses nothing that the limit of operators allows.
  void Open() {
    Expect("(");
    if (++depth_ <= 2 * kOperatorsMax + 1) return;
    NoteTooManyOperators();
    Stop();
  }
  void OpenGroup() {
    if (Peek(1).closed_at != 0 && Peek(1).closed_at + 1 == Peek().closed_at) {
      mistakes_.Note(Mistake::kParentheses, "The expression has redundant parentheses;");
    }
    Open();
  }
  void Close() {
    Expect(")");
    --depth_;
  }
  // Whether a group begins here that is not the first operand of one of these operators.
  bool AtGroupWithout(std::span<const Spelling> operators) const {
    const size_t closed_at = Peek().closed_at;
    return Peek().text == "(" &&
           (closed_at == 0 || FindSpelling(operators, tokens_[closed_at + 1]) == nullptr);
  }

  std::string Substitute() {
    const bool is_name = Peek().kind == Kind::kNameKey;
    const std::string_view key = Take();
    const std::string* replacement = placeholders_->Use(key);
    if (replacement == nullptr) {
      mistakes_.Note(is_name ? Mistake::kUndefinedName : Mistake::kUndefinedValue,
                     std::string(is_name ? "An expression attribute name used in the document path "
                                           "is not defined; attribute name: "
                                         : "An expression attribute value used in expression is "
                                           "not defined; attribute value: ")
                         .append(key));
      return {};
    }
    substituted_bytes_ += replacement->size();
    if (substituted_bytes_ <= kSubstitutedBytesMax) return *replacement;
    mistakes_.Note(Mistake::kLimit, std::string(kTooLong));
    return {};
  }

  PathStep NameStep() {
    if (Peek().kind == Kind::kNameKey) return {.name = Substitute()};
    if (Peek().kind != Kind::kWord) {
      StopAtSyntax();
      return {};
    }
    const std::string_view word = Take();
    if (IsReservedWord(word)) {
      mistakes_.Note(
          Mistake::kReservedWord,
          fmt::format("Attribute name is a reserved keyword; reserved keyword: {}", word));
    }
    return {.name = std::string(word)};
  }

  PathStep IndexStep() {
    if (Peek().kind != Kind::kIndex) {
      StopAtSyntax();
      return {};
    }
    const std::string_view digits = Take();
    int32_t index = 0;
    if (std::from_chars(digits.begin(), digits.end(), index).ec != std::errc()) {
      mistakes_.Note(
          Mistake::kLimit,
          fmt::format("List index is not within the allowable range; index: [{}]", digits));
    }
    Expect("]");
    return {.index = static_cast<uint32_t>(index)};
  }

  Expression DocumentPath() {
    Expression operand{.op = Operator::kPath};
    do {
      operand.path.push_back(NameStep());
      while (Accept("[")) operand.path.push_back(IndexStep());
    } while (Accept("."));
    if (operand.path.size() > kDepthMax) {
      mistakes_.Note(
          Mistake::kLimit,
          fmt::format("The document path has too many nesting levels; nesting levels: {}",
                      operand.path.size()));
    }
    return operand;
  }

  Expression Literal() {
    if (Peek().kind == Kind::kValueKey) return {.op = Operator::kValue, .value = Substitute()};
    StopAtSyntax();
    return {};
  }

  void NoteMisplaced(Operator function) {
    mistakes_.Note(Mistake::kMisplacedFunction,
                   fmt::format("The function is not allowed to be used this way in an expression; "
                               "function: {}",
                               FunctionName(function)));
  }

  // An unknown function gives an empty conjunction.
  Expression Call() {
    const Spelling* function = FindSpelling(kFunctions, Peek());
    const std::string_view name = Take();
    CountOperator();
    Expression call;
    Operands(&call);
    if (function == nullptr) {
      mistakes_.Note(Mistake::kUnknownFunction,
                     fmt::format("Invalid function name; function: {}", name));
      return {};
    }
    call.op = function->op;
    const bool in_update = kind_ == ExpressionKind::kUpdate;
    if (in_update != (call.op == Operator::kIfNotExists || call.op == Operator::kListAppend)) {
      mistakes_.Note(Mistake::kUnknownFunction,
                     fmt::format("The function is not allowed in {} expression; function: {}",
                                 in_update ? "an update" : "a condition", name));
    } else if (call.operands.size() != function->operands) {
      mistakes_.Note(Mistake::kOperandCount,
                     fmt::format("Incorrect number of operands for operator or function; operator "
                                 "or function: {}, number of operands: {}",
                                 name, call.operands.size()));
    } else {
      mistakes_.CheckOperands(name, call);
    }
    return call;
  }

  Expression OperandOrCondition() {
    if (Peek().kind == Kind::kValueKey) return Literal();
    if (Peek().kind == Kind::kWord && Peek(1).text == "(") return Call();
    if (Peek().text != "(") return DocumentPath();
    OpenGroup();
    Expression operand = OperandOrCondition();
    Close();
    return operand;
  }

  Expression AsOperand(Expression operand) {
    if (operand.op >= Operator::kEqual && kind_ != ExpressionKind::kUpdate) {
      NoteMisplaced(operand.op);
    }
    return operand;
  }
  Expression Operand() { return AsOperand(OperandOrCondition()); }

  void Operands(Expression* operation) {
    Open();
    do {
      operation->operands.push_back(Operand());
    } while (Accept(","));
    Close();
  }

  Expression Comparison() {
    Expression first = OperandOrCondition();
    const Spelling* comparator = AcceptOneOf(kComparators);
    if (comparator == nullptr) {
      if (first.op == Operator::kPath || first.op == Operator::kValue) StopAtSyntax();
      if (first.op == Operator::kSize) NoteMisplaced(first.op);
      return first;
    }
    CountOperator();
    Expression comparison = Around(comparator->op, AsOperand(std::move(first)));
    if (comparison.op == Operator::kIn) {
      Operands(&comparison);
    } else {
      comparison.operands.push_back(Operand());
    }
    if (comparison.op == Operator::kBetween) {
      Expect("AND");
      comparison.operands.push_back(Operand());
    }
    mistakes_.CheckOperands(comparator->text, comparison);
    return comparison;
  }

  Expression Negation() {
    size_t negations = 0;
    for (; Accept("NOT"); ++negations) CountOperator();
    Expression condition;
    if (AtGroupWithout(kComparators)) {
      OpenGroup();
      condition = Junction(Operator::kOr);
      Close();
    } else {
      condition = Comparison();
      mistakes_.EndComparison();
    }
    for (; negations > 0; --negations) condition = Around(Operator::kNot, std::move(condition));
    return condition;
  }

  // `op` is kOr or kAnd.
  Expression Junction(Operator op) {
    const bool is_or = op == Operator::kOr;
    Expression junction{.op = op};
    while (true) {
      junction.operands.push_back(is_or ? Junction(Operator::kAnd) : Negation());
      if (!Accept(is_or ? "OR" : "AND")) break;
      CountOperator();
    }
    if (junction.operands.size() == 1) return std::move(junction.operands.front());
    return junction;
  }

  Expression Sum() {
    if (AtGroupWithout(kSigns)) {
      OpenGroup();
      Expression sum = Sum();
      Close();
      return sum;
    }
    Expression first = Operand();
    const Spelling* sign = AcceptOneOf(kSigns);
    if (sign == nullptr) return first;
    CountOperator();
    Expression sum = Around(sign->op, std::move(first));
    sum.operands.push_back(Operand());
    mistakes_.CheckOperands(sign->text, sum);
    return sum;
  }

  Expression Action(Operator op) {
    Expression action = Around(op, DocumentPath());
    if (op == Operator::kSet) {
      Expect("=");
      action.operands.push_back(Sum());
    } else if (op != Operator::kRemove) {
      action.operands.push_back(Literal());
      mistakes_.CheckAction(action);
    }
    return action;
  }

  Expression Update() {
    Expression update{.op = Operator::kUpdate};
    while (const Spelling* clause = AcceptOneOf(kClauses)) {
      if (std::any_of(update.operands.begin(), update.operands.end(),
                      [&](const Expression& action) { return action.op == clause->op; })) {
        mistakes_.Note(
            Mistake::kRepeatedClause,
            fmt::format(R"(The "{}" section can only be used once in an update expression;)",
                        clause->text));
      }
      do {
        update.operands.push_back(Action(clause->op));
      } while (Accept(","));
    }
    if (update.operands.empty()) StopAtSyntax();
    mistakes_.CheckPathsAreApart(update);
    return update;
  }

  Expression Projection() {
    Expression projection{.op = Operator::kProjection};
    do {
      projection.operands.push_back(DocumentPath());
    } while (Accept(","));
    mistakes_.CheckPathsAreApart(projection);
    return projection;
  }

  const ExpressionKind kind_;
  const std::vector<ExpressionToken> tokens_;
  Placeholders* const placeholders_;

  Mistakes mistakes_;
  size_t position_ = 0;
  size_t depth_ = 0;
  size_t operators_ = 0;
  size_t substituted_bytes_ = 0;
  bool stopped_ = false;
};

}  // namespace

Result<Expression> ParseExpression(ExpressionKind kind, std::string_view text,
                                   Placeholders* placeholders) {
  const auto refuse = [kind](std::string_view mistake) {
    return Fail(Code::kInvalidArgument,
                fmt::format("Invalid {}Expression: {}", kParameterNames[static_cast<size_t>(kind)],
                            mistake));
  };
  if (text.empty()) return refuse("The expression can not be empty;");
  if (text.size() > kExpressionBytesMax) {
    return refuse(fmt::format("{} expression size: {}", kTooLong, text.size()));
  }
  ExpressionParser parser(kind, text, placeholders);
  Expression tree = parser.Parse();
  if (const std::optional<std::string>& mistake = parser.mistake()) return refuse(*mistake);
  return tree;
}

}  // namespace eddy::tables
