#include "tools/backup/typed_time.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>
#include <initializer_list>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "base/text/figures.h"
#include "base/text/text.h"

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

struct NamedZone {
  std::string_view name;
  int minutes = 0;  // ahead of UTC
};

// A name with several rows is ambiguous.
constexpr auto kNamedZones = std::to_array<NamedZone>(
    {{"ut", 0},      {"utc", 0},    {"gmt", 0},    {"wet", 0},    {"west", 60},  {"bst", 60},
     {"cet", 60},    {"cest", 120}, {"eet", 120},  {"eest", 180}, {"msk", 180},  {"wat", 60},
     {"sast", 120},  {"eat", 180},  {"pkt", 300},  {"wib", 420},  {"hkt", 480},  {"sgt", 480},
     {"jst", 540},   {"kst", 540},  {"awst", 480}, {"acst", 570}, {"acdt", 630}, {"aest", 600},
     {"aedt", 660},  {"nzst", 720}, {"nzdt", 780}, {"brt", -180}, {"est", -300}, {"edt", -240},
     {"cdt", -300},  {"mst", -420}, {"mdt", -360}, {"pst", -480}, {"pdt", -420}, {"akst", -540},
     {"akdt", -480}, {"hst", -600}, {"cst", -360}, {"cst", 480},  {"ist", 330},  {"ist", 120},
     {"ist", 60},    {"ast", -240}, {"ast", 180}});

// How programs write a time, as formats of strptime: what precedes the time of day, and what
// follows it and its zone. The first form that reads the whole text is used.
struct TimeForm {
  enum class Clock : uint8_t { kWithColons, kDigitsOnly, kNone };

  const char* before = "";
  const char* after = "";
  Clock clock = Clock::kWithColons;
};
constexpr auto kTimeForms = std::to_array<TimeForm>({
    {"%Y-%m-%dt"},
    {"%Y-%m-%d"},
    {"%Y-%m-%d", "", TimeForm::Clock::kNone},
    {"%Y%m%dt", "", TimeForm::Clock::kDigitsOnly},
    {"%a %b %d", "%Y"},  // date, in several locales
    {"%a %d %b %Y"},
    {"%a %d %b", "%Y"},
    {"%a, %d %b %Y"},  // HTTP
    {"%d/%b/%Y:"},     // nginx
    {"[%d/%b/%Y:", "]"},
    {"%Y/%m/%d"},  // Go
    {"%d %b %Y"},  // Redis
    {"%b %d"},     // syslog
    {"today"},
    {"yesterday"},
    {""},
});

struct TimeFields {
  std::optional<int64_t> year, month, day, weekday, days_ago, second_of_day, offset;
  std::string_view zone;
};

// Each of its public functions reads the whole text, which is in lower case, as one form.
class TimeScanner {
 public:
  explicit TimeScanner(std::string_view text) : rest_(text) { SkipAll(" "); }

  std::optional<int64_t> UnixTime() {
    Skip({"@"});
    const size_t digits = CountDigits();
    // Other lengths are more likely a date or a duration that lacks something.
    if (digits != 10 && digits != 13 && digits != 16 && digits != 19) return std::nullopt;
    const int64_t second = Number(10);
    SkipAll(kDecimals);
    SkipFraction();
    return IfAtEnd(second);
  }

  std::optional<int64_t> Before(int64_t now) {
    const bool has_sign = Skip({"now-", "-"});
    do {
      int64_t thousandths = 1000 * Number(std::clamp<size_t>(CountDigits(), 1, 9));
      if (Skip({"."})) {
        for (int64_t worth = 100; ok_ && CountDigits() > 0; worth /= 10)
          thousandths += worth * Number(1);
      }
      SkipAll(" ");
      now -= thousandths * Unit() / 1000;
      SkipAll(" ");
    } while (ok_ && now >= 0 && !(has_sign ? rest_.empty() : Skip({"ago"})));
    return IfAtEnd(now);
  }

