// The daemon's log: lines that machines can read whatever is in them, and no floods.
#include "server/runtime/log_sink.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace eddy::server {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

constexpr WallTime kMoment{std::chrono::milliseconds(1'700'000'000'123)};

TEST(LineLog, WritesTextForPeople) {
  EXPECT_EQ(FormatLogLine(LineLog::Form::kText, kMoment, LogLevel::kWarning, "n1", "not ready"),
            "2023-11-14T22:13:20.123Z warning n1  not ready");
}

TEST(LineLog, DropsAndCountsLinesWhileNobodyReadsAndThenSaysSo) {
  std::array<int, 2> ends{};
  ASSERT_EQ(pipe(ends.data()), 0);
  std::string seen(static_cast<size_t>(fcntl(ends[1], F_GETPIPE_SZ)), ' ');
  ASSERT_EQ(write(ends[1], seen.data(), seen.size()), std::ssize(seen));
  {
    LineLog log({.fd = ends[1], .buffer_bytes = 1});
    for (const char* text : {"first", "second", "third"}) log.Log(LogLevel::kInfo, text);
    EXPECT_EQ(log.lines_dropped(), 2U);
    for (seen.clear(); !seen.contains("too slow");) {
      std::array<char, 4096> bytes{};
      const ssize_t count = read(ends[0], bytes.data(), bytes.size());
      ASSERT_GT(count, 0);
      seen.append(bytes.data(), static_cast<size_t>(count));
    }
  }
  EXPECT_LT(seen.find("first"), seen.find("dropped here"));
  EXPECT_TRUE(seen.contains("dropped here: 2.") && !seen.contains("second"));
  for (const int end : ends) close(end);
}

TEST(LineLog, WritesOneJsonObjectALine) {
  EXPECT_EQ(FormatLogLine(LineLog::Form::kJson, kMoment, LogLevel::kInfo, "n1", "ready"),
            R"({"time":"2023-11-14T22:13:20.123Z","level":"info","node":"n1","text":"ready"})");
}

TEST(LineLog, EscapesWhatWouldBreakTheLine) {
  const std::string text = "a \"quote\" \\ \n \x01 \xff";
  EXPECT_EQ(FormatLogLine(LineLog::Form::kJson, kMoment, LogLevel::kInfo, "", text),
            R"({"time":"2023-11-14T22:13:20.123Z","level":"info",)"
            R"("text":"a \"quote\" \\ \u000a \u0001 \u00ff"})");
  EXPECT_EQ(FormatLogLine(LineLog::Form::kText, kMoment, LogLevel::kInfo, "", "x\ny"),
            R"(2023-11-14T22:13:20.123Z info     x\x0ay)");
}

TEST(LineLog, ShowsNamesAsTheyAreWritten) {
  for (const auto form : {LineLog::Form::kJson, LineLog::Form::kText}) {
    const std::string line =
        FormatLogLine(form, kMoment, LogLevel::kInfo, "köln", "data in Größe/データ/😀");
    EXPECT_THAT(line, HasSubstr("köln"));
    EXPECT_THAT(line, HasSubstr("data in Größe/データ/😀"));
  }
}

TEST(LineLog, EscapesWhatIsNoUtf8AndWhatTerminalsObey) {
  // Half of an 'ö'; one in Latin-1 before a sound one; U+009B, with which terminals begin commands.
  const std::string text =
      "\xc3 \xf6ö \xc2\x9b"
      "2J \x7f";
  EXPECT_THAT(FormatLogLine(LineLog::Form::kJson, kMoment, LogLevel::kInfo, "", text),
              HasSubstr(R"("\u00c3 \u00f6ö \u009b2J \u007f")"));
  EXPECT_THAT(FormatLogLine(LineLog::Form::kText, kMoment, LogLevel::kInfo, "", text),
              HasSubstr(R"(\xc3 \xf6ö \xc2\x9b2J \x7f)"));
}

class KeptLog final : public LogSink {
 public:
  void Log(LogLevel, std::string_view text) override { lines.emplace_back(text); }
  std::vector<std::string> lines;
};

TEST(LimitedLog, CountsWhatRecursAndSaysSoLater) {
  KeptLog kept;
  LimitedLog log(&kept);
  MonotonicTime now{};
  for (int i = 0; i < 100; ++i) log.Log(now, "n2", LogLevel::kWarning, "refused");
  log.Log(now, "n3", LogLevel::kWarning, "other");
  now += LimitedLog::kPeriod;
  log.Log(now, "n2", LogLevel::kWarning, "refused");
  log.Log(now, "n2", LogLevel::kWarning, "refused");
  now += LimitedLog::kPeriod;
  log.Log(now, "n3", LogLevel::kWarning, "other");
  EXPECT_THAT(kept.lines,
              ElementsAre("refused", "other",
                          "refused (and 99 more like it since the last such line)", "other"));
}

TEST(LimitedLog, RemembersABoundedNumberOfCauses) {
  KeptLog kept;
  LimitedLog log(&kept);
  for (int i = 0; i < 10'000; ++i) {
    log.Log(MonotonicTime{}, std::to_string(i), LogLevel::kInfo, "x");
  }
  EXPECT_LE(kept.lines.size(), LimitedLog::kCausesMax + 1);
}

}  // namespace
}  // namespace eddy::server
