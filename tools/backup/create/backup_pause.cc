#include "tools/backup/create/backup_pause.h"

#include <chrono>
#include <cstdint>
#include <thread>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "tools/ctl/admin_json.h"
#include "tools/ctl/interrupt.h"

namespace eddy::tools {

namespace {

// What the nodes together say to backup.pause.
struct PauseReport {
  bool paused = true;
  uint64_t running = 0;
  std::vector<std::string> activity;  // by node
};

Result<PauseReport> AskPause(const GlobalOptions& global, const BackupCut& cut,
                             const nlohmann::ordered_json& arguments) {
  PauseReport report;
  for (const auto& answer : AskEachJson(global, cut.Addresses(), "backup.pause", arguments)) {
    if (!answer) {
      const bool is_old = answer.error().code == Code::kUnsupported;
      return Fail(answer.error().code,
                  is_old ? "a node is too old to pause them" : answer.error().text);
    }
    try {
      report.paused = report.paused && answer->at("paused").get<bool>();
      report.running += answer->at("running").get<uint64_t>();
      report.activity.push_back(answer->at("activity").get<std::string>());
    } catch (const nlohmann::json::exception&) {
      return std::unexpected(kUnreadable);
    }
  }
  return report;
}

Status BeginOnAll(GlobalOptions global, const BackupCut& cut) {
  // A node writes all its memory to disk first.
  global.timeout = global.member_timeout = std::chrono::minutes(10);
  const nlohmann::ordered_json arguments = {{"id", cut.id}, {"supersede", cut.supersede}};
  for (const auto& answer : AskEachJson(global, cut.Addresses(), "backup.begin", arguments)) {
    if (!answer) return std::unexpected(answer.error());
  }
  return {};
}

// Takes the checkpoints anew during one pause. False: a transaction ran between them.
Result<bool> BeginWhilePaused(const GlobalOptions& global, const BackupCut& cut) {
  constexpr int kPauseMs = 1000;
  constexpr auto kAskEvery = std::chrono::milliseconds(5);
  AskEachJson(global, cut.Addresses(), "backup.release", {{"id", cut.id}});
  auto before = AskPause(global, cut, {{"ms", kPauseMs}});
  while (before && before->paused && before->running > 0) {
    std::this_thread::sleep_for(kAskEvery);
    before = AskPause(global, cut, nlohmann::ordered_json::object());
  }
  const Status begun = before && before->running == 0 ? BeginOnAll(global, cut) : Status();
  const auto after = AskPause(global, cut, {{"ms", 0}});
  if (!before) return std::unexpected(before.error());
  if (!begun) return std::unexpected(begun.error());
  if (!after) return std::unexpected(after.error());
  return before->running == 0 && after->activity == before->activity;
}

}  // namespace

Status TakeCheckpointsInPause(const GlobalOptions& global, const BackupCut& cut) {
  constexpr int kAttemptsMax = 5;
  // A single checkpoint is one instant.
  if (cut.members.size() == 1) return {};
  if (const auto known = AskPause(global, cut, nlohmann::ordered_json::object()); !known) {
    return std::unexpected(known.error());
  }
  // The first checkpoint is slow, and leaves little to write for the one that counts.
  if (Status begun = BeginOnAll(global, cut); !begun) return begun;
  for (int attempt = 0; attempt < kAttemptsMax && !Interrupted(); ++attempt) {
    const auto covered = BeginWhilePaused(global, cut);
    if (!covered) return std::unexpected(covered.error());
    if (*covered) return {};
  }
  return Fail(Code::kTimeout,
              fmt::format("in {} attempts, the nodes did not take their checkpoints within a pause "
                          "of one second; make another backup when they are less busy",
                          kAttemptsMax));
}

}  // namespace eddy::tools
