// Decides how a node reaches one other member: directly, or through a tunnel that a third member
// relays (docs/internals/decisions/tunnels.md). Pure: events and time come in, and steps go out.
//
// While the connection is missing or silent, the node searches for a relay that gets answers from
// the peer. It opens a tunnel only after such answers have come for kReachedFor, during which it
// keeps dialling directly. So a peer that was merely stopped or paused gets no tunnel.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>

#include "base/ids.h"
#include "base/time.h"

namespace eddy::server {

class RoutePolicy {
 public:
  enum class Route : uint8_t { kNone, kDirect, kTunnel };
  struct Steps {
    bool ping = false;    // ask the peer for a sign of life
    bool search = false;  // ask ChooseRelay() whether it reaches the peer
    bool probe = false;   // test the direct link, and keep the tunnel
    bool leave = false;   // replace the tunnel with a direct connection
  };

  static constexpr Duration kAskEvery = std::chrono::milliseconds(250);
  static constexpr Duration kReachedFor = std::chrono::seconds(1);
  // Below PeerOptions::silence_max, so that the tunnel is there before the peer counts as down.
  static constexpr Duration kSilentFor = std::chrono::milliseconds(2500);
  static constexpr Duration kProbeEvery = std::chrono::seconds(2);
  static constexpr Duration kReturnAfter = std::chrono::seconds(30);

  // The connection was made, replaced or lost.
  void SetRoute(Route route);
  void NoteSent() { unanswered_ = true; }
  void NoteHeard() {
    unanswered_ = false;
    outage_.reset();
  }
  // `relay` had an answer from the peer. True: open a tunnel through it now.
  [[nodiscard]] bool NoteReached(MonotonicTime now, NodeId relay);
  void NoteProbeAnswered(MonotonicTime now);

  Steps Tick(MonotonicTime now);
  // The relay that reaches the peer, or else each in turn. `spread` is constant for a pair of
  // nodes, and gives different pairs different relays. Requires a candidate.
  NodeId ChooseRelay(MonotonicTime now, std::span<const NodeId> candidates, uint64_t spread);

 private:
  // An unbroken series of answers through relays.
  struct Reached {
    NodeId relay;
    MonotonicTime first;
    MonotonicTime last;
  };
  struct Outage {
    MonotonicTime since;
    MonotonicTime asked_at;
    std::optional<Reached> reached = {};
  };
  struct Probes {
    MonotonicTime next_at;
    bool unanswered = false;
    std::optional<MonotonicTime> good_since;
  };

  bool IsReached(MonotonicTime now) const;
  void TickOutage(MonotonicTime now, Steps* steps);
  void TickProbes(MonotonicTime now, Steps* steps);

  Route route_ = Route::kNone;
  bool unanswered_ = false;
  std::optional<Outage> outage_;
  Probes probes_;
  uint64_t relays_tried_ = 0;
};

}  // namespace eddy::server
