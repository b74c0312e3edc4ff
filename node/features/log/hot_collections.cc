#include "node/features/log/hot_collections.h"

#include <algorithm>
#include <chrono>
#include <vector>

#include "node/features/log/database_logs.h"
#include "storage/records/key.h"

namespace eddy::node {

namespace {

constexpr Duration kHotCollectionHoldMax = std::chrono::milliseconds(10);

}  // namespace

void HotCollections::Hold(MonotonicTime now, const std::string& key) {
  if (!queue_.IsFree(key)) return;
  queue_.Hold(key);
  held_since_.emplace(key, now);
}

void HotCollections::Release(OpContext& context, const std::string& key) {
  if (held_since_.erase(key) == 0) return;
  if (const Coordination* const next = queue_.Release(key)) reader_.Read(context, *next);
}

bool HotCollections::IsDue(const std::string& key) const {
  return !node_.logs.Of(storage::BucketIn(key)).is_voting();
}

bool HotCollections::HasDue() const {
  return std::ranges::any_of(held_since_, [this](const auto& held) { return IsDue(held.first); });
}

void HotCollections::ReleaseDue(OpContext& context) {
  std::vector<std::string> due;
  for (const auto& [key, since] : held_since_) {
    if (IsDue(key) || context.now.monotonic >= since + kHotCollectionHoldMax) due.push_back(key);
  }
  for (const std::string& key : due) Release(context, key);
}

}  // namespace eddy::node
