#include "node/quorum/second_zone.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace eddy::node {

namespace {

// Whether the primary replica or the fallback node of one of these places satisfies the predicate.
template <class Predicate>
bool AnyNodeAt(const Placement& placement, PlaceMask replicas, const Fallbacks& fallbacks,
               PlaceMask fallback_places, Predicate predicate) {
  for (size_t place = 0; place < placement.replicas.size(); ++place) {
    if ((replicas & PlaceBit(place)) != 0 && predicate(placement.replicas[place])) return true;
    if ((fallback_places & PlaceBit(place)) != 0 && predicate(fallbacks.NodeAt(place))) return true;
  }
  return false;
}

}  // namespace

bool SecondZone::CanReach(const Peers& peers, const Placement& placement, Fallbacks::Nodes nodes) {
  const auto is_elsewhere = [&](PeerIndex peer) {
    return peers.Reachable(peer) && peers.ZoneOf(peer) != peers.ZoneOf(kSelf);
  };
  return std::ranges::any_of(placement.replicas, is_elsewhere) ||
         std::ranges::any_of(nodes, is_elsewhere);
}

std::optional<size_t> SecondZone::OnlyZone(const Peers& peers, const Placement& placement,
                                           PlaceMask acked, const Fallbacks& fallbacks) const {
  const auto is_only = [&](size_t zone) {
    // If all replicas are in this zone, no hint can keep the write in a second one for longer.
    const bool has_other = std::ranges::any_of(
        placement.replicas, [&](PeerIndex peer) { return peers.ZoneOf(peer) != zone; });
    const auto may_lie_there = [&](size_t now, size_t later) {
      return now == zone || (has_other && later == zone);
    };
    for (size_t place = 0; place < placement.replicas.size(); ++place) {
      const size_t of_replica = peers.ZoneOf(placement.replicas[place]);
      if ((acked & PlaceBit(place)) != 0 && of_replica != zone) return false;
      if ((fallbacks.acked() & PlaceBit(place)) != 0 &&
          !may_lie_there(peers.ZoneOf(fallbacks.NodeAt(place)), of_replica)) {
        return false;
      }
    }
    return std::ranges::all_of(
        hints_, [&](Copy hint) { return may_lie_there(hint.zone, hint.final_zone); });
  };
  const auto first = static_cast<size_t>(std::countr_zero(acked != 0 ? acked : fallbacks.acked()));
  if (acked == 0 && is_only(peers.ZoneOf(fallbacks.NodeAt(first)))) {
    return peers.ZoneOf(fallbacks.NodeAt(first));
  }
  const size_t zone = peers.ZoneOf(placement.replicas[first]);
  return is_only(zone) ? std::optional(zone) : std::nullopt;
}

SecondZone::Decision SecondZone::Decide(OpContext& context, const Coordination& write,
                                        Replicas replicas, Fallbacks::Nodes nodes,
                                        Fallbacks* fallbacks) {
  using enum Decision::Kind;
  const Placement& placement = write.placement;
  const Peers& peers = context.peers;
  const bool is_needed = placement.w_zones > 1;
  const bool was_awaited = std::exchange(is_awaited_, false);
  if ((write.quorum.w < 2 && !is_needed) || hints_.size() == kHintsMax)
    return {.kind = kAcknowledge};
  const std::optional<size_t> zone = OnlyZone(peers, placement, replicas.acked, *fallbacks);
  if (!zone) return {.kind = kAcknowledge};
  const auto is_elsewhere = [&](PeerIndex peer) { return peers.ZoneOf(peer) != *zone; };
  const auto other = std::ranges::find_if(placement.replicas, is_elsewhere);
  const bool has_other = other != placement.replicas.end();
  std::optional<PeerIndex> passing;  // in another zone, but its hint will leave that
  for (size_t place = 0; place < placement.replicas.size() && !has_asked_twice_; ++place) {
    if ((fallbacks->acked() & PlaceBit(place)) != 0 && is_elsewhere(fallbacks->NodeAt(place))) {
      passing = fallbacks->NodeAt(place);
    }
  }

  const MonotonicTime now = context.now.monotonic;
  if (!was_awaited) awaited_since_ = now;
  const Duration patience = context.FallbackAt(awaited_since_, write.deadline) - awaited_since_;
  const auto may_answer = [&](PeerIndex peer) {
    return is_elsewhere(peer) && peers.Reachable(peer) && (is_needed || !peers.Silent(peer));
  };
  if (is_needed || now < awaited_since_ + patience) {
    is_awaited_ = true;
    if (asked_ && may_answer(*asked_)) return {.kind = kWait};
    const bool has_asked =
        AnyNodeAt(placement, replicas.asked, *fallbacks, fallbacks->asked(), may_answer);
    const bool is_slow = now >= awaited_since_ + std::min(context.options.hedge_max, patience / 2);
    std::optional<PeerIndex> node;
    if (!has_asked || is_slow) {
      has_asked_twice_ |= passing.has_value();
      node = passing && may_answer(*passing) ? passing : fallbacks->TakeNext(nodes, may_answer);
    }
    if (node) {
      asked_ = *node;
      const auto lacking = static_cast<size_t>(has_other ? other - placement.replicas.begin()
                                                         : std::countr_one(replicas.acked));
      const size_t place = lacking % placement.replicas.size();
      asked_copy_ = {.zone = static_cast<uint32_t>(peers.ZoneOf(*node)),
                     .final_zone = static_cast<uint32_t>(peers.ZoneOf(placement.replicas[place]))};
      return {.kind = kAsk, .node = *node, .place = place};
    }
    if (has_asked) return {.kind = kWait};
    is_awaited_ = false;
  }
  if (is_needed) return {.kind = kFail};
  context.counters.Add(Count::kWritesInOneZone);
  return {.kind = kAcknowledge};
}

bool SecondZone::Settle(PeerIndex peer, bool is_durable) {
  if (peer != asked_) return false;
  asked_.reset();
  if (is_durable) {
    hints_.push_back(asked_copy_);
    has_asked_twice_ = false;
  }
  return true;
}

}  // namespace eddy::node
