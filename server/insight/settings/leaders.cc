#include "server/insight/settings/leaders.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

namespace eddy::insight {

Result<ring::LeaderSettings> LeaderSettingsFromJson(const nlohmann::ordered_json& json) {
  const auto malformed = [] {
    return Fail(Code::kInvalidArgument,
                R"(leaders must look like {"moved":{"redis:0":"n2"},"avoided":["n1"]}; )"
                "'eddyctl leader' changes it");
  };
  if (!json.is_object()) return malformed();
  ring::LeaderSettings settings;
  for (const auto& [part, names] : json.items()) {
    const bool is_moved = part == "moved" && names.is_object();
    if (!is_moved && (part != "avoided" || !names.is_array())) return malformed();
    for (const auto& [database, name] : names.items()) {
      if (!name.is_string()) return malformed();
      if (is_moved) {
        settings.moved[database] = name.get<std::string>();
      } else {
        settings.avoided.insert(name.get<std::string>());
      }
    }
  }
  return settings;
}

nlohmann::ordered_json LeaderSettingsToJson(const ring::LeaderSettings& settings) {
  auto json = nlohmann::ordered_json::object();
  json["moved"] = nlohmann::ordered_json::object();
  json["avoided"] = nlohmann::ordered_json::array();
  for (const auto& [database, name] : settings.moved) json["moved"][database] = name;
  for (const std::string& name : settings.avoided) json["avoided"].push_back(name);
  return json;
}

std::string_view PenaltyName(wire::Penalty penalty) {
  switch (penalty) {
    case wire::Penalty::kNone:
      return "";
    case wire::Penalty::kRestarted:
      return "restarted";
    case wire::Penalty::kCutOff:
      return "stalled or cut off";
    case wire::Penalty::kStoreFailed:
      return "disk failure";
    case wire::Penalty::kSlow:
      return "slow";
    case wire::Penalty::kAvoided:
      return "avoided";
  }
  return "unknown";
}

std::string SayLeaders(const std::vector<NodeView>& views) {
  std::vector<std::string> parts;
  std::vector<std::string> penalties;
  for (const NodeView& view : views) {
    if (!view.status) continue;
    if (const std::vector<std::string>& led = view.status->leads; !led.empty()) {
      parts.push_back(fmt::format("{} leads {}", view.member.name, led.front()));
      if (led.size() > 1) parts.back() += fmt::format(" and {} more", led.size() - 1);
    }
    if (view.status->penalty != wire::Penalty::kNone) {
      penalties.push_back(
          fmt::format("{} ({})", view.member.name, PenaltyName(view.status->penalty)));
    }
  }
  if (!penalties.empty()) parts.push_back(fmt::format("penalties: {}", fmt::join(penalties, ", ")));
  return fmt::format("{}", fmt::join(parts, "; "));
}

}  // namespace eddy::insight
