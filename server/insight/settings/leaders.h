// Leaders as operators see and steer them: the cluster-wide setting, and the words for penalties.
// Pure functions.
//
//   leaders = {"moved": {DATABASE: NODE, ...}, "avoided": [NODE, ...]}
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "base/status.h"
#include "ring/leader_settings.h"
#include "server/insight/verdict/health.h"
#include "wire/candidacy.h"

namespace eddy::insight {

inline constexpr std::string_view kLeadersSetting = ring::LeaderSettings::kName;

// Without the version. kInvalidArgument for any other shape.
Result<ring::LeaderSettings> LeaderSettingsFromJson(const nlohmann::ordered_json& json);
nlohmann::ordered_json LeaderSettingsToJson(const ring::LeaderSettings& settings);

// Such as "restarted"; empty for none.
std::string_view PenaltyName(wire::Penalty penalty);

// Such as "n2 leads redis:0; penalties: n1 (restarted)". Empty if there is nothing to say.
std::string SayLeaders(const std::vector<NodeView>& views);

}  // namespace eddy::insight
