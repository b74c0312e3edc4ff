#include "server/insight/doctor/doctor_backups.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "server/insight/settings/backup_record.h"

namespace eddy::insight {

namespace {

std::optional<BackupView> BackupViewOf(const Diagnosis& diagnosis) {
  std::vector<nlohmann::ordered_json> processes;
  for (const NodeFacts& node : diagnosis.nodes()) {
    if (node.process) processes.push_back(*node.process);
  }
  return BackupView::OfProcesses(processes);
}

bool WasMadeAfterLoss(const BackupEvent& backup) {
  return std::ranges::count(backup.without, "the lost replicas") > 0;
}

// `rest` is quoted already.
Command CommandForDestination(std::string_view verb, const BackupEvent& event,
                              const std::string& rest = "") {
  std::string line = fmt::format("eddyctl backup {} {}", verb, ShellQuoted(event.destination));
  for (const auto& [option, value] : event.options) {
    // These write nothing.
    if ((verb == "verify" || verb == "list") && option.starts_with("--s3-sse")) continue;
    line += fmt::format(" {} {}", ShellQuoted(option), ShellQuoted(value));
  }
  return Command::Whole(line + rest);
}

void ExamineLatestBackup(Diagnosis* diagnosis, const BackupView& view) {
  const BackupEvent& latest = *view.record.latest();
  if (view.HasStopped()) {
    diagnosis->Warning(
        view.Say(),
        {"read the log of the service that backs up to {}, or start it again", latest.destination});
  } else if (WasMadeAfterLoss(latest)) {
    diagnosis->Warning(view.Say(), "restore the lost buckets, or accept their loss");
  } else if (!latest.gaps.empty()) {
    diagnosis->Warning(view.Say(), {"bring back or replace {}, or give such buckets more replicas",
                                    Listed(latest.without)});
  }
  for (const std::string& rival : latest.rivals) {
    diagnosis->Warning(
        fmt::format("another cluster (id {}) also backs up to {}, so a restore from there needs "
                    "--cluster",
                    rival, latest.destination),
        {"give each cluster a destination of its own; '{}' shows the backups of both",
         CommandForDestination("list", latest)});
  }
}

void ExamineBackupRecord(Diagnosis* diagnosis, const BackupView& view) {
  const BackupRecord& record = view.record;
  if (record.latest()) ExamineLatestBackup(diagnosis, view);
  if (record.failed && view.IsFailing()) {
    diagnosis->Warning(
        fmt::format("a round of backups to {} failed {} ago: {}", record.failed->destination,
                    FormatSeconds(view.AgeSeconds(*record.failed)), record.failed->error),
        "remove the cause; the next round starts by itself");
  }
  if (record.verified && view.IsDamaged()) {
    BackupEvent damaged = *record.verified;
    // A verification does not know the options that uploads need.
    if (const auto& latest = record.latest(); latest && latest->destination == damaged.destination)
      damaged.options.insert(latest->options.begin(), latest->options.end());
    diagnosis->Warning(fmt::format("backup {} in {} is damaged: {}", damaged.id,
                                   damaged.destination, damaged.error),
                       {"check that storage and that node's disk, then run '{}' and '{}'",
                        CommandForDestination("create", damaged, " --full"),
                        CommandForDestination("verify", damaged)});
  }
}

// A backup has the writes from before its round began, and is the newest until the next has ended.
void ExamineRound(Diagnosis* diagnosis, const BackupView& view) {
  if (!view.IsSlow()) return;
  const BackupEvent& round = *view.record.round;
  diagnosis->Warning(
      fmt::format("the last round of backups to {} took {}, which is longer than --every ({}), so "
                  "losing all nodes can cost the writes of {}",
                  round.destination, FormatSeconds(round.took_seconds),
                  FormatSeconds(round.every_seconds), FormatSeconds(2 * round.took_seconds)),
      "unless that was the first round, raise --rate or give the service more bandwidth, or accept "
      "that loss and raise --every");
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
  const std::optional<BackupView> known = BackupViewOf(*diagnosis);
  if (!known) return;
  const BackupView& view = *known;
  // A cache or a test cluster needs no backup, so the lack of one is no warning.
  const std::string good =
      view.record.latest()
          ? view.Say()
          : fmt::format("note: {}. The command 'backup run' makes backups", view.Say());
  diagnosis->Subject("backups", good, [&](std::string& text) {
    ExamineBackupRecord(diagnosis, view);
    ExamineRound(diagnosis, view);
    ExamineDepartedHistory(diagnosis, view.record, recovery, &text);
  });
}

Command CommandToRestoreLoss(const Diagnosis& diagnosis) {
  const BackupView view = BackupViewOf(diagnosis).value_or(BackupView());
  std::optional<BackupEvent> last = view.record.latest();
  // A restore finds the backups from before the loss by itself, if the destination has them.
  const auto has_no_backup = [](const BackupGap& gap) { return !gap.behind_seconds; };
  if (last && WasMadeAfterLoss(*last) && std::ranges::any_of(last->gaps, has_no_backup))
    last = view.record.made;
  if (!last || last->destination.empty()) return Command("eddyctl backup restore LOCATION");
  return CommandForDestination(
      "restore", *last, (last->gaps.empty() ? " --backup " : " --up-to ") + ShellQuoted(last->id));
}

}  // namespace eddy::insight
