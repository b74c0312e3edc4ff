#include "server/runtime/log_sink.h"

#include <algorithm>
#include <chrono>

#include <fmt/chrono.h>
#include <fmt/core.h>

#include "base/text/text.h"
#include "server/runtime/log_buffer.h"

namespace eddy::server {

namespace {

// Names are shown as people wrote them, in UTF-8. Control characters, and bytes that are no UTF-8,
// are escaped: in JSON as if those were Latin-1, so that a line is always valid.
void AppendEscaped(std::string_view text, bool json, std::string* out) {
  while (!text.empty()) {
    const size_t length = Utf8CharacterBytes(text);
    const std::string_view character = text.substr(0, std::max<size_t>(length, 1));
    text.remove_prefix(character.size());
    const auto last = static_cast<unsigned char>(character.back());
    // U+0080 to U+009F have control in them as well: a terminal may obey U+009B.
    const bool controls =
        length == 1 ? last < 0x20 || last == 0x7f : character.front() == '\xc2' && last < 0xa0;
    if (length > 0 && !controls) {
      if (json && (last == '"' || last == '\\')) *out += '\\';
      *out += character;
    } else if (json) {
      *out += fmt::format("\\u{:04x}", last);
    } else {
      for (const char c : character) {
        *out += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
      }
    }
  }
}

std::string LogLineOfNow(const LineLog::Options& options, LogLevel level, std::string_view text) {
  const auto wall =
      std::chrono::time_point_cast<std::chrono::milliseconds>(std::chrono::system_clock::now());
  return FormatLogLine(options.form, WallTime(wall.time_since_epoch()), level, options.node, text) +
         '\n';
}

}  // namespace

std::string_view LogLevelName(LogLevel level) {
  switch (level) {
    case LogLevel::kDebug:
      return "debug";
    case LogLevel::kInfo:
      return "info";
    case LogLevel::kWarning:
      return "warning";
    case LogLevel::kError:
      return "error";
  }
  return "error";
}

std::optional<LogLevel> LogLevelFromName(std::string_view name) {
  for (const LogLevel level :
       {LogLevel::kDebug, LogLevel::kInfo, LogLevel::kWarning, LogLevel::kError}) {
    if (LogLevelName(level) == name) return level;
  }
  return std::nullopt;
}

std::string FormatLogLine(LineLog::Form form, WallTime at, LogLevel level, std::string_view node,
                          std::string_view text) {
  const int64_t ms = at.time_since_epoch().count();
  const std::string time = fmt::format("{:%Y-%m-%dT%H:%M:%S}.{:03}Z",
                                       fmt::gmtime(static_cast<time_t>(ms / 1000)), ms % 1000);
  const bool json = form == LineLog::Form::kJson;
  std::string line = json ? fmt::format(R"({{"time":"{}","level":"{}")", time, LogLevelName(level))
                          : fmt::format("{} {:<7}", time, LogLevelName(level));
  if (!node.empty()) {
    line += json ? R"(,"node":")" : " ";
    AppendEscaped(node, json, &line);
    if (json) line += '"';
  }
  line += json ? R"(,"text":")" : "  ";
  AppendEscaped(text, json, &line);
  if (json) line += "\"}";
  return line;
}

LineLog::LineLog(Options options) : options_(std::move(options)), least_(options_.least) {
  if (options_.buffer_bytes == 0) return;
  const auto describe_gap = [own = options_](uint64_t lines) {
    return LogLineOfNow(own, LogLevel::kWarning,
                        fmt::format("log lines dropped here: {}. Check the program that reads this "
                                    "log, because it was too slow",
                                    lines));
  };
  buffer_ = std::make_shared<LogBuffer>(options_.fd, options_.buffer_bytes, describe_gap);
}

void LineLog::Flush() {
  if (buffer_ != nullptr) buffer_->Flush(std::chrono::seconds(1));
}

uint64_t LineLog::lines_dropped() const { return buffer_ == nullptr ? 0 : buffer_->dropped(); }

void LineLog::Log(LogLevel level, std::string_view text) {
  if (level >= least_) LogAlways(level, text);
}

void LineLog::LogAlways(LogLevel level, std::string_view text) {
  std::string line = LogLineOfNow(options_, level, text);
  if (buffer_ == nullptr) return WriteLogLine(options_.fd, line);
  buffer_->Add(std::move(line));
}

void LimitedLog::Log(MonotonicTime now, std::string_view cause, LogLevel level,
                     std::string_view text) {
  if (!causes_.contains(cause) && causes_.size() >= kCausesMax) cause = "";
  const auto [found, fresh] = causes_.try_emplace(std::string(cause));
  Cause& state = found->second;
  if (!fresh && now - state.logged_at < kPeriod) {
    ++state.held_back;
    return;
  }
  if (state.held_back == 0) {
    sink_->Log(level, text);
  } else {
    sink_->Log(level, fmt::format("{} (and {} more like it since the last such line)", text,
                                  state.held_back));
  }
  state = Cause{.logged_at = now};
}

}  // namespace eddy::server
