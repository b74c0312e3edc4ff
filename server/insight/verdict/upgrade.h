// How far an upgrade has come, as `upgrade status`, `status` and `doctor` show it. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "server/insight/verdict/health.h"

namespace eddy::insight {

struct Upgrade {
  // The highest that any member reports.
  uint32_t common_format = 0;
  uint32_t newest_format = 0;  // 0: none that answers has begun an upgrade to this release
  bool is_held = false;
  std::vector<std::string> old_members;
  std::vector<std::string> unreachable_members;

  bool is_finished() const { return newest_format != 0 && common_format >= newest_format; }
  bool is_under_way() const { return is_held || common_format < newest_format; }
};

Upgrade UpgradeOf(const std::vector<NodeView>& members);

// One paragraph: the state, whether nodes can go back, and whether features wait for the finish.
std::string SayUpgrade(const Upgrade& upgrade);
// The operator's next step. Requires that the upgrade is not finished.
std::string AdviseOnUpgrade(const Upgrade& upgrade);
nlohmann::ordered_json UpgradeToJson(const Upgrade& upgrade);

}  // namespace eddy::insight
