#include "server/fatal_signals.h"

#include <dlfcn.h>
#include <execinfo.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <charconv>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <string>
#include <utility>

#include "base/version.h"

namespace eddy::server {

namespace {

constexpr auto kFatalSignals =
    std::to_array<std::pair<int, std::string_view>>({{SIGSEGV, "SIGSEGV"},
                                                     {SIGBUS, "SIGBUS"},
                                                     {SIGILL, "SIGILL"},
                                                     {SIGFPE, "SIGFPE"},
                                                     {SIGABRT, "SIGABRT"}});
constexpr int kFramesMax = 48;
constexpr size_t kSymbolBytesMax = 200;
constexpr unsigned kReportSecondsMax = 5;

// Text in a fixed buffer: the heap may be corrupt, or its lock held, when a signal comes.
class CrashLine {
 public:
  void Add(std::string_view text) {
    size_ += text.copy(bytes_.data() + size_, bytes_.size() - size_);
  }
  void AddNumber(int64_t number, size_t digits_min, int base = 10) {
    std::array<char, 24> digits{};
    const char* const end = std::to_chars(digits.begin(), digits.end(), number, base).ptr;
    const std::string_view text(digits.data(), end);
    for (size_t i = text.size(); i < digits_min; ++i) Add("0");
    Add(text);
  }
  // Leaves out what would need escaping.
  void AddName(std::string_view name) {
    for (const char& c : name.substr(0, kSymbolBytesMax)) {
      if (c > ' ' && c <= '~' && c != '"' && c != '\\') Add({&c, 1});
    }
  }
  std::string_view view() const { return {bytes_.data(), size_}; }

 private:
  std::array<char, size_t{32} * 1024> bytes_{};
  size_t size_ = 0;
};

// A signal handler gets no argument of ours, so this is the one global.
struct CrashReport {
  // The parts of a log line around its time and its text.
  std::string before_time;
  std::string before_text;
  std::string after_text;
  std::atomic_flag begun;
  CrashLine line;
  std::array<char, size_t{128} * 1024> stack{};
};
CrashReport crash_report;  // NOLINT(cppcoreguidelines-avoid-non-const-global-variables)

// As FormatLogLine has it. gmtime_r takes a lock, and so cannot be used.
void AddTime(CrashLine* line) {
  const auto now = std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
  const auto day = std::chrono::floor<std::chrono::days>(now);
  const std::chrono::year_month_day date(day);
  const std::chrono::hh_mm_ss time(now - day);
  const auto add = [line](int64_t number, size_t digits, std::string_view behind) {
    line->AddNumber(number, digits);
    line->Add(behind);
  };
  add(static_cast<int>(date.year()), 4, "-");
  add(static_cast<unsigned>(date.month()), 2, "-");
  add(static_cast<unsigned>(date.day()), 2, "T");
  add(time.hours().count(), 2, ":");
  add(time.minutes().count(), 2, ":");
  add(time.seconds().count(), 2, ".");
  add(time.subseconds().count(), 3, "Z");
}

// "eddyd+0x1a2b SYMBOL": the offset is what addr2line takes.
void AddFrame(void* address, CrashLine* line) {
  Dl_info found{};
  if (dladdr(address, &found) == 0 || found.dli_fname == nullptr) return line->Add("?");
  const std::string_view path = found.dli_fname;
  line->AddName(path.substr(path.rfind('/') + 1));
  line->Add("+0x");
  line->AddNumber(static_cast<char*>(address) - static_cast<char*>(found.dli_fbase), 1, 16);
  if (found.dli_sname == nullptr) return;
  line->Add(" ");
  line->AddName(found.dli_sname);
}

void WriteCrashReport(int signal) {
  CrashLine& line = crash_report.line;
  line.Add(crash_report.before_time);
  AddTime(&line);
  line.Add(crash_report.before_text);
  line.Add("fatal signal ");
  for (const auto& [number, name] : kFatalSignals) {
    if (number == signal) line.Add(name);
  }
  line.Add(" in eddyd ");
  line.Add(FullVersion());
  line.Add(": please report this line (c++filt makes it readable). Stack trace:");
  std::array<void*, kFramesMax> frames{};
  const int count = backtrace(frames.data(), kFramesMax);
  for (int i = 0; i < count; ++i) {
    line.Add(" #");
    line.AddNumber(i, 1);
    line.Add(" ");
    AddFrame(frames[static_cast<size_t>(i)], &line);
  }
  line.Add(crash_report.after_text);
  [[maybe_unused]] const ssize_t written =
      write(STDERR_FILENO, line.view().data(), line.view().size());
}

void OnFatalSignal(int signal) {
  // If the report hangs, on a full pipe for example, SIGALRM ends the process.
  alarm(kReportSecondsMax);
  // A second thread that crashes waits for the first one's report.
  while (crash_report.begun.test_and_set()) pause();
  WriteCrashReport(signal);
  static_cast<void>(std::signal(signal, SIG_DFL));
  static_cast<void>(std::raise(signal));
}

}  // namespace

void LogFatalSignals(LineLog::Form form, std::string_view node) {
  constexpr std::string_view kTime = "1970-01-01T00:00:00.000Z";
  constexpr std::string_view kText = "TEXT";
  const std::string model = FormatLogLine(form, WallTime(), LogLevel::kError, node, kText);
  const size_t time_at = model.find(kTime);
  const size_t time_end = time_at + kTime.size();
  const size_t text_at = model.rfind(kText);
  crash_report.before_time = model.substr(0, time_at);
  crash_report.before_text = model.substr(time_end, text_at - time_end);
  crash_report.after_text = model.substr(text_at + kText.size()) + "\n";

  // The first call loads the unwinder, which allocates.
  void* frame = nullptr;
  backtrace(&frame, 1);

  stack_t stack{};
  stack.ss_sp = crash_report.stack.data();
  stack.ss_size = crash_report.stack.size();
  sigaltstack(&stack, nullptr);
  struct sigaction action{};
  action.sa_handler = OnFatalSignal;
  action.sa_flags = SA_ONSTACK;
  for (const auto& [number, name] : kFatalSignals) sigaction(number, &action, nullptr);
}

}  // namespace eddy::server
