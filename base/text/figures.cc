#include "base/text/figures.h"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace eddy {

std::string FormatCount(uint64_t count) {
  std::string digits = fmt::format("{}", count);
  for (size_t i = digits.size(); i > 3;) {
    i -= 3;
    digits.insert(i, ",");
  }
  return digits;
}

std::string FormatBytes(uint64_t bytes) {
  static constexpr std::string_view kUnits[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB"};
  auto figure = static_cast<double>(bytes);
  size_t unit = 0;
  while (figure >= 1024 && unit + 1 < std::size(kUnits)) figure /= 1024, unit++;
  return fmt::format("{:.{}f} {}", figure, unit == 0 ? 0 : 1, kUnits[unit]);
}

std::string FormatSeconds(uint64_t seconds) {
  if (seconds < 60) return fmt::format("{} s", seconds);
  if (seconds < 3600) return fmt::format("{} min {} s", seconds / 60, seconds % 60);
  if (seconds < 24 * 3600) return fmt::format("{} h {} min", seconds / 3600, seconds / 60 % 60);
  return fmt::format("{} d {} h", seconds / (24 * 3600), seconds / 3600 % 24);
}

std::string FormatWallTime(WallTime time) {
  constexpr std::chrono::sys_days kYear10000{std::chrono::year(10'000) / 1 / 1};
  const std::chrono::sys_time<std::chrono::milliseconds> at(time.time_since_epoch());
  if (at < std::chrono::sys_days() || at >= kYear10000) {
    return fmt::format("{} ms", time.time_since_epoch().count());
  }
  const auto day = std::chrono::floor<std::chrono::days>(at);
  const std::chrono::year_month_day date(day);
  const std::chrono::hh_mm_ss clock(at - day);
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                     clock.hours().count(), clock.minutes().count(), clock.seconds().count(),
                     clock.subseconds().count());
}

std::string Listed(const std::vector<std::string>& names) {
  if (names.size() < 2) return names.empty() ? "" : names.front();
  const std::vector<std::string> first(names.begin(), names.end() - 1);
  return fmt::format("{} and {}", fmt::join(first, ", "), names.back());
}

std::string ShellQuoted(std::string_view word) {
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           std::string_view("_@%+=:,./-").find(c) != std::string_view::npos;
  };
  if (!word.empty() && std::ranges::all_of(word, is_plain)) return std::string(word);
  const auto is_control = [](char c) { return static_cast<uint8_t>(c) < 0x20 || c == 0x7f; };
  // C1 and bidirectional controls begin so. eddyctl escapes them for a terminal, which would change
  // the word between plain quotes.
  const bool may_have_unicode_control = word.contains("\xc2") || word.contains("\xd8\x9c") ||
                                        word.contains("\xe2\x80") || word.contains("\xe2\x81");
  const bool shown =
      IsUtf8(word) && std::ranges::none_of(word, is_control) && !may_have_unicode_control;
  std::string quoted = shown ? "'" : "$'";
  for (const char c : word) {
    if (shown) {
      quoted += c == '\'' ? std::string("'\\''") : std::string(1, c);
    } else if (is_plain(c) || c == ' ') {
      quoted += c;
    } else {
      // Three octal digits, so that no digit that follows belongs to it.
      quoted += fmt::format("\\{:03o}", static_cast<uint8_t>(c));
    }
  }
  return quoted + "'";
}

}  // namespace eddy
