// How the transport performs the steps of its TunnelRouter on sockets.
#include <map>
#include <string>

#include "server/peers/peer_transport.h"

namespace eddy::server {

std::map<std::string, std::string> PeerTransport::Tunnels() const {
  std::map<std::string, std::string> tunnels;
  for (const auto& [id, link] : links_) {
    if (link.relay != nullptr) tunnels.emplace(link.target.name, link.relay->target.name);
  }
  return tunnels;
}

void PeerTransport::JudgeLinks(
    const std::function<node::LinkVerdict(const node::LinkUse&)>& judge) {
  for (const auto& [id, link] : links_) {
    if (link.connection == nullptr || !router_.IsNeighbour(id)) continue;
    router_.Follow(
        judge({.peer = id, .is_relayed = link.relay != nullptr, .bytes = link.bytes_moved}));
  }
}

Duration PeerTransport::InjectedRoundTrip(const ring::Doors& doors) const {
  return options_.faults == nullptr ? Duration{}
                                    : options_.faults->RoundTrip(doors.host, doors.peer);
}

bool PeerTransport::FailsProbe(const ring::Doors& doors) const {
  if (options_.faults == nullptr) return false;
  return InjectedRoundTrip(doors) > RoutePolicy::kRoundTripMax ||
         options_.faults->Judge(doors.host, doors.peer, FaultTable::Direction::kOut).losses > 0 ||
         options_.faults->Judge(doors.host, doors.peer, FaultTable::Direction::kIn).losses > 0;
}

void PeerTransport::OnPingAnswered(Link* link, MonotonicTime sent_at) {
  constexpr size_t kBusyBytes = 4 * 1024 * 1024;
  if (IsCut(*link)) return;
  const Duration round_trip = handler_->clock() - sent_at + InjectedRoundTrip(link->next_hop());
  // The ping may have waited behind other messages, and a relay would not make those fewer.
  // That holds for all pings that were on their way then.
  if (link->bytes_moved - link->bytes_when_idle > kBusyBytes) link->busy_at = handler_->clock();
  link->policy->NotePingAnswered(sent_at <= link->busy_at ? Duration{} : round_trip);
  if (!link->policy->IsPoor() && UnsentBytesTo(link->id) == 0) {
    link->bytes_when_idle = link->bytes_moved;
  }
}

bool PeerTransport::IsCutFrom(NodeId peer) const { return IsCut(links_.at(peer)); }

bool PeerTransport::ForbidsTunnelTo(NodeId peer) const {
  if (options_.faults == nullptr) return false;
  const ring::Doors& doors = links_.at(peer).doors;
  return options_.faults->CutsTunnels(doors.host, doors.peer);
}

void PeerTransport::Tell(NodeId peer, const TunnelNotice& notice) {
  const Link& link = links_.at(peer);
  if (link.connection == nullptr || IsCut(link)) return;
  // A notice may join a full queue: without its pings, a busy link would seem broken.
  QueueCall(link, EncodeTunnelNotice(notice));
}

void PeerTransport::OnNotice(const Link& from, const TunnelNotice& notice) {
  if (closing_) return;
  if (notice.kind == TunnelNotice::Kind::kPing) {
    return Answer(from.id, {.id = {TunnelNotice::kClient, notice.sequence}});
  }
  router_.Receive(handler_->clock(), from.id, notice);
}

void PeerTransport::DialRelay(NodeId relay, const TunnelNotice& join) {
  Link& link = links_.at(join.peer);
  link.offered_tunnel = true;
  Redial(&link.target, {.relay = &links_.at(relay), .ticket = join.ticket}, join.tls);
}

void PeerTransport::DialDirectly(NodeId peer, bool is_probe) {
  Link& link = links_.at(peer);
  Redial(&link.target, {.is_probe = is_probe}, link.connection->sealed());
}

std::optional<NodeId> PeerTransport::DialledRelayTo(NodeId peer) const {
  const Target& target = links_.at(peer).target;
  return target.JoinsTunnel() ? std::optional(target.path.relay->id) : std::nullopt;
}

void PeerTransport::CloseTunnel(NodeId peer, std::string_view reason) {
  links_.at(peer).connection->Close(reason);
}

std::optional<std::array<TunnelTicket, 2>> PeerTransport::IssueTickets(NodeId a, NodeId b) {
  return relay_.Issue({a, links_.at(a).doors}, {b, links_.at(b).doors});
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
