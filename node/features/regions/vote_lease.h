// Whether this node's side of a cut holds the vote, for buckets with failover = "vote".
//
// Each answer to a lag request from another region is that region's vote, which counts for
// kLeaseTime from the request. The node holds the lease while its own region and those that vote
// for it are a majority of the regions (ring::Layout::IsMajority). So once a majority has given a
// region no vote for kSilenceTime, the leases of that region have ended. No clocks are compared.
// Part of the node, on its thread.
#pragma once

#include <array>
#include <chrono>
#include <map>
#include <optional>
#include <vector>

#include "node/routing/topology.h"

namespace eddy::node {

class VoteLease {
 public:
  static constexpr Duration kLeaseTime = std::chrono::seconds(2);
  static constexpr Duration kSilenceTime = std::chrono::seconds(3);
  // A longer stall ends the lease, because the node's own region may have given it up meanwhile.
  static constexpr Duration kStallMax = std::chrono::seconds(1);
  // Added to a time that another node measures, because its clock may be slower.
  static constexpr Duration kDriftMargin = std::chrono::milliseconds(100);

  // `topology` outlives it.
  explicit VoteLease(const Topology* topology) : topology_(*topology) {}

  // `hears_most_until`: as in RegionLag. The failure detector is not enough, because the others may
  // give this node up long before it gives them up.
  void Tick(MonotonicTime now, MonotonicTime hears_most_until);
  // A node that hears too few of its neighbours neither holds the lease nor gives votes.
  bool SpeaksForRegion(MonotonicTime now) const { return now < speaks_until_; }
  // An earlier process may have voted, answered and run buckets until then.
  MonotonicTime StartedAt(MonotonicTime now) const { return started_at_.value_or(now); }

  // The answer helps that neighbour to speak for the region.
  void NoteAnswer(MonotonicTime now, NodeId neighbour) { answered_at_[neighbour] = now; }
  MonotonicTime LastAnswerTo(MonotonicTime now, const std::vector<NodeId>& neighbours) const;

  void GiveVote(MonotonicTime now, ring::RegionId to);
  // An unreachable neighbour may give votes to any region until that time.
  void AssumeVotesUntil(MonotonicTime until);
  // The regions that have had no vote from this node for kSilenceTime.
  ring::RegionMask SilentRegions(MonotonicTime now) const;
  MonotonicTime LastVoteFor(MonotonicTime now, ring::RegionMask regions) const;

  void TakeVote(MonotonicTime now, MonotonicTime asked_at, ring::RegionId from);
  // Whether the lease has been held without a break since that time.
  bool IsHeldSince(MonotonicTime now, MonotonicTime since) const;
  // Whether the regions that the node reaches are a majority, so that waiting for the lease helps.
  bool IsInReach() const;

  // The operator lets this side serve without the vote, until it has the vote again.
  void Promote() { is_promoted_ |= !held_since_ || !IsInReach(); }
  bool is_promoted() const { return is_promoted_; }

 private:
  bool HasVotes(MonotonicTime now) const;
  void Review(MonotonicTime now);

  const Topology& topology_;
  MonotonicTime speaks_until_ = MonotonicTime::min();
  std::map<NodeId, MonotonicTime> answered_at_;
  MonotonicTime ticked_at_;
  std::optional<MonotonicTime> started_at_;
  std::array<std::optional<MonotonicTime>, ring::kRegionsMax> given_at_;
  std::array<std::optional<MonotonicTime>, ring::kRegionsMax> asked_at_;  // of the last vote
  std::optional<MonotonicTime> held_since_;
  bool is_promoted_ = false;
};

}  // namespace eddy::node
