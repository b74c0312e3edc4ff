// Notices a key leader that hangs sooner than gossip does
// (docs/internals/decisions/key-leader.md#hung-leaders). A node whose command has no reply pings
// the leader, and asks the other members to do the same. The leader counts as hung, until its next
// message, once this node and a majority of the members have heard nothing from it for kHungAfter.
//
// One slow link therefore replaces no leader. Neither does a stall of the observer, which counts
// only the time during which it runs. Nothing is sent while commands get their replies. Part of the
// node, on its thread.
#pragma once

#include <chrono>
#include <map>
#include <set>
#include <span>
#include <vector>

#include "base/time.h"
#include "node/operation.h"
#include "wire/peer_message.h"

namespace eddy::node {

// To all reachable members except `about`.
void TellOfFailure(OpContext& context, std::span<const PeerIndex> members,
                   wire::FailureNotice::Kind kind, PeerIndex about);

class HangDetector {
 public:
  static constexpr Duration kHungAfter = std::chrono::milliseconds(1100);
  // For so long after a member has said that it is busy, its silence does not count, and requests
  // wait for it (node/routing/excused_time.h).
  static constexpr Duration kBusyFor = std::chrono::seconds(10);

  // Any sign of life.
  void Heard(MonotonicTime now, PeerIndex peer) {
    if (peer.value >= heard_at_.size()) heard_at_.resize(peer.value + size_t{1});
    heard_at_[peer.value] = now;
    if (!watched_.empty()) watched_.erase(peer);
  }
  // A command waits for the peer's reply.
  void Await(OpContext& context, PeerIndex peer);
  // Whether this node votes that the peer hangs.
  bool SeemsHung(PeerIndex peer) const {
    const auto watch = watched_.find(peer);
    return watch != watched_.end() && watch->second.silent_for >= kHungAfter;
  }
  // This node is about to run a long script. `members`: all but this node.
  void AnnounceBusy(OpContext& context, std::span<const PeerIndex> members);
  void Receive(OpContext& context, PeerIndex from, const wire::FailureNotice& notice);
  // Returns the peers that count as hung from now on. `members`: all but this node.
  std::vector<PeerIndex> Tick(OpContext& context, std::span<const PeerIndex> members);
  // Whether the member's regular leader notice is kHungAfter late, as of the last tick. This needs
  // no majority, so it tells a node that it is cut off. It must not decide who leads.
  bool IsOverdue(PeerIndex member) const;

 private:
  struct Watch {
    Duration silent_for{};
    bool is_own = false;  // a command of this node waits, so the others are asked to watch too
    Duration tell_after{};
    std::set<PeerIndex> votes = {};
  };

  void NoteBusy(OpContext& context, PeerIndex member);
  Watch& WatchOf(OpContext& context, PeerIndex peer);

  std::vector<MonotonicTime> heard_at_;  // by peer index
  std::map<PeerIndex, Watch> watched_;
  std::map<PeerIndex, MonotonicTime> busy_until_;
  MonotonicTime ticked_at_;
  MonotonicTime runs_since_;  // this node's last long stall
  MonotonicTime ping_hung_at_;
};

}  // namespace eddy::node
