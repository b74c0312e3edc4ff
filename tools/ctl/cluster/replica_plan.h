// What moves where a bucket gets another number of replicas: who copies how much from whom, and who
// drops what.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/status.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/command.h"

namespace eddy::tools {

// Of the setting with that value, as ChangeSetting would make it: `buckets`, each with its `moves`
// and `drops`, in bytes where a sample of the keys says so. Empty: no data moves. `is_meant`: whose
// keys it is about.
Result<nlohmann::ordered_json> PlanSetting(const GlobalOptions& global, const std::string& name,
                                           const SettingSeen& seen,
                                           const nlohmann::ordered_json& value,
                                           const std::function<bool(const std::string&)>& is_meant,
                                           const std::vector<std::string>& unused);

void PrintReplicaPlan(const Output& output, const nlohmann::ordered_json& plan);

}  // namespace eddy::tools
