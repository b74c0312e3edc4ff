#include "server/peers/tunnel_router.h"

#include <algorithm>
#include <cstdint>

#include "ring/machine.h"

namespace eddy::server {

void TunnelRouter::SetMembers(NodeId self, std::span<const ring::Member> members) {
  self_ = self;
  for (auto& [id, peer] : peers_) peer.is_neighbour = false;
  const auto own = std::ranges::find(members, self, &ring::Member::id);
  if (own == members.end()) return;
  machine_ = ring::MachineOf(own->name);
  for (const ring::Member& member : members) {
    if (member.id == self) continue;
    Peer& peer = peers_[member.id];
    peer.machine = ring::MachineOf(member.name);
    peer.is_neighbour = member.region == own->region;
  }
}

bool TunnelRouter::IsNeighbour(NodeId peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() && found->second.is_neighbour;
}

void TunnelRouter::NoteConnected(NodeId peer, std::optional<NodeId> relay) {
  Peer& state = peers_[peer];
  state.is_connected = true;
  state.relay = relay;
  state.verdict.is_slow = state.verdict.is_lossy = false;
  state.policy.SetRoute(relay ? RoutePolicy::Route::kTunnel : RoutePolicy::Route::kDirect);
}

void TunnelRouter::NoteDisconnected(NodeId peer) {
  Peer& state = peers_[peer];
  state.is_connected = false;
  state.relay.reset();
  state.policy.SetRoute(RoutePolicy::Route::kNone);
}

size_t TunnelRouter::CountBrokenLinks() const {
  return static_cast<size_t>(std::ranges::count_if(
      peers_, [](const auto& each) { return each.second.policy.NeedsTunnel(); }));
}

bool TunnelRouter::IsGoodHop(NodeId id) const {
  if (!IsNeighbour(id)) return false;
  const Peer& peer = peers_.at(id);
  return peer.is_connected && !peer.relay && !peer.policy.IsPoor() && !host_.IsCutFrom(id);
}

bool TunnelRouter::IsHealthyRelay(NodeId id) const {
  const node::LinkVerdict& verdict = peers_.at(id).verdict;
  return IsGoodHop(id) && !verdict.has_penalty && !verdict.is_lossy;
}

bool TunnelRouter::MayTunnelTo(NodeId id) const {
  return IsNeighbour(id) && !host_.ForbidsTunnelTo(id);
}

RoutePolicy::Advice TunnelRouter::AdviceFor(const Peer& peer) const {
  if (!peer.relay) return {.wants_detour = peer.is_connected && peer.verdict.is_lossy};
  const bool has_sick_relay = !IsHealthyRelay(*peer.relay);
  return {.wants_detour = has_sick_relay, .is_slow = has_sick_relay || peer.verdict.is_slow};
}

std::vector<NodeId> TunnelRouter::RelaysTo(NodeId id) const {
  const Peer& peer = peers_.at(id);
  // The other cores of the two machines most likely share the broken link.
  std::vector<NodeId> cores;
  std::vector<NodeId> others;
  for (const auto& [relay, state] : peers_) {
    if (relay == id || !(peer.policy.IsChoosy() ? IsHealthyRelay(relay) : IsGoodHop(relay)))
      continue;
    (state.machine == machine_ || state.machine == peer.machine ? cores : others).push_back(relay);
  }
  return others.empty() && !peer.policy.IsChoosy() ? cores : others;
}

void TunnelRouter::Tick(MonotonicTime now) {
  for (auto& [id, peer] : peers_) {
    if (!MayTunnelTo(id)) {
      if (peer.relay) host_.CloseTunnel(id, "its tunnel is no longer allowed");
    } else if (peer.relay && peers_.at(*peer.relay).policy.IsPoor()) {
      host_.CloseTunnel(id, "the link with its relay is poor");
    } else if (!host_.DialledRelayTo(id)) {
      TickPeer(now, id, &peer);
    }
  }
}

void TunnelRouter::TickPeer(MonotonicTime now, NodeId id, Peer* peer) {
  peer->policy.Advise(AdviceFor(*peer));
  const RoutePolicy::Steps steps = peer->policy.Tick(now);
  if (steps.ping) {
    host_.Tell(id, {.kind = TunnelNotice::Kind::kPing,
                    .sequence = static_cast<uint64_t>(now.time_since_epoch().count())});
  }
  if (const auto relays = steps.search ? RelaysTo(id) : std::vector<NodeId>(); !relays.empty()) {
    host_.Tell(peer->policy.ChooseRelay(now, relays, id.low ^ self_.low),
               {.kind = TunnelNotice::Kind::kSearch, .tls = host_.has_tls(), .peer = id});
  }
  if (steps.probe || steps.leave) host_.DialDirectly(id, steps.probe);
}

void TunnelRouter::Receive(MonotonicTime now, NodeId from, const TunnelNotice& notice) {
  using enum TunnelNotice::Kind;
  if (!peers_.contains(notice.peer) || notice.peer == from || !IsGoodHop(from)) return;
  PolicyOf(notice.peer).NoteUsed();
  PolicyOf(from).NoteUsed();
  if (notice.kind == kSearch || notice.kind == kAnswer || notice.kind == kOpen) {
    if (IsGoodHop(notice.peer) && host_.CanRelayMore()) ActAsRelay(from, notice);
  } else if (MayTunnelTo(notice.peer)) {
    ActAsEnd(now, from, notice);
  }
}

void TunnelRouter::ActAsRelay(NodeId from, const TunnelNotice& notice) {
  using enum TunnelNotice::Kind;
  const NodeId to = notice.peer;
  if (notice.kind != kOpen) {
    host_.Tell(
        to, {.kind = notice.kind == kSearch ? kCall : kReached, .tls = notice.tls, .peer = from});
  } else if (const auto tickets = host_.IssueTickets(from, to)) {
    host_.Tell(from, {.kind = kJoin, .tls = notice.tls, .peer = to, .ticket = tickets->front()});
    host_.Tell(to, {.kind = kJoin, .tls = notice.tls, .peer = from, .ticket = tickets->back()});
  }
}

void TunnelRouter::ActAsEnd(MonotonicTime now, NodeId relay, const TunnelNotice& notice) {
  using enum TunnelNotice::Kind;
  const std::optional<NodeId> dialled = host_.DialledRelayTo(notice.peer);
  if (notice.kind == kCall) {
    host_.Tell(relay, {.kind = kAnswer, .tls = notice.tls && host_.has_tls(), .peer = notice.peer});
  } else if (notice.kind == kReached) {
    if (dialled || !PolicyOf(notice.peer).NoteReached(now, relay)) return;
    host_.Tell(relay, {.kind = kOpen, .tls = notice.tls, .peer = notice.peer});
  } else if (notice.kind == kJoin) {
    // If the two ends have asked different relays, both take the one with the smaller id.
    if (!dialled || relay <= *dialled) host_.DialRelay(relay, notice);
  }
}

}  // namespace eddy::server
