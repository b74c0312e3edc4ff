// The middle of tunnels: it joins two incoming connections, and copies bytes between them without
// interpreting them. It dials nobody, and admits a connection only for a ticket that it has issued.
// It stops reading from one end while kBufferBytes wait for the other. Loop thread only.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "ring/member.h"
#include "server/net/tcp_connection.h"
#include "server/peers/tunnel_notice.h"
#include "server/runtime/fault_table.h"

namespace eddy::server {

class TunnelRelay {
 public:
  static constexpr size_t kTunnelsMax = 128;
  // For each direction of a tunnel. One read from the socket may exceed it.
  static constexpr size_t kBufferBytes = 256 * 1024;
  static constexpr Duration kTicketLife = std::chrono::seconds(3);

  struct Member {
    NodeId id;
    ring::Doors doors;
  };

  // `faults` may be null, and outlives the relay. The relay outlives its connections.
  explicit TunnelRelay(FaultTable* faults) : faults_(faults) {}

  // A ticket for each of the two. nullopt: the relay is full, or they have just been given some.
  std::optional<std::array<TunnelTicket, 2>> Issue(const Member& a, const Member& b);
  // Takes over the connection, or closes it if the ticket is unknown, used or expired.
  void Admit(TunnelTicket ticket, TcpConnection* connection);
  // Ends the tunnels of nodes that are no longer served.
  void KeepOnly(const std::function<bool(NodeId)>& serves);
  // Call it after writing: resumes reading where there is room again.
  void ResumeReading();
  void Tick(MonotonicTime now);

  size_t tunnels() const { return splices_.size(); }
  bool full() const { return tunnels() >= kTunnelsMax; }
  uint64_t bytes_relayed() const { return bytes_relayed_; }

 private:
  struct End;
  struct Splice;
  class EndSession;

  FaultTable* const faults_;
  MonotonicTime now_;
  std::vector<std::shared_ptr<Splice>> splices_;  // shared with their sessions
  uint64_t bytes_relayed_ = 0;
};

}  // namespace eddy::server
