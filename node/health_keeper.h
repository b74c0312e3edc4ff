// How a node judges its own health and notices peers that hang. It collects the measurements of
// node/health/, and tells the leadership (node/features/leaders/leadership.h) how fit this node is.
// Part of the node, on its thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/anti_entropy/mender.h"
#include "node/features/commands/blocking/blocking.h"
#include "node/features/leaders/hang_detector.h"
#include "node/features/leaders/leadership.h"
#include "node/features/regions/regions.h"
#include "node/health/link_monitor.h"
#include "node/health/node_health.h"
#include "node/node_report.h"
#include "node/readiness.h"
#include "node/services.h"

namespace eddy::node {

class HealthKeeper {
 public:
  // All of them outlive the keeper.
  struct Parts {
    Peers& peers;
    Leadership& leadership;
    const Readiness& readiness;
    const Mender& mender;
    Blocking& blocking;
    Regions& regions;
  };

  // `was_member`: before this start, so the node may be returning to a running cluster.
  HealthKeeper(const Services& services, const Parts& parts, bool was_member);

  // Call it before an event is handled. If this node has stood still, it takes its keys back.
  void NoticeStall(MonotonicTime now) {
    if (now >= stalled_from_) Retake(now);
  }
  void Receive(MonotonicTime now, PeerIndex from, const wire::LeaderNotice& notice);
  // Requires a notice that is not about a hang of this node.
  void Receive(OpContext& context, PeerIndex from, const wire::FailureNotice& notice);
  // The peer has done without this node for a while.
  void NoteMissedBy(MonotonicTime now, PeerIndex peer);
  void Tick(OpContext& context);
  // A tick after this time counts as late.
  void ExpectTickAt(MonotonicTime time) { tick_due_at_ = time; }

  // Tells the leadership how fit this node is now. The next two do that as well.
  void UpdateStanding();
  void FollowLeaderSettings();
  // From now on, requests are placed at this epoch.
  void ReadBy(uint64_t layout);

  // As in Node.
  bool IsOverdue(PeerIndex peer) const;
  bool LacksLeader(std::string_view database) const;
  HealthFigures Figures() const;

  MonotonicTime ticked_at() const { return ticked_at_; }
  NodeHealth& own() { return health_; }
  LinkMonitor& links() { return links_; }
  HangDetector& hangs() { return hangs_; }

 private:
  void Retake(MonotonicTime now);
  void TickHangs(OpContext& context);
  void TickHealth(OpContext& context);
  void MeasureLink(MonotonicTime now, PeerIndex peer, const wire::LeaderNotice& notice);
  void FindLeaderless(MonotonicTime now);
  // These give the penalties for losing the majority, and for starting into a running cluster.
  void JudgeReach(MonotonicTime now);
  void JudgeRestart(MonotonicTime now, const wire::LeaderNotice& notice);

  const Services node_;
  Peers& peers_;
  Leadership& leadership_;
  const Readiness& readiness_;
  const Mender& mender_;
  Blocking& blocking_;
  Regions& regions_;

  NodeHealth health_;
  LinkMonitor links_{&peers_};
  HangDetector hangs_;

  MonotonicTime ticked_at_;
  MonotonicTime tick_due_at_;
  MonotonicTime stalled_from_ = MonotonicTime::max();  // unless there is a tick before
  std::optional<MonotonicTime> first_tick_at_;
  std::optional<MonotonicTime> ready_at_;
  bool may_have_returned_;  // and has no penalty for that yet
  std::map<PeerIndex, MonotonicTime> missed_until_;
  std::map<std::string, MonotonicTime, std::less<>> leaderless_since_;  // by logged database
  MonotonicTime find_leaderless_at_;

  uint64_t layout_ = 0;
  uint64_t leaders_version_ = 0;
  bool is_avoided_ = false;
  std::vector<uint16_t> moved_here_;  // as in wire::Candidacy
};

}  // namespace eddy::node