  std::optional<TimeFields> DateAndTime(const TimeForm& form) {
    const std::optional<std::tm> date = Read(form.before);
    if (!date) return std::nullopt;
    TimeFields fields;
    if (form.clock != TimeForm::Clock::kNone) fields.second_of_day = TimeOfDay(form.clock);
    Zone(&fields);
    const std::optional<std::tm> end = Read(form.after);
    SkipAll(" ");
    if (!ok_ || !end || !rest_.empty()) return std::nullopt;
    const std::string_view before = form.before;
    if (before.contains("%Y")) fields.year = date->tm_year + 1900;
    if (std::string_view(form.after).contains("%Y")) fields.year = end->tm_year + 1900;
    if (before.contains("%a")) fields.weekday = date->tm_wday;
    if (before.contains("%d")) {
      fields.month = date->tm_mon + 1;
      fields.day = date->tm_mday;
    } else if (!before.empty()) {
      fields.days_ago = before == "today" ? 0 : 1;
    }
    return fields;
  }

  // Whether it begins with a date such as 03/01/2026.
  bool HasSlashedDate() { return Read("%d/%d/%Y").has_value(); }

 private:
  static constexpr std::string_view kDecimals = "0123456789";

  // Moves on only if the text matches.
  std::optional<std::tm> Read(const char* format) {
    const std::string text(rest_);
    std::tm fields = {};
    const char* const end = ::strptime(text.c_str(), format, &fields);
    if (end == nullptr) return std::nullopt;
    rest_.remove_prefix(static_cast<size_t>(end - text.c_str()));
    return fields;
  }

  // Reads the digits and colons that come next as one of these formats, and returns seconds.
  int64_t ClockIn(std::initializer_list<const char*> formats) {
    const std::string_view digits = Take("0123456789:");
    // strptime would take 10:4 for 10:04.
    const bool is_cut_off = digits.size() > 2 && digits[digits.size() - 2] == ':';
    for (const char* const format : formats) {
      TimeScanner clock(digits);
      const std::optional<std::tm> read = clock.Read(format);
      if (!read || !clock.rest_.empty() || is_cut_off) continue;
      return (int64_t{read->tm_hour} * 60 + read->tm_min) * 60 + read->tm_sec;
    }
    ok_ = false;
    return 0;
  }

  int64_t TimeOfDay(TimeForm::Clock clock) {
    constexpr int64_t kNoon = kTypedDaySeconds / 2;
    SkipAll(" ");
    const int64_t second = clock == TimeForm::Clock::kDigitsOnly ? ClockIn({"%H%M%S", "%H%M"})
                                                                 : ClockIn({"%H:%M:%S", "%H:%M"});
    SkipFraction();
    SkipAll(" ");
    const bool is_afternoon = Skip({"pm"});
    if (!is_afternoon && !Skip({"am"})) return second;
    if (second < 3600 || second >= kNoon + 3600) ok_ = false;
    return second % kNoon + (is_afternoon ? kNoon : 0);
  }

