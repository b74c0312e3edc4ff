#include "tools/backup/export/json_reader.h"

#include <utility>

#include <fmt/format.h>

#include "base/text/figures.h"

namespace eddy::tools {

namespace {

constexpr std::string_view kBlank = " \t\r";
// Also where files were put one behind the other.
constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
constexpr size_t kQuotedMax = 40;

char FirstOf(const LineReader::Line& line) {
  return line.text[line.text.find_first_not_of(kBlank)];
}

// Whether every bracket that the line opens is closed on it.
bool IsWhole(std::string_view text) {
  size_t depth = 0;
  bool in_string = false;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (in_string) {
      if (c == '\\') ++i;
      in_string = c != '"';
    } else if (c == '"') {
      in_string = true;
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if ((c == '}' || c == ']') && depth > 0) {
      --depth;
    }
  }
  return depth == 0 && !in_string;
}

}  // namespace

Result<JsonReader> JsonReader::Open(const std::string& path, size_t object_bytes_max,
                                    uint64_t first_line, std::string begun) {
  auto lines =
      LineReader::Open(path, object_bytes_max, LineReader::Content::kText, std::move(begun));
  if (!lines) return std::unexpected(lines.error());
  return JsonReader(std::move(*lines), object_bytes_max, first_line,
                    R"({"bucket":"default","key":"greeting","value":"hello"})");
}

std::unexpected<Error> JsonReader::Wrong(uint64_t number, const std::string& what) const {
  return Fail(Code::kInvalidArgument,
              fmt::format("cannot read {}: line {}: {}", lines_.name(), number, what));
}

Result<JsonReader::State> JsonReader::NextText(Line* line) {
  for (;;) {
    const auto state = lines_.Next(line);
    if (!state || *state != State::kMore) return state;
    if (line->text.starts_with(kByteOrderMark)) line->text.erase(0, kByteOrderMark.size());
    if (line->text.find_first_not_of(kBlank) != std::string::npos) return State::kMore;
  }
}

Result<JsonReader::State> JsonReader::Next(Line* line) {
  if (layout_ == Layout::kUnknown) {
    const auto found = FindLayout();
    if (!found || *found != State::kMore) return found;
  }
  for (;;) {
    if (layout_ == Layout::kSpread && !titled_) return NextSpread(line);
    titled_ = false;
    const auto state = NextSeen(line);
    if (!state || *state != State::kMore || line->number >= first_line_) return state;
  }
}

Result<JsonReader::State> JsonReader::NextSeen(Line* line) {
  if (seen_.empty()) return NextText(line);
  *line = std::move(seen_.front());
  seen_.pop_front();
  return State::kMore;
}

Result<JsonReader::State> JsonReader::FindLayout() {
  for (;;) {
    Line line;
    const auto state = NextText(&line);
    if (!state || *state == State::kWaiting) return state;
    if (*state == State::kEnd) {
      layout_ = Layout::kLines;
      return seen_.empty() ? State::kEnd : State::kMore;
    }
    const char first = FirstOf(line);
    const bool whole = IsWhole(line.text);
    seen_.push_back(std::move(line));
    if (seen_.size() == 1) {
      if (first == '{' && whole) {
        layout_ = Layout::kLines;
      } else if (first == '[') {
        layout_ = Layout::kSpread;
      } else {
        continue;  // the next line tells
      }
      return State::kMore;
    }
    const Line& before = seen_.front();
    if (FirstOf(before) == '{') {
      // A line that is cut off, or an object that goes on here.
      layout_ = first == '{' ? Layout::kLines : Layout::kSpread;
      return State::kMore;
    }
    if (first == '{' || first == '[') {
      layout_ = first == '{' && whole ? Layout::kLines : Layout::kSpread;
      titled_ = true;
      return State::kMore;
    }
    if (before.number < first_line_) {
      layout_ = Layout::kLines;
      return State::kMore;
    }
    return Wrong(before.number,
                 fmt::format("{} is not JSON: expected one object per line, such as {}",
                             Quoted(before.text.substr(0, kQuotedMax)), example_));
  }
}

Result<JsonReader::State> JsonReader::NextSpread(Line* line) {
  for (;;) {
    const auto found = ScanObject();
    if (!found) return std::unexpected(found.error());
    if (*found) {
      if (object_.number < first_line_) continue;
      *line = std::exchange(object_, {});
      return State::kMore;
    }
    Line next;
    const auto state = NextSeen(&next);
    if (!state || *state == State::kWaiting) return state;
    if (*state == State::kEnd) {
      if (depth_ == 0 && in_array_) {
        return Wrong(current_.number, "the array is not closed: the file may be truncated");
      }
      if (depth_ == 0) return State::kEnd;
      return Wrong(object_.number, "the object that begins here is not closed");
    }
    current_ = std::move(next);
    at_ = 0;
  }
}

Result<bool> JsonReader::ScanObject() {
  const std::string& text = current_.text;
  for (; at_ < text.size(); ++at_) {
    const char c = text[at_];
    if (depth_ == 0) {
      // Between objects, or around all of them.
      if (c == '[' || c == ']') in_array_ = c == '[';
      if (kBlank.find(c) != std::string_view::npos || c == ',' || c == '[' || c == ']') continue;
      if (c != '{') {
        return Wrong(current_.number, fmt::format("expected an object, found {}",
                                                  Quoted(text.substr(at_, kQuotedMax))));
      }
      object_ = {.number = current_.number, .text = {}};
    }
    object_.text += c;
    if (in_string_) {
      in_string_ = escaped_ || c != '"';
      escaped_ = !escaped_ && c == '\\';
    } else if (c == '"') {
      in_string_ = true;
    } else if (c == '{' || c == '[') {
      ++depth_;
    } else if ((c == '}' || c == ']') && --depth_ == 0) {
      ++at_;
      return true;
    }
  }
  if (in_string_) return Wrong(current_.number, "a string is not closed on its line");
  if (object_.text.size() > object_bytes_max_) {
    return Wrong(object_.number,
                 fmt::format("the object that begins here has over {} bytes", object_bytes_max_));
  }
  if (depth_ > 0) object_.text += ' ';
  return false;
}

}  // namespace eddy::tools
