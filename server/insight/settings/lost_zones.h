// The cluster-wide record of zones that were given up with enough members to have acknowledged
// writes by themselves. They did so only if they ran on while cut off, which the survivors cannot
// know (node/quorum/second_zone.h). So this is a note, and marks no bucket as lost. Plain values.
//
//   record/lost_zones   [{"zone":"c","layout":7,"since_ms":1798950000000,"noted_ms":1798950090000}]
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "base/time.h"

namespace eddy::insight {

inline constexpr std::string_view kLostZonesSetting = "record/lost_zones";
inline constexpr size_t kLostZonesMax = 8;  // the latest are kept

struct LostZone {
  std::string zone;
  uint64_t layout = 0;  // since which those members are removed
  // It could be reached until then; nullopt: the node that noted the loss has restarted since.
  std::optional<WallTime> since = {};
  WallTime noted_at = {};

  std::string Say() const;
};

nlohmann::ordered_json ToJson(const std::vector<LostZone>& zones);
// Empty if the value is malformed.
std::vector<LostZone> ReadLostZones(const nlohmann::ordered_json& value);

}  // namespace eddy::insight
