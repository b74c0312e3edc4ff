// The network between the nodes, on virtual time. Two nodes share one connection, as TCP gives it:
// what is sent arrives once and in order, or the connection breaks, and with it all that was on its
// way; both ends are told, in their own time. A direction that is cut holds what was sent until it
// is mended or the connection is given up.
//
// Invariant: a message is delivered only while both directions of what it needs are allowed and its
// receiver runs, and nothing is delivered that was not sent.
//
// Datagrams, which gossip sends, may be lost, repeated and overtaken.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/random.h"
#include "server/runtime/tcp_loss.h"
#include "tests/simulator/plan.h"
#include "tests/simulator/world.h"
#include "wire/admin.h"
#include "wire/codec.h"
#include "wire/peer_message.h"

namespace eddy::sim {

// This version of the protocol, or the one that will come (tests/simulator/next_version.h).
enum class Version : uint8_t { kThis, kNext };

// An admin call between two nodes, or its answer.
using AdminMessage = std::variant<wire::AdminRequest, wire::AdminReply>;

// Where what the network brings goes. Called for running processes only.
class NetworkListener {
 public:
  virtual ~NetworkListener() = default;
  virtual void Deliver(NodeIndex to, NodeIndex from, wire::PeerMessage&& message) = 0;
  virtual void DeliverDatagram(NodeIndex to, NodeIndex from, std::string bytes) = 0;
  virtual void DeliverAdmin(NodeIndex /*to*/, NodeIndex /*from*/, AdminMessage) {}
  virtual void PeerUp(NodeIndex at, NodeIndex peer) = 0;
  // `closed`: the connection was closed or reset, and did not time out.
  virtual void PeerDown(NodeIndex at, NodeIndex peer, bool closed) = 0;
  // Who this machine is now: a message is for who the machine was when it was sent.
  virtual uint64_t IdentityOf(NodeIndex) const { return 0; }
  // A receiver first learns the tick of a message's sender (storage/features/undo/history_clock.h).
  virtual uint64_t TickOf(NodeIndex) const { return 0; }
  virtual void DeliverTick(NodeIndex /*to*/, uint64_t /*tick*/) {}
};

class Network {
 public:
  // Borrows the world and the listener.
  Network(World* world, const NetworkPlan& plan, uint32_t nodes, bool codec, Random random,
          NetworkListener* listener);

  void Send(NodeIndex from, NodeIndex to, wire::PeerMessage&& message);
  // To whoever is there when it arrives.
  void SendDatagram(NodeIndex from, NodeIndex to, std::string bytes);
  // Lost unless the two are connected.
  void SendAdmin(NodeIndex from, NodeIndex to, AdminMessage message);

  // Which version of the protocol the process there speaks from now on.
  void SetVersion(NodeIndex node, Version version) { versions_[node.value] = version; }
  Version VersionOf(NodeIndex node) const { return versions_[node.value]; }

  // A process runs, or runs no more; `abrupt`: its machine did not even close its connections.
  void ProcessUp(NodeIndex node);
  void ProcessDown(NodeIndex node, bool abrupt);

  // Faults. Each Cut needs its Mend, and each Slow its Restore.
  void Cut(NodeIndex from, NodeIndex to);
  void Mend(NodeIndex from, NodeIndex to);
  void Slow(NodeIndex from, NodeIndex to, Duration by);
  void Restore(NodeIndex from, NodeIndex to, Duration by);
  // All that the node sends, and is sent.
  void SlowNode(NodeIndex node, Duration by);
  void RestoreNode(NodeIndex node, Duration by) { SlowNode(node, -by); }
  // Of the packets from now on: datagrams vanish, and a connection stalls.
  void Lose(NodeIndex from, NodeIndex to, uint32_t per_mille) {
    DirectionOf(from, to).lost_per_mille = per_mille;
  }
  void Reset(NodeIndex a, NodeIndex b);
  // Of datagrams.
  void Storm(uint32_t lost_per_10000, uint32_t repeated_per_10000, Duration late);
  void Calm() { Storm(0, 0, Duration{}); }

