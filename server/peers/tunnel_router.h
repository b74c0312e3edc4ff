// One node's part in all tunnels: it runs a RoutePolicy for each member of its region, chooses
// relays, and plays the three roles of the exchange in server/peers/tunnel_notice.h. It has no
// socket and no clock, so the simulator runs it too. One thread.
#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "node/health/link_state.h"
#include "ring/member.h"
#include "server/peers/route_policy.h"
#include "server/peers/tunnel_notice.h"

namespace eddy::server {

// The connections that a router steers. Any step may fail silently, because the router repeats it.
class TunnelHost {
 public:
  virtual ~TunnelHost() = default;

  virtual bool has_tls() const = 0;
  // These two are about injected faults.
  virtual bool IsCutFrom(NodeId peer) const = 0;
  virtual bool ForbidsTunnelTo(NodeId peer) const = 0;

  virtual void Tell(NodeId peer, const TunnelNotice& notice) = 0;
  // Each replaces the dial in progress. `join` is a kJoin from the relay.
  virtual void DialRelay(NodeId relay, const TunnelNotice& join) = 0;
  virtual void DialDirectly(NodeId peer, bool is_probe) = 0;
  // The relay of the dial in progress, if it has one.
  virtual std::optional<NodeId> DialledRelayTo(NodeId peer) const = 0;
  virtual void CloseTunnel(NodeId peer, std::string_view reason) = 0;

  // As in TunnelRelay.
  virtual bool CanRelayMore() const = 0;
  virtual std::optional<std::array<TunnelTicket, 2>> IssueTickets(NodeId a, NodeId b) = 0;
};

class TunnelRouter {
 public:
  // `host` outlives the router.
  explicit TunnelRouter(TunnelHost* host) : host_(*host) {}

  // `members` need not include `self`.
  void SetMembers(NodeId self, std::span<const ring::Member> members);
  // Whether the peer and this node are members in one region.
  bool IsNeighbour(NodeId peer) const;
  // For reports of traffic, pings and probes. It lives as long as the router.
  RoutePolicy& PolicyOf(NodeId peer) { return peers_[peer].policy; }

  // The connection was made or replaced.
  void NoteConnected(NodeId peer, std::optional<NodeId> relay);
  void NoteDisconnected(NodeId peer);
  void Follow(const node::LinkVerdict& verdict) { peers_[verdict.peer].verdict = verdict; }
  // Any notice but a ping, which the host answers.
  void Receive(MonotonicTime now, NodeId from, const TunnelNotice& notice);
  void Tick(MonotonicTime now);

  // The tunnels whose direct link answers no probe.
  size_t CountBrokenLinks() const;

 private:
  struct Peer {
    std::string machine;
    bool is_neighbour = false;
    bool is_connected = false;
    std::optional<NodeId> relay;
    node::LinkVerdict verdict;
    RoutePolicy policy;
  };

  // Whether the link can be one of the two hops of a tunnel.
  bool IsGoodHop(NodeId id) const;
  bool IsHealthyRelay(NodeId id) const;
  bool MayTunnelTo(NodeId id) const;
  RoutePolicy::Advice AdviceFor(const Peer& peer) const;
  std::vector<NodeId> RelaysTo(NodeId id) const;
  void TickPeer(MonotonicTime now, NodeId id, Peer* peer);
  void ActAsRelay(NodeId from, const TunnelNotice& notice);
  void ActAsEnd(MonotonicTime now, NodeId relay, const TunnelNotice& notice);

  TunnelHost& host_;
  NodeId self_;
  std::string machine_;
  std::map<NodeId, Peer> peers_;  // never removed
};

}  // namespace eddy::server
