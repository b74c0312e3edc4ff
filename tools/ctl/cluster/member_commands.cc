// members: who belongs to the cluster, and how far it is with its changes.
#include <algorithm>
#include <cstdlib>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/text/table.h"
#include "base/text/text.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/command.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

std::string Standing(const Json& member, uint64_t newest) {
  if (member.at("leaving").get<bool>()) return "leaving";
  return member.at("synced").get<uint64_t>() < newest ? "filling" : "member";
}

// How the node that was asked sees another one.
std::string MemberStateText(const Json& member) {
  const std::string gossip = member.value("gossip", "unknown");
  if (gossip == "dead") return "DEAD";
  if (gossip == "stopped") return "STOPPED";
  if (!member.at("reachable").get<bool>()) return "UNREACHABLE";
  return gossip == "suspect" ? "suspect" : "alive";
}

ExitCode ShowMembers(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  auto shown = AskJson(global, AddressOfSelf(*status), "cluster.show", Json::object());
  if (!shown) return output.Fail(shown.error());
  const Json& members = shown->at("members");
  if (output.json()) {
    output.Json(*shown);
    return ExitCode::kOk;
  }
  uint64_t newest = 0;
  uint64_t replicas = 0;
  for (const Json& version : shown->at("versions")) newest = version.get<uint64_t>();
  for (const Json& member : members) replicas += member.at("replicas").get<uint64_t>();
  std::vector<std::vector<std::string>> rows = {
      {"node", "id", "state", "standing", "zone", "weight", "share", "layout"}};
  const auto region_of = [](const Json& member) { return member.value("region", ""); };
  const bool has_regions = std::ranges::any_of(
      members, [&](const Json& member) { return region_of(member) != region_of(members.front()); });
  if (has_regions) rows.front().insert(rows.front().begin() + 4, "region");
  std::vector<Json> sorted(members.begin(), members.end());
  std::ranges::sort(sorted, NaturalLess,
                    [](const Json& member) { return member.at("name").get<std::string>(); });
  for (const Json& member : sorted) {
    const auto held = static_cast<double>(member.at("replicas").get<uint64_t>());
    const std::string zone = member.at("zone").get<std::string>();
    rows.push_back(
        {member.at("name").get<std::string>(), member.at("id").get<std::string>().substr(0, 8),
         MemberStateText(member), Standing(member, newest), zone.empty() ? "-" : zone,
         fmt::format("{}", member.at("weight").get<uint64_t>()),
         fmt::format("{:.1f}%", replicas == 0 ? 0.0 : 100 * held / static_cast<double>(replicas)),
         fmt::format("{}", member.at("reading").get<uint64_t>())});
    if (has_regions) rows.back().insert(rows.back().begin() + 4, region_of(member));
  }
  for (const std::string& line : FormatTable(rows)) output.Line(line);
  for (const Json& line : shown->value("leaving", Json::array()))
    output.Advice(line.get<std::string>());
  const size_t live = shown->at("versions").size();
  if (const Json moves = shown->value("moves", Json()); !moves.is_null()) {
    output.Advice(fmt::format(
        "Rebalancing to layout {}; 'eddyctl cluster wait' waits until it is done.", newest));
    for (const Json& line : moves.at("summary")) output.Advice(line.get<std::string>());
  } else if (live > 1) {
    output.Advice(
        fmt::format("Rebalancing to layout {}: writes go to {} layouts and reads use layout {}; "
                    "'eddyctl cluster wait' waits until it is done.",
                    newest, live, shown->at("reading").get<uint64_t>()));
  }
  for (const Json& member : sorted) {
    const auto ahead = member.value("clock_ahead_ms", int64_t{0}) / 1000;
    if (ahead == 0) continue;
    output.Advice(fmt::format(
        "The clock of {} is {} s {} the clock of the node that answered: 'eddyctl "
        "doctor' compares all clocks.",
        member.at("name").get<std::string>(), std::abs(ahead), ahead < 0 ? "behind" : "ahead of"));
  }
  for (const Json& change : shown->value("staged", Json::array())) {
    output.Advice("Staged, see 'eddyctl cluster plan': " + change.get<std::string>());
  }
  const Json waiting = shown->value("waiting", Json::array());
  for (const Json& order : waiting.empty() ? shown->at("orders") : waiting) {
    output.Line("Pending: " + order.get<std::string>());
  }
  std::map<std::string, std::vector<std::string>> new_regions;
  for (const Json& asker : shown->at("askers")) {
    const std::string name = asker.get<std::string>();
    const bool is_taken =
        std::ranges::any_of(members, [&](const Json& member) { return member.at("name") == name; });
    const std::string region = shown->value("asker_regions", Json::object()).value(name, "");
    const bool adds_region =
        !region.empty() && std::ranges::none_of(members, [&](const Json& member) {
          return region_of(member) == region;
        });
    if (adds_region) {
      new_regions[region].push_back(name);
    } else if (is_taken) {
      output.Advice(
          fmt::format("{0} asks to join, but a member named {0} exists. If that member is "
                      "permanently lost, run 'eddyctl cluster replace {0} {0} --force'",
                      ShellQuoted(name)));
    } else {
      output.Advice(
          fmt::format("{0} asks to join: admit it with 'eddyctl cluster join {0}', or let it "
                      "replace a member with 'eddyctl cluster replace' and both names",
                      ShellQuoted(name)));
    }
  }
  for (const auto& [region, names] : new_regions) {
    output.Advice(fmt::format("Region {0} waits with {1}: 'eddyctl region add {0}' adds it.",
                              region, Listed(names)));
  }
  return ExitCode::kOk;
}

}  // namespace

void AddMemberCommands(Verb app) {
  const Verb members = app.Add(
      "members", "List the members of the cluster with their state, zone and share of the data");
  const auto watch = std::make_shared<bool>(false);
  members.Flag("--watch", watch.get(), kWatchHelp);
  members.Does([watch](const GlobalOptions& global) {
    return *watch ? Watch(global, [&] { return ShowMembers(global); }) : ShowMembers(global);
  });
}

}  // namespace eddy::tools
