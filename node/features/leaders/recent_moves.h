// When this node saw each partition's writes change their layouts, by a new layout or a release. An
// earlier batch may be on a replica that is in none of them. Part of the node, on its thread.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/time.h"
#include "node/routing/topology.h"

namespace eddy::node {

class RecentMoves {
 public:
  // The first call notes no change.
  void Follow(MonotonicTime now, const Topology& topology);
  // Requires an earlier Follow.
  bool HasChangedSince(ring::PartitionId partition, MonotonicTime since) const {
    return partitions_[partition.value].changed_at >= since;
  }

 private:
  struct Partition {
    Topology::Versions versions;
    std::optional<MonotonicTime> changed_at;
  };

  std::optional<uint64_t> epoch_;  // of the topology
  std::vector<Partition> partitions_;
};

}  // namespace eddy::node
