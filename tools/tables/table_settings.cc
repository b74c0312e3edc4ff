#include "tools/tables/table_settings.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <set>
#include <span>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/session.h"
#include "tools/ctl/wait.h"
#include "tools/json_input.h"
#include "tools/tables/table_api.h"
#include "wire/admin.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

SettingValues TableSettingsOf(const Json& shown) {
  SettingValues settings;
  for (const auto& [name, setting] : shown.at("values").items()) {
    if (IsTableSetting(name)) settings.emplace(name, setting.at("value").dump());
  }
  return settings;
}

// Edits as many of the first tables as fit into one admin call, and returns their number.
Result<size_t> ChangeSomeTables(const GlobalOptions& global, std::span<const std::string> names,
                                uint64_t id_min, const TableEdit& edit) {
  const auto shown = AskSettings(global);
  if (!shown) return std::unexpected(shown.error());
  const SettingValues settings = TableSettingsOf(*shown);
  const TablesByName tables = TablesIn(settings);
  uint64_t next_id = std::max(id_min, NextTableIdIn(settings));
  Json changes = Json::array();
  const auto add = [&](const std::string& name, Json value) {
    changes.push_back(
        {{"name", name}, {"value", std::move(value)}, {"seen", FindSetting(*shown, name).version}});
  };
  size_t count = 0;
  for (size_t bytes = 0; count < names.size() && bytes < wire::kAdminArgumentsBytesMax / 4;) {
    const std::string& name = names[count++];
    const auto before = tables.contains(name) ? std::optional(tables.at(name)) : std::nullopt;
    std::optional<insight::Table> table = before;
    if (Status edited = edit(name, &table, &next_id); !edited) {
      return std::unexpected(edited.error());
    }
    if (!table || table == before) continue;
    const std::string encoded = table->Encode();
    bytes += encoded.size();
    add(std::string(insight::kTableSettingPrefix) + name, ParseNodeAnswer(encoded));
  }
  if (changes.empty()) return count;
  add(std::string(insight::kTableIdsSetting), next_id);
  const auto version = ChangeSettings(global, std::move(changes), {}, Somebody());
  if (!version) return std::unexpected(version.error());
  if (Status known = WaitForSettings(global, *version); !known) {
    return std::unexpected(known.error());
  }
  return count;
}

void AddBackfills(const insight::Table& table, const Json& description,
                  std::vector<insight::LongTask>* tasks) {
  const std::vector<Json> described = IndexesOf(description);
  for (const insight::TableIndex& index : table.indexes) {
    if (index.building_id == 0) continue;
    insight::LongTask task{.kind = "backfill", .table = table.name, .index = index.name};
    for (const Json& each : described) {
      if (each.at("IndexName") != index.name || !each.contains("EddyBackfill")) continue;
      const Json& progress = each.at("EddyBackfill");
      task.for_node = Listed(progress.value("WaitsFor", std::vector<std::string>()));
      task.waits = !task.for_node.empty();
      task.done = progress.value("Items", uint64_t{0});
      task.percent = progress.value("Percent", uint64_t{0});
      task.unit = "items";
    }
    tasks->push_back(std::move(task));
  }
}

std::vector<insight::LongTask> BackfillsOf(const TablesByName& tables, TableApi api) {
  // After a restore there may be a thousand, and a description asks many nodes.
  constexpr size_t kDescribedMax = 20;
  std::vector<insight::LongTask> tasks;
  bool answers = true;
  for (const auto& [name, table] : tables) {
    if (std::ranges::none_of(table.indexes, &insight::TableIndex::building_id)) continue;
    const auto described =
        answers && tasks.size() < kDescribedMax ? api.Describe(name) : Json::object();
    answers = answers && (described || described.error().code != Code::kUnavailable);
    AddBackfills(table, described.value_or(Json::object()), &tasks);
  }
  return tasks;
}

}  // namespace

TablesByName TablesIn(const SettingValues& settings) {
  TablesByName tables;
  for (const auto& [setting, text] : settings) {
    if (!setting.starts_with(insight::kTableSettingPrefix)) continue;
    const std::string name = setting.substr(insight::kTableSettingPrefix.size());
    if (auto table = insight::Table::Decode(name, text)) tables.emplace(name, *std::move(table));
  }
  return tables;
}

uint64_t NextTableIdIn(const SettingValues& settings) {
  const auto found = settings.find(std::string(insight::kTableIdsSetting));
  return found == settings.end() ? 1 : std::strtoull(found->second.c_str(), nullptr, 10);
}

Result<TablesByName> AskTables(const GlobalOptions& global, const wire::NodeStatus& status) {
  const auto shown = AskJson(global, AddressOfSelf(status), "settings.show", Json::object());
  if (!shown) return std::unexpected(shown.error());
  return TablesIn(TableSettingsOf(*shown));
}

