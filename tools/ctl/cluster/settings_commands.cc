// settings show, diff, history, set: what all members go by, and who has changed it.
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/text/size_text.h"
#include "base/text/table.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/command.h"
#include "tools/ctl/confirm.h"
#include "tools/ctl/each_member.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

constexpr std::string_view kRateSettingName = "background.bytes_per_second";

std::string MomentOf(const Json& made) {
  return FormatWallTime(WallTime(std::chrono::milliseconds(made.at("at_ms").get<int64_t>())));
}

ExitCode ShowSettings(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto settings = AskSettings(global);
  if (!settings) return output.Fail(settings.error());
  if (output.json()) {
    output.Json(*settings);
    return ExitCode::kOk;
  }
  const auto version = settings->at("version").get<uint64_t>();
  output.Line(version == 0 ? "no cluster-wide settings yet: each node uses its own configuration"
                           : fmt::format("version {}, the same for all members", version));
  std::vector<std::vector<std::string>> rows = {{"setting", "value", "since version"}};
  for (const auto& [name, value] : settings->at("values").items()) {
    rows.push_back(
        {name, value.at("value").dump(), fmt::format("{}", value.at("version").get<uint64_t>())});
  }
  if (rows.size() > 1) {
    for (const std::string& line : FormatTable(rows)) output.Line(line);
  }
  for (const Json& differing : settings->at("not_obeyed")) {
    output.Line(
        fmt::format("overridden in this node's configuration: {}", differing.get<std::string>()));
  }
  return ExitCode::kOk;
}

ExitCode ShowHistory(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto settings = AskSettings(global);
  if (!settings) return output.Fail(settings.error());
  if (output.json()) {
    output.Json({{"made", settings->at("made")}});
    return ExitCode::kOk;
  }
  std::vector<std::vector<std::string>> rows = {{"version", "at", "by", "changes"}};
  for (const Json& made : settings->at("made")) {
    std::vector<std::string> changes;
    for (const Json& change : made.at("changes")) {
      const Json& value = change.at("value");
      changes.push_back(fmt::format("{} {}", change.at("name").get<std::string>(),
                                    value.is_null() ? "dropped" : value.dump()));
    }
    rows.push_back({fmt::format("{}", made.at("version").get<uint64_t>()), MomentOf(made),
                    made.at("by").get<std::string>(), fmt::format("{}", fmt::join(changes, "; "))});
  }
  if (rows.size() == 1) {
    output.Line("no settings have been changed yet");
  } else {
    for (const std::string& line : FormatTable(rows)) output.Line(line);
  }
  return ExitCode::kOk;
}

// What the members' own configurations say otherwise.
ExitCode ShowDifferences(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const std::vector<AskedMember> members = MembersOf(*status);
  const auto answers = AskEach<Json>(
      global, members, "config.show", Json::object(),
      [](const Json& config, size_t) { return config.value("not_obeyed", Json::array()); });
  if (const auto refusal = RefusalAmong(answers)) return output.Fail(*refusal);
  Json nodes = Json::array();
  std::vector<std::string> lines;
  bool all = true;
  for (size_t i = 0; i < members.size(); ++i) {
    if (!answers[i]) {
      all = false;
      nodes.push_back({{"name", members[i].name}, {"error", answers[i].error().text}});
      lines.push_back(fmt::format("{}  {}", members[i].name, answers[i].error().text));
      continue;
    }
    nodes.push_back({{"name", members[i].name}, {"not_obeyed", *answers[i]}});
    for (const Json& differing : *answers[i]) {
      if (!differing.is_string()) continue;
      lines.push_back(fmt::format("{}  {}", members[i].name, differing.get<std::string>()));
    }
  }
  if (output.json()) {
    output.Json({{"nodes", std::move(nodes)}});
  } else if (lines.empty()) {
    output.Line("no node's configuration conflicts with the cluster-wide settings");
  } else {
    for (const std::string& line : lines) output.Line(line);
  }
  return all ? ExitCode::kOk : ExitCode::kPartial;
}

struct SetSettingOptions {
  std::string assignment;
  bool yes = false;
};

// Asks a node, because the default depends on the tables.
bool MayShortenHistory(const GlobalOptions& global, const Json& hours) {
  const auto status = AskStatus(global);
  if (!status) return true;
  const auto shown = AskJson(global, AddressOfSelf(*status), "undo.show", Json::object());
  return !shown || hours < shown->value("undo_hours", Json());
}

