#include "tools/tables/json_parts.h"

#include <algorithm>
#include <cstddef>

namespace eddy::tools {

namespace {

std::string_view WithoutBlanks(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
  return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

std::string_view WithoutQuotes(std::string_view text) {
  return text.size() < 2 ? text : text.substr(1, text.size() - 2);
}

std::string PlainValue(std::string_view type, std::string_view content) {
  if (type == "N") return std::string(WithoutQuotes(content));
  if (type == "NULL") return "null";
  if (type == "M") return PlainItem(content);
  if (type != "L" && type != "NS") return std::string(content);
  std::string list = "[";
  for (const JsonPart& element : JsonPartsOf(content)) {
    if (list.size() > 1) list += ',';
    if (type == "NS") list += WithoutQuotes(element.value);
    for (const JsonPart& typed : JsonPartsOf(element.value)) {
      list += PlainValue(WithoutQuotes(typed.name), typed.value);
    }
  }
  return list + "]";
}

}  // namespace

std::vector<JsonPart> JsonPartsOf(std::string_view json) {
  std::vector<JsonPart> parts;
  json = WithoutBlanks(json);
  if (!json.starts_with('{') && !json.starts_with('[')) return parts;
  std::string_view name;
  size_t begin = 1;
  size_t depth = 0;
  for (size_t at = 1; at < json.size(); ++at) {
    const char c = json[at];
    if (c == '"') {
      for (++at; at < json.size() && json[at] != '"'; ++at) at += json[at] == '\\' ? 1 : 0;
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if (depth > 0) {
      depth -= c == '}' || c == ']' ? 1 : 0;
    } else if (c == ':' || c == ',' || c == '}' || c == ']') {
      const std::string_view text = WithoutBlanks(json.substr(begin, at - begin));
      begin = at + 1;
      if (c == ':') name = text;
      if (c != ':' && !text.empty()) parts.push_back({.name = name, .value = text});
    }
  }
  return parts;
}

std::string_view JsonMember(std::string_view object, std::string_view name) {
  for (const JsonPart& part : JsonPartsOf(object)) {
    if (WithoutQuotes(part.name) == name) return part.value;
  }
  return {};
}

std::string PlainItem(std::string_view item) {
  std::string plain = "{";
  for (const JsonPart& attribute : JsonPartsOf(item)) {
    for (const JsonPart& typed : JsonPartsOf(attribute.value)) {
      if (plain.size() > 1) plain += ',';
      plain.append(attribute.name).append(":") +=
          PlainValue(WithoutQuotes(typed.name), typed.value);
    }
  }
  return plain + "}";
}

}  // namespace eddy::tools
