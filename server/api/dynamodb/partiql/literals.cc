#include "server/api/dynamodb/partiql/literals.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "model/tables/number.h"
#include "model/tables/value.h"
#include "server/api/dynamodb/requests/attribute_values.h"

namespace eddy::dynamodb::partiql {

using tables::Type;
using tables::Value;

namespace {

constexpr std::string_view kParameterMismatch =
    "Number of parameters in request and statement don't match.";
constexpr auto kLiteralBeginnings =
    std::to_array<std::string_view>({"?", "-", "+", "[", "{", "<<", "TRUE", "FALSE", "NULL"});

// Type::kNone: no set has such elements.
Type SetTypeOf(Type element) {
  if (element == Type::kString) return Type::kStringSet;
  if (element == Type::kNumber) return Type::kNumberSet;
  return element == Type::kBinary ? Type::kBinarySet : Type::kNone;
}

}  // namespace

bool LiteralReader::AtLiteral() const {
  const Token& next = tokens_.next();
  return next.kind == Token::Kind::kString || next.kind == Token::Kind::kNumber ||
         std::ranges::any_of(kLiteralBeginnings, [&](auto spelling) { return next.Is(spelling); });
}

std::string LiteralReader::Item() {
  const Token first = tokens_.next();
  std::string item = Literal(0);
  if (Value(item).type() != Type::kMap) {
    tokens_.RefuseAt(first, "The value of an INSERT must be one item, such as {'id': 1},");
  }
  return item;
}

void LiteralReader::CheckParametersAreUsed() {
  if (!parameters_.empty()) tokens_.Refuse(kParameterMismatch);
}

std::string LiteralReader::Literal(size_t depth) {
  if (depth > tables::kDepthMax) tokens_.Refuse(kNestedTooDeeply);
  const Token& next = tokens_.next();
  if (next.Is("?")) return Parameter(depth);
  if (next.kind == Token::Kind::kString) {
    return tables::MakeValue(Type::kString, tokens_.Take().Unquoted());
  }
  if (next.kind == Token::Kind::kNumber || next.Is("-") || next.Is("+")) return Number();
  if (next.Is("TRUE") || next.Is("FALSE")) return tables::MakeBoolean(tokens_.Take().Is("TRUE"));
  if (tokens_.Accept("NULL")) return tables::MakeValue(Type::kNull, "");
  if (next.Is("[")) return List(depth);
  if (next.Is("{")) return Map(depth);
  if (next.Is("<<")) return Set(depth);
  tokens_.RefuseNext(next.kind == Token::Kind::kQuotedName
                         ? "a value, which needs single quotes if it is a string"
                         : "a value");
  return {};
}

std::string LiteralReader::Parameter(size_t depth) {
  tokens_.Take();
  if (parameters_.empty()) {
    tokens_.Refuse(kParameterMismatch);
    return {};
  }
  std::string value = std::move(parameters_.front());
  parameters_ = parameters_.subspan(1);
  if (depth + Value(value).Depth() > tables::kDepthMax + 1) tokens_.Refuse(kNestedTooDeeply);
  return value;
}

std::string LiteralReader::Number() {
  std::string text;
  if (tokens_.next().kind == Token::Kind::kSymbol && tokens_.Take().Is("-")) text = "-";
  if (tokens_.next().kind != Token::Kind::kNumber) tokens_.RefuseNext("a number");
  text.append(tokens_.Take().text);
  return tables::MakeValue(Type::kNumber, tokens_.validation()->Take(tables::ParseNumber(text)));
}

std::string LiteralReader::List(size_t depth) {
  tokens_.Take();
  std::string list = tables::MakeValue(Type::kList, "");
  if (tokens_.Accept("]")) return list;
  do {
    AppendBytes(&list, Literal(depth + 1));
  } while (tokens_.Accept(","));
  tokens_.Expect("]");
  return list;
}

std::string LiteralReader::Map(size_t depth) {
  tokens_.Take();
  if (tokens_.Accept("}")) return tables::MakeValue(Type::kMap, "");
  std::vector<std::pair<std::string, std::string>> members;
  do {
    const Token first = tokens_.next();
    std::string name = Literal(depth + 1);
    if (Value(name).type() != Type::kString) {
      tokens_.RefuseAt(first, "The name of an attribute must be a string");
    }
    CheckAttributeName(Value(name).payload(), tokens_.validation());
    tokens_.Expect(":");
    members.emplace_back(std::move(name), Literal(depth + 1));
  } while (tokens_.Accept(","));
  tokens_.Expect("}");
  std::vector<std::pair<std::string_view, Value>> attributes;
  attributes.reserve(members.size());
  for (const auto& [name, value] : members) {
    attributes.emplace_back(Value(name).payload(), Value(value));
  }
  return tables::MakeMap(std::move(attributes));
}

std::string LiteralReader::Set(size_t depth) {
  constexpr std::string_view kWrongElement =
      "Unsupported data type in Bag. DynamoDB only supports either numbers or strings in bags";
  const Token opening = tokens_.Take();
  if (tokens_.next().Is(">>")) tokens_.RefuseAt(opening, "Empty bags are not supported");
  std::vector<std::string> elements;
  Type type = Type::kNone;
  do {
    const Token first = tokens_.next();
    // Elements add no depth, so nothing else would limit this recursion.
    if (first.Is("<<")) tokens_.RefuseAt(first, kWrongElement);
    const Type of_element = SetTypeOf(Value(elements.emplace_back(Literal(depth))).type());
    if (elements.size() == 1) type = of_element;
    if (type == Type::kNone || type != of_element) tokens_.RefuseAt(first, kWrongElement);
  } while (tokens_.Accept(","));
  tokens_.Expect(">>");
  std::vector<std::string_view> payloads;
  for (const std::string& element : elements) payloads.push_back(Value(element).payload());
  std::optional<std::string> set = tables::MakeSet(type, std::move(payloads));
  if (!set) {
    tokens_.RefuseAt(
        opening, "One or more parameter values were invalid: Input collection contains duplicates");
  }
  return std::move(set).value_or("");
}

}  // namespace eddy::dynamodb::partiql
