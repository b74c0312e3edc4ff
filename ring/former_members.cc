#include "ring/former_members.h"

#include <algorithm>
#include <utility>

namespace eddy::ring {

void FormerMembers::Observe(const LayoutHistory& history) {
  for (const Layout& layout : history.live()) {
    if (layout.version() > newest_) Observe(layout);
  }
}

void FormerMembers::Observe(const Layout& layout) {
  if (layout.version() != newest_ + 1) complete_from_ = layout.version();
  newest_ = layout.version();
  for (const NodeId member : std::exchange(members_, {})) {
    if (layout.Find(member) == nullptr) removed_by_[member] = newest_;
  }
  for (const Member& member : layout.members()) {
    members_.insert(member.id);
    removed_by_.erase(member.id);
  }
  while (removed_by_.size() > kRemovalsMax) {
    const auto earliest =
        std::ranges::min_element(removed_by_, {}, [](const auto& each) { return each.second; });
    complete_from_ = std::max(complete_from_, earliest->second + 1);
    removed_by_.erase(earliest);
  }
}

bool FormerMembers::HasLeftAfter(NodeId node, uint64_t version) const {
  const auto removal = removed_by_.find(node);
  return removal != removed_by_.end() && removal->second > version;
}

bool FormerMembers::MayHaveLeftAfter(NodeId node, uint64_t version) const {
  return HasLeftAfter(node, version) || (version + 1 < complete_from_ && !members_.contains(node));
}

}  // namespace eddy::ring
