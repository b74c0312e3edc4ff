#include "tools/tables/json_parts.h"

#include <simdjson.h>

#include <cstddef>

namespace eddy::tools {

namespace {

std::vector<JsonPart> JsonElementsOf(simdjson::ondemand::array array) {
  std::vector<JsonPart> parts;
  for (auto element : array) {
    std::string_view value;
    if (simdjson::to_json_string(element).get(value) != simdjson::SUCCESS) return {};
    parts.push_back({.name = {}, .value = value});
  }
  return parts;
}

std::vector<JsonPart> JsonMembersOf(simdjson::ondemand::object object) {
  std::vector<JsonPart> parts;
  for (auto member : object) {
    simdjson::ondemand::raw_json_string key;
    std::string_view value;
    if (member.key().get(key) != simdjson::SUCCESS ||
        simdjson::to_json_string(member.value()).get(value) != simdjson::SUCCESS) {
      return {};
    }
    // simdjson 3.0 tells only where a name begins, which is after its opening quote.
    const std::string_view head(key.raw() - 1, value.data());
    parts.push_back({.name = head.substr(0, head.rfind('"') + 1), .value = value});
  }
  return parts;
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
    if (type == "NS") {
      list += WithoutQuotes(element.value);
      continue;
    }
    for (const JsonPart& typed : JsonPartsOf(element.value)) {
      list += PlainValue(WithoutQuotes(typed.name), typed.value);
    }
  }
  return list + "]";
}

}  // namespace

std::vector<JsonPart> JsonPartsOf(std::string_view json) {
  if (json.empty()) return {};
  // The On-Demand parser converts no value, so a number may have any size.
  const simdjson::padded_string padded(json);
  simdjson::ondemand::parser parser;
  simdjson::ondemand::document document;
  if (parser.iterate(padded).get(document) != simdjson::SUCCESS) return {};
  std::vector<JsonPart> parts;
  simdjson::ondemand::object object;
  simdjson::ondemand::array array;
  const simdjson::error_code as_object = document.get_object().get(object);
  if (as_object == simdjson::SUCCESS) {
    parts = JsonMembersOf(object);
  } else if (as_object == simdjson::INCORRECT_TYPE &&
             document.get_array().get(array) == simdjson::SUCCESS) {
    parts = JsonElementsOf(array);
  }
  const auto in_original = [&](std::string_view text) {
    if (text.empty()) return text;
    return json.substr(static_cast<size_t>(text.data() - padded.data()), text.size());
  };
  for (JsonPart& part : parts) part = {in_original(part.name), in_original(part.value)};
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
