// Keeps the writes of one connection to one key in order. They share a lane, and all writes in
// flight in a lane go to one coordinator, which applies them in the order of their arrival. A write
// for another coordinator is parked until the lane is empty. So is a refused write, which may then
// be sent again unless a later one has taken effect. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/flat_map.h"
#include "node/operation.h"
#include "node/routing/routing_state.h"

namespace eddy::node {

class WriteLanes {
 public:
  // Gives a new write its position. `lane` 0: it is ordered with no other write.
  void Number(uint64_t lane, LanePosition* position) {
    *position = {.lane = lane, .serial = ++serial_};
  }
  // Returns the lane's round, which grows whenever the lane has been empty; nullopt: the write has
  // to be parked. Outside a lane the round is 0. Other writes wait for one that `overwrites`,
  // because it may lose to an earlier value until its second round (node/quorum/overwrite.h).
  std::optional<uint64_t> Enter(LanePosition* position, PeerIndex coordinator, bool overwrites);
  // Does nothing unless the write has entered.
  void Leave(const LanePosition& position, bool took_effect);
  // A write that has entered leaves. Its lane rests until `not_before`, or until Wake.
  void Park(ParkedWrite&& write, MonotonicTime not_before);

  // Ends all rests.
  void Wake();
  // Returns the parked writes whose deadline has passed, and notices the rests that have ended.
  std::vector<ParkedWrite> Tick(const OpContext& context);
  bool has_due() const { return !due_.empty(); }
  // The parked writes of lanes that are empty and do not rest, each lane's in order.
  std::vector<ParkedWrite> TakeDue(MonotonicTime now);

  bool IsBehindParked(const LanePosition& position) const;
  size_t parked() const { return parked_count_; }

 private:
  struct Lane {
    uint32_t in_flight = 0;
    PeerIndex coordinator;
    bool has_overwrite = false;
    uint64_t round = 0;
    uint64_t last_effective = 0;  // the greatest serial that has taken effect
  };
  struct Parked {
    std::map<uint64_t, ParkedWrite> writes;  // by serial
    MonotonicTime not_before = MonotonicTime::min();
    uint64_t last_effective = 0;  // of the lane, once that is empty
  };

  // Those with writes in flight.
  FlatMap<uint64_t, Lane> lanes_;
  std::map<uint64_t, Parked> parked_;  // by lane
  std::set<uint64_t> due_;             // lanes of parked_ that TakeDue looks at
  size_t parked_count_ = 0;
  uint64_t serial_ = 0;
};

}  // namespace eddy::node
