// Decides how a node reaches one other member: directly, or through a tunnel that a third member
// relays. Pure: events and time come in, and steps go out.
//
// While the connection is missing, silent or poor, the node searches for a relay that gets answers
// from the peer. It opens a tunnel only after such answers have come for kReachedFor, during which
// it keeps dialling directly. So a peer that was merely stopped or paused gets no tunnel.
//
// If two nodes cannot reach each other but both reach a third, gossip finds all three alive, yet
// the two disagree about who leads. Tunnels follow Nifty (Alfatafta et al., OSDI 2020).
//
//   - The relay carries a connection, not messages, because fences rely on one ordered connection
//     for each pair. The hello and TLS run from end to end, and node/ sees an ordinary connection.
//     A tunnel's end never counts as the peer's death, because the relay may have caused it.
//   - An open connection is replaced once a message and the pings after it have had no answer for
//     2.5 seconds.
//   - A poor link counts as broken. A node pings each link in use once a second. The link is poor
//     if the answer takes over a second although little data is moving, or if four connections
//     break in quick succession. A poor link carries no tunnel, so a node that is slow itself gets
//     none.
//   - Routes follow the nodes' health. A tunnel whose relay is slow or avoided moves to another
//     one. Either connection stays in use until its replacement is ready, and for good if there is
//     none.
//   - The direct link must work for 30 seconds before the nodes return to it, because each change
//     of connection interrupts the requests on it. They test it with a complete handshake every two
//     seconds. If the tunnel or its relay is slow, two good handshakes are enough.
//
// Limits:
//   - A tunnel has one relay, and stays within a region. A chain of several broken links can still
//     give an eventually consistent key two leaders.
//   - All three nodes must be members. Bootstrapping needs direct links.
//   - A link that passes handshakes but loses larger packets may get no tunnel.
//   - A relay serves only directly connected members of its region, and at most 128 tunnels.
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
  static constexpr Duration kMeasureEvery = std::chrono::seconds(1);
  static constexpr Duration kRoundTripMax = std::chrono::seconds(1);
  static constexpr Duration kStableAfter = std::chrono::seconds(2);
  static constexpr uint32_t kBreaksMax = 3;

  // The connection was made, replaced or lost.
  void SetRoute(Route route);
  void NoteSent() { unanswered_ = used_ = true; }
  // The link may become a hop of a tunnel, so its round trip matters even without messages.
  void NoteUsed() { used_ = true; }
  void NoteHeard() {
    unanswered_ = false;
    heard_ = true;
    if (!IsPoor() && !wants_detour_) outage_.reset();
  }
  void NotePingAnswered(Duration round_trip);
  // `relay` had an answer from the peer. True: open a tunnel through it now.
  [[nodiscard]] bool NoteReached(MonotonicTime now, NodeId relay);
  void NoteProbeAnswered(MonotonicTime now);
  // Until the route changes. `wants_detour`: the connection works, but a healthy relay would be
  // better. `is_slow`: a tunnel ends as soon as the direct link has answered two probes.
  struct Advice {
    bool wants_detour = false;
    bool is_slow = false;
  };
  void Advise(Advice advice);
  // The search is only for a better route, so not every relay will do.
  bool IsChoosy() const { return wants_detour_ && !IsPoor(); }

  // The direct link is slower than kRoundTripMax, or has broken more than kBreaksMax times since a
  // connection last lived for kStableAfter.
  bool IsPoor() const { return slow_ || breaks_ > kBreaksMax; }
  // There is a tunnel, and the direct link still answers no probe.
  bool NeedsTunnel() const { return route_ == Route::kTunnel && !probes_.good_since; }
  // Whether a close from the other side may count as the end of the peer's process. It may not if
  // a relay could have caused it, or if the peer could have cancelled its dial.
  bool IsCloseByPeer() const { return route_ == Route::kDirect && heard_; }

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
  void TickQuality(MonotonicTime now, Steps* steps);

  Route route_ = Route::kNone;
  bool unanswered_ = false;
  bool heard_ = false;  // on this connection
  bool used_ = false;   // since the last measurement
  bool slow_ = false;
  bool wants_detour_ = false;
  bool returns_early_ = false;
  uint32_t breaks_ = 0;
  std::optional<MonotonicTime> connected_at_;
  MonotonicTime measured_at_;
  std::optional<Outage> outage_;
  Probes probes_;
  uint64_t relays_tried_ = 0;
};

}  // namespace eddy::server
