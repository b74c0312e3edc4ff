// Whether a node may serve. It may not before it is a member and its lease is confirmed, nor while
// an old disk has left its stored records in doubt. Part of the node, on its thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "node/quorum/lease_keeper.h"
#include "node/services.h"
#include "node/tombstones/removal_rounds.h"

namespace eddy::node {

class Readiness {
 public:
  // Borrows all arguments.
  Readiness(const Services& services, const LeaseKeeper* leases, const RemovalRounds* rounds)
      : view_(services.view), buckets_(services.buckets), leases_(*leases), rounds_(*rounds) {}

  // As Node::Ready and Node::Exclude.
  bool Ready(std::string_view* reason) const;
  void Exclude(std::string_view reason) { exclusion_ = reason; }
  bool is_member() const { return view_.member && exclusion_.empty(); }

  bool has_missed_removal() const { return rounds_.is_behind(); }
  uint64_t removal_round() const { return rounds_.marks().completed; }

  // True: it is too early for this message, which has been refused or dropped.
  bool Refuses(OpContext& context, PeerIndex from, const wire::PeerMessage& message) const {
    if (rounds_.is_alarmed() && RefusesForOldDisk(context, from, message)) return true;
    const bool is_early = !leases_.MayVote() && AsksForVote(message);
    return is_early && RefusesWhileRecovering(context, from, message);
  }

  // True once, when the lease is first confirmed.
  bool TakeStart() { return leases_.confirmed() && !std::exchange(has_started_, true); }
  bool has_started() const { return has_started_; }
  void BeginStop() { is_stopping_ = true; }
  bool is_stopping() const { return is_stopping_; }

 private:
  // Whether the answer could count towards the majority of a linearizable key.
  bool AsksForVote(const wire::PeerMessage& message) const;
  bool RefusesForOldDisk(OpContext& context, PeerIndex from,
                         const wire::PeerMessage& message) const;
  static bool RefusesWhileRecovering(OpContext& context, PeerIndex from,
                                     const wire::PeerMessage& message);

  const cluster::View& view_;
  const BucketTable& buckets_;
  const LeaseKeeper& leases_;
  const RemovalRounds& rounds_;
  std::string exclusion_;  // empty: none
  bool has_started_ = false;
  bool is_stopping_ = false;
};

}  // namespace eddy::node
