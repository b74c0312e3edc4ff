#include "tools/backup/typed_time.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <initializer_list>
#include <optional>

#include <fmt/format.h>

#include "base/figures.h"
#include "base/text.h"

namespace eddy::tools {

namespace {

// Each of its public functions reads the whole text, which is in lower case, as one form.
class TimeScanner {
 public:
  explicit TimeScanner(std::string_view text) : rest_(text) { SkipAll(" "); }

  std::optional<int64_t> UnixTime() {
    Skip({"@"});
    const size_t digits = CountDigits();
    // Other lengths are more likely a date or a duration that lacks something.
    if (digits != 10 && digits != 13) return std::nullopt;
    const int64_t second = Number(digits) / (digits == 13 ? 1000 : 1);
    SkipFraction();
    return IfAtEnd(second);
  }

  std::optional<int64_t> Before(int64_t now) {
    do {
      const int64_t count = Number(std::clamp<size_t>(CountDigits(), 1, 9));
      SkipAll(" ");
      now -= count * Unit();
      SkipAll(" ");
    } while (ok_ && now >= 0 && !Skip({"ago"}));
    return IfAtEnd(now);
  }

  std::optional<int64_t> DateAndTime() {
    const std::chrono::year year(static_cast<int>(Number(4)));
    Skip({"-"});
    const std::chrono::month month(static_cast<unsigned>(Number(2)));
    Skip({"-"});
    const std::chrono::year_month_day date = year / month / static_cast<int>(Number(2));
    if (!date.ok() || !Skip({"t", " "})) return std::nullopt;
    int64_t second = int64_t{std::chrono::sys_days(date).time_since_epoch().count()} * 86'400;
    second += TwoDigitsBelow(24) * 3600;
    Skip({":"});
    second += TwoDigitsBelow(60) * 60;
    if (Skip({":"}) || CountDigits() > 0) {
      second += TwoDigitsBelow(60);
      SkipFraction();
    }
    SkipAll(" ");
    second -= Offset();
    return IfAtEnd(second);
  }

 private:
  static constexpr std::string_view kDecimals = "0123456789";

  int64_t Offset() {
    if (Skip({"z", "utc", "gmt"})) return 0;
    const int64_t sign = rest_.starts_with('-') ? -1 : 1;
    if (!Skip({"+", "-"})) ok_ = false;
    int64_t offset = TwoDigitsBelow(24) * 3600;
    if (Skip({":"}) || CountDigits() > 0) offset += TwoDigitsBelow(60) * 60;
    return sign * offset;
  }

  int64_t Unit() {
    if (Skip({"seconds", "second", "secs", "sec", "s"})) return 1;
    if (Skip({"minutes", "minute", "mins", "min", "m"})) return 60;
    if (Skip({"hours", "hour", "hrs", "hr", "h"})) return 3600;
    if (!Skip({"days", "day", "d"})) ok_ = false;
    return 86'400;
  }

  int64_t Number(size_t digits) {
    if (CountDigits() < digits) ok_ = false;
    if (!ok_) return 0;
    int64_t number = 0;
    for (const char digit : rest_.substr(0, digits)) number = number * 10 + (digit - '0');
    rest_.remove_prefix(digits);
    return number;
  }

  int64_t TwoDigitsBelow(int64_t limit) {
    const int64_t number = Number(2);
    if (number >= limit) ok_ = false;
    return number;
  }

  // Skips the first of these words that comes next.
  bool Skip(std::initializer_list<std::string_view> words) {
    const auto* found =
        std::ranges::find_if(words, [&](std::string_view word) { return rest_.starts_with(word); });
    if (found != words.end()) rest_.remove_prefix(found->size());
    return found != words.end();
  }

  size_t CountDigits() const { return std::min(rest_.find_first_not_of(kDecimals), rest_.size()); }
  void SkipAll(std::string_view characters) {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(characters), rest_.size()));
  }
  void SkipFraction() {
    if (Skip({".", ","})) SkipAll(kDecimals);
  }
  std::optional<int64_t> IfAtEnd(int64_t second) {
    SkipAll(" ");
    return ok_ && rest_.empty() && second >= 0 ? std::optional(second) : std::nullopt;
  }

  std::string_view rest_;
  bool ok_ = true;
};

std::optional<int64_t> ReadLocalTime(const std::string& lower) {
  const auto as_utc = TimeScanner(lower + "z").DateAndTime();
  if (!as_utc) return std::nullopt;
  const std::time_t typed = *as_utc;
  std::tm fields = {};
  if (::gmtime_r(&typed, &fields) == nullptr) return std::nullopt;
  fields.tm_isdst = -1;  // as the time zone had it on that date
  const int64_t second = std::mktime(&fields);
  return second < 0 ? std::nullopt : std::optional(second);
}

}  // namespace

Result<uint64_t> ParseTypedTime(std::string_view text, WallTime now) {
  const std::string lower = LowerCase(text);
  auto second = TimeScanner(lower).DateAndTime();
  if (!second) second = ReadLocalTime(lower);
  if (!second) second = TimeScanner(lower).UnixTime();
  if (!second) second = TimeScanner(lower).Before(static_cast<int64_t>(UnixSecondOf(now)));
  if (second) return static_cast<uint64_t>(*second);
  return Fail(Code::kInvalidArgument,
              fmt::format("{} is not a time: write one such as {}, {} or '10m ago'", Quoted(text),
                          FormatUnixSecond(UnixSecondOf(now)), UnixSecondOf(now)));
}

std::string FormatUnixSecond(uint64_t second) {
  const auto ms = static_cast<int64_t>(std::min<uint64_t>(second, INT64_MAX / 1000) * 1000);
  std::string text = FormatWallTime(WallTime(std::chrono::milliseconds(ms)));
  if (text.ends_with(".000Z")) text.erase(text.size() - 5, 4);
  return text;
}

uint64_t UnixSecondOf(WallTime time) {
  return static_cast<uint64_t>(std::max<int64_t>(time.time_since_epoch().count(), 0) / 1000);
}

}  // namespace eddy::tools
