// Makes a write that has its quorum wait until two zones have it, because a replica and a fallback
// node of one zone could otherwise acknowledge it together, and be lost together.
//
// The write waits for a replica or fallback node in another zone that it has asked. If there is
// none, or it is slow, one more fallback node gets a hint. If no other zone answers in time, the
// write is acknowledged anyway, because a Dynamo stays writable, unless its bucket has w_zones = 2.
// A write with w = 1 has asked for one copy, and waits only in such a bucket.
//
// A hint moves to its replica's zone at an unknown time. So the write has two zones only if no zone
// is left in which all of its copies could come to lie. That takes up to two more hints.
//
// A plain value, part of one PutOp.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/inline_vector.h"
#include "node/hinted_handoff/fallbacks.h"
#include "node/operation.h"

namespace eddy::node {

class SecondZone {
 public:
  // The places of the primary replicas that have not answered, and of those that have the record.
  struct Replicas {
    PlaceMask asked = 0;
    PlaceMask acked = 0;
  };
  struct Decision {
    enum class Kind : uint8_t { kAcknowledge, kWait, kAsk, kFail };
    Kind kind = Kind::kWait;
    // With kAsk: this node is to get the record, with a hint for the replica at this place. It
    // may be the coordinator, whose first hint is then durable already.
    PeerIndex node = kSelf;
    size_t place = 0;
  };

  // Whether the replicas and these fallback nodes can be reached in two zones.
  static bool CanReach(const Peers& peers, const Placement& placement, Fallbacks::Nodes nodes);

  // Requires that the write has its quorum, and a placement in which zones count.
  Decision Decide(OpContext& context, const Coordination& write, Replicas replicas,
                  Fallbacks::Nodes nodes, Fallbacks* fallbacks);
  // Whether Decide has made the write wait, so that time alone may change its decision.
  bool is_awaited() const { return is_awaited_; }
  bool awaits_own_hint() const { return asked_ == kSelf; }
  // False: this peer is not the node that Decide has named.
  bool Settle(PeerIndex peer, bool is_durable);

 private:
  // A copy can lie in two zones, and each hint rules out one.
  static constexpr size_t kHintsMax = 2;

  // The zone of a node that has the write, and the zone to which a hint's delivery takes it.
  struct Copy {
    uint32_t zone = 0;
    uint32_t final_zone = 0;
  };

  // A zone in which all copies could come to lie; nullopt: there is none.
  std::optional<size_t> OnlyZone(const Peers& peers, const Placement& placement, PlaceMask acked,
                                 const Fallbacks& fallbacks) const;

  bool is_awaited_ = false;
  bool has_asked_twice_ = false;    // a fallback node whose first hint does not count
  std::optional<PeerIndex> asked_;  // its answer is awaited
  Copy asked_copy_;
  InlineVector<Copy, kHintsMax> hints_;  // that Decide has asked for, and that are durable
  MonotonicTime awaited_since_;
};

}  // namespace eddy::node
