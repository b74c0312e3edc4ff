#include "server/core_processes.h"

#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <map>

#include <fmt/core.h>

#include "server/config/cores.h"
#include "server/runtime/clock.h"
#include "server/service_manager.h"
#include "storage/identity.h"
#include "storage/rocks/rocks_engine.h"

namespace eddy::server {

namespace {

// From a child: its doors are open.
constexpr int kStartedSignal = SIGUSR1;
constexpr Duration kStartAgainAfter = std::chrono::seconds(2);

class CoreProcesses {
 public:
  CoreProcesses(const Config& config, LogSink* log, const RunCore& run)
      : config_(config), log_(*log), run_(run) {
    sigemptyset(&awaited_);
    for (const int signal : {SIGTERM, SIGINT, SIGHUP, SIGCHLD, kStartedSignal})
      sigaddset(&awaited_, signal);
    ::signal(SIGCHLD, SIG_DFL);
    ::signal(SIGPIPE, SIG_IGN);
    sigprocmask(SIG_BLOCK, &awaited_, nullptr);
  }

  ExitCode Run() {
    Start(1);
    while (!running_.empty() || !due_.empty()) {
      const timespec second{.tv_sec = 1};
      siginfo_t from{};
      const int signal = sigtimedwait(&awaited_, &from, &second);
      if (signal == kStartedSignal) Started(from.si_pid);
      if (signal == SIGHUP) SignalAll(SIGHUP);
      if (signal == SIGTERM || signal == SIGINT) Stop();
      int status = 0;
      for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) Ended(pid, status);
      while (!due_.empty() && due_.begin()->first <= Moment())
        Start(due_.extract(due_.begin()).mapped());
    }
    return exit_;
  }

 private:
  void Start(unsigned core) {
    const pid_t parent = getpid();
    const pid_t pid = fork();
    if (pid > 0) running_[pid] = core;
    if (pid < 0) StartLater(core, "could not be forked");
    if (pid != 0) return;
    // A terminal's Ctrl-C would reach it twice, and the second signal ends a node at once.
    setsid();
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) _exit(static_cast<int>(ExitCode::kFailed));
    unsetenv("NOTIFY_SOCKET");
    ::signal(SIGHUP, SIG_IGN);
    sigprocmask(SIG_UNBLOCK, &awaited_, nullptr);
    _exit(static_cast<int>(run_(core, [parent] { kill(parent, kStartedSignal); })));
  }

  void StartLater(unsigned core, std::string_view what) {
    log_.Log(LogLevel::kError,
             fmt::format("core {} {}: it is started again in a moment", core, what));
    due_.emplace(Moment() + kStartAgainAfter, core);
  }

  void Started(pid_t pid) {
    if (stops_ || !running_.contains(pid) || running_[pid] != started_ + 1) return;
    if (++started_ < config_.cores) return Start(started_ + 1);
    WritePidFile(config_.pid_file, &log_);
    TellServiceManager("READY=1");
  }

  void Ended(pid_t pid, int status) {
    const auto core = running_.extract(pid);
    if (core.empty()) return;
    if (!stops_ && started_ == config_.cores) {
      return StartLater(core.mapped(),
                        WIFEXITED(status)
                            ? fmt::format("has ended with code {}", WEXITSTATUS(status))
                            : fmt::format("was ended by signal {}", WTERMSIG(status)));
    }
    exit_ = std::max(
        exit_, WIFEXITED(status) ? static_cast<ExitCode>(WEXITSTATUS(status)) : ExitCode::kFailed);
    if (!stops_) Stop();
  }

  void Stop() {
    TellServiceManager("STOPPING=1");
    stops_ = true;
    due_.clear();
    SignalAll(SIGTERM);
  }

  void SignalAll(int signal) {
    for (const auto& [pid, core] : running_) kill(pid, signal);
  }

  const Config& config_;
  LogSink& log_;
  const RunCore& run_;
  sigset_t awaited_;
  std::map<pid_t, unsigned> running_;
  std::multimap<MonotonicTime, unsigned> due_;
  unsigned started_ = 0;  // once
  bool stops_ = false;
  ExitCode exit_ = ExitCode::kOk;
};

// It has never been a member.
bool KnowsNoCluster(const std::string& directory) {
  const auto engine = storage::RocksEngine::OpenToRead(directory);
  if (!engine) return false;
  const auto identity = storage::PeekIdentity(engine->get());
  return identity ? identity->layouts.empty() : identity.error().code == Code::kInvalidArgument;
}

}  // namespace

ExitCode RunCoreProcesses(const Config& config, LogSink* log, const RunCore& run) {
  return CoreProcesses(config, log, run).Run();
}

std::optional<std::string> CoresLeftOut(const Config& config) {
  for (unsigned core = kCoresMax; core > config.cores; --core) {
    const Config left = ConfigOfCore(config, core);
    std::error_code ignored;
    if (!std::filesystem::exists(left.data_dir + "/CURRENT", ignored) ||
        KnowsNoCluster(left.data_dir))
      continue;
    return fmt::format(
        "cores = {}, and {} has the data of core {}. To have one less: start with cores = {}, run "
        "'eddyctl cluster leave {} --yes --wait', stop this node, and delete that folder",
        config.cores, left.data_dir, core, core, left.name);
  }
  return std::nullopt;
}

}  // namespace eddy::server
