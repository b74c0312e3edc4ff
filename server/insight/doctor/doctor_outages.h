// What to do about members that are down. Advice that can lose data appears only when all members
// that are up agree on a lasting outage, and its commands ask before they act.
#pragma once

#include <chrono>
#include <optional>
#include <vector>

#include "server/insight/doctor/diagnosis.h"

namespace eddy::insight {

// From the moment at which gossip gives a member up.
inline constexpr std::chrono::seconds kLastingOutage{30};

// Whether every member that is up reports all of the others as down for kLastingOutage.
bool IsOutageLasting(const std::vector<NodeFacts>& nodes);

// `has_namesake`: a new node of the member's name asks to join.
Advice AdviseOnOutage(const NodeView& down, bool has_namesake, const std::vector<NodeFacts>& nodes,
                      const std::optional<BucketRules>& rules);

}  // namespace eddy::insight
