// Reads and changes the cluster's record of unfinished restores
// (server/insight/settings/restores.h).
// Any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "base/status.h"
#include "server/insight/settings/restores.h"
#include "tools/backup/restore/restore_settings.h"
#include "tools/ctl/command.h"
#include "wire/hello.h"

namespace eddy::tools {

insight::Restores RestoresIn(const SettingValues& settings);
// Empty if this user may not ask.
std::vector<insight::RestoreView> AskRestores(const GlobalOptions& global,
                                              const wire::NodeStatus& status);
// Each on one line, so that it can be copied.
void PrintRestoreCommands(const Output& output, const insight::RestoreView& restore);

struct RestoresEdit {
  std::function<Status(insight::Restores*)> apply;
  uint64_t version_min = 0;  // older settings are not used
  // Whether the tables that a removed restore has created are deleted with it.
  bool deletes_new_tables = false;
};
// The changes that the edit comes to now, as settings.change takes them.
[[nodiscard]] Result<nlohmann::ordered_json> PlanRestoresChange(const GlobalOptions& global,
                                                                const RestoresEdit& edit);
// Returns the new version of the settings. Begins again if another client was quicker.
[[nodiscard]] Result<uint64_t> ChangeRestores(const GlobalOptions& global,
                                              const RestoresEdit& edit);

void AddAbandonCommand(Verb backup);

}  // namespace eddy::tools