Status ChangeTables(const GlobalOptions& global, const std::vector<std::string>& names,
                    uint64_t id_min, const TableEdit& edit) {
  // Every backfill that ends changes a table, too.
  constexpr int kConflictsMax = 50;
  constexpr std::chrono::milliseconds kPause{50};
  int conflicts = 0;
  for (std::span left(names); !left.empty();) {
    const auto count = ChangeSomeTables(global, left, id_min, edit);
    if (count) {
      left = left.subspan(*count);
      conflicts = 0;
    } else if (count.error().code == Code::kConflict && ++conflicts < kConflictsMax) {
      std::this_thread::sleep_for(kPause);
    } else {
      return std::unexpected(count.error());
    }
  }
  return {};
}

void RenewIndexes(insight::Table* table, uint64_t* next_id) {
  for (insight::TableIndex& index : table->indexes) {
    table->newest_id = index.building_id = (*next_id)++;
  }
}

std::vector<insight::LongTask> AskBackfills(const GlobalOptions& global,
                                            const wire::NodeStatus& status) {
  return BackfillsOf(AskTables(global, status).value_or(TablesByName()), TableApi(global, status));
}

std::vector<insight::Finding> DiagnoseBackfills(const std::vector<insight::LongTask>& backfills) {
  std::vector<insight::Finding> findings;
  for (const insight::LongTask& task : backfills) {
    if (!task.waits) continue;
    findings.push_back(
        {.weight = insight::Weight::kWarning,
         .subject = "tables",
         .text = fmt::format("the backfill of index {} of table {} waits for {}, because every "
                             "member must know the index first",
                             task.index, task.table, task.for_node),
         .advice = "start the members that are down, or remove those that are permanently lost"});
  }
  return findings;
}

Status WaitForIndexes(const GlobalOptions& global, const std::vector<std::string>& names) {
  constexpr uint64_t kWhole = 100;
  const std::set<std::string> awaited(names.begin(), names.end());
  uint64_t most = 0;
  auto last_progress = std::chrono::steady_clock::now();
  const auto waited = WaitFor(global.output, "index percent", [&]() -> Result<HowFar> {
    const auto status = AskStatus(global);
    auto tables = status ? AskTables(global, *status) : std::unexpected(status.error());
    if (!tables) return std::unexpected(tables.error());
    std::erase_if(*tables, [&](const auto& named) { return !awaited.contains(named.first); });
    uint64_t left = 0;
    std::string waits_for;
    for (const insight::LongTask& task : BackfillsOf(*tables, TableApi(global, *status))) {
      left += kWhole - std::min(task.percent.value_or(0), kWhole - 1);
      if (task.waits) waits_for = task.for_node;
    }
    const auto now = std::chrono::steady_clock::now();
    if (waits_for.empty()) last_progress = now;
    if (now - last_progress > 3 * global.timeout) {
      return Fail(Code::kUnavailable,
                  fmt::format("the indexes are not rebuilt yet, because that waits for {}. The "
                              "nodes continue by themselves: 'eddyctl tasks' shows the progress",
                              waits_for));
    }
    most = std::max(most, left);
    return HowFar{.done = most - left, .total = most, .ended = left == 0};
  });
  if (!waited) return std::unexpected(waited.error());
  if (!waited->interrupted) return {};
  return Fail(Code::kUnavailable,
              "the nodes continue to rebuild the indexes: 'eddyctl tasks' shows the progress");
}

Status RenewIndexesOf(const GlobalOptions& global,
                      const std::function<bool(const insight::Table&)>& is_chosen) {
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  const auto tables = AskTables(global, *status);
  if (!tables) return std::unexpected(tables.error());
  std::vector<std::string> names;
  for (const auto& [name, table] : *tables) {
    if (!table.indexes.empty() && is_chosen(table)) names.push_back(name);
  }
  const auto renew = [](const std::string&, std::optional<insight::Table>* table, uint64_t* id) {
    if (*table) RenewIndexes(&**table, id);
    return Status();
  };
  return names.empty() ? Status() : ChangeTables(global, names, 0, renew);
}

void RebuildIndexesAfterLoss(const GlobalOptions& global, bool is_complete) {
  const auto status = AskStatus(global);
  if (!status) return;
  const TablesByName tables = AskTables(global, *status).value_or(TablesByName());
  const auto has_indexes = [](const auto& each) { return !each.second.indexes.empty(); };
  if (std::ranges::none_of(tables, has_indexes)) return;
  if (is_complete && RenewIndexesOf(global, [](const insight::Table&) { return true; })) {
    return global.output.Note(
        "The indexes of tables may have lost entries, so the nodes rebuild them: 'eddyctl tasks' "
        "shows the progress.");
  }
  global.output.Aside(
      "The indexes of tables may have lost entries. When the change is complete, rebuild them: "
      "eddyctl table reindex --all");
}

}  // namespace eddy::tools
