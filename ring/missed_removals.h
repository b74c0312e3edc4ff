// The members that were removed by force while another member was absent, until that one is back.
// The two may have acknowledged a write together, one of them as a fallback node, so the write
// may be lost with the absent one. The layouts do not show that for long, because a removal ends
// without an absent member that it does not need.
//
// Each member keeps its own in memory, and one is enough to mark a loss. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <vector>

#include "base/ids.h"
#include "ring/layout_history.h"
#include "ring/member.h"

namespace eddy::ring {

class MissedRemovals {
 public:
  // Call it when the layouts change, and when a member comes back.
  void Follow(const LayoutHistory& layouts, const std::function<bool(NodeId)>& is_present);
  std::span<const Member> Of(NodeId absent) const;

 private:
  uint64_t version_ = 0;  // the newest layout that it has seen
  std::map<NodeId, std::vector<Member>> by_absent_;
};

}  // namespace eddy::ring
