// The peer port of a node: TCP connections for messages (server/peers/peer_transport.h) and UDP
// datagrams for gossip. Where peers must use TLS, each datagram is sealed with a key that its
// sender has shared over a connection. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/status.h"
#include "node/cluster/cluster.h"
#include "ring/layout.h"
#include "server/peers/busy_beacon.h"
#include "server/peers/gossip_door.h"
#include "server/peers/peer_transport.h"
#include "server/peers/stored_addresses.h"
#include "server/runtime/process_context.h"
#include "wire/tls/datagram.h"

namespace eddy::server {

class PeerNetwork {
 public:
  // The pointers outlive the network.
  struct Options {
    wire::Hello hello;
    size_t queues_bytes_max;
    InputAge* input_age;
    const TlsGate* tls;
    FaultTable* faults;  // may be null
    PeerHandler* handler;
    BusyBeacon::LastRound last_round;
    std::function<void(NodeId)> on_busy;                 // a member's beacon was heard
    std::function<void(MonotonicTime since)> on_script;  // a member has been running a script
  };

  PeerNetwork(const ProcessContext& context, const Options& options, Random random);

  // Binds both sockets; errors as TcpListener::Listen.
  [[nodiscard]] Status Open();
  // Before the loop runs. `cluster` gets the datagrams, and must live until Close.
  void Serve(NodeId self, cluster::Cluster* cluster);
  void Tick(MonotonicTime now);
  // The loop must run once more before this object is destroyed.
  void Close();

  // Dials the members of the cluster's newest layout, if that has changed.
  void FollowLayouts();
  // Dials a member at the address where gossip has seen it.
  void Follow(const gossip::Event& sighting);

  // This node is busy with a script. Sends nothing itself, so the script may call it.
  void NoteScript(MonotonicTime now);

  void SendDatagram(const gossip::SendPacket& packet);
  // To the other members of `layout` for which `wants` is true.
  void Publish(const ring::Layout& layout, wire::Publication publication,
               const std::function<bool(NodeId)>& wants);

  PeerTransport& transport() { return transport_; }
  const PeerTransport& transport() const { return transport_; }
  void AddCounters(std::vector<wire::Counter>* counters) const;

 private:
  void OnDatagram(const gossip::Address& from, std::string_view bytes);
  void Deliver(const gossip::Address& from, std::string_view bytes);
  void AimBeacon(MonotonicTime now);

  TurnClock& clock_;
  LogSink& log_;
  const TlsGate& tls_;
  tls::DatagramSeal seal_;
  PeerTransport transport_;
  GossipDoor gossip_;
  StoredAddresses addresses_;
  const BusyBeacon::LastRound last_round_;
  const std::function<void(NodeId)> on_busy_;
  const std::function<void(MonotonicTime)> on_script_;
  std::optional<BusyBeacon> beacon_;
  MonotonicTime aim_at_;

  NodeId self_;
  cluster::Cluster* cluster_ = nullptr;
  uint64_t layouts_seen_ = 0;       // of cluster_->layout_changes()
  uint64_t datagrams_refused_ = 0;  // for a missing or wrong seal
};

}  // namespace eddy::server
