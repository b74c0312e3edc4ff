// What the data path goes by about the other nodes: whether messages have a way, whether answers
// come and how long they take, which it learns by itself; and what gossip says of them. It only
// chooses whom to try first; it never decides ownership. Every node that was met has an index here
// that stays its own for as long as this process lives, whatever the layouts say: layouts come and
// go under the operations that are under way.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/answer_time.h"
#include "base/ids.h"
#include "base/time.h"
#include "gossip/member.h"

namespace eddy::node {

struct PeerIndex {
  uint16_t value = 0;

  friend auto operator<=>(const PeerIndex&, const PeerIndex&) = default;
};

// This node itself.
inline constexpr PeerIndex kSelf{0};

// What a node is asked for. Each takes a time of its own, so that only like is compared with like:
// to show a replica's record; to make one durable (of this node's own store: to take it, since the
// rest keeps nobody waiting); to coordinate what a client asked another node for.
enum class Work : uint8_t { kRead, kWrite, kForwardedRead, kForwardedWrite };
inline constexpr size_t kWorks = 4;

class Peers {
 public:
  // How many different nodes a process may meet in its life.
  static constexpr size_t kPeersMax = UINT16_MAX;

  // Self is always reachable.
  explicit Peers(NodeId self);

  // The node's index, a new one if it was never met; nullopt: the table is full.
  std::optional<PeerIndex> Meet(NodeId id);
  std::optional<PeerIndex> Find(NodeId id) const;
  NodeId IdOf(PeerIndex peer) const { return peers_[peer.value].id; }
  // Every index below this is a node that was met.
  size_t size() const { return peers_.size(); }

  // By peer, a number that the members of one zone have in common. Empty if there is one zone.
  void SetZones(std::vector<size_t> zones) { zones_ = std::move(zones); }
  size_t ZoneOf(PeerIndex peer) const {
    return peer.value < zones_.size() ? zones_[peer.value] : 0;
  }

  // The transport has, or has lost, a connection.
  void Up(PeerIndex peer, MonotonicTime now = {}) {
    Peer& state = peers_[peer.value];
    state = Peer{.id = state.id,
                 .connected = true,
                 .shunned = state.shunned,
                 .lags = state.lags,
                 .up_at = now};
  }
  // `closed`: by the peer's machine, as when the process has ended.
  void Down(PeerIndex peer, bool closed = false) {
    Peer& state = peers_[peer.value];
    state.connected = false;
    state.closed = closed && state.up_at.has_value();
  }
  // One that was sent away from the cluster is as good as unreachable, whatever it says.
  void Shun(PeerIndex peer, bool shunned) { peers_[peer.value].shunned = shunned; }
  // What gossip says: the suspect are asked last, and the dead and those who are about to stop not
  // at all. What a peer says itself counts for more than what is doubted of it.
  void Believe(PeerIndex peer, gossip::Liveness liveness) {
    peers_[peer.value].liveness = liveness;
  }
  // It is unreachable until it is heard again (node/features/leaders/hang_detector.h).
  void NoteHung(PeerIndex peer) { peers_[peer.value].hung = true; }
  bool IsHung(PeerIndex peer) const {
    return peers_[peer.value].hung && peers_[peer.value].connected;
  }
  void Heard(PeerIndex peer) {
    peers_[peer.value].hung = false;
    gossip::Liveness& liveness = peers_[peer.value].liveness;
    if (gossip::IsDoubt(liveness)) liveness = gossip::Liveness::kAlive;
  }
  bool Reachable(PeerIndex peer) const {
    const Peer& state = peers_[peer.value];
    return state.connected && !state.shunned && !state.hung &&
           state.liveness <= gossip::Liveness::kSuspect;
  }

  // A message to or from the peer is taking long, but still moves. Requests and replies wait
  // behind it, so background work keeps waiting too: to send a record again would only lengthen the
  // queue. That lasts a little beyond the transfer, because the record has yet to be stored.
  void NoteTransfer(PeerIndex peer, MonotonicTime now) {
    peers_[peer.value].transfers_until = now + kAfterTransfer;
  }
  bool IsTransferring(PeerIndex peer, MonotonicTime now) const {
    return peers_[peer.value].connected && now < peers_[peer.value].transfers_until;
  }

