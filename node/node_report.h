// What a node (node/node.h) says about itself to metrics and admin calls. Plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace eddy::node {

// A partition that this node shares with other owners.
struct SyncState {
  uint32_t partition = 0;
  // Of the owner and number of replicas that was found equal least lately; nullopt: one never was.
  std::optional<MonotonicTime> equal_at;
  // Of those with whom it is for this node to begin; MonotonicTime::max() if there are none.
  std::optional<MonotonicTime> begun_equal_at;
  bool under_way = false;
};

// What this node copies from one that held it before, because the newest layout gives it to this
// one. A partition is compared with each of those that held it, and for each number of replicas
// that buckets have.
struct FillSource {
  NodeId from;
  size_t comparisons = 0;
  size_t copied = 0;   // of them, after which all was here that the other one had
  size_t checked = 0;  // likewise, when nobody could write past this node any more
  uint64_t records = 0;
  uint64_t bytes = 0;
};
struct NodeFilling {
  std::optional<MonotonicTime> since;  // nullopt: nothing is to be filled
  std::vector<FillSource> sources;
  size_t partitions = 0;
  size_t copied = 0;              // of them, that one of the former owners has given whole
  size_t checked = 0;             // that all have, when nobody could write past this node any more
  std::vector<uint32_t> missing;  // the partitions that are not copied
};

// A partition whose replicas change (ring/partition_table.h).
struct MovingPartition {
  uint32_t partition = 0;
  bool has_switched = false;      // only its release is left
  std::set<NodeId> copying = {};  // the members that have not copied it yet
  std::set<NodeId> absent = {};   // those that its next step needs, and that cannot be reached
};
struct NodeMoves {
  size_t switched = 0;  // partitions whose reads have reached the newest layout since moves began
  std::vector<MovingPartition> partitions = {};
  std::set<NodeId> use_target = {};  // the members whose requests all reach the newest layout
};

// The builds of the Merkle trees that this node lacks.
struct TreeProgress {
  size_t failing = 0;                          // partitions whose builds fail again and again
  std::optional<MonotonicTime> began_at = {};  // of the build that runs; nullopt: none does
  uint64_t token = 0;                          // that it has reached
};

// How long another member's answers usually take this node of late, or its own store; nothing where
// clients have had no need of it lately.
struct AnswerTimes {
  std::optional<Duration> read;
  std::optional<Duration> write;  // until it is durable there; of its own store, until it is taken
  // Others are asked before it, since one of these takes so much longer than theirs.
  bool slow = false;
};

// Cheap to make, so it may be polled.
struct HealthFigures {
  bool is_slow = false;  // unlike the penalty, this ends soon after its cause
  uint64_t link_stalls = 0;
  size_t leaderless_databases = 0;
  // The partitions, and ranges of tokens in them (storage/damage.h), in which this replica has lost
  // records that it is copying back from the others.
  size_t damaged_partitions = 0;
  size_t damaged_ranges = 0;
  // They are damaged because the node has started from an old copy of its data directory.
  bool has_outdated_disk = false;
  // That disk is behind (node/tombstones/removal_rounds.h), so the node does not catch up.
  bool has_missed_removal = false;
  uint64_t removal_round = 0;  // the last that it knows to be complete
};

// The state of the node's background work and features. Making one visits every partition.
struct NodeReport {
  size_t background_in_flight = 0;
  uint64_t background_bytes_per_second = 0;  // 0: without a limit

  std::vector<NodeId> hint_owners;  // for which there may be hints here, ascending

  bool compares = false;  // it keeps Merkle trees, and compares them with the other replicas
  // Partitions whose tree it has, whose tree it wants, and whose tree it wants but lacks.
  size_t trees_known = 0;
  size_t trees_wanted = 0;
  size_t trees_missing = 0;
  TreeProgress tree_progress;
  // The comparisons that Node::StartSync has begun since there were none, and those of them that
  // have not ended equal yet.
  size_t syncs_asked = 0;
  size_t syncs_left = 0;
  // The partition that the scrubber (node/background/scrubber.h) reads now.
  std::optional<uint32_t> scrubbing;

  // The comparisons with former replicas that it needs before it holds all that the newest layout
  // gives it, and those of them that are made.
  size_t fills = 0;
  size_t filled = 0;
  size_t partitions_to_hand_over = 0;    // still to be searched for records that others should hold
  uint64_t held_up_tombstone_bytes = 0;  // see Reaper::held_up_bytes

  size_t score_order_bytes = 0;  // of the sorted sets that it leads
  size_t log_row_bytes = 0;      // the largest among the replicated logs that it leads
  // The colocated databases in which one of its clients has run a blocking command.
  std::vector<std::string> queue_databases;
  bool is_promoted = false;  // see Node::Promote
};

}  // namespace eddy::node
