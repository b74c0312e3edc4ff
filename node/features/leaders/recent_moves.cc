#include "node/features/leaders/recent_moves.h"

#include <utility>

namespace eddy::node {

void RecentMoves::Follow(MonotonicTime now, const Topology& topology) {
  if (std::exchange(epoch_, topology.epoch()) == topology.epoch()) return;
  const bool is_first = partitions_.empty();
  partitions_.resize(topology.newest().partition_count());
  for (uint32_t number = 0; number < partitions_.size(); ++number) {
    Partition& partition = partitions_[number];
    const Topology::Versions used = topology.VersionsOf({number});
    const Topology::Versions before = std::exchange(partition.versions, used);
    if (!is_first && (before.oldest != used.oldest || before.newest != used.newest)) {
      partition.changed_at = now;
    }
  }
}

}  // namespace eddy::node
