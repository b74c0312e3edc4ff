// Tells every replica of a cache's key that a client has used it, because any of them may be the
// one that evicts. Part of the node, on its thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "node/features/caches/key_uses.h"
#include "node/operation.h"
#include "node/routing/topology.h"

namespace eddy::node {

class UseReports {
 public:
  // Borrows both. This node's own uses go straight to `uses`.
  UseReports(const Topology* topology, KeyUses* uses) : topology_(*topology), uses_(*uses) {}

  void Note(WallTime now, ring::Token token, const Placement& placement, ReplicaCount replicas);
  // Sends what was noted. Other regions are told less often, and of each key once.
  void Send(OpContext& context);

 private:
  static constexpr Duration kOtherRegionsEvery = std::chrono::milliseconds(100);
  static constexpr size_t kForOtherRegionsMax = 64 * 1024;

  struct RegionalUse {
    uint64_t token = 0;
    ReplicaCount replicas;
    ring::RegionId served_in;
  };

  void Add(WallTime now, PeerIndex replica, uint64_t token);
  void AddOtherRegions(WallTime now);

  const Topology& topology_;
  KeyUses& uses_;
  std::map<PeerIndex, std::vector<uint64_t>> unsent_;
  std::vector<RegionalUse> for_other_regions_;
  MonotonicTime other_regions_at_;
};

}  // namespace eddy::node
