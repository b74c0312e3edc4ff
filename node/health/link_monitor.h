// Measures for how long requests stall on the links to the members of this node's region
// (docs/internals/decisions/stalls.md). After a sign of trouble it pings a link until that has been
// quiet for a while. The link stalls while neither the ping nor any request gets its answer,
// whichever direction is at fault. Time that either event loop has lost does not count, and
// neither does a link that is full. Part of the node, on its thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "node/health/link_state.h"
#include "node/health/peers.h"
#include "node/health/stall_window.h"
#include "wire/candidacy.h"
#include "wire/send.h"

namespace eddy::node {

class LinkMonitor {
 public:
  // `peers` outlives this.
  explicit LinkMonitor(const Peers* peers) : peers_(*peers) {}

  // A neighbour's leader notice has arrived. Only such peers are monitored.
  void NoteNotice(MonotonicTime now, PeerIndex peer, const wire::NodeTimes& times,
                  Duration round_trip);
  // The peer has waited for this node.
  void NoteComplaint(MonotonicTime now, PeerIndex peer);
  // `tag`: the `node` of the ping that it answers.
  void NotePong(MonotonicTime now, PeerIndex peer, NodeId tag);
  // `excuses_load`: whether heavy traffic can explain the link's stalls.
  void NoteUse(MonotonicTime now, PeerIndex peer, const LinkUse& use, bool excuses_load);
  // `late_by`: as in NodeHealth::Tick.
  void Tick(MonotonicTime now, Duration late_by, std::vector<wire::Send>* sends);

  // Most of this node's links keep stalling, and those of its peers do not.
  bool is_at_fault() const;
  // For wire::StallTimes::links.
  Duration stalled() const { return stalled_; }
  // Without `has_penalty`.
  LinkVerdict VerdictOn(PeerIndex peer) const;
  bool IsRelayed(PeerIndex peer) const;
  uint64_t stalls_seen() const { return stalls_seen_; }

 private:
  struct Ping {
    MonotonicTime sent_at;
    MonotonicTime answered_at;  // of the last request
    Duration waited{};          // since either, while this node ran
  };
  struct Link {
    wire::NodeTimes times;  // the peer's
    MonotonicTime heard_at;
    LinkUse use;
    MonotonicTime used_at;
    MonotonicTime full_until;

    MonotonicTime watched_until;
    MonotonicTime ping_at;
    std::optional<Ping> ping;
    bool was_quick = false;  // since the last stall
    StallWindow stalls;
    StallWindow sudden_stalls;  // those after a quick ping, which a constant delay does not cause

    Duration recurring{};  // as of the last judgement
    std::optional<MonotonicTime> slow_since;
    int lossy_rounds = 0;  // judgements in a row
  };

  void Watch(MonotonicTime now, Link* link);
  void EndWait(MonotonicTime now, Link* link);
  void TickPing(MonotonicTime now, Duration ran_for, PeerIndex peer, Link* link,
                std::vector<wire::Send>* sends);
  void Judge(MonotonicTime now);
  Duration Patience() const;

  const Peers& peers_;
  std::map<PeerIndex, Link> links_;
  MonotonicTime ticked_at_;
  MonotonicTime judge_at_;
  Duration usual_round_trip_{};  // of the peers
  Duration stalled_{};
  int faulty_rounds_ = 0;  // judgements in a row
  uint64_t stalls_seen_ = 0;
};

}  // namespace eddy::node
