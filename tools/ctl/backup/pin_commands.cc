#include "tools/ctl/backup/pin_commands.h"

#include <memory>
#include <string>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "tools/backup/backup_location.h"
#include "tools/backup/catalog/backup_marks.h"
#include "tools/ctl/command.h"

namespace eddy::tools {

namespace {

struct PinRun {
  BackupLocation location;
  std::string id;
  bool pins = false;
};

Result<FoundBackup> FindBackupToPin(BackupPlace* place, const PinRun& run) {
  const auto list = place->List();
  if (!list) return std::unexpected(list.error());
  return ChooseBackup(run.location, *list, run.id);
}

Result<FoundBackup> ChangePin(BackupPlace* place, const PinRun& run) {
  // Locking would create a directory whose name was mistyped.
  if (auto found = FindBackupToPin(place, run); !found) return found;
  const Status locked = RetryWhilePlaceIsBusy([&] { return place->LockForCreate(); });
  if (!locked) return std::unexpected(locked.error());
  auto found = FindBackupToPin(place, run);
  if (!found) return found;
  const auto change = run.pins ? SetBackupMark : ClearBackupMark;
  const Status changed = change(place->store_of_marks(), found->manifest->id, BackupMark::kPin);
  if (!changed) return std::unexpected(changed.error());
  return found;
}

ExitCode RunPin(const GlobalOptions& global, const PinRun& run) {
  const Output& output = global.output;
  const auto place = OpenBackupPlace(run.location);
  if (!place) return output.FailOutsideCluster(place.error());
  const auto backup = ChangePin(place->get(), run);
  if (!backup) return output.FailOutsideCluster(backup.error());
  if (output.json()) {
    output.Json({{"id", backup->manifest->id}, {"path", backup->path}, {"pinned", run.pins}});
  } else {
    output.Line(fmt::format("{} is {}", backup->path, run.pins ? "pinned" : "not pinned"));
  }
  return ExitCode::kOk;
}

void AddPinCommand(Verb verb, bool pins) {
  const auto run = std::make_shared<PinRun>();
  run->pins = pins;
  AddLocationOptions(verb, "Backup directory or s3://BUCKET/PREFIX", &run->location);
  AddUploadOptions(verb, &run->location);
  verb.Take("ID", &run->id, "The backup, as backup list names it")
      .Required()
      .Check(
          [](const std::string& id) { return std::string(id.empty() ? "the id is empty" : ""); });
  verb.Does([run](const GlobalOptions& global) { return RunPin(global, *run); });
}

}  // namespace

void AddPinCommands(Verb backup) {
  AddPinCommand(backup.Add("pin", "Keep a backup, whatever prune and run would remove"), true);
  AddPinCommand(backup.Add("unpin", "Let prune and run remove a pinned backup again"), false);
}

}  // namespace eddy::tools
