#include "tests/simulator/tunnels.h"

#include <array>
#include <chrono>
#include <optional>
#include <string_view>
#include <utility>

#include "server/peers/tunnel_router.h"
#include "tests/simulator/machines.h"

namespace eddy::sim {

class Tunnels::Host final : public server::TunnelHost {
 public:
  Host(Tunnels* all, NodeId id, const ring::Layout& layout)
      : all_(*all), network_(all->network_), id_(id), node_(Machines::IndexOf(id)) {
    router_.SetMembers(id, layout.members());
    for (const ring::Member& member : layout.members()) {
      if (member.id != id) links_[member.id].peer = Machines::IndexOf(member.id);
    }
  }

  void FollowConnections() {
    for (auto& [id, link] : links_) {
      const bool is_connected = network_.IsConnected(node_, link.peer);
      const std::optional<NodeIndex> relay = network_.RelayOf(node_, link.peer);
      if (is_connected == link.is_connected && relay == link.relay) continue;
      link.is_connected = is_connected;
      link.relay = relay;
      if (is_connected) {
        router_.NoteConnected(id, relay ? std::optional(HostOf(*relay).id_) : std::nullopt);
      } else {
        router_.NoteDisconnected(id);
      }
    }
  }

  void JudgeLinks() {
    SimNode& process = *all_.nodes_[node_.value];
    for (const auto& [id, link] : links_) {
      if (!link.is_connected || !process.running()) continue;
      const auto verdict = process.JudgeLink({.peer = id, .is_relayed = link.relay.has_value()});
      if (all_.bug_ != PlantedBug::kRoutesIgnoreHealth) router_.Follow(verdict);
    }
  }

  void Tick() {
    for (auto& [id, link] : links_) {
      if (link.dial && all_.now() >= link.dial->until) link.dial.reset();
      if (link.relay && !RoundTripTo(link.peer)) CloseTunnel(id, {});
      router_.PolicyOf(id).NoteSent();
    }
    router_.Tick(all_.now());
  }

  void CloseAll() {
    for (const auto& [id, link] : links_) {
      if (link.relay) CloseTunnel(id, {});
    }
  }

  bool has_tls() const override { return false; }
  bool IsCutFrom(NodeId /*peer*/) const override { return false; }
  bool ForbidsTunnelTo(NodeId /*peer*/) const override {
    return all_.bug_ == PlantedBug::kNoTunnels;
  }
  bool CanRelayMore() const override { return true; }

  void Tell(NodeId peer, const server::TunnelNotice& notice) override {
    const NodeIndex to = Machines::IndexOf(peer);
    const std::optional<Duration> round_trip = RoundTripTo(to);
    if (!round_trip) return;
    if (notice.kind == server::TunnelNotice::Kind::kPing) {
      all_.arrivals_.emplace(all_.world_.now + *round_trip, [this, peer, to, took = *round_trip] {
        if (RoundTripTo(to)) router_.PolicyOf(peer).NotePingAnswered(took);
      });
    } else {
      all_.arrivals_.emplace(all_.world_.now + *round_trip / 2, [this, to, notice] {
        HostOf(to).router_.Receive(all_.now(), id_, notice);
      });
    }
  }

  void DialRelay(NodeId relay, const server::TunnelNotice& join) override {
    Link& link = links_.at(join.peer);
    link.dial = Dial{relay, join.ticket, all_.now() + std::chrono::seconds(3)};
    std::optional<Dial>& theirs = HostOf(link.peer).links_.at(id_).dial;
    const NodeIndex through = Machines::IndexOf(relay);
    if (!theirs || theirs->ticket != join.ticket || !network_.RoundTrip(node_, link.peer, through))
      return;
    link.dial.reset();
    theirs.reset();
    all_.world_.trace.Tell(all_.world_.now, "n{} opens a tunnel to n{} through n{}", node_.value,
                           link.peer.value, through.value);
    network_.Reroute(node_, link.peer, through);
    ++all_.opened_;
  }

  void DialDirectly(NodeId peer, bool is_probe) override {
    const NodeIndex to = Machines::IndexOf(peer);
    const std::optional<Duration> round_trip = network_.RoundTrip(node_, to, std::nullopt);
    if (!round_trip || *round_trip > server::RoutePolicy::kRoundTripMax ||
        network_.LosesHandshake(node_, to))
      return;
    if (is_probe) return router_.PolicyOf(peer).NoteProbeAnswered(all_.now());
    network_.Reroute(node_, to, std::nullopt);
  }

  std::optional<NodeId> DialledRelayTo(NodeId peer) const override {
    const std::optional<Dial>& dial = links_.at(peer).dial;
    return dial ? std::optional(dial->relay) : std::nullopt;
  }

  void CloseTunnel(NodeId peer, std::string_view /*reason*/) override {
    if (router_.PolicyOf(peer).IsCloseByPeer() || all_.bug_ == PlantedBug::kTunnelReportsClosed) {
      network_.Reset(node_, Machines::IndexOf(peer));
    } else {
      network_.Disconnect(node_, Machines::IndexOf(peer));
    }
  }

  std::optional<std::array<server::TunnelTicket, 2>> IssueTickets(NodeId a, NodeId b) override {
    MonotonicTime& next_at = issues_at_[a < b ? std::pair(a, b) : std::pair(b, a)];
    if (all_.now() < next_at) return std::nullopt;
    next_at = all_.now() + std::chrono::seconds(1);
    const server::TunnelTicket ticket{0, ++all_.tickets_};
    return std::array{ticket, ticket};
  }

 private:
  struct Dial {
    NodeId relay;
    server::TunnelTicket ticket;
    MonotonicTime until;
  };
  struct Link {
    NodeIndex peer;
    bool is_connected = false;
    std::optional<NodeIndex> relay;
    std::optional<Dial> dial;
  };

  Host& HostOf(NodeIndex node) { return *all_.hosts_[node.value]; }
  std::optional<Duration> RoundTripTo(NodeIndex peer) {
    if (!network_.IsConnected(node_, peer)) return std::nullopt;
    return network_.RoundTrip(node_, peer, network_.RelayOf(node_, peer));
  }

  Tunnels& all_;
  Network& network_;
  const NodeId id_;
  const NodeIndex node_;
  server::TunnelRouter router_{this};
  std::map<NodeId, Link> links_;
  std::map<std::pair<NodeId, NodeId>, MonotonicTime> issues_at_;
};

Tunnels::Tunnels(World* world, Network* network, const ring::Layout& layout,
                 const std::vector<std::unique_ptr<SimNode>>* nodes, PlantedBug bug)
    : world_(*world),
      network_(*network),
      nodes_(*nodes),
      bug_(bug),
      hosts_(layout.members().size()) {
  for (const ring::Member& member : layout.members()) {
    hosts_[Machines::IndexOf(member.id).value] = std::make_unique<Host>(this, member.id, layout);
  }
}

Tunnels::~Tunnels() = default;

void Tunnels::FollowConnections() {
  for (const auto& host : hosts_) host->FollowConnections();
}

void Tunnels::Tick() {
  const bool judges = world_.now >= judge_at_;
  if (judges) judge_at_ = world_.now + std::chrono::seconds(1);
  for (const auto& host : hosts_) {
    FollowConnections();
    if (judges) host->JudgeLinks();
    host->Tick();
    while (!arrivals_.empty() && arrivals_.begin()->first <= world_.now) {
      arrivals_.extract(arrivals_.begin()).mapped()();
    }
  }
}

void Tunnels::CloseAll() {
  for (const auto& host : hosts_) host->CloseAll();
}

}  // namespace eddy::sim
