// How the daemon ends: what it has taken is answered, clients take their last replies, everything
// is made durable, and the directory is marked as cleanly stopped.
#include <unistd.h>

#include <csignal>
#include <utility>

#include <fmt/core.h>

#include "server/process.h"
#include "server/service_manager.h"
#include "storage/identity.h"
#include "storage/kept_trees.h"

namespace eddy::server {

namespace {

// For writes that are answered but still on their way to a slower replica.
constexpr Duration kStragglersMax = std::chrono::milliseconds(500);
// For clients to take their last replies.
constexpr Duration kLeaveMax = std::chrono::milliseconds(500);

}  // namespace

void Process::OnSignal(int signal) {
  if (signal == SIGHUP) return Reload();
  if (std::exchange(open_again_, false)) {
    log_->Log(LogLevel::kInfo, "a signal: not opening again, but ending");
    return;
  }
  if (stage_ != Stage::kServing) {
    log_->Log(LogLevel::kWarning, "a second signal: ending at once");
    _exit(static_cast<int>(ExitCode::kFailed));
  }
  log_->Log(LogLevel::kInfo, fmt::format("{}: answering what was taken, then stopping",
                                         signal == SIGTERM ? "SIGTERM" : "SIGINT"));
  BeginStop();
}

void Process::BeginStop() {
  TellServiceManager("STOPPING=1");
  stage_ = Stage::kDraining;
  stage_since_ = clock();
  cluster_->BeginStop(now());
  shard_->node().BeginStop();
  followers_.Stop(now());
  for (const auto& listener : listeners_) listener->StopConsuming();
}

void Process::StopStep(MonotonicTime now) {
  const Duration elapsed = now - stage_since_;
  if (stage_ == Stage::kDraining) {
    const bool drained = shard_->AllEnded() ||
                         (shard_->AllAnswered() && elapsed > kStragglersMax) || elapsed > kDrainMax;
    if (!drained) return;
    stage_ = Stage::kLeaving;
    stage_since_ = now;
    transport_->Close();
    for (const auto& listener : listeners_) listener->CloseGently();
    return;
  }
  if (stage_ != Stage::kLeaving) return;
  bool gone = shard_->store().turns().idle();
  for (const auto& listener : listeners_) {
    listener->CheckTimes(now);
    gone = gone && listener->empty();
  }
  if (!gone && elapsed <= kLeaveMax) return;
  stage_ = Stage::kClosed;
  CloseHandles();
}

void Process::CloseHandles() {
  watchdog_.reset();
  for (const auto& listener : listeners_) listener->Close();
  if (transport_ != nullptr) transport_->Close();
  if (gossip_ != nullptr) gossip_->Close();
  if (shard_ != nullptr) shard_->Close();
  if (inspector_ != nullptr) inspector_->Close();
  if (backup_thread_ != nullptr) backup_thread_->Close();
  if (!std::exchange(handles_open_, false)) return;
  for (uv_handle_t* handle : Handles()) {
    uv_close(handle, nullptr);
  }
}

ExitCode Process::FinishStop() {
  // The threads have ended; what they brought last still counts.
  shard_->TakeLast();
  Note("stopped", "stopped");
  if (events_.unwritten()) events_.TakeWrite()();
  if (!config_.pid_file.empty()) unlink(config_.pid_file.c_str());
  if (!shard_->store().turns().idle() || shard_->store().turns().failure()) {
    log_->Log(LogLevel::kError,
              "stopped before everything was on disk: the next start takes it as "
              "a crash, and nothing that was acknowledged is lost");
    return ExitCode::kFailed;
  }
  auto closed = engine_->Flush();
  if (closed) closed = storage::CloseIdentity(engine_.get(), shard_->node().history());
  if (!closed) {
    log_->Log(LogLevel::kError, fmt::format("the clean stop could not be recorded ({}): the next "
                                            "start takes it as a crash",
                                            closed.error().text));
    return ExitCode::kFailed;
  }
  // Those of a full disk are built anew: they would take room that is kept for deletes.
  const auto kept = no_room_ ? Result<void>() : storage::KeepTrees(engine_.get(), shard_->trees());
  if (!kept) {
    log_->Log(LogLevel::kWarning,
              fmt::format("the hash trees could not be kept ({}): the next start rebuilds them",
                          kept.error().text));
  }
  log_->Log(LogLevel::kInfo, "stopped cleanly");
  return ExitCode::kOk;
}

}  // namespace eddy::server
