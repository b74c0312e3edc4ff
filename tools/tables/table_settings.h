// Tables as the cluster's settings define them (server/insight/settings/table_definition.h):
// reading and changing them through admin calls, and following the backfills of their indexes. One
// thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "server/insight/doctor/doctor.h"
#include "server/insight/settings/table_definition.h"
#include "server/insight/tasks.h"
#include "tools/backup/restore/restore_settings.h"
#include "tools/ctl/command.h"
#include "wire/hello.h"

namespace eddy::tools {

using TablesByName = std::map<std::string, insight::Table>;

// Leaves out a definition that this version cannot read.
TablesByName TablesIn(const SettingValues& settings);
// The least id that no table or index of these settings has had.
uint64_t NextTableIdIn(const SettingValues& settings);
// As the node that gave `status` knows them. kDenied if the user may not see the settings.
[[nodiscard]] Result<TablesByName> AskTables(const GlobalOptions& global,
                                             const wire::NodeStatus& status);

// Gets a table as it is, or nullopt, and makes of it what it is to be. It takes ids from `next_id`.
using TableEdit = std::function<Status(const std::string& name,
                                       std::optional<insight::Table>* table, uint64_t* next_id)>;
// Applies the edit to each of these tables, again if somebody else was quicker, and waits until the
// members that answer know the result. New ids are at least `id_min`.
[[nodiscard]] Status ChangeTables(const GlobalOptions& global,
                                  const std::vector<std::string>& names, uint64_t id_min,
                                  const TableEdit& edit);
// For an edit: has the nodes build every index of the table anew.
void RenewIndexes(insight::Table* table, uint64_t* next_id);
// That edit for all chosen tables. It does not wait for the indexes.
[[nodiscard]] Status RenewIndexesOf(const GlobalOptions& global,
                                    const std::function<bool(const insight::Table&)>& is_chosen);

// One task for each index under construction. Only the first ones have their progress, and there
// are none if the user may not see the settings.
std::vector<insight::LongTask> AskBackfills(const GlobalOptions& global,
                                            const wire::NodeStatus& status);
// A warning for each backfill that waits for a member.
std::vector<insight::Finding> DiagnoseBackfills(const std::vector<insight::LongTask>& backfills);
// Until no index of these tables is under construction. kUnavailable if a backfill keeps waiting
// for a member, or after Ctrl-C; the nodes continue in either case.
[[nodiscard]] Status WaitForIndexes(const GlobalOptions& global,
                                    const std::vector<std::string>& names);

// For a change that gives up acknowledged writes, among which may be index entries. Starts a
// rebuild of all indexes if the change `is_complete`, and otherwise prints the command.
void RebuildIndexesAfterLoss(const GlobalOptions& global, bool is_complete);

}  // namespace eddy::tools
