#include "server/insight/doctor/doctor_backups.h"

#include <chrono>
#include <string>
#include <vector>

#include "server/insight/settings/backup_record.h"

namespace eddy::insight {

namespace {

void ExamineBackupRecord(Diagnosis* diagnosis, const BackupView& view) {
  const BackupRecord& record = view.record;
  if (record.made && view.IsOverdue()) {
    diagnosis->Warning(view.Say(),
                       {"read the log of the service that backs up to {}, or start it again",
                        record.made->destination});
  }
  if (record.failed && view.IsFailing()) {
    diagnosis->Warning(
        fmt::format("a round of backups to {} failed {} ago: {}", record.failed->destination,
                    FormatSeconds(view.AgeSeconds(*record.failed)), record.failed->error),
        "remove the cause; the next round starts by itself");
  }
  if (record.verified && view.IsDamaged()) {
    const std::string& place = record.verified->destination;
    diagnosis->Warning(fmt::format("backup {} in {} is damaged: {}", record.verified->id, place,
                                   record.verified->error),
                       {"check that storage and that node's disk, then run '{}' and '{}'",
                        Command("eddyctl backup create {} --full", place),
                        Command("eddyctl backup verify {}", place)});
  }
}

void ExamineDepartedHistory(Diagnosis* diagnosis, const BackupRecord& record,
                            const nlohmann::ordered_json& recovery, std::string* good) {
  // A backup of this age has nearly all the history that has left.
  constexpr std::chrono::minutes kRecent{10};
  if (!recovery.contains("departed")) return;
  const nlohmann::ordered_json& departed = recovery.at("departed");
  const WallTime start{std::chrono::milliseconds(departed.value("since_ms", int64_t{0}))};
  if (record.made && record.made->at + kRecent >= start) {
    // The record does not say whether there were backups before the last one.
    *good += fmt::format(
        "; note: only backups from before nodes were replaced or removed have the history before "
        "{}",
        FormatWallTime(start));
    return;
  }
  diagnosis->Warning(fmt::format("replacing or removing {} has shortened the recovery window to "
                                 "the time since {}, and no recent backup has the earlier history",
                                 Listed(departed.value("members", std::vector<std::string>())),
                                 FormatWallTime(start)),
                     {"keep '{}' running, because history does not move between nodes",
                      Command("eddyctl backup run DIR")});
}

}  // namespace

void ExamineBackups(Diagnosis* diagnosis, const nlohmann::ordered_json& recovery) {
  std::vector<nlohmann::ordered_json> processes;
  for (const NodeFacts& node : diagnosis->nodes()) {
    if (node.process) processes.push_back(*node.process);
  }
  const std::optional<BackupView> known = BackupView::OfProcesses(processes);
  if (!known) return;
  const BackupView& view = *known;
  // A cache or a test cluster needs no backup, so the lack of one is no warning.
  const std::string good =
      view.record.made
          ? view.Say()
          : fmt::format("note: {}. The command 'backup run' makes backups", view.Say());
  diagnosis->Subject("backups", good, [&](std::string& text) {
    ExamineBackupRecord(diagnosis, view);
    ExamineDepartedHistory(diagnosis, view.record, recovery, &text);
  });
}

}  // namespace eddy::insight
