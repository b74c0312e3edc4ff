#include "server/insight/verdict/upgrade.h"

#include <algorithm>
#include <array>
#include <string_view>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "wire/releases.h"

namespace eddy::insight {

namespace {

struct FormatFeature {
  uint32_t format = 0;  // as in storage/identity.h
  std::string_view text;
};

// What waits for the finish. Add a row with each use of the common format.
constexpr auto kFormatFeatures = std::to_array<FormatFeature>({
    {21, "settings and ACL rules that the previous release does not know"},
    {21, "rows and indexes"},
    {21, "content types and metadata in every bucket"},
    {21, "request ids of HTTP writes"},
});

std::vector<std::string_view> WaitingFeatures(const Upgrade& upgrade) {
  std::vector<std::string_view> texts;
  for (const FormatFeature& feature : kFormatFeatures) {
    if (feature.format > upgrade.common_format) texts.push_back(feature.text);
  }
  return texts;
}

std::string_view UpgradeStateName(const Upgrade& upgrade) {
  if (upgrade.is_finished()) return "finished";
  if (upgrade.is_held) return "held";
  return upgrade.is_under_way() ? "not held" : "not begun";
}

}  // namespace

Upgrade UpgradeOf(const std::vector<NodeView>& members) {
  const auto figure = [](const NodeView& member, const char* name) {
    return static_cast<uint32_t>(CounterOf(member, name).value_or(0));
  };
  Upgrade upgrade;
  for (const NodeView& member : members) {
    // A node without a layout has not learned the cluster's format.
    if (!member.status || member.status->layout_newest == 0) {
      upgrade.unreachable_members.push_back(member.member.name);
      continue;
    }
    upgrade.common_format = std::max(upgrade.common_format, figure(member, "now_common_format"));
    upgrade.newest_format = std::max(upgrade.newest_format, figure(member, "now_newest_format"));
    upgrade.is_held |= figure(member, "now_upgrade_held") != 0;
  }
  const uint32_t wanted = std::max(upgrade.newest_format, wire::kReleases.back().format);
  for (const NodeView& member : members) {
    if (member.status && figure(member, "now_newest_format") < wanted) {
      upgrade.old_members.push_back(member.member.name);
    }
  }
  if (!upgrade.is_finished()) return upgrade;
  upgrade.is_held = false;
  // The members have finished an earlier upgrade, and have not begun this one.
  if (upgrade.newest_format < wanted) upgrade.newest_format = 0;
  return upgrade;
}

std::string SayUpgrade(const Upgrade& upgrade) {
  if (upgrade.is_finished()) {
    return fmt::format("finished at format {}: no node can return to the previous release",
                       upgrade.common_format);
  }
  if (!upgrade.is_under_way()) {
    return fmt::format("not begun: no member that answers runs {}", wire::kReleases.back().version);
  }
  std::string text =
      upgrade.is_held
          ? fmt::format("held at format {}: any node can return to the previous release",
                        upgrade.common_format)
          : "not held: nodes can return to the previous release only until all run the new one";
  if (!WaitingFeatures(upgrade).empty()) text += ". Some features wait for the finish";
  return text;
}

std::string AdviseOnUpgrade(const Upgrade& upgrade) {
  if (!upgrade.is_under_way()) {
    const char* const start = "start one node with the new release and EDDY_HOLD_UPGRADE=true";
    if (upgrade.unreachable_members.empty()) return start;
    return fmt::format(
        "if {} is still starting with the new release, repeat this command; otherwise {}",
        fmt::join(upgrade.unreachable_members, " or "), start);
  }
  std::vector<std::string> steps;
  if (!upgrade.is_held) steps.emplace_back("run 'eddyctl upgrade hold' to keep the way back open");
  if (!upgrade.unreachable_members.empty()) {
    steps.push_back(
        fmt::format("start or remove {}", fmt::join(upgrade.unreachable_members, ", ")));
  }
  if (!upgrade.old_members.empty()) {
    steps.push_back(fmt::format("upgrade {}", fmt::join(upgrade.old_members, ", ")));
  }
  if (upgrade.is_held)
    steps.emplace_back("run 'eddyctl upgrade finish' once you trust the new release");
  return fmt::format("{}", fmt::join(steps, "; then "));
}

nlohmann::ordered_json UpgradeToJson(const Upgrade& upgrade) {
  return {{"state", UpgradeStateName(upgrade)},
          {"common_format", upgrade.common_format},
          {"can_roll_back", !upgrade.is_finished()},
          {"old_members", upgrade.old_members},
          {"unreachable_members", upgrade.unreachable_members},
          {"waiting_features", WaitingFeatures(upgrade)}};
}

}  // namespace eddy::insight