ExitCode SetUndoHours(const GlobalOptions& global, const SetSettingOptions& options) {
  const Output& output = global.output;
  const std::string name = "undo_hours";
  const Json hours = options.assignment.starts_with(name + "=")
                         ? Json::parse(options.assignment.substr(name.size() + 1), nullptr, false)
                         : Json();
  if (!hours.is_number_unsigned()) {
    return output.Fail({Code::kInvalidArgument,
                        "give a number of hours, as in undo_hours=72, or a rate, as in "
                        "background.bytes_per_second=128MiB. Buckets and users have their "
                        "own commands: 'eddyctl bucket set' and 'eddyctl user set'"});
  }
  const auto settings = AskSettings(global);
  if (!settings) return output.Fail(settings.error());
  const SettingSeen seen = FindSetting(*settings, name);
  std::vector<std::string> losses;
  // The node refuses 0, so there is nothing to confirm.
  if (hours != 0 && AnyKeepsHistory(*settings) && MayShortenHistory(global, hours)) {
    losses.push_back(
        fmt::format("History older than {} h is deleted from the nodes.", hours.dump()));
  }
  for (const auto& [setting, shown] : settings->at("values").items()) {
    const Json::json_pointer days("/value/details/recovery_days");
    if (!shown.contains(days) || shown.at(days).get<uint64_t>() * 24 <= hours.get<uint64_t>())
      continue;
    losses.push_back(fmt::format("Table {} no longer gets its RecoveryPeriodInDays of {}.",
                                 setting.substr(setting.find('/') + 1), shown.at(days).dump()));
  }
  if (const auto ended = ConfirmLosses(output, options.yes, losses, "keep the history"))
    return *ended;
  const auto version = ChangeSetting(global, name, seen, hours);
  if (!version) return output.Fail(version.error());
  if (output.json()) {
    output.Json({{name, hours}, {"version", *version}});
  } else {
    output.Line(fmt::format("{} = {}", name, hours.dump()));
  }
  return ExitCode::kOk;
}

// An empty size removes the setting.
ExitCode SetBackgroundRate(const GlobalOptions& global, std::string_view size) {
  const Output& output = global.output;
  const std::string name(kRateSettingName);
  const std::optional<uint64_t> rate = ParseTypedSize(size);
  if (!rate && !size.empty()) {
    return output.Fail({Code::kInvalidArgument,
                        fmt::format("give a size, as in {0}=128MiB, or nothing, as in {0}=, to let "
                                    "each node use its own configuration",
                                    name)});
  }
  const auto settings = AskSettings(global);
  if (!settings) return output.Fail(settings.error());
  const SettingSeen seen = FindSetting(*settings, name);
  const Json value = rate ? Json(*rate) : Json();
  Result<uint64_t> version = settings->at("version").get<uint64_t>();
  if (rate || seen.there) version = ChangeSetting(global, name, seen, value);
  if (!version) return output.Fail(version.error());
  if (output.json()) {
    output.Json({{name, value}, {"version", *version}});
  } else if (rate) {
    output.Line(fmt::format("{} = {} on each node", name, SizeForNodes(*rate)));
  } else {
    output.Line(fmt::format("{} is not set: each node uses its own configuration", name));
  }
  return ExitCode::kOk;
}

ExitCode SetClusterSetting(const GlobalOptions& global, const SetSettingOptions& options) {
  const std::string prefix = fmt::format("{}=", kRateSettingName);
  if (!options.assignment.starts_with(prefix)) return SetUndoHours(global, options);
  return SetBackgroundRate(global, std::string_view(options.assignment).substr(prefix.size()));
}

}  // namespace

void AddSettingsCommands(Verb app) {
  const Verb settings = app.Add("settings", "Show cluster-wide settings and their history");
  settings.RequirePart();
  settings
      .Add("show", "Show the cluster-wide settings, and the node's own settings that they override")
      .Does(ShowSettings);
  settings.Add("diff", "Show each node's own settings that the cluster-wide settings override")
      .Does(ShowDifferences);
  settings.Add("history", "Show who changed which setting, and when").Does(ShowHistory);
  const auto options = std::make_shared<SetSettingOptions>();
  const Verb set = settings.Add("set", "Change a cluster-wide setting");
  set.Take(
         "SETTING", &options->assignment,
         "undo_hours=N: how long buckets with point_in_time keep their history [48]. "
         "background.bytes_per_second=SIZE: each node's rate limit for repair and data transfers; "
         "without SIZE, the node's configuration applies again")
      .Value(" ")
      .Required();
  set.Flag("--yes", &options->yes, "Do not ask before history is deleted");
  set.Does([options](const GlobalOptions& global) { return SetClusterSetting(global, *options); });
}

}  // namespace eddy::tools
