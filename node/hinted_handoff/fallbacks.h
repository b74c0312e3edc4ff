// The fallback nodes of one write (Dynamo, section 4.6). When a primary replica cannot be reached
// or fails, the next reachable node on the ring stores the record, with a hint that names the
// replica. Each fallback node holds one place, so no disk counts twice towards W. When none is
// left, the coordinator keeps the hint, which counts for nothing. HintDelivery hands the hints over
// later.
//
// A place is a primary replica's position in the placement. A plain value.
#pragma once

#include <array>
#include <cstddef>
#include <optional>
#include <span>

#include "node/health/peers.h"
#include "node/routing/placement.h"

namespace eddy::node {

class Fallbacks {
 public:
  // The nodes after the key's replicas, in the order of the ring; empty for a strict quorum. Every
  // call must pass the same ones.
  using Nodes = std::span<const PeerIndex>;

  // How many of them are not taken yet and can be reached, without this node.
  size_t CountLeft(Nodes nodes, const Peers& peers) const;
  // Takes the node that is to keep the hint for this place. kSelf: none is left, so the coordinator
  // keeps it. nullopt: the coordinator has a hint for the place already.
  std::optional<PeerIndex> Choose(size_t place, Nodes nodes, const Peers& peers);
  // The place is to get no hint.
  void Forgo(size_t place) { kept_here_ |= PlaceBit(place); }

  // Takes the next node that `is_wanted`, and uses up those before it; nullopt: there is none.
  template <class IsWanted>
  std::optional<PeerIndex> TakeNext(Nodes nodes, IsWanted is_wanted) {
    for (size_t at = next_; at < nodes.size(); ++at) {
      if (nodes[at] == kSelf || !is_wanted(nodes[at])) continue;
      next_ = at + 1;
      return nodes[at];
    }
    return std::nullopt;
  }

  // The node was asked to store the record for this place, and its answer counts towards W.
  void Await(size_t place, PeerIndex node) {
    asked_ |= PlaceBit(place);
    nodes_[place] = node;
  }
  // The place for which this node's answer is awaited.
  std::optional<size_t> PlaceOf(PeerIndex node) const;
  // Requires a place that is asked or acked.
  PeerIndex NodeAt(size_t place) const { return nodes_[place]; }
  // Ends the wait at a place, and returns the node that was asked.
  PeerIndex Settle(size_t place, bool is_durable);

  // The node at this acked place no longer counts there, so it may be awaited at another one.
  PeerIndex Release(size_t place) {
    acked_ &= ~PlaceBit(place);
    return nodes_[place];
  }

  // The places whose fallback node has not answered yet, and those where it has the record durably.
  PlaceMask asked() const { return asked_; }
  PlaceMask acked() const { return acked_; }

 private:
  PlaceMask asked_ = 0;
  PlaceMask acked_ = 0;
  PlaceMask kept_here_ = 0;
  size_t next_ = 0;                                       // all nodes before it are used up
  std::array<PeerIndex, Placement::kPlacesMax> nodes_{};  // by place, where one was asked
};

}  // namespace eddy::node
