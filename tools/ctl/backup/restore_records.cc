#include "tools/ctl/backup/restore_records.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/text/text.h"
#include "server/insight/settings/table_definition.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/confirm.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

insight::Restores RestoresShownIn(const Json& settings) {
  const std::string name(insight::kRestoresSetting);
  return RestoresIn({{name, FindSetting(settings, name).value.dump()}});
}

std::vector<std::string> LossesOfAbandoning(insight::RestoreRecord restore) {
  std::vector<std::string> losses;
  const insight::RestoreTargets created{.tables = std::exchange(restore.new_tables, {})};
  if (!created.tables.empty())
    losses.push_back(fmt::format("This deletes {}, which the restore has created and not filled.",
                                 created.Say()));
  for (const std::string& name : created.tables) restore.targets.tables.erase(name);
  if (const std::string locked = restore.SayLocks(); !locked.empty()) {
    losses.push_back(
        fmt::format("This lets clients use {}, where only a part is restored: transactions may be "
                    "split, and large collections may be incomplete or gone.",
                    locked));
  }
  return losses;
}

ExitCode AbandonRestore(const GlobalOptions& global, const std::string& id, bool yes) {
  const Output& output = global.output;
  const auto settings = AskSettings(global);
  if (!settings) return output.Fail(settings.error());
  std::vector<uint64_t> runs;
  std::vector<std::string> losses;
  for (const insight::RestoreRecord& restore : RestoresShownIn(*settings)) {
    if (restore.id != id) continue;
    runs.push_back(restore.run);
    for (std::string& loss : LossesOfAbandoning(restore)) losses.push_back(std::move(loss));
  }
  if (runs.empty()) {
    return output.Fail(
        ExitCode::kNotFound, "not_found",
        fmt::format("no unfinished restore has the id {}: 'eddyctl status' lists them",
                    Quoted(id)));
  }
  if (const auto ended =
          ConfirmLosses(output, yes, losses, "continue the restore as 'eddyctl status' says"))
    return *ended;
  const auto remove = [&](insight::Restores* restores) -> Status {
    const auto is_meant = [&](const insight::RestoreRecord& each) {
      return std::ranges::count(runs, each.run) > 0;
    };
    if (std::erase_if(*restores, is_meant) > 0) return {};
    return Fail(
        Code::kConflict,
        "nothing was changed: the restore has just ended or been continued; see 'eddyctl status'");
  };
  const auto version = ChangeRestores(global, {.apply = remove, .deletes_new_tables = true});
  if (!version) return output.Fail(version.error());
  if (!WaitForSettings(global, *version))
    output.Aside("A member has not learned of this yet: see 'eddyctl doctor'.");
  if (output.json()) {
    output.Json({{"abandoned", id}, {"warnings", losses}});
  } else {
    for (const std::string& loss : yes ? losses : std::vector<std::string>()) output.Note(loss);
    output.Line(fmt::format("restore {} is abandoned", id));
  }
  return ExitCode::kOk;
}

}  // namespace

insight::Restores RestoresIn(const SettingValues& settings) {
  const auto found = settings.find(std::string(insight::kRestoresSetting));
  if (found == settings.end()) return {};
  return insight::DecodeRestores(found->second).value_or(insight::Restores());
}

std::vector<insight::RestoreView> AskRestores(const GlobalOptions& global,
                                              const wire::NodeStatus& status) {
  std::vector<insight::RestoreView> restores;
  const auto process = AskJson(global, AddressOfSelf(status), "process.show", Json::object());
  if (process) insight::AddRestoresOfProcess(*process, &restores);
  return restores;
}

void PrintRestoreCommands(const Output& output, const insight::RestoreView& restore) {
  output.Line(output.Typed((restore.is_running ? "  if it dies: " : "  continue:   ") +
                           restore.continue_command));
  output.Line(output.Typed("  abandon:    " + restore.AbandonCommand()));
}

Result<Json> PlanRestoresChange(const GlobalOptions& global, const RestoresEdit& edit) {
  const auto settings = AskSettings(global);
  if (!settings) return std::unexpected(settings.error());
  if (settings->value("version", uint64_t{0}) < edit.version_min) {
    return Fail(Code::kUnavailable,
                "this node has not learned the newest settings: see 'eddyctl doctor'");
  }
  const insight::Restores before = RestoresShownIn(*settings);
  insight::Restores restores = before;
  if (Status edited = edit.apply(&restores); !edited) return std::unexpected(edited.error());
  Json changes = Json::array();
  const auto add = [&](const std::string& name, Json value) {
    changes.push_back({{"name", name},
                       {"value", std::move(value)},
                       {"seen", FindSetting(*settings, name).version}});
  };
  add(std::string(insight::kRestoresSetting),
      restores.empty() ? Json() : insight::EncodeRestores(restores));
  for (const insight::RestoreRecord& restore : before) {
    if (!edit.deletes_new_tables ||
        std::ranges::count(restores, restore.run, &insight::RestoreRecord::run) > 0)
      continue;
    for (const std::string& table : restore.new_tables)
      add(std::string(insight::kTableSettingPrefix) + table, Json());
  }
  return changes;
}

Result<uint64_t> ChangeRestores(const GlobalOptions& global, const RestoresEdit& edit) {
  constexpr std::chrono::milliseconds kPause{50};
  for (const auto end = std::chrono::steady_clock::now() + global.timeout;;
       std::this_thread::sleep_for(kPause)) {
    const auto changes = PlanRestoresChange(global, edit);
    auto version = changes ? ChangeSettings(global, *changes, {}, Somebody())
                           : std::unexpected(changes.error());
    if (version || std::chrono::steady_clock::now() >= end) return version;
    const Code code = version.error().code;
    if (code != Code::kUnavailable && (code != Code::kConflict || !changes)) return version;
  }
}

void AddAbandonCommand(Verb backup) {
  const Verb abandon = backup.Add("abandon",
                                  "End an unfinished restore: unlock its data as it is, and delete "
                                  "the tables that it has created");
  const auto id = std::make_shared<std::string>();
  const auto yes = std::make_shared<bool>(false);
  abandon.Take("ID", id.get(), "The restore, as 'eddyctl status' names it").Required();
  abandon.Flag("--yes", yes.get(), "Do not ask");
  abandon.Does(
      [id, yes](const GlobalOptions& global) { return AbandonRestore(global, *id, *yes); });
}

}  // namespace eddy::tools
