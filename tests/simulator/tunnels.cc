#include "tests/simulator/tunnels.h"

namespace eddy::sim {

Tunnels::Tunnels(World* world, Network* network, uint32_t nodes, PlantedBug bug)
    : world_(*world), network_(*network), bug_(bug) {
  for (NodeIndex node; node.value < nodes; ++node.value) {
    for (NodeIndex peer; peer.value < nodes; ++peer.value) {
      if (node != peer) ends_.push_back({.node = node, .peer = peer});
    }
  }
}

Tunnels::Route Tunnels::RouteOf(NodeIndex a, NodeIndex b) const {
  if (!network_.IsConnected(a, b)) return Route::kNone;
  return network_.RelayOf(a, b) ? Route::kTunnel : Route::kDirect;
}

void Tunnels::Tick() {
  for (End& end : ends_) Tick(&end);
}

void Tunnels::Tick(End* end) {
  if (const Route route = RouteOf(end->node, end->peer); route != end->route) {
    end->policy.SetRoute(end->route = route);
  }
  const std::optional<NodeIndex> relay = network_.RelayOf(end->node, end->peer);
  const std::optional<Duration> round_trip = network_.RoundTrip(end->node, end->peer, relay);
  if (relay && !round_trip) return Close(*end);

  end->policy.NoteSent();
  const server::RoutePolicy::Steps steps = end->policy.Tick(now());
  if (steps.ping && round_trip) end->policy.NotePingAnswered(*round_trip);
  if (steps.search && bug_ != PlantedBug::kNoTunnels) Search(end);
  const std::optional<Duration> direct = network_.RoundTrip(end->node, end->peer, std::nullopt);
  if (!direct || *direct > server::RoutePolicy::kRoundTripMax) return;
  if (steps.probe) end->policy.NoteProbeAnswered(now());
  if (steps.leave) network_.Reroute(end->node, end->peer, std::nullopt);
}

void Tunnels::Search(End* end) {
  std::vector<NodeId> candidates;
  for (const End& other : ends_) {
    if (other.node != end->node || &other == end || other.route != Route::kDirect) continue;
    candidates.push_back(NodeId{0, other.peer.value});
  }
  if (candidates.empty()) return;
  const uint64_t spread = uint64_t{end->node.value} ^ end->peer.value;
  const NodeId chosen = end->policy.ChooseRelay(now(), candidates, spread);
  const NodeIndex relay{static_cast<uint8_t>(chosen.low)};
  if (RouteOf(relay, end->peer) != Route::kDirect) return;
  if (!network_.RoundTrip(end->node, end->peer, relay)) return;
  if (!end->policy.NoteReached(now(), chosen)) return;
  world_.trace.Tell(world_.now, "n{} opens a tunnel to n{} through n{}", end->node.value,
                    end->peer.value, relay.value);
  network_.Reroute(end->node, end->peer, relay);
  ++opened_;
}

void Tunnels::CloseAll() {
  for (const End& end : ends_) {
    if (end.route == Route::kTunnel) Close(end);
  }
}

void Tunnels::Close(const End& end) {
  if (end.policy.IsCloseByPeer() || bug_ == PlantedBug::kTunnelReportsClosed) {
    network_.Reset(end.node, end.peer);
  } else {
    network_.Disconnect(end.node, end.peer);
  }
}

}  // namespace eddy::sim
