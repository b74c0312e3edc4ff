// When this node last saw the replicas change that take a partition's writes. A batch from before
// that may be on a replica that the node no longer asks. Part of the node, on its thread.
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
