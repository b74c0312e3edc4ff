#include "node/hinted_handoff/fallbacks.h"

#include <algorithm>

namespace eddy::node {

size_t Fallbacks::CountLeft(Nodes nodes, const Peers& peers) const {
  return static_cast<size_t>(std::ranges::count_if(nodes.subspan(next_), [&](PeerIndex node) {
    return node != kSelf && peers.Reachable(node);
  }));
}

std::optional<PeerIndex> Fallbacks::Choose(size_t place, Nodes nodes, const Peers& peers) {
  if ((kept_here_ & PlaceBit(place)) != 0) return std::nullopt;
  while (next_ < nodes.size()) {
    const PeerIndex node = nodes[next_++];
    if (node != kSelf && peers.Reachable(node)) return node;
  }
  kept_here_ |= PlaceBit(place);
  return kSelf;
}

std::optional<size_t> Fallbacks::PlaceOf(PeerIndex node) const {
  for (size_t place = 0; place < nodes_.size(); ++place) {
    if ((asked_ & PlaceBit(place)) != 0 && nodes_[place] == node) return place;
  }
  return std::nullopt;
}

PeerIndex Fallbacks::Settle(size_t place, bool is_durable) {
  asked_ &= ~PlaceBit(place);
  if (is_durable) acked_ |= PlaceBit(place);
  return nodes_[place];
}

}  // namespace eddy::node
