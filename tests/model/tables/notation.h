// A short notation for attribute values in tests:
//
//   'text'  b'bytes'  -1.5  true  false  null  <1,2>  [1,'a']  {name:1,other:[]}
#pragma once

#include <algorithm>
#include <deque>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "model/tables/expression_parser.h"
#include "model/tables/number.h"
#include "model/tables/value.h"

namespace eddy::tables::notation {

inline std::string_view TakeUntil(std::string_view* text, std::string_view ends) {
  const std::string_view taken = text->substr(0, text->find_first_of(ends));
  text->remove_prefix(taken.size());
  return taken;
}

inline bool Skip(std::string_view* text, std::string_view prefix) {
  if (!text->starts_with(prefix)) return false;
  text->remove_prefix(prefix.size());
  return true;
}

inline std::string TakeValue(std::string_view* text) {
  if (const bool binary = Skip(text, "b'"); binary || Skip(text, "'")) {
    const std::string_view bytes = TakeUntil(text, "'");
    Skip(text, "'");
    return MakeValue(binary ? Type::kBinary : Type::kString, bytes);
  }
  if (Skip(text, "true")) return MakeBoolean(true);
  if (Skip(text, "false")) return MakeBoolean(false);
  if (Skip(text, "null")) return MakeValue(Type::kNull, "");
  const char open = text->front();
  if (!Skip(text, "{") && !Skip(text, "[") && !Skip(text, "<")) {
    return MakeValue(Type::kNumber, ParseNumber(TakeUntil(text, ",]}>")).value());
  }
  std::deque<std::string> parts;
  std::vector<std::pair<std::string_view, Value>> attributes;
  std::vector<std::string_view> elements;
  std::vector<Value> values;
  while (!Skip(text, "}") && !Skip(text, "]") && !Skip(text, ">")) {
    const std::string_view name = open == '{' ? TakeUntil(text, ":") : "";
    Skip(text, ":");
    values.emplace_back(parts.emplace_back(TakeValue(text)));
    attributes.emplace_back(name, values.back());
    elements.push_back(values.back().payload());
    Skip(text, ",");
  }
  if (open == '{') return MakeMap(attributes);
  if (open == '[') return MakeList(values);
  return MakeSet(TypeNamed(std::string(NameOf(values.front().type())) + "S"), elements).value();
}

inline std::string Encoded(std::string_view text) {
  std::string encoded = TakeValue(&text);
  CHECK(text.empty());
  return encoded;
}

inline std::string Shown(Value value) {
  const std::string payload(value.payload());
  const Type type = value.type();
  if (type == Type::kNone) return "";
  if (type == Type::kString) return "'" + payload + "'";
  if (type == Type::kBinary) return "b'" + payload + "'";
  if (type == Type::kNumber) return FormatNumber(payload);
  if (type == Type::kBoolean) return payload[0] != 0 ? "true" : "false";
  if (type == Type::kNull) return "null";
  std::string text;
  const auto add = [&](const std::string& part) { text += (text.empty() ? "" : ",") + part; };
  for (const auto& [name, part] : value.attributes()) add(std::string(name) + ":" + Shown(part));
  for (const Value part : value.values()) add(Shown(part));
  for (const std::string_view element : value.elements()) {
    add(Shown(Value(MakeValue(ElementTypeOf(type), element))));
  }
  if (type == Type::kMap) return "{" + text + "}";
  return type == Type::kList ? "[" + text + "]" : "<" + text + ">";
}

// One value of each type, and the names #a and #dotted.
inline Placeholders SamplePlaceholders() {
  const std::string values = Encoded(
      "{one:1,two:2,big:9E125,s:'ab',t:'b',b:b'ab',yes:true,nil:null,ss:<'a','c'>,ns:<1,2>,"
      "bs:<b'a'>,l:[9],m:{k:1},N:'N'}");
  Placeholders placeholders;
  for (const auto& [name, value] : Value(values).attributes()) {
    CHECK(placeholders.DefineValue(":" + std::string(name), std::string(value.encoded())));
  }
  CHECK(placeholders.DefineName("#a", "a") && placeholders.DefineName("#dotted", "m.k"));
  return placeholders;
}

inline Result<Expression> Parsed(ExpressionKind kind, std::string_view text) {
  Placeholders placeholders = SamplePlaceholders();
  return ParseExpression(kind, text, &placeholders);
}

inline std::string Repeated(std::string_view text, size_t times) {
  std::string repeated;
  while (times-- > 0) repeated += text;
  return repeated;
}

}  // namespace eddy::tables::notation
