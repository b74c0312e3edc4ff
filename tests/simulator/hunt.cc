#include "tests/simulator/hunt.h"

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <ranges>
#include <utility>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/check.h"

namespace eddy::sim {

namespace {

// Far more than any seed takes, even with sanitizers.
constexpr rlim_t kSeedCpuSecondsMax = 300;

struct SeedProcess {
  size_t mode = 0;
  RunOptions run;
  std::FILE* report = nullptr;  // an unnamed file, to which the process writes JSON
};

pid_t StartSeedProcess(const SeedProcess& process) {
  const pid_t pid = fork();
  CHECK(pid >= 0);
  if (pid > 0) return pid;
  const rlimit limit{.rlim_cur = kSeedCpuSecondsMax, .rlim_max = kSeedCpuSecondsMax + 1};
  CHECK(setrlimit(RLIMIT_CPU, &limit) == 0);
  const Report report = RunWorld(process.run);
  const nlohmann::json json = {{"violation", report.violation}, {"counters", report.counters}};
  fmt::print(process.report, "{}",
             json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
  _exit(std::fflush(process.report) == 0 ? 0 : 1);
}

// Returns the violation, or how the process has died.
std::string ReadSeedReport(std::FILE* file, int status, HuntResult* result) {
  if (WIFSIGNALED(status))
    return fmt::format("the run has crashed: {}", strsignal(WTERMSIG(status)));
  if (status != 0) return fmt::format("the run has ended with exit code {}", WEXITSTATUS(status));
  if (std::fseek(file, 0, SEEK_SET) != 0) return "its report cannot be read";
  const nlohmann::json json = nlohmann::json::parse(file);
  for (const auto& [name, value] : json.at("counters").items())
    result->counters[name] += value.get<uint64_t>();
  return json.at("violation").get<std::string>();
}

Duration CpuTimeOf(const rusage& usage) {
  return std::chrono::seconds(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
         std::chrono::microseconds(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec);
}

}  // namespace

std::vector<HuntResult> Hunt(const std::vector<HuntedMode>& modes, const HuntOptions& options) {
  std::vector<HuntResult> results(modes.size());
  std::map<pid_t, SeedProcess> running;
  Duration spent{};
  // The count of runs spreads the first seeds over the modes, before any of them has ended.
  const auto progress = [&](size_t mode) {
    return std::pair(results[mode].cpu_time / modes[mode].weight, results[mode].runs);
  };
  while (spent < options.budget || !running.empty()) {
    if (spent < options.budget && running.size() < options.jobs) {
      const size_t mode = std::ranges::min(std::views::iota(size_t{0}, modes.size()), {}, progress);
      SeedProcess process{.mode = mode, .run = modes[mode].run, .report = std::tmpfile()};
      CHECK(process.report != nullptr);
      process.run.plan.seed = options.first_seed + results[mode].runs++;
      const pid_t pid = StartSeedProcess(process);
      running.emplace(pid, std::move(process));
      continue;
    }
    int status = 0;
    rusage usage{};
    const auto ended = running.extract(wait4(-1, &status, 0, &usage));
    CHECK(!ended.empty());
    const SeedProcess& process = ended.mapped();
    HuntResult& result = results[process.mode];
    result.cpu_time += CpuTimeOf(usage);
    spent += CpuTimeOf(usage);
    const std::string violation = ReadSeedReport(process.report, status, &result);
    std::fclose(process.report);
    if (violation.empty()) continue;
    ++result.failures;
    options.on_failure(process.run, violation);
  }
  return results;
}

}  // namespace eddy::sim
