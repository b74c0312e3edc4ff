// leader list, move, avoid, reset: which nodes lead the linearizable keys.
#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/table.h"
#include "base/text/text.h"
#include "ring/machine.h"
#include "server/insight/settings/leaders.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/command.h"
#include "tools/ctl/data/bucket_rule_calls.h"
#include "tools/ctl/session.h"
#include "tools/ctl/wait.h"

namespace eddy::tools {

namespace {

// Several times the longest handover.
constexpr std::chrono::seconds kLeaderChangeMax{10};

struct LeaderWords {
  std::string database;
  std::string name;
};

// The first core has the name of its machine, so the setting cannot tell them apart.
std::string NameInLeaderSettings(const Output& output, const std::string& name) {
  if (!name.ends_with(".core1")) return name;
  std::string machine(ring::MachineOf(name));
  output.Note(fmt::format("{} is taken as {}, which includes all its cores.", name, machine));
  return machine;
}

Result<ring::LeaderSettings> AskLeaderSettings(const GlobalOptions& global) {
  const auto settings = AskSettings(global);
  if (!settings) return std::unexpected(settings.error());
  const SettingSeen seen = FindSetting(*settings, std::string(insight::kLeadersSetting));
  auto leaders = insight::LeaderSettingsFromJson(seen.value);
  if (leaders) leaders->version = seen.version;
  return leaders;
}

Result<std::vector<insight::NodeView>> AskLeaders(const GlobalOptions& global) {
  const auto first = AskStatus(global);
  if (!first) return std::unexpected(first.error());
  return AskMemberViews(global, *first);
}

ExitCode ListLeaders(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto settings = AskLeaderSettings(global);
  if (!settings) return output.Fail(settings.error());
  const auto views = AskLeaders(global);
  if (!views) return output.Fail(views.error());
  nlohmann::ordered_json json = insight::LeaderSettingsToJson(*settings);
  json["leaders"] = nlohmann::ordered_json::object();
  json["penalties"] = nlohmann::ordered_json::object();
  std::vector<std::vector<std::string>> rows = {{"node", "penalty", "leads"}};
  for (const insight::NodeView& view : *views) {
    const std::string& name = view.member.name;
    if (!view.status) {
      rows.push_back({name, "-", "(unreachable)"});
      continue;
    }
    const std::string penalty(insight::PenaltyName(view.status->penalty));
    if (!penalty.empty()) json["penalties"][name] = penalty;
    std::vector<std::string> databases = view.status->leads;
    std::ranges::sort(databases, NaturalLess);
    for (const std::string& database : databases) json["leaders"][database] = name;
    const std::string leads = fmt::format("{}", fmt::join(databases, " "));
    rows.push_back({name, penalty.empty() ? "-" : penalty, leads.empty() ? "-" : leads});
  }
  if (output.json()) {
    output.Json(json);
    return ExitCode::kOk;
  }
  for (const std::string& line : FormatTable(rows)) output.Line(line);
  for (const auto& [database, name] : settings->moved) {
    output.Advice(fmt::format("{0} was moved to {1}; 'eddyctl leader reset {0}' undoes that",
                              database, name));
  }
  for (const std::string& name : settings->avoided) {
    output.Advice(fmt::format("{0} is avoided; 'eddyctl leader reset {0}' undoes that", name));
  }
  const auto has_penalty = [](const insight::NodeView& view) {
    return !view.status || view.status->penalty != wire::Penalty::kNone;
  };
  if (!settings->avoided.empty() && std::ranges::all_of(*views, has_penalty)) {
    output.Advice(
        "every node is avoided, unreachable or has a penalty, so even a slow one may lead; reset a "
        "healthy node");
  }
  return ExitCode::kOk;
}

Status ChangeLeaders(const GlobalOptions& global, const ring::LeaderSettings& wanted) {
  nlohmann::ordered_json value;  // null removes the setting
  if (!wanted.moved.empty() || !wanted.avoided.empty()) {
    value = insight::LeaderSettingsToJson(wanted);
  }
  const auto version =
      ChangeSetting(global, std::string(insight::kLeadersSetting),
                    {.version = wanted.version, .there = wanted.version != 0}, std::move(value));
  if (!version) return std::unexpected(version.error());
  return WaitForSettings(global, *version);
}

// Changes the setting, waits for the handovers, and lists the result. `leader`: a database and the
// node that must then lead it, or nothing.
ExitCode ApplyLeaders(const GlobalOptions& global, const ring::LeaderSettings& wanted,
                      const LeaderWords& leader) {
  if (Status ok = ChangeLeaders(global, wanted); !ok) return global.output.Fail(ok.error());
  const auto has_announced = [&](const insight::NodeView& view) {
    return !view.status ||
           wanted.Avoids(view.member.name) == (view.status->penalty == wire::Penalty::kAvoided);
  };
  const auto has_taken_over = [&](const insight::NodeView& view) {
    return view.status && ring::NamesMember(leader.name, view.member.name) &&
           std::ranges::count(view.status->leads, leader.database) > 0;
  };
  const auto until = std::chrono::steady_clock::now() + kLeaderChangeMax;
  const auto waited = WaitFor(global.output, "handovers", [&]() -> Result<HowFar> {
    const auto views = AskLeaders(global);
    if (!views) return std::unexpected(views.error());
    const bool ended = leader.database.empty() ? std::ranges::all_of(*views, has_announced)
                                               : std::ranges::any_of(*views, has_taken_over);
    if (ended || std::chrono::steady_clock::now() < until) {
      return HowFar{.done = ended ? 1U : 0U, .total = 1, .ended = ended};
    }
    return Fail(Code::kTimeout,
                "the setting is stored, but takes effect only when the node is healthy; see "
                "'eddyctl leader list' and 'eddyctl doctor'");
  });
  return waited ? ListLeaders(global) : global.output.Fail(waited.error());
}

ExitCode MoveLeader(const GlobalOptions& global, LeaderWords words) {
  words.name = NameInLeaderSettings(global.output, words.name);
  auto settings = AskLeaderSettings(global);
  if (!settings) return global.output.Fail(settings.error());
  settings->moved[words.database] = words.name;
  return ApplyLeaders(global, *settings, words);
}

ExitCode AvoidLeader(const GlobalOptions& global, const std::string& name) {
  auto settings = AskLeaderSettings(global);
  if (!settings) return global.output.Fail(settings.error());
  settings->avoided.insert(NameInLeaderSettings(global.output, name));
  return ApplyLeaders(global, *settings, {});
}

std::string SayNothingToReset(const GlobalOptions& global, const std::string& name) {
  const auto views = AskLeaders(global).value_or(std::vector<insight::NodeView>());
  for (const insight::NodeView& view : views) {
    if (!view.status || !ring::NamesMember(name, view.member.name)) continue;
    const std::string penalty(insight::PenaltyName(view.status->penalty));
    if (penalty.empty()) continue;
    return fmt::format(
        "{0} is not avoided. Its penalty ({1}) ends 30 seconds after its cause, or up to 16 "
        "minutes if that recurred. If the cause is gone, end it now: eddyctl leader avoid {0} && "
        "eddyctl leader reset {0}",
        name, penalty);
  }
  return fmt::format(
      "'{}' is neither a moved database nor an avoided node; 'eddyctl leader list' shows those",
      name);
}

ExitCode ResetLeader(const GlobalOptions& global, const std::string& typed) {
  const std::string name = NameInLeaderSettings(global.output, typed);
  auto settings = AskLeaderSettings(global);
  if (!settings) return global.output.Fail(settings.error());
  const auto overlaps = [&](const std::string& avoided) {
    return ring::NamesMember(name, avoided) || ring::NamesMember(avoided, name);
  };
  if (settings->moved.erase(name) + std::erase_if(settings->avoided, overlaps) == 0) {
    return global.output.Fail(Error{Code::kInvalidArgument, SayNothingToReset(global, name)});
  }
  return ApplyLeaders(global, *settings, {});
}

}  // namespace

void AddLeaderCommands(Verb app) {
  const auto words = std::make_shared<LeaderWords>();
  const Verb leader = app.Add("leader", "Show and choose the nodes that lead databases and tables");
  leader.RequirePart();
  leader.Add("list", "Show the leader of each logged database, and the nodes' penalties")
      .Does(ListLeaders);

  const Verb move = leader.Add("move", "Let a replica lead a logged database while it is healthy");
  move.Take("DATABASE", &words->database, "The database, such as redis:0").Value(" ").Required();
  move.Take("NODE", &words->name, "The name of one of its replicas").Value(" ").Required();
  move.Does([words](const GlobalOptions& global) { return MoveLeader(global, *words); });

  const Verb avoid = leader.Add("avoid", "Let a node lead keys and databases only if no other can");
  avoid.Take("NODE", &words->name, "The member's name").Value(" ").Required();
  avoid.Does([words](const GlobalOptions& global) { return AvoidLeader(global, words->name); });

  const Verb reset = leader.Add("reset", "Undo a move, or stop avoiding a node");
  reset.Take("NAME", &words->name, "The database or the node").Value(" ").Required();
  reset.Does([words](const GlobalOptions& global) { return ResetLeader(global, words->name); });
}

}  // namespace eddy::tools
