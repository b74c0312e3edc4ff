// Moves partitions one at a time (ring/partition_table.h). It has this node copy the partitions
// that it gains, and finds those that can take their next step:
//
//   a copy counts   once it is from old replicas that were fenced at the target's epoch before it
//                   began, and these cover the change (node/routing/replica_change.h)
//   the switch      when all who must copy have done so
//   the release     when old replicas that cover the change are fenced at the epoch of the switch
//
// So an absent member holds up only the partitions that it gains or gives up, or that have no
// majority without it. A change of regions takes each step with all partitions together, because a
// region serves a bucket as a whole. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "node/moves/epoch_fence.h"
#include "node/moves/move_notices.h"
#include "node/moves/move_parts.h"
#include "node/node_report.h"
#include "node/routing/replica_change.h"
#include "ring/partition_table.h"

namespace eddy::node {

class PartitionMover {
 public:
  explicit PartitionMover(const MoveParts& parts)
      : parts_(parts), fence_(parts), notices_(&parts.node.topology) {}

  EpochFence& fence() { return fence_; }
  const EpochFence& fence() const { return fence_; }
  MoveNotices& notices() { return notices_; }

  // The rest requires a view with layouts.
  //
  // The topology or the buckets have changed.
  void Follow(MonotonicTime now);
  // Call it at every tick of a member. It leaves in `report` the steps that this node proposes.
  void Tick(OpContext& context, cluster::Report* report);
  // Whether this node is a replica of nothing, and no request of an earlier target can reach it.
  bool HasGivenUpAll() const;
  // Copies that are not reported yet are compared again.
  void NoteStoreFailure();
  NodeMoves Describe(const Peers& peers) const;

 private:
  // The next step of a partition.
  struct Move {
    bool has_switched = false;
    bool changes_regions = false;
    std::vector<ReplicaChange> changes = {};  // none: it keeps its replicas
  };

  const Topology& topology() const { return parts_.node.topology; }
  const ring::PartitionTable& table() const { return parts_.node.view.layouts->table(); }
  bool IsFenced(PeerIndex member, ring::Epoch epoch) const {
    return notices_.Of(member).fenced >= epoch;
  }
  // At which the old replicas must be fenced before the next step.
  ring::Epoch EpochToFence(uint32_t partition, const Move& move) const {
    return move.has_switched ? table().Of({partition}).epoch : table().target_epoch();
  }
  template <class HasDone>
  bool IsCovered(const ReplicaChange& change, HasDone has_done) const {
    return change.IsCovered([this](PeerIndex peer) { return topology().IsMember(peer); }, has_done);
  }

  EpochFence::AwaitsRegions AwaitsRegionsFor(uint32_t partition, const Move& move) const;
  void ReviewCopies(OpContext& context);
  void NoteCopiedOnceDurable(OpContext& context, std::vector<uint32_t> partitions);
  bool HasCopied(const OpContext& context, uint32_t partition, ReplicaCount n) const;
  bool NeedsAllSources(uint32_t partition, ReplicaCount n) const;
  bool IsWorthWaitingFor(const OpContext& context, PeerIndex source) const;
  bool IsReady(uint32_t partition, const Move& move) const;
  ring::PartitionSteps ReadySteps() const;
  bool IsTimeToPropose(const OpContext& context, const ring::PartitionSteps& steps) const;
  // The absent members of other regions that hold up the next step.
  std::vector<PeerIndex> AwaitedInOtherRegions(const Peers& peers, uint32_t partition,
                                               const Move& move) const;

  const MoveParts parts_;
  EpochFence fence_;
  MoveNotices notices_;

  std::map<uint32_t, Move> moves_;  // by partition; none for those that use the newest layout alone
  EpochFence::AwaitsRegions awaits_regions_ = EpochFence::AwaitsRegions::kNo;  // for any of them
  ring::Epoch epoch_ = 0;
  MonotonicTime epoch_seen_at_;
  uint64_t target_ = 0;
  MonotonicTime target_seen_at_;
  std::set<uint32_t> copied_;  // for that target, and not switched yet
  bool awaits_sync_ = false;
  uint64_t store_failures_ = 0;
  MonotonicTime review_at_;
  std::optional<MonotonicTime> ready_since_;  // some step has been, in this epoch
};

}  // namespace eddy::node
