// How the transport performs the steps of RoutePolicy, and plays its three parts in the exchange
// that server/net/tunnel_notice.h describes.
#include <map>
#include <string>
#include <vector>

#include "ring/machine.h"
#include "server/net/peer_transport.h"

namespace eddy::server {

std::map<std::string, std::string> PeerTransport::Tunnels() const {
  std::map<std::string, std::string> tunnels;
  for (const auto& [id, link] : links_) {
    if (link.relay != nullptr) tunnels.emplace(link.target.name, link.relay->target.name);
  }
  return tunnels;
}

size_t PeerTransport::CountBrokenLinks() const {
  size_t broken = 0;
  for (const auto& [id, link] : links_) {
    if (link.policy.NeedsTunnel()) ++broken;
  }
  return broken;
}

bool PeerTransport::IsGoodHop(const Link& link) const {
  return link.is_neighbour && link.connection != nullptr && link.relay == nullptr &&
         !link.policy.IsPoor() && !IsCut(link);
}

Duration PeerTransport::InjectedRoundTrip(const ring::Doors& doors) const {
  return options_.faults == nullptr ? Duration{}
                                    : options_.faults->RoundTrip(doors.host, doors.peer);
}

bool PeerTransport::FailsProbe(const ring::Doors& doors) const {
  if (options_.faults == nullptr) return false;
  return InjectedRoundTrip(doors) > RoutePolicy::kRoundTripMax ||
         options_.faults->Judge(doors.host, doors.peer, FaultTable::Direction::kOut).lose ||
         options_.faults->Judge(doors.host, doors.peer, FaultTable::Direction::kIn).lose;
}

void PeerTransport::OnPingAnswered(Link* link, MonotonicTime sent_at) {
  constexpr size_t kBusyBytes = 4 * 1024 * 1024;
  if (IsCut(*link)) return;
  const Duration round_trip = handler_->clock() - sent_at + InjectedRoundTrip(link->next_hop());
  // The ping may have waited behind other messages, and a relay would not make those fewer.
  const bool is_busy = link->bytes_moved > kBusyBytes;
  link->policy.NotePingAnswered(is_busy ? Duration{} : round_trip);
  if (!link->policy.IsPoor() && UnsentBytesTo(link->id) == 0) link->bytes_moved = 0;
}

bool PeerTransport::MayTunnelTo(const Link& link) const {
  return link.is_neighbour && (options_.faults == nullptr ||
                               !options_.faults->CutsTunnels(link.doors.host, link.doors.peer));
}

void PeerTransport::Tell(const Link& link, const TunnelNotice& notice) {
  // The policy repeats a step that had no effect.
  if (link.connection == nullptr || !link.answers_nodes || IsCut(link)) return;
  // A notice may join a full queue: without its pings, a busy link would seem broken.
  QueueCall(link, EncodeTunnelNotice(notice));
}

void PeerTransport::TickTunnels(MonotonicTime now) {
  relay_.Tick(now);
  for (auto& [id, link] : links_) {
    if (!MayTunnelTo(link)) {
      if (link.relay != nullptr) link.connection->Close("its tunnel is no longer allowed");
      continue;
    }
    if (link.relay != nullptr && link.relay->policy.IsPoor()) {
      link.connection->Close("the link with its relay is poor");
      continue;
    }
    if (link.target.JoinsTunnel()) continue;
    const RoutePolicy::Steps steps = link.policy.Tick(now);
    if (steps.ping) {
      Tell(link, {.kind = TunnelNotice::Kind::kPing,
                  .sequence = static_cast<uint64_t>(now.time_since_epoch().count())});
    }
    if (steps.search) SearchRelay(&link, now);
    if (steps.probe || steps.leave) {
      Redial(&link.target, {.is_probe = steps.probe}, link.connection->sealed());
    }
  }
}

void PeerTransport::SearchRelay(Link* link, MonotonicTime now) {
  // The other cores of the two machines most likely share the broken link.
  std::vector<NodeId> cores;
  std::vector<NodeId> others;
  for (const auto& [id, relay] : links_) {
    if (id == link->id || !IsGoodHop(relay)) continue;
    const std::string_view machine = ring::MachineOf(relay.target.name);
    const bool is_core = machine == ring::MachineOf(options_.hello.node_name) ||
                         machine == ring::MachineOf(link->target.name);
    (is_core ? cores : others).push_back(id);
  }
  const std::vector<NodeId>& candidates = others.empty() ? cores : others;
  if (candidates.empty()) return;
  const uint64_t spread = link->id.low ^ options_.hello.node.low;
  Tell(links_.at(link->policy.ChooseRelay(now, candidates, spread)),
       {.kind = TunnelNotice::Kind::kSearch, .tls = has_tls(), .peer = link->id});
}

void PeerTransport::OnNotice(const Link& from, const TunnelNotice& notice) {
  using enum TunnelNotice::Kind;
  if (closing_) return;
  if (notice.kind == kPing)
    return Answer(from.id, {.id = {TunnelNotice::kClient, notice.sequence}});
  const auto found = links_.find(notice.peer);
  if (found == links_.end() || notice.peer == from.id || !IsGoodHop(from)) return;
  Link& peer = found->second;
  peer.policy.NoteUsed();
  links_.at(from.id).policy.NoteUsed();
  if (notice.kind == kSearch || notice.kind == kAnswer || notice.kind == kOpen) {
    if (IsGoodHop(peer) && !relay_.full()) ActAsRelay(from, peer, notice);
  } else if (MayTunnelTo(peer)) {
    ActAsEnd(from, &peer, notice);
  }
}

void PeerTransport::ActAsRelay(const Link& from, const Link& to, const TunnelNotice& notice) {
  using enum TunnelNotice::Kind;
  if (notice.kind != kOpen) {
    Tell(to,
         {.kind = notice.kind == kSearch ? kCall : kReached, .tls = notice.tls, .peer = from.id});
  } else if (const auto tickets = relay_.Issue({from.id, from.doors}, {to.id, to.doors})) {
    Tell(from, {.kind = kJoin, .tls = notice.tls, .peer = to.id, .ticket = tickets->front()});
    Tell(to, {.kind = kJoin, .tls = notice.tls, .peer = from.id, .ticket = tickets->back()});
  }
}

void PeerTransport::ActAsEnd(const Link& relay, Link* peer, const TunnelNotice& notice) {
  using enum TunnelNotice::Kind;
  Target& target = peer->target;
  if (notice.kind == kCall) {
    Tell(relay, {.kind = kAnswer, .tls = notice.tls && has_tls(), .peer = peer->id});
  } else if (notice.kind == kReached) {
    if (target.JoinsTunnel() || !peer->policy.NoteReached(handler_->clock(), relay.id)) return;
    Tell(relay, {.kind = kOpen, .tls = notice.tls, .peer = peer->id});
  } else if (notice.kind == kJoin) {
    // If the two ends have asked different relays, both take the one with the smaller id.
    if (target.JoinsTunnel() && target.path.relay->id < relay.id) return;
    peer->offered_tunnel = true;
    Redial(&target, {.relay = &relay, .ticket = notice.ticket}, notice.tls);
  }
}

void PeerTransport::Redial(Target* target, const Path& path, bool tls) {
  CancelDial(target);
  target->plainly = !tls;
  Dial(target, path, handler_->clock());
}

void PeerTransport::OnPreamble(TcpConnection* connection, std::string_view bytes) {
  const auto ticket = DecodePreamble(bytes);
  if (!ticket) return connection->Close("does not speak the peer protocol");
  if (!ticket->IsNone()) return relay_.Admit(*ticket, connection);
  connection->Start(MakeSession(connection, nullptr, {.is_probe = true}), handler_->clock());
}

}  // namespace eddy::server