  // "utc+2" is ahead of UTC, as people mean it, although TZ has the opposite sign.
  void Zone(TimeFields* fields) {
    SkipAll(" ");
    fields->zone = Take("abcdefghijklmnopqrstuvwxyz");
    if (fields->zone == "z") fields->offset = 0;
    const int64_t sign = rest_.starts_with('-') ? -1 : 1;
    const bool is_from_utc = fields->zone.empty() || fields->zone == "utc" || fields->zone == "gmt";
    if (is_from_utc && fields->second_of_day && Skip({"+", "-"})) {
      fields->offset = sign * ClockIn({"%H:%M", "%H%M", "%H"});
    }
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

  // Skips the first of these words that comes next.
  bool Skip(std::initializer_list<std::string_view> words) {
    const auto* found =
        std::ranges::find_if(words, [&](std::string_view word) { return rest_.starts_with(word); });
    if (found != words.end()) rest_.remove_prefix(found->size());
    return found != words.end();
  }

  size_t CountDigits() const { return std::min(rest_.find_first_not_of(kDecimals), rest_.size()); }
  std::string_view Take(std::string_view characters) {
    const std::string_view taken = rest_.substr(0, rest_.find_first_not_of(characters));
    rest_.remove_prefix(taken.size());
    return taken;
  }
  void SkipAll(std::string_view characters) { Take(characters); }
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

std::unexpected<Error> AmbiguousTime(std::string_view text, const std::string& why) {
  return Fail(Code::kInvalidArgument, fmt::format("{} is ambiguous: {}", Quoted(text), why));
}

// In days since 1970. Requires a month and a day.
Result<int64_t> DayOfFields(const TimeFields& fields, std::string_view text, int64_t now) {
  namespace chrono = std::chrono;
  // Some zones have that day already.
  const chrono::year_month_day tomorrow{chrono::sys_days(chrono::days(now / kTypedDaySeconds + 1))};
  const chrono::year year =
      fields.year ? chrono::year(static_cast<int>(*fields.year)) : tomorrow.year();
  chrono::year_month_day date =
      year / static_cast<int>(*fields.month) / static_cast<int>(*fields.day);
  if (!fields.year && date > tomorrow) date -= chrono::years(1);
  if (!date.ok())
    return Fail(Code::kInvalidArgument,
                fmt::format("{} is not a time: the calendar has no such day", Quoted(text)));
  const chrono::sys_days day(date);
  if (fields.weekday && *fields.weekday != chrono::weekday(day).c_encoding()) {
    return AmbiguousTime(text, "that date is on another day of the week");
  }
  return day.time_since_epoch().count();
}

// `near`: a time within a day of the one that is meant.
Result<int64_t> OffsetOfZone(std::string_view zone, std::string_view text, int64_t near) {
  ::tzset();
  std::string local;
  for (const std::time_t time : {near - kTypedDaySeconds, near + kTypedDaySeconds}) {
    std::tm fields = {};
    if (::localtime_r(&time, &fields) == nullptr) continue;
    local = fields.tm_zone;
    if (LowerCase(local) == zone) return fields.tm_gmtoff;
  }
  // People say CET all year, but GMT in a log means UTC.
  if (zone != "gmt" && (LowerCase(::tzname[0]) == zone || LowerCase(::tzname[1]) == zone)) {
    return AmbiguousTime(
        text,
        fmt::format("the local clock shows {} on that day. Write that, or an offset such as +01:00",
                    local));
  }
  const auto count = std::ranges::count(kNamedZones, zone, &NamedZone::name);
  if (count == 1)
    return int64_t{60} * std::ranges::find(kNamedZones, zone, &NamedZone::name)->minutes;
  return AmbiguousTime(
      text, fmt::format("{} is the name of {}. Write an offset, such as +01:00", Quoted(zone),
                        count == 0 ? "no known time zone" : "several time zones"));
}

Result<uint64_t> SecondOfFields(const TimeFields& fields, std::string_view text, int64_t now) {
  ClockReading reading{.day = {},
                       .days_ago = fields.days_ago,
                       .second_of_day = fields.second_of_day.value_or(0),
                       .offset = fields.offset};
  if (fields.month) {
    const auto day = DayOfFields(fields, text, now);
    if (!day) return std::unexpected(day.error());
    reading.day = *day;
  }
  if (!fields.offset && !fields.zone.empty()) {
    const auto offset =
        OffsetOfZone(fields.zone, text,
                     reading.day ? *reading.day * kTypedDaySeconds + reading.second_of_day : now);
    if (!offset) return std::unexpected(offset.error());
    reading.offset = *offset;
  }
  return SecondOfReading(reading, text, now);
}

}  // namespace

Result<uint64_t> ParseTypedTime(std::string_view text, WallTime now) {
  const std::string lower = LowerCase(text);
  const auto second_now = static_cast<int64_t>(UnixSecondOf(now));
  for (const TimeForm& form : kTimeForms) {
    const auto fields = TimeScanner(lower).DateAndTime(form);
    if (fields) return SecondOfFields(*fields, text, second_now);
  }
  if (TimeScanner(lower).HasSlashedDate()) {
    return AmbiguousTime(
        text, "countries differ in the order of day and month. Write the date as YYYY-MM-DD");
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
