#include "node/health/peers.h"

#include <algorithm>

namespace eddy::node {

Peers::Peers(NodeId self) {
  Meet(self);
  Up(kSelf);
}

std::optional<PeerIndex> Peers::Meet(NodeId id) {
  if (!peers_.empty() && IdOf(last_met_) == id) return last_met_;
  if (const auto known = Find(id)) {
    last_met_ = *known;
    return known;
  }
  if (peers_.size() == kPeersMax) return std::nullopt;
  const PeerIndex fresh{static_cast<uint16_t>(peers_.size())};
  peers_.push_back(Peer{.id = id});
  by_id_.emplace(id, fresh);
  return fresh;
}

std::optional<PeerIndex> Peers::Find(NodeId id) const {
  const auto found = by_id_.find(id);
  if (found == by_id_.end()) return std::nullopt;
  return found->second;
}

MonotonicTime Peers::AnsweredAt(PeerIndex peer) const {
  return std::ranges::max(peers_[peer.value].times, {}, &AnswerTime::last_at).last_at();
}

bool Peers::ReadsBestDespiteLag(PeerIndex peer, Duration quickest_other) const {
  // Far more than the usual slack, so that mere load does not send reads over a lossy link.
  constexpr Duration kSlack = std::chrono::milliseconds(20);
  return Lags(peer) && !Silent(peer) && quickest_other != Duration::max() &&
         quickest_other > AnswerTime::SlowFrom(TimeOf(peer, Work::kRead).usual(), kSlack);
}

void Peers::LeftUnanswered(PeerIndex peer) { ++peers_[peer.value].unanswered; }

}  // namespace eddy::node
