#include "tools/migrate/columns/column_keys.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <ctime>
#include <limits>
#include <optional>
#include <regex>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "base/text/text.h"

namespace eddy::tools {

namespace {

template <class Number>
std::optional<Number> WholeNumberIn(std::string_view text, int base = 10) {
  Number number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(number)
                                                                  : std::nullopt;
}

// `fraction`: the digits behind the seconds.
std::string SortableTime(int64_t seconds, std::string_view fraction) {
  return fmt::format("{:%Y-%m-%dT%H:%M:%S}.{}Z", fmt::gmtime(static_cast<std::time_t>(seconds)),
                     fraction);
}

// A time without an offset is in UTC, so that a file gives the same keys on every machine.
std::optional<std::string> TimeColumn(const std::string& text) {
  // In 1973 and 9999. A smaller number could be seconds.
  constexpr int64_t kMsMin = 100'000'000'000;
  constexpr int64_t kMsMax = 253'402'300'799'999;
  if (const auto ms = WholeNumberIn<int64_t>(text); ms && *ms >= kMsMin && *ms <= kMsMax) {
    return SortableTime(*ms / 1000, fmt::format("{:03}", *ms % 1000));
  }
  static const std::regex form(
      R"((\d{4})[-/](\d\d?)[-/](\d\d?)(?:[T ](\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d+))?)?)?)"
      R"( ?(?:Z|UTC|([+-]\d\d):?(\d\d)?)?)",
      std::regex::icase);
  std::smatch parts;
  if (text.size() > 64 || !std::regex_match(text, parts, form)) return std::nullopt;
  const auto part = [&](size_t place) {
    return parts[place].matched ? std::stoi(parts[place]) : 0;
  };
  const std::chrono::year_month_day day = std::chrono::year(part(1)) / part(2) / part(3);
  if (!day.ok() || part(4) > 23 || part(5) > 59 || part(6) > 59) return std::nullopt;
  const int offset = part(8) * 60 + (parts[8].str().starts_with('-') ? -part(9) : part(9));
  const std::chrono::sys_seconds time = std::chrono::sys_days(day) +
                                        std::chrono::minutes(part(4) * 60 + part(5) - offset) +
                                        std::chrono::seconds(part(6));
  return SortableTime(time.time_since_epoch().count(), (parts[7].str() + "000").substr(0, 3));
}

std::optional<std::string> TimeUuidColumn(const std::string& text) {
  constexpr size_t kUuidBytes = 36;
  constexpr int64_t kTicksPerSecond = 10'000'000;
  constexpr int64_t kSecondsFrom1582To1970 = 12'219'292'800;
  if (text.size() != kUuidBytes || text[14] != '1') return std::nullopt;
  const auto ticks =
      WholeNumberIn<int64_t>(text.substr(15, 3) + text.substr(9, 4) + text.substr(0, 8), 16);
  if (!ticks || *ticks < 0) return std::nullopt;
  return SortableTime(*ticks / kTicksPerSecond - kSecondsFrom1582To1970,
                      fmt::format("{:07}", *ticks % kTicksPerSecond)) +
         ' ' + LowerCase(text);
}

}  // namespace

Result<SortColumn> SortColumn::Parse(std::string_view given) {
  constexpr auto kTypes = std::to_array<std::string_view>({"text", "int", "time", "timeuuid"});
  const size_t colon = given.rfind(':');
  const std::string type =
      colon == std::string_view::npos ? "text" : LowerCase(given.substr(colon + 1));
  const auto* const found = std::ranges::find(kTypes, type);
  if (found == kTypes.end()) {
    return Fail(Code::kInvalidArgument, fmt::format("--sort-columns {}: the types are {}",
                                                    Quoted(given), fmt::join(kTypes, ", ")));
  }
  return SortColumn{.name = LowerCase(given.substr(0, colon)),
                    .type = static_cast<Type>(found - kTypes.begin())};
}

Result<std::string> SortColumn::Encode(std::string_view text) const {
  std::optional<std::string> encoded;
  std::string_view expected;
  switch (type) {
    case Type::kText:
      if (std::ranges::none_of(text, [](unsigned char byte) { return byte <= '\t'; }))
        encoded = text;
      expected = "text without a tab";
      break;
    case Type::kInt:
      if (const auto number = WholeNumberIn<int64_t>(text)) encoded = SortableInteger(*number);
      expected = "a whole number of 64 bits";
      break;
    case Type::kTime:
      encoded = TimeColumn(std::string(text));
      expected =
          "a time with the year first, such as 2027-01-05 09:00:00+0000, or Unix milliseconds";
      break;
    case Type::kTimeUuid:
      encoded = TimeUuidColumn(std::string(text));
      expected = "a UUID of version 1";
      break;
  }
  if (encoded) return *std::move(encoded);
  return Fail(Code::kInvalidArgument, fmt::format("the column {} is {}, and not {}", name,
                                                  Quoted(text.substr(0, 80)), expected));
}

std::string JoinKeyColumns(std::span<const std::string> texts) {
  if (texts.size() == 1) return texts.front();
  std::string key;
  for (const std::string& text : texts) {
    if (&text != &texts.front()) key.push_back(':');
    for (const char byte : text) {
      if (byte == ':' || byte == '\\') key.push_back('\\');
      key.push_back(byte);
    }
  }
  return key;
}

std::string SortableInteger(int64_t number) {
  if (number >= 0) return fmt::format("{:020}", number);
  return fmt::format("-{:019}", number + std::numeric_limits<int64_t>::max() + 1);
}

}  // namespace eddy::tools
