// upgrade status, hold, finish: trying a new release while the way back stays open.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/table.h"
#include "server/insight/verdict/upgrade.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/command.h"
#include "tools/ctl/confirm.h"
#include "tools/ctl/data/bucket_rule_calls.h"
#include "tools/ctl/each_member.h"
#include "tools/ctl/session.h"
#include "tools/ctl/wait.h"
#include "wire/releases.h"

namespace eddy::tools {

namespace {

using UpgradeViews = std::vector<insight::NodeView>;

Result<UpgradeViews> AskUpgradeViews(const GlobalOptions& global) {
  const auto first = AskStatus(global);
  if (!first) return std::unexpected(first.error());
  if (first->layout_newest == 0) {
    return Fail(Code::kUnavailable, "this node is not a member of a cluster: ask one with --node");
  }
  return AskMemberViews(global, *first);
}

std::vector<AskedMember> AnsweringMembers(const UpgradeViews& views) {
  std::vector<AskedMember> members;
  for (const insight::NodeView& view : views) {
    if (!view.status || view.status->layout_newest == 0) continue;
    members.push_back({view.member.id, view.member.name, AddressOf(view.member)});
  }
  return members;
}

// Whether each of those has the hold. The previous release shows it only in its history.
std::vector<Result<bool>> AskForHold(const GlobalOptions& global, const UpgradeViews& views) {
  const std::vector<AskedMember> members = AnsweringMembers(views);
  const auto changes = nlohmann::ordered_json::array(
      {wire::UpgradeHoldEntry(insight::UpgradeOf(views).common_format)});
  const auto has_hold = [&](const nlohmann::ordered_json& history, size_t /*member*/) {
    return std::ranges::any_of(history.at("made"),
                               [&](const auto& note) { return note.at("changes") == changes; });
  };
  return AskEach<bool>(global, members, "cluster.history", nlohmann::ordered_json::object(),
                       has_hold);
}

ExitCode ShowUpgrade(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto views = AskUpgradeViews(global);
  if (!views) return output.Fail(views.error());
  insight::Upgrade upgrade = insight::UpgradeOf(*views);
  std::vector<std::string> without_hold;
  if (upgrade.newest_format == 0 || upgrade.is_held) {
    const std::vector<AskedMember> members = AnsweringMembers(*views);
    const std::vector<Result<bool>> holds = AskForHold(global, *views);
    for (size_t i = 0; i < members.size(); ++i) {
      if (!holds[i] && upgrade.newest_format == 0) return output.Fail(holds[i].error());
      upgrade.is_held |= holds[i].value_or(false);
      if (!holds[i].value_or(true)) without_hold.push_back(members[i].name);
    }
  }
  nlohmann::ordered_json json = insight::UpgradeToJson(upgrade);
  if (upgrade.is_held) json["members_without_hold"] = without_hold;
  if (!upgrade.is_finished()) json["next"] = insight::AdviseOnUpgrade(upgrade);
  std::vector<std::vector<std::string>> rows = {{"node", "version", "format in use"}};
  for (const insight::NodeView& view : *views) {
    const auto format = insight::CounterOf(view, "now_common_format");
    rows.push_back({view.member.name, view.status ? insight::ReleaseOf(view) : "(unreachable)",
                    format ? std::to_string(*format) : "-"});
    if (view.status) json["versions"][view.member.name] = insight::ReleaseOf(view);
    if (format) json["formats"][view.member.name] = *format;
  }
  if (output.json()) {
    output.Json(json);
    return ExitCode::kOk;
  }
  output.Paragraph(fmt::format("The upgrade is {}.", insight::SayUpgrade(upgrade)));
  if (upgrade.is_under_way()) {
    for (const nlohmann::ordered_json& feature : json.at("waiting_features")) {
      output.Line("  - " + feature.get<std::string>());
    }
  }
  for (const std::string& line : FormatTable(rows)) output.Line(line);
  if (upgrade.is_held && !without_hold.empty()) {
    output.Advice(
        fmt::format("WARNING: the hold has not reached {}, so it can still be lost. Check the "
                    "network with 'eddyctl doctor', and run 'eddyctl upgrade hold' again.",
                    fmt::join(without_hold, ", ")));
  } else if (!upgrade.is_finished()) {
    output.Advice("Next: " + insight::AdviseOnUpgrade(upgrade));
  }
  return ExitCode::kOk;
}

// Sends the call to a member with the newest release, because the others may not know it.
Status CallUpgradedMember(const GlobalOptions& global, const UpgradeViews& views,
                          const std::string& call, const nlohmann::ordered_json& arguments) {
  const insight::Upgrade upgrade = insight::UpgradeOf(views);
  const auto member = std::ranges::find_if(views, [&](const insight::NodeView& view) {
    return insight::CounterOf(view, "now_newest_format") == upgrade.newest_format &&
           view.status->layout_newest != 0;
  });
  if (member == views.end()) {
    return Fail(Code::kUnavailable,
                "nothing was changed: no member that answers runs the new release; " +
                    insight::AdviseOnUpgrade(upgrade));
  }
  const auto answer = AskJson(global, AddressOf(member->member), call, arguments);
  if (!answer) return std::unexpected(answer.error());
  return {};
}

Status AwaitUpgradeStep(const GlobalOptions& global,
                        const std::function<Result<bool>(const UpgradeViews&)>& has_spread) {
  const auto until = std::chrono::steady_clock::now() + global.timeout;
  const Error unconfirmed{Code::kUnknownOutcome,
                          "not every member has confirmed the change: check 'eddyctl doctor', "
                          "and run this command again"};
  const auto waited = WaitFor(global.output, "steps", [&]() -> Result<HowFar> {
    const auto views = AskUpgradeViews(global);
    if (!views) return std::unexpected(views.error());
    const Result<bool> ended = has_spread(*views);
    if (!ended) return std::unexpected(ended.error());
    if (!*ended && std::chrono::steady_clock::now() >= until) return std::unexpected(unconfirmed);
    return HowFar{.done = *ended ? 1U : 0U, .total = 1, .ended = *ended};
  });
  if (!waited) return std::unexpected(waited.error());
  if (waited->interrupted) return std::unexpected(unconfirmed);
  return {};
}

Result<bool> HasHoldSpread(const GlobalOptions& global, const UpgradeViews& views) {
  if (insight::UpgradeOf(views).is_finished()) {
    return Fail(Code::kConflict,
                "the hold came too late: the upgrade has finished with the last node. To return "
                "to the previous release, restore a backup of that release into a new cluster");
  }
  // The same answer shows that a new member has not finished the upgrade first.
  const uint32_t newest = insight::UpgradeOf(views).newest_format;
  const auto lacks_hold = [&](const insight::NodeView& view) {
    return view.ready() && insight::CounterOf(view, "now_newest_format") == newest &&
           insight::CounterOf(view, "now_upgrade_held") == uint64_t{0};
  };
  if (std::ranges::any_of(views, lacks_hold)) return false;
  for (const Result<bool>& has : AskForHold(global, views)) {
    if (!has.value_or(false)) return has;
  }
  return true;
}

ExitCode HoldUpgrade(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto views = AskUpgradeViews(global);
  if (!views) return output.Fail(views.error());
  Status ok = CallUpgradedMember(global, *views, "upgrade.hold", {{"by", Somebody()}});
  if (ok)
    ok = AwaitUpgradeStep(global,
                          [&](const UpgradeViews& now) { return HasHoldSpread(global, now); });
  if (!ok) return output.Fail(ok.error());
  if (const auto missing = insight::UpgradeOf(*views).unreachable_members; !missing.empty()) {
    output.Aside(fmt::format(
        "WARNING: {} did not answer, and will learn of the hold from the other members.",
        fmt::join(missing, ", ")));
  }
  return ShowUpgrade(global);
}

Result<bool> HasFinishSpread(const UpgradeViews& views) {
  const insight::Upgrade upgrade = insight::UpgradeOf(views);
  return upgrade.is_finished() && std::ranges::all_of(views, [&](const insight::NodeView& view) {
           return !view.ready() ||
                  insight::CounterOf(view, "now_common_format") == upgrade.common_format;
         });
}

ExitCode FinishUpgrade(const GlobalOptions& global, bool yes) {
  const Output& output = global.output;
  const auto views = AskUpgradeViews(global);
  if (!views) return output.Fail(views.error());
  if (insight::UpgradeOf(*views).is_finished()) return ShowUpgrade(global);
  Status ok = CallUpgradedMember(global, *views, "upgrade.finish", {{"plan", true}});
  if (!ok) return output.Fail(ok.error());
  const auto refused =
      ConfirmLosses(output, yes, {"After this, no node can return to the previous release."},
                    "leave the upgrade held");
  if (refused) return *refused;
  ok = CallUpgradedMember(global, *views, "upgrade.finish", {{"by", Somebody()}});
  if (ok) ok = AwaitUpgradeStep(global, HasFinishSpread);
  return ok ? ShowUpgrade(global) : output.Fail(ok.error());
}

}  // namespace

void AddUpgradeCommands(Verb app) {
  const Verb upgrade = app.Add("upgrade", "Try a new release while nodes can still go back");
  upgrade.RequirePart();
  upgrade.Add("status", "Show the nodes' versions, and whether they can go back").Does(ShowUpgrade);
  upgrade.Add("hold", "Keep the previous release's disk format until 'upgrade finish'")
      .Does(HoldUpgrade);

  const auto yes = std::make_shared<bool>(false);
  const Verb finish = upgrade.Add("finish", "Begin the new disk format; this cannot be undone");
  finish.Flag("--yes", yes.get(), "Do not ask for confirmation");
  finish.Does([yes](const GlobalOptions& global) { return FinishUpgrade(global, *yes); });
}

}  // namespace eddy::tools
