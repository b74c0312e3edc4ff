// Who of the others is well (Dynamo, sections 4.8.2 and 4.8.3): brings SWIM (gossip/swim.h)
// together with the process's connections. Probes and news go as datagrams; whole states, and
// probes that datagrams leave unanswered, over the connections. What is found out says whom to ask
// first and whom to do without, and where a member is now; it never decides who owns what. A value
// machine; part of the cluster (node/cluster/cluster.h).
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/random.h"
#include "base/time.h"
#include "gossip/swim.h"
#include "node/cluster/cluster_clock.h"
#include "node/cluster/context.h"
#include "node/cluster/options.h"
#include "ring/layout_history.h"
#include "ring/member.h"
#include "wire/peer_message.h"

namespace eddy::cluster {

class Gossiper {
 public:
  // A node without a peer door takes no part.
  Gossiper(const Options& options, const ring::Member& self, WallTime stored_time, Random random);

  // A datagram.
  void Receive(Context& context, const gossip::Address& from, std::string_view packet);
  // Over the connection.
  void Receive(Context& context, NodeId from, const wire::GossipPacket& packet);
  void Receive(Context& context, NodeId from, const wire::GossipState& state);
  void PeerUp(Context& context, NodeId peer);
  void PeerDown(NodeId peer) {
    clocks_off_.erase(peer);
    ask_back_at_.erase(peer);
  }
  void Excuse(MonotonicTime now, NodeId peer) {
    if (swim_) swim_->Excuse(now, peer);
  }
  void Tick(Context& context);
  // Call it after Tick and after a message. `layouts` may be null.
  void CompareClocks(Now now, const ring::LayoutHistory* layouts) {
    clock_.Update(now, layouts == nullptr ? nullptr : &layouts->newest(), id_);
  }
  const ClusterClock& clock() const { return clock_; }
  ClusterClock& clock() { return clock_; }
  // Tells the others that this node goes by its own will.
  void SayGoodbye(Context& context);

  // Null: it takes no part, or has not begun.
  const gossip::Swim* swim() const { return swim_ ? &*swim_ : nullptr; }
  // Changes whenever it has found out something of a member.
  uint64_t changes() const { return changes_; }
  // How far the clock of one that is connected is ahead of ours, or behind (negative), where that
  // is far: for people alone, who have to mend it. Zero: not far.
  std::chrono::milliseconds ClockAhead(NodeId peer) const {
    const auto off = clocks_off_.find(peer);
    return off == clocks_off_.end() ? std::chrono::milliseconds() : off->second;
  }

  // For how long gossip has had the peer as dead or stopped, or has not heard of it since this
  // process started. nullopt: it is alive or only suspect.
  std::optional<Duration> GoneFor(MonotonicTime now, NodeId peer) const;

 private:
  // Of those that are connected and not known to be well, one is told all, so often: what
  // introduced them to each other may have been lost.
  static constexpr Duration kIntroduceEvery = std::chrono::seconds(1);

  static constexpr std::chrono::milliseconds kClockFarOff = ClusterClock::kTolerance;

  // False: it takes no part.
  bool Begin(Now now);
  // The peer says what time it has.
  void ReadClock(Context& context, NodeId peer, const wire::GossipState& state);
  void ReportClock(Context& context, NodeId peer, const wire::GossipState& state);
  void Introduce(Context& context, NodeId peer);
  void IntroduceNext(Context& context);
  void Perform(Context& context);

  const std::string cluster_;
  const gossip::SwimOptions options_;
  const gossip::Address address_;
  const NodeId id_;
  Random random_;

  MonotonicTime began_at_;
  std::map<NodeId, MonotonicTime> gone_at_;
  std::optional<gossip::Swim> swim_;
  MonotonicTime introduce_at_;
  NodeId introduced_;  // the last one
  uint64_t changes_ = 0;
  std::map<NodeId, std::chrono::milliseconds> clocks_off_;
  std::map<NodeId, MonotonicTime> ask_back_at_;  // not sooner, or two nodes could ask for ever
  ClusterClock clock_;
  gossip::Effects found_;  // scratch
};

}  // namespace eddy::cluster
