#include "node/features/caches/use_reports.h"

#include <algorithm>
#include <utility>

namespace eddy::node {

void UseReports::Add(WallTime now, PeerIndex replica, uint64_t token) {
  if (replica == kSelf) return uses_.Note(token, now);
  std::vector<uint64_t>& tokens = unsent_[replica];
  if (tokens.size() < wire::kKeysUsedMax) tokens.push_back(token);
}

void UseReports::Note(WallTime now, ring::Token token, const Placement& placement,
                      ReplicaCount replicas) {
  if (placement.replicas.empty()) return;
  for (const PeerIndex replica : placement.replicas) Add(now, replica, token.value);
  if (topology_.spans_regions() && for_other_regions_.size() < kForOtherRegionsMax) {
    for_other_regions_.push_back(
        {token.value, replicas, topology_.RegionOf(placement.replicas[0])});
  }
}

void UseReports::AddOtherRegions(WallTime now) {
  std::vector<RegionalUse> uses = std::exchange(for_other_regions_, {});
  std::ranges::stable_sort(uses, {}, &RegionalUse::token);
  uses.erase(std::ranges::unique(uses, {}, &RegionalUse::token).begin(), uses.end());
  for (const RegionalUse& use : uses) {
    const ring::PartitionId partition = topology_.layout().PartitionOf({use.token});
    for (const PeerIndex replica : topology_.AllOwners(partition, use.replicas)) {
      if (topology_.RegionOf(replica) != use.served_in) Add(now, replica, use.token);
    }
  }
}

void UseReports::Send(OpContext& context) {
  if (!for_other_regions_.empty() && context.now.monotonic >= other_regions_at_) {
    other_regions_at_ = context.now.monotonic + kOtherRegionsEvery;
    AddOtherRegions(context.now.wall);
  }
  for (auto& [peer, tokens] : unsent_) {
    if (context.peers.Reachable(peer)) {
      context.Send(peer, wire::CacheNotice{.used = std::move(tokens)});
    }
  }
  unsent_.clear();
}

}  // namespace eddy::node
