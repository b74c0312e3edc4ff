#include "server/insight/settings/lost_zones.h"

#include <chrono>
#include <utility>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"

namespace eddy::insight {

std::string LostZone::Say() const {
  return fmt::format(
      "nodes of zone '{}' were given up at {}. If they went on serving clients while they were "
      "cut off, the writes that they took alone {} are lost",
      zone, FormatWallTime(noted_at), since ? "after " + FormatWallTime(*since) : "in that time");
}

nlohmann::ordered_json ToJson(const std::vector<LostZone>& zones) {
  auto list = nlohmann::ordered_json::array();
  for (const LostZone& zone : zones) {
    nlohmann::ordered_json json{{"zone", zone.zone}, {"layout", zone.layout}};
    if (zone.since) json["since_ms"] = zone.since->time_since_epoch().count();
    json["noted_ms"] = zone.noted_at.time_since_epoch().count();
    list.push_back(std::move(json));
  }
  return list;
}

std::vector<LostZone> ReadLostZones(const nlohmann::ordered_json& value) {
  const auto time = [](const nlohmann::ordered_json& ms) {
    return WallTime(std::chrono::milliseconds(ms.get<int64_t>()));
  };
  std::vector<LostZone> zones;
  if (!value.is_array()) return zones;
  try {
    for (const nlohmann::ordered_json& json : value) {
      LostZone zone{.zone = json.at("zone").get<std::string>(),
                    .layout = json.at("layout").get<uint64_t>(),
                    .noted_at = time(json.at("noted_ms"))};
      if (json.contains("since_ms")) zone.since = time(json.at("since_ms"));
      zones.push_back(std::move(zone));
    }
  } catch (const nlohmann::ordered_json::exception&) {
    return {};
  }
  return zones;
}

}  // namespace eddy::insight
