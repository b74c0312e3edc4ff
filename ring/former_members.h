// The members that one process has seen go. A node that was cut off may still hold an order to
// admit a node that has joined and left in the meantime, and the newest layout does not show that.
// Such an order would bring back a member that is dead, or whose data is outdated.
//
// In memory only. A value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>

#include "base/ids.h"
#include "ring/layout_history.h"

namespace eddy::ring {

class FormerMembers {
 public:
  // Beyond it, the earliest removal is forgotten, and the layouts until then count as missed.
  static constexpr size_t kRemovalsMax = 1024;

  // Call it whenever the history may have a new layout.
  void Observe(const LayoutHistory& history);

  // Whether `node` is no member now, and a layout after `version` is known to have removed it.
  bool HasLeftAfter(NodeId node, uint64_t version) const;
  // Likewise, or this process has missed a layout after `version` that may have listed `node`.
  bool MayHaveLeftAfter(NodeId node, uint64_t version) const;

 private:
  void Observe(const Layout& layout);

  uint64_t newest_ = 0;
  uint64_t complete_from_ = 0;  // every layout from this one to the newest was seen
  std::set<NodeId> members_;    // of the newest
  std::map<NodeId, uint64_t> removed_by_;
};

}  // namespace eddy::ring