  // For tests/simulator/tunnels.h. Without a relay, the path is the direct link.
  bool IsConnected(NodeIndex a, NodeIndex b) { return ConnectionOf(a, b).up; }
  std::optional<NodeIndex> RelayOf(NodeIndex a, NodeIndex b) { return ConnectionOf(a, b).relay; }
  // The delay that faults add; nullopt: the path is broken.
  std::optional<Duration> RoundTrip(NodeIndex a, NodeIndex b, std::optional<NodeIndex> relay);
  // Draws whether a handshake on the direct link loses a packet.
  bool LosesHandshake(NodeIndex a, NodeIndex b) {
    return DrawLosses(a, b) > 0 || DrawLosses(b, a) > 0;
  }
  // Replaces the connection. Requires a path that is not broken.
  void Reroute(NodeIndex a, NodeIndex b, std::optional<NodeIndex> relay);
  // Both ends notice at once, and neither takes the connection for closed by the other.
  void Disconnect(NodeIndex a, NodeIndex b) { Break(a, b, Duration{}); }

  // kArrival to kStalled.
  void OnEvent(const Event& event);

  uint64_t delivered() const { return delivered_; }
  uint64_t lost() const { return lost_; }
  // Messages on their way.
  size_t under_way() const { return under_way_; }

 private:
  // From one node to another.
  struct Direction {
    uint32_t cuts = 0;
    Duration slowed{};
    uint32_t lost_per_mille = 0;
    server::TcpLoss loss;
    VirtualTime last_arrival;
    // Sent over the present connection, in order. Arrivals that found the direction cut are owed.
    std::deque<wire::PeerMessage> queue;
    std::deque<uint64_t> ticks;  // of those
    uint32_t owed = 0;
    // The connection over which the receiver believes to reach this sender; 0: none.
    uint64_t told = 0;
  };
  // Between two nodes, kept under the lower one's place first.
  struct Connection {
    bool up = false;
    bool connecting = false;
    uint64_t number = 0;             // of the present or last one; what names an older one is stale
    uint64_t closed = 0;             // the last one that was closed or reset
    std::optional<NodeIndex> relay;  // while it is up, and a tunnel
  };
  struct Packet {
    NodeIndex from;
    NodeIndex to;
    uint64_t identities = 0;  // of both, when it was sent; of an admin message
    std::variant<std::string, AdminMessage> content;
    uint64_t tick = 0;
  };

  Direction& DirectionOf(NodeIndex from, NodeIndex to) {
    return directions_[from.value * nodes_ + to.value];
  }
  Connection& ConnectionOf(NodeIndex a, NodeIndex b) {
    return a < b ? connections_[a.value * nodes_ + b.value]
                 : connections_[b.value * nodes_ + a.value];
  }
  bool Runs(NodeIndex node) const { return runs_[node.value]; }
  Duration Draw(const Span& span);
  Duration DelayOf(NodeIndex from, NodeIndex to, std::optional<NodeIndex> relay);
  uint32_t DrawLosses(NodeIndex from, NodeIndex to);
  Duration StallOf(NodeIndex from, NodeIndex to);
  bool IsCut(NodeIndex from, NodeIndex to, std::optional<NodeIndex> relay);
  // Datagrams use no tunnel.
  std::optional<NodeIndex> RelayOf(const Packet& packet);
  bool PassCodec(Version version, wire::PeerMessage* message);
  void ScheduleArrival(NodeIndex from, NodeIndex to);
  void SendPacket(Packet packet);
  void Arrive(NodeIndex from, NodeIndex to, uint64_t connection);
  void ArrivePacket(uint64_t packet);
  uint64_t IdentitiesOf(NodeIndex a, NodeIndex b) const {
    return listener_->IdentityOf(a) << 32 | listener_->IdentityOf(b);
  }
  void Connect(NodeIndex a, NodeIndex b);
  void Establish(NodeIndex a, NodeIndex b);
  void Break(NodeIndex a, NodeIndex b, Duration notice_most);
  // What a process hears of its connections: each one's end, before the next one's beginning.
  void TellUp(NodeIndex at, NodeIndex peer, uint64_t connection);
  void TellDown(NodeIndex at, NodeIndex peer, uint64_t connection);

  World* const world_;
  const NetworkPlan plan_;
  const uint32_t nodes_;
  const bool codec_;
  NetworkListener* const listener_;
  Random random_;
  wire::Encoder encoder_;

  std::array<bool, kNodesMax> runs_{};
  std::array<Version, kNodesMax> versions_{};
  std::vector<Direction> directions_;
  std::vector<Connection> connections_;
  uint64_t next_connection_ = 1;

  std::vector<Packet> packets_;  // by number; free ones are listed below
  std::vector<uint64_t> packets_free_;
  uint32_t storm_lost_ = 0;
  uint32_t storm_repeated_ = 0;
  Duration storm_late_{};

  uint64_t delivered_ = 0;
  uint64_t lost_ = 0;
  size_t under_way_ = 0;
};

}  // namespace eddy::sim
