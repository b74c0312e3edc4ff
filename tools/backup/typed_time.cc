#include "tools/backup/typed_time.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <initializer_list>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "base/figures.h"
#include "base/text.h"

namespace eddy::tools {

namespace {

constexpr int64_t kTypedDaySeconds = 86'400;

// What a calendar and a clock show.
struct ClockReading {
  std::optional<int64_t> day;       // since 1970
  std::optional<int64_t> days_ago;  // with neither: the latest day on which the time has passed
  int64_t second_of_day = 0;
  std::optional<int64_t> offset;  // seconds ahead of UTC; nullopt: local time
};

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

  std::optional<ClockReading> DateAndTime() {
    ClockReading reading;
    if (CountDigits() >= 4) {
      reading.day = Date();
      if (!Skip({"t", " "})) return std::nullopt;
    } else if (Skip({"today "})) {
      reading.days_ago = 0;
    } else if (Skip({"yesterday "})) {
      reading.days_ago = 1;
    }
    SkipAll(" ");
    reading.second_of_day = Hours();
    Skip({":"});
    reading.second_of_day += TwoDigitsBelow(60) * 60;
    if (Skip({":"}) || CountDigits() > 0) {
      reading.second_of_day += TwoDigitsBelow(60);
      SkipFraction();
    }
    SkipAll(" ");
    if (!rest_.empty()) reading.offset = Offset();
    if (!IfAtEnd(0)) return std::nullopt;
    return reading;
  }

 private:
  static constexpr std::string_view kDecimals = "0123456789";

  int64_t Date() {
    const std::chrono::year year(static_cast<int>(Number(4)));
    Skip({"-"});
    const std::chrono::month month(static_cast<unsigned>(Number(2)));
    Skip({"-"});
    const std::chrono::year_month_day date = year / month / static_cast<int>(Number(2));
    if (!date.ok()) ok_ = false;
    return ok_ ? int64_t{std::chrono::sys_days(date).time_since_epoch().count()} : 0;
  }

  // In seconds.
  int64_t Hours() { return (CountDigits() == 1 ? Number(1) : TwoDigitsBelow(24)) * 3600; }

  // "utc+2" is ahead of UTC, as people mean it, although TZ has the opposite sign.
  int64_t Offset() {
    if (Skip({"z"})) return 0;
    if (Skip({"utc", "gmt"})) SkipAll(" ");
    if (rest_.empty()) return 0;
    const int64_t sign = rest_.starts_with('-') ? -1 : 1;
    if (!Skip({"+", "-"})) ok_ = false;
    int64_t offset = Hours();
    if (Skip({":"}) || CountDigits() > 0) offset += TwoDigitsBelow(60) * 60;
    return sign * offset;
  }

  int64_t Unit() {
    if (Skip({"seconds", "second", "secs", "sec", "s"})) return 1;
    if (Skip({"minutes", "minute", "mins", "min", "m"})) return 60;
    if (Skip({"hours", "hour", "hrs", "hr", "h"})) return 3600;
    if (!Skip({"days", "day", "d"})) ok_ = false;
    return kTypedDaySeconds;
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

int64_t OffsetOfReadingAt(const ClockReading& reading, int64_t second) {
  if (reading.offset) return *reading.offset;
  const std::time_t time = second;
  std::tm fields = {};
  ::tzset();
  return ::localtime_r(&time, &fields) == nullptr ? 0 : fields.tm_gmtoff;
}

// The offsets with which the clock shows `shown`, the one that gives the earlier time first. There
// are none or two where daylight saving time begins or ends.
std::vector<int64_t> OffsetsThatShow(const ClockReading& reading, int64_t shown) {
  std::vector<int64_t> offsets;
  for (const int64_t nearby : {shown - kTypedDaySeconds, shown + kTypedDaySeconds}) {
    const int64_t offset = OffsetOfReadingAt(reading, nearby);
    const bool is_new = offsets.empty() || offsets.front() != offset;
    if (is_new && OffsetOfReadingAt(reading, shown - offset) == offset) offsets.push_back(offset);
  }
  return offsets;
}

// "2026-10-25T02:30:00+02:00"
std::string FormatWithOffset(int64_t shown, int64_t offset) {
  std::string text = FormatUnixSecond(static_cast<uint64_t>(shown));
  text.pop_back();
  const int64_t minutes = std::max(offset, -offset) / 60;
  return fmt::format("{}{}{:02}:{:02}", text, offset < 0 ? '-' : '+', minutes / 60, minutes % 60);
}

Result<uint64_t> SecondOfReading(const ClockReading& reading, std::string_view text, int64_t now) {
  const int64_t offset_now = OffsetOfReadingAt(reading, now);
  const int64_t today = (now + offset_now) / kTypedDaySeconds;
  const int64_t day = reading.day.value_or(today - reading.days_ago.value_or(0));
  int64_t shown = day * kTypedDaySeconds + reading.second_of_day;
  std::vector<int64_t> offsets = OffsetsThatShow(reading, shown);
  const bool is_ahead = shown - (offsets.empty() ? offset_now : offsets.front()) > now;
  if (is_ahead && !reading.day && !reading.days_ago) {
    shown -= kTypedDaySeconds;
    offsets = OffsetsThatShow(reading, shown);
  }
  if (offsets.empty()) {
    return Fail(
        Code::kInvalidArgument,
        fmt::format(
            "the local clock skipped {} when it was set forward: add an offset, such as +01:00",
            Quoted(text)));
  }
  if (shown < offsets.front()) {
    return Fail(Code::kInvalidArgument, fmt::format("{} is before 1970", Quoted(text)));
  }
  if (offsets.size() > 1) {
    return Fail(Code::kInvalidArgument,
                fmt::format("the local clock shows {} twice, because it is set back: write {} for "
                            "the first time, or {} for the second",
                            Quoted(text), FormatWithOffset(shown, offsets.front()),
                            FormatWithOffset(shown, offsets.back())));
  }
  return static_cast<uint64_t>(shown - offsets.front());
}

}  // namespace

Result<uint64_t> ParseTypedTime(std::string_view text, WallTime now) {
  const std::string lower = LowerCase(text);
  const auto second_now = static_cast<int64_t>(UnixSecondOf(now));
  if (const auto reading = TimeScanner(lower).DateAndTime()) {
    return SecondOfReading(*reading, text, second_now);
  }
  auto second = TimeScanner(lower).UnixTime();
  if (!second) second = TimeScanner(lower).Before(second_now);
  if (second) return static_cast<uint64_t>(*second);
  return Fail(
      Code::kInvalidArgument,
      fmt::format("{} is not a time: write one such as {}, {}, 'yesterday 10:41' or '10m ago'",
                  Quoted(text), FormatUnixSecond(UnixSecondOf(now)), UnixSecondOf(now)));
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
