#include "base/text/json_limits.h"

#include <vector>

#include <fmt/core.h>

namespace eddy {

namespace {

// An array or object whose end has not come yet.
struct OpenContainer {
  bool is_object = false;
  size_t values = 0;
};

// The position of the quote that closes the string which opens at `start`, or the end of the text.
size_t EndOfJsonString(std::string_view text, size_t start) {
  size_t at = start + 1;
  while (at < text.size() && text[at] != '"') at += text[at] == '\\' ? size_t{2} : size_t{1};
  return at;
}

std::unexpected<Error> OverJsonLimit(size_t limit, std::string_view what) {
  return Fail(Code::kTooLarge, fmt::format("the JSON text has more than {} {}", limit, what));
}

}  // namespace

Status CheckJsonLimits(std::string_view text, const JsonLimits& limits) {
  if (text.size() > limits.bytes_max) return OverJsonLimit(limits.bytes_max, "bytes");
  std::vector<OpenContainer> open;
  size_t values = 0;
  bool value_is_next = false;  // after an opening bracket or a comma
  for (size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (c == ' ' || c == '\t' || c == '\r' || c == '\n') continue;
    const bool closes = c == ']' || c == '}';
    if (value_is_next && !closes && !open.empty()) {
      if (++values > limits.values_max) return OverJsonLimit(limits.values_max, "values");
      if (++open.back().values > limits.members_max && open.back().is_object) {
        return OverJsonLimit(limits.members_max, "members in one object");
      }
    }
    value_is_next = c == '[' || c == '{' || c == ',';
    if (c == '"') {
      at = EndOfJsonString(text, at);
    } else if (c == '[' || c == '{') {
      if (open.size() == limits.depth_max) {
        return OverJsonLimit(limits.depth_max, "levels of nesting");
      }
      open.push_back({.is_object = c == '{'});
    } else if (closes && !open.empty()) {
      open.pop_back();
    }
  }
  return {};
}

}  // namespace eddy
