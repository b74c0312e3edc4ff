// Tells a member that is down from one that only does not answer the asker, by what the other
// members report. Pure functions.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "server/insight/verdict/health.h"

namespace eddy::insight {

// Whether the node that answers at the member's address is not that member.
inline bool IsOtherNode(const NodeView& view) {
  return view.status && !view.status->node.IsNone() && view.status->node != view.member.id;
}

// The same, also for a result of AsMembersSeeThem.
bool IsAddressTaken(const NodeView& view);

inline bool HasAnswered(const NodeView& view) { return view.status && !IsOtherNode(view); }

// The cores of one machine are one node.
size_t CountNodes(const std::vector<NodeView>& views);

// The names of the members that have answered, and report that they reach this one.
std::vector<std::string> WitnessesOf(const NodeView& view, const std::vector<NodeView>& views);

// Whether the member has answered, or another member reaches it.
bool IsUp(const NodeView& view, const std::vector<NodeView>& views);

// A member that is up and has not answered counts as ready, and another node never answers for it.
std::vector<NodeView> AsMembersSeeThem(const std::vector<NodeView>& views);

}  // namespace eddy::insight
