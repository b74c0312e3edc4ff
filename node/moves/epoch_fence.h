// Refuses requests that were placed before their partition moved, so that a move need not wait for
// a coordinator that is absent (docs/internals/decisions/partition-moves.md). Each new epoch passes
// three marks:
//
//   drained   this node's own requests of earlier epochs have ended
//   floor     it is on this node's disk, and the members that this node reaches have drained it too
//             or have had their time. Earlier epochs are refused from now on
//   fenced    the earlier requests that were admitted have ended, so a copy sees their writes
//
// Waiting for the others only spares their clients an error. Safety does not depend on it.
//
// Invariant: fenced <= floor <= drained. The floor never falls below what was told as fenced, even
// across a restart, which begins at the stored epoch. Part of the node, on its thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "node/moves/move_parts.h"
#include "ring/epoch.h"

namespace eddy::node {

class EpochFence {
 public:
  explicit EpochFence(const MoveParts& parts) : parts_(parts) {}

  ring::Epoch drained() const { return drained_; }
  ring::Epoch floor() const { return floor_; }
  ring::Epoch fenced() const { return fenced_; }
  // How long a member that can be reached is waited for.
  Duration patience() const { return 2 * parts_.node.options.deadline_default; }

  // False for nearly all requests, and then they need no further check.
  bool IsBelowFloor(ring::Epoch request) const { return request < floor_ && request != 0; }
  bool Refuses(ring::Epoch request, ring::PartitionId partition) const;

  // Call it once, with the view that the disk has.
  void Start();
  // Data must not move away from the only nodes that know that another region lacks it.
  enum class AwaitsRegions : uint8_t {
    kNo,
    kForGaps,  // until they have what this node's dropped notes were about
    kForAll,   // and what its outbox holds, because those notes may be dropped yet
  };
  // Requires layouts. `have_drained`: whether all reachable members have.
  void Tick(MonotonicTime now, AwaitsRegions awaits,
            const std::function<bool(ring::Epoch)>& have_drained);

 private:
  struct Draining {
    ring::Epoch epoch = 0;
    uint64_t topology = 0;  // its Topology::epoch
  };
  struct Rising {
    ring::Epoch epoch = 0;
    MonotonicTime by;
  };
  struct Fencing {
    ring::Epoch epoch = 0;
    uint64_t page = 0;  // the outbox has the notes of earlier requests before it
  };

  void Drain();
  void Fence(AwaitsRegions awaits);

  const MoveParts parts_;
  ring::Epoch drained_ = 0;
  ring::Epoch floor_ = 0;
  ring::Epoch fenced_ = 0;
  // Each finishes before a later epoch begins, or frequent decisions could hold it up for ever.
  std::optional<Draining> draining_;
  std::optional<Rising> rising_;
  std::optional<Fencing> fencing_;
  std::vector<uint64_t> admitted_;  // the served operations from before the floor rose
};

inline Error OutdatedEpoch() {
  return {Code::kUnavailable, "the partition has moved, and the coordinator has not heard of it"};
}

}  // namespace eddy::node
