// Measures for how long requests stall on the links to the members of this node's region. After a
// sign of trouble it pings a link until that has been quiet for a while. The link stalls while
// neither the ping nor any request gets its answer, whichever direction is at fault. Time that
// either event loop has lost does not count, and neither does a link that is full. Part of the
// node, on its thread.
//
// TCP hides packet loss as rare, long stalls: a link that loses a fifth of its packets answers most
// pings at once, and then nothing for 200 ms or more. A median of round trips misses that. So a
// node adds up the time for which its links and its disk stall, and takes the penalty `slow` if it
// loses far more than its peers. A stall begins after 100 ms. The time of requests alone would not
// do, because it includes the peer's disk and queues, and because a node with a penalty sends few.
//
//   - Only recurring stalls count. They must span five of the last ten seconds, and the two longest
//     are left out. One outage therefore moves no eventually consistent key.
//   - The other links say who is at fault. If most links of a node stall, four times as long as
//     those of its peers, the node takes the penalty. If one link stalls and the other links of
//     both ends do not, it gets a tunnel. Tunnels are left out of a node's figures, because a slow
//     relay would make all nodes look alike. Syncs of 100 ms or more are compared with the peers'
//     in the same way.
//   - Load is no fault, because it would move with the leadership. A node counts only the time
//     during which its own event loop is punctual. It also ignores a link that carries over 4 MB a
//     second.
//   - A starved process is at fault. If the event loop is 120 ms late and has used hardly any CPU
//     time meanwhile, something else has stopped it, such as the hypervisor or swapping. A node
//     that loses a fifth of its time in this way, and four times as much as its peers' loops, takes
//     the penalty.
//   - A slow node stays the master of one hash slot. A cluster client may keep its slot map for
//     ever. If that map lacked the node, the client's scans would miss the node's keys after the
//     penalty has ended.
//
// Limits:
//   - A node that exhausts its own CPU quota gets no penalty, because its successor would do the
//     same. On overloaded machines, packet loss is found later or not at all. eddyctl leader avoid
//     works in both cases.
//   - Until the penalty begins, one stall can make the leader look hung, or outlast a deadline. In
//     an eventually consistent bucket, a command in flight then has an unknown outcome, because the
//     leader may still run it.
//   - A region needs three running members, because two cannot tell which of them is at fault.
//   - A request that needs every replica still waits for the slow one.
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
