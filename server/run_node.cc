#include "server/run_node.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <functional>
#include <string>
#include <vector>

#include "server/command_line.h"
#include "server/config/cores.h"
#include "server/core_processes.h"
#include "server/fatal_signals.h"
#include "server/memory/allocator.h"
#include "server/process.h"
#include "server/runtime/log_sink.h"
#include "server/service_manager.h"

namespace eddy::server {
namespace {

LineLog::Form LogFormOf(const Config& config) {
  const bool json = config.log_format == LogFormat::kJson ||
                    (config.log_format == LogFormat::kAuto && isatty(STDERR_FILENO) == 0);
  return json ? LineLog::Form::kJson : LineLog::Form::kText;
}

// The loop waits for that disk anyway, and without a buffer a crash loses no line.
bool LogsToDataDisk(const Config& config) {
  struct stat log{};
  if (fstat(STDERR_FILENO, &log) != 0 || !S_ISREG(log.st_mode)) return false;
  std::error_code ignored;
  // The directory may not exist yet.
  for (auto path = std::filesystem::absolute(config.data_dir, ignored); path.has_relative_path();
       path = path.parent_path()) {
    if (struct stat data{}; stat(path.c_str(), &data) == 0) return data.st_dev == log.st_dev;
  }
  return false;
}

LineLog LogOf(const Config& config) {
  constexpr size_t kLogBufferBytes = 1024 * 1024;
  return LineLog({.fd = STDERR_FILENO,
                  .form = LogFormOf(config),
                  .least = config.log_level,
                  .node = config.name,
                  .buffer_bytes = LogsToDataDisk(config) ? 0 : kLogBufferBytes});
}

ExitCode RunMember(Config config, const Process::Reread& reread,
                   const std::function<void()>& started) {
  LineLog log = LogOf(config);
  LogFatalSignals(LogFormOf(config), config.name);
  if (!config.memory_warning.empty()) log.Log(LogLevel::kWarning, config.memory_warning);
  for (bool reopened = false;; reopened = true) {
    Process process(config, &log, {.levels = &log, .reread = reread, .reopened = reopened});
    if (const auto problem = process.Start()) {
      log.Log(LogLevel::kError, problem->text);
      return problem->exit;
    }
    if (!reopened) {
      UseHugePagesForLargeBuffers();
      started();
    }
    const ExitCode exit = process.Run();
    KeepLargeBuffers(false);  // as the next Process expects
    const auto next = process.ReopenWith();
    if (!next) return exit;
    config = *next;
  }
}

ExitCode RunWith(const std::function<CommandLine()>& read) {
  const CommandLine line = read();
  if (line.exit) {
    fputs(line.text.c_str(), *line.exit == ExitCode::kOk ? stdout : stderr);
    return *line.exit;
  }
  // Not for the forked cores, which lack its thread.
  LineLog log = LogOf(line.config);
  const auto reread = [&](unsigned core) -> Process::Reread {
    return [read, core]() -> Result<Config> {
      const CommandLine now = read();
      if (now.exit) return Fail(Code::kInvalidArgument, now.text);
      return ConfigOfCore(now.config, core);
    };
  };
  const auto run = [&](const Config& config, unsigned core, const std::function<void()>& started) {
    const auto advice = core == 1 ? CoresLeftOut(line.config) : std::nullopt;
    if (!advice) return RunMember(config, reread(core), started);
    LogOf(line.config).Log(LogLevel::kError, *advice);
    return ExitCode::kDataDirectory;
  };
  const auto run_core = [&](unsigned core, const std::function<void()>& started) {
    // One that is started again must not undo a reload, which may have ended trust_local.
    const Result<Config> config = reread(core)();
    if (config) return run(*config, core, started);
    LogOf(line.config).Log(LogLevel::kError, config.error().text);
    return ExitCode::kConfig;
  };
  LogFatalSignals(LogFormOf(line.config), line.config.name);
  const ExitCode exit = line.config.cores == 1 ? run(line.config, 1, [] {})
                                               : RunCoreProcesses(line.config, &log, run_core);
  RemovePidFile(line.config.pid_file);
  return exit;
}

}  // namespace

int RunNode(int argc, char** argv) {
  // Whatever a node writes can hold values or secrets.
  umask(S_IRWXG | S_IRWXO);
  std::vector<std::string> environment;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    environment.emplace_back(*variable);
  }
  return static_cast<int>(RunWith([=] { return ReadCommandLine(argc, argv, environment); }));
}

}  // namespace eddy::server
