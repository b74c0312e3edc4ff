#include "node/features/leaders/full_replicas.h"

#include "node/features/leaders/write_router.h"

namespace eddy::node {

PlaceMask FullReplicas(const OpContext& context, const Placement& placement) {
  PlaceMask full = 0;
  for (size_t place = 0; place < placement.replicas.size(); ++place) {
    const PeerIndex peer = placement.replicas[place];
    if (peer != kSelf && context.router.leadership().FitnessOf(peer) == wire::Fitness::kFull) {
      full |= PlaceBit(place);
    }
  }
  return full;
}

bool LacksRoom(const OpContext& context, const Placement& placement) {
  const PlaceMask full = FullReplicas(context, placement);
  if (full == 0) return false;
  PlaceMask able = 0;
  for (size_t place = 0; place < placement.replicas.size(); ++place) {
    if (context.peers.Reachable(placement.replicas[place])) able |= PlaceBit(place);
  }
  return !placement.IsWriteQuorum(able & ~full);
}

}  // namespace eddy::node
