#include "ring/missed_removals.h"

#include <algorithm>

namespace eddy::ring {

void MissedRemovals::Follow(const LayoutHistory& layouts,
                            const std::function<bool(NodeId)>& is_present) {
  std::erase_if(by_absent_, [&](const auto& each) {
    const auto has_it = [&](const Layout& layout) { return layout.Find(each.first) != nullptr; };
    return has_it(layouts.newest()) ? is_present(each.first)
                                    : std::ranges::none_of(layouts.live(), has_it);
  });
  version_ = std::max(version_, layouts.oldest().version());
  // Without a table, a removal waits for every member.
  for (; layouts.table() != nullptr && version_ < layouts.newest().version(); ++version_) {
    const Layout& next = *layouts.Find(version_ + 1);
    for (const Member& removed : layouts.Find(version_)->members()) {
      const bool had_data = removed.weight > 0 || removed.leaving;
      if (!had_data || next.Find(removed.id) != nullptr || layouts.HasDeparted(removed.id))
        continue;
      for (const Member& other : next.members()) {
        const bool was_member = layouts.Find(version_)->Find(other.id) != nullptr;
        if (was_member && other.region == removed.region && !is_present(other.id))
          by_absent_[other.id].push_back(removed);
      }
    }
  }
}

std::span<const Member> MissedRemovals::Of(NodeId absent) const {
  const auto found = by_absent_.find(absent);
  return found == by_absent_.end() ? std::span<const Member>() : found->second;
}

}  // namespace eddy::ring