  bool Connected(PeerIndex peer) const { return peers_[peer.value].connected; }
  bool HasClosed(PeerIndex peer) const { return peers_[peer.value].closed; }
  // Of its last connection; nullopt: there was none.
  std::optional<MonotonicTime> UpAt(PeerIndex peer) const { return peers_[peer.value].up_at; }
  // Another node may lead the peer's keys by now, without having seen what is still to arrive from
  // the peer. Returns false if that was known.
  bool NoteReplaced(PeerIndex peer, MonotonicTime now) {
    return std::exchange(peers_[peer.value].replaced_until, now + kReplacedFor) <= now;
  }
  bool IsReplaced(PeerIndex peer, MonotonicTime now) const {
    return now < peers_[peer.value].replaced_until;
  }
  // It has said goodbye, and is still connected or connected again.
  bool ConnectedButLeft(PeerIndex peer) const {
    const Peer& state = peers_[peer.value];
    return state.connected && !state.shunned && state.liveness == gossip::Liveness::kLeft;
  }

  // An answer to a request came, or its time ran out. A peer that left kSilencesMax requests in a
  // row unanswered is silent until it answers again: connected, perhaps stopped; asked last.
  void Answered(PeerIndex peer) { peers_[peer.value].unanswered = 0; }
  void LeftUnanswered(PeerIndex peer);
  bool Silent(PeerIndex peer) const {
    return peers_[peer.value].unanswered >= kSilencesMax || Suspect(peer);
  }
  bool Suspect(PeerIndex peer) const {
    return peers_[peer.value].liveness == gossip::Liveness::kSuspect;
  }
  // It has the penalty for being slow. Its answer times may not show that, because a link that
  // loses packets is quick between its stalls.
  void NoteLags(PeerIndex peer, bool lags) { peers_[peer.value].lags = lags; }
  bool Lags(PeerIndex peer) const { return peers_[peer.value].lags; }
  bool IsAskedLast(PeerIndex peer) const { return Silent(peer) || Lags(peer); }
  // Whether a peer that lags is the best one to read from all the same, because the quickest of the
  // others takes far longer. A penalty outlasts its cause, and another node may be sick by then.
  bool ReadsBestDespiteLag(PeerIndex peer, Duration quickest_other) const;

  // How long a peer's answers take, this node's own store included, as far as clients wait for
  // them. Refusals say nothing of that, and must not be added: who refuses is quick.
  void Took(PeerIndex peer, Work work, Duration time, MonotonicTime now) {
    peers_[peer.value].times[static_cast<size_t>(work)].Add(time, now);
  }
  const AnswerTime& TimeOf(PeerIndex peer, Work work) const {
    return peers_[peer.value].times[static_cast<size_t>(work)];
  }
  // Of the last call of Took.
  MonotonicTime AnsweredAt(PeerIndex peer) const;
  // See AnswerTime::TakeTest.
  bool TakeTest(PeerIndex peer, Work work, MonotonicTime now, Duration period) {
    return peers_[peer.value].times[static_cast<size_t>(work)].TakeTest(now, period);
  }

  // Reads that are sent to a peer at one time, which is one turn of the event loop, share a packet.
  void NoteRead(PeerIndex peer, MonotonicTime now) { peers_[peer.value].read_at = now; }
  bool HasReadAt(PeerIndex peer, MonotonicTime now) const {
    return peers_[peer.value].read_at == now;
  }

 private:
  static constexpr uint32_t kSilencesMax = 3;
  // If the peer is still connected after that, only its link to another node has failed.
  static constexpr Duration kReplacedFor = std::chrono::seconds(2);

  static constexpr Duration kAfterTransfer = std::chrono::seconds(10);

  struct IdHash {
    size_t operator()(NodeId id) const { return static_cast<size_t>(id.high ^ id.low); }
  };
  struct Peer {
    NodeId id;
    bool connected = false;
    bool shunned = false;
    bool lags = false;
    bool hung = false;
    bool closed = false;
    gossip::Liveness liveness = gossip::Liveness::kAlive;
    uint32_t unanswered = 0;
    std::optional<MonotonicTime> up_at = {};
    MonotonicTime replaced_until = MonotonicTime::min();
    MonotonicTime read_at = MonotonicTime::min();
    MonotonicTime transfers_until = MonotonicTime::min();
    std::array<AnswerTime, kWorks> times;
  };

  std::vector<Peer> peers_;
  std::vector<size_t> zones_;
  std::unordered_map<NodeId, PeerIndex, IdHash> by_id_;  // lookup only
  PeerIndex last_met_ = kSelf;                           // messages come in runs from one peer
};

}  // namespace eddy::node
