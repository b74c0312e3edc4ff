#include "node/moves/epoch_fence.h"

#include <algorithm>

namespace eddy::node {

bool EpochFence::Refuses(ring::Epoch request, ring::PartitionId partition) const {
  if (!IsBelowFloor(request)) return false;
  const ring::PartitionTable& table = parts_.node.view.layouts->table();
  return partition.value < table.states().size() && request < table.LeastEpochOf(partition);
}

void EpochFence::Start() { drained_ = floor_ = parts_.node.view.stored_epoch; }

void EpochFence::Drain() {
  const Topology& topology = parts_.node.topology;
  if (!draining_ && drained_ < topology.ring_epoch()) {
    draining_ = {.epoch = topology.ring_epoch(), .topology = topology.epoch()};
  }
  if (!draining_ || parts_.AnyPlacedBefore(draining_->topology)) return;
  drained_ = draining_->epoch;
  draining_.reset();
}

void EpochFence::Tick(MonotonicTime now, AwaitsRegions awaits,
                      const std::function<bool(ring::Epoch)>& have_drained) {
  Drain();
  Operations& operations = parts_.node.operations;
  const ring::Epoch reached = std::min(drained_, parts_.node.view.stored_epoch);
  if (!rising_ && floor_ < reached) rising_ = {.epoch = reached, .by = now + patience()};
  if (rising_ && (now >= rising_->by || have_drained(rising_->epoch))) {
    floor_ = rising_->epoch;
    rising_.reset();
    admitted_ = operations.table().Ids();
    std::erase_if(admitted_, [&](uint64_t id) {
      return operations.Find<ServedWrite>(id) == nullptr &&
             operations.Find<ServedRead>(id) == nullptr;
    });
  }
  std::erase_if(admitted_, [&](uint64_t id) { return operations.Find(id) == nullptr; });
  Fence(awaits);
}

void EpochFence::Fence(AwaitsRegions awaits) {
  const Regions& regions = parts_.regions;
  if (!fencing_ && fenced_ < floor_ && admitted_.empty()) {
    fencing_ = {.epoch = floor_, .page = regions.next_page()};
  }
  if (!fencing_ || (awaits != AwaitsRegions::kNo && regions.has_gap())) return;
  if (awaits == AwaitsRegions::kForAll && !regions.HasSentBefore(fencing_->page)) return;
  fenced_ = fencing_->epoch;
  fencing_.reset();
}

}  // namespace eddy::node
