// Holds back the records that this node sends to other regions, until each write that they may
// contain is on a second replica of this region.
//
// A key leader takes back a write that only it has stored if the command was run again elsewhere
// (node/features/leaders/crash_recovery.h). It could not take the write back from another region,
// where the command would then count twice. The wait is one round trip within the region. Part of
// the node, on its thread.
#pragma once

#include <cstdint>
#include <deque>

#include "node/operation.h"
#include "node/routing/topology.h"

namespace eddy::node {

class FarSends {
 public:
  // `topology` outlives it.
  explicit FarSends(const Topology* topology) : topology_(*topology) {}

  // Takes such messages out of the effects, and puts back those that may leave. Call it last in
  // each iteration. `rolls_back`: the node is deciding about its stranded writes.
  void EndTurn(OpContext& context, bool rolls_back);

 private:
  struct HeldSend {
    wire::Send send;
    uint64_t journal_end = 0;  // it waits for the pages before this one
  };

  bool CarriesRecordsAbroad(const Peers& peers, const wire::Send& send) const;

  const Topology& topology_;
  // The windows of parcels and of background work bound it.
  std::deque<HeldSend> held_;
  uint64_t strandings_ = 0;
  MonotonicTime drops_until_;
};

}  // namespace eddy::node
