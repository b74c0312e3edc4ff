#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "model/tables/expression_parser.h"
#include "model/tables/expression_tokens.h"

namespace eddy::tables {
namespace {

std::string_view ParameterOfMark(char mark) {
  return mark == '#' ? "ExpressionAttributeNames" : "ExpressionAttributeValues";
}

Status CheckPlaceholderKey(std::string_view key, char mark) {
  std::string mistake;
  if (key.empty()) {
    mistake = "The expression attribute map contains an empty key";
  } else if (key.size() > kPlaceholderBytesMax) {
    mistake =
        fmt::format("The expression attribute map contains a key that is too long; size of key: {}",
                    key.size());
  } else if (!IsPlaceholderKey(key, mark)) {
    mistake = fmt::format(R"(Syntax error; key: "{}")", key);
  } else {
    return {};
  }
  return Fail(Code::kInvalidArgument,
              fmt::format("{} contains invalid key: {}", ParameterOfMark(mark), mistake));
}

}  // namespace

Status Placeholders::DefineName(std::string_view key, std::string_view name) {
  if (Status checked = CheckPlaceholderKey(key, '#'); !checked) return checked;
  if (name.empty()) {
    return Fail(Code::kInvalidArgument,
                fmt::format("ExpressionAttributeNames contains invalid value: Empty attribute name "
                            "for key {}",
                            key));
  }
  definitions_.insert_or_assign(std::string(key),
                                Definition{std::string(name), definitions_.size()});
  return {};
}

Status Placeholders::DefineValue(std::string_view key, std::string value) {
  if (Status checked = CheckPlaceholderKey(key, ':'); !checked) return checked;
  definitions_.insert_or_assign(std::string(key),
                                Definition{std::move(value), definitions_.size()});
  return {};
}

const std::string* Placeholders::Use(std::string_view key) {
  const auto found = definitions_.find(key);
  if (found == definitions_.end()) return nullptr;
  found->second.used = true;
  return &found->second.replacement;
}

Status Placeholders::CheckAllUsed() const {
  for (const char mark : {'#', ':'}) {
    std::vector<std::pair<size_t, std::string_view>> unused;
    for (const auto& [key, definition] : definitions_) {
      if (key.front() == mark && !definition.used) unused.emplace_back(definition.position, key);
    }
    if (unused.empty()) continue;
    std::sort(unused.begin(), unused.end());
    std::string keys;
    for (const auto& [position, key] : unused) keys.append(keys.empty() ? "" : ", ").append(key);
    return Fail(Code::kInvalidArgument,
                fmt::format("Value provided in {} unused in expressions: keys: {{{}}}",
                            ParameterOfMark(mark), keys));
  }
  return {};
}

}  // namespace eddy::tables
