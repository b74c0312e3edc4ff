#include "node/moves/whole_ring_move.h"

#include <algorithm>

namespace eddy::node {

uint64_t WholeRingMove::Reading() const {
  const ring::LayoutHistory& history = *parts_.node.view.layouts;
  // What this node read by once it reads by for ever; it may be ahead of those that it has not
  // heard of yet.
  const uint64_t before = std::min(std::max(reading_, read_elsewhere_), history.newest().version());
  return std::max({history.SyncedByAll(), history.ReadBySome(), before});
}

bool WholeRingMove::NoteReadElsewhere(uint64_t layout) {
  read_elsewhere_ = std::max(read_elsewhere_, layout);
  return layout > reading_;
}

void WholeRingMove::Follow(uint64_t reading) {
  reading_ = reading;
  draining_ = true;
  filling_.reset();
}

void WholeRingMove::Advance(OpContext& context, ring::LayoutProgress* reached) {
  const ring::LayoutHistory& history = *parts_.node.view.layouts;
  const uint64_t newest = history.newest().version();
  draining_ = draining_ && parts_.AnyPlacedBefore(parts_.node.topology.epoch());
  // Data does not move away from the only node that knows that another region may lack it.
  if (!draining_ && !parts_.regions.has_gap()) {
    reached->acked = newest;
    reached->reading = reading_;
  }
  // Copies that are to count are made when nobody writes past this node any more.
  const ring::LayoutProgress told = history.ProgressOf(context.peers.IdOf(kSelf));
  if (told.synced == newest || history.AckedByAll() < newest) return;
  AntiEntropy& anti_entropy = parts_.background.anti_entropy();
  if (filling_ != newest) {
    if (parts_.background.handover().removing()) return;
    filling_ = newest;
    anti_entropy.BeginFill(context.now.monotonic);
  } else if (parts_.leases.confirmed() && anti_entropy.filled() == anti_entropy.fills()) {
    reached->synced = newest;
  }
}

bool WholeRingMove::HasFinished(NodeId self) const {
  const ring::LayoutHistory& history = *parts_.node.view.layouts;
  return parts_.node.topology.settled() &&
         history.ProgressOf(self).reading == history.newest().version();
}

}  // namespace eddy::node
