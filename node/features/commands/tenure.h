// Names the period in which this node, as a key's leader, has all of its own writes to the key. The
// writers of a stream rely on that (model/types/structures/stream_writers.h). Part of the node, on
// its thread.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "base/hash.h"
#include "node/operation.h"
#include "node/quorum/actor_lease.h"
#include "node/routing/topology.h"
#include "node/services.h"

namespace eddy::node {

// For types::EditTerms::tenure.
inline uint64_t TenureFor(const Services& node, const OpContext& context,
                          const Coordination& command, const BucketProperties& bucket) {
  if (bucket.one_order() || !context.is_upgraded()) return 0;
  // A replica loses a key when the layout changes, and a fallback node when it delivers the hint.
  const bool is_replica = command.placement.IsReplica(kSelf);
  const std::array<uint64_t, 5> period = {
      node.lease.actor().high, node.lease.actor().low, node.lease.history().begin,
      node.topology.layout().version(),
      is_replica ? 0 : context.counters.Get(Count::kHintsDelivered) + 1};
  return Hash64({reinterpret_cast<const char*>(period.data()), sizeof(period)}) | 1;
}

}  // namespace eddy::node
