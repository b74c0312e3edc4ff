// What passes between a cluster and the nodes that serve its partitions: a view one way, a report
// the other. Both are values, and neither side ever calls the other, so whatever time one of them
// takes to arrive, and however many are on their way, changes nothing but how soon things move on.
//
//                        ┌── View ──▶ node::Node: places requests by its layouts
//   cluster::Cluster ────┤
//                        └◀─ Report ─ how far it has come with them, once that is so
//
// What makes this safe is that progress names the layout that it was made with: a node that follows
// an old view reports of old layouts, and the cluster waits.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/ids.h"
#include "gossip/member.h"
#include "ring/layout_history.h"

namespace eddy::cluster {

struct View {
  // The live layouts, and which of them each partition uses. None: no cluster that this node is, or
  // was, a member of.
  std::optional<ring::LayoutHistory> layouts;
  // Of the newest one.
  bool member = false;
  // The epoch of the layouts that this node has on its disk.
  ring::Epoch stored_epoch = 0;
  // While partitions move, the number of the next decision. The buckets are at least as new.
  uint64_t next_decision = 0;
  // The newest disk format that may be written (node/cluster/common_format.h). Whatever the
  // previous release would not understand waits for this number.
  uint32_t common_format = 0;
  // This node's wall clock may be wrong, so it removes nothing (node/cluster/cluster_clock.h).
  bool doubts_time = false;
  // What the slowest of the members' wall clocks shows, less this node's monotonic clock.
  std::optional<std::chrono::milliseconds> slowest_offset = {};
  // This node has handed over its data, but a waiting order keeps it from removing itself.
  bool is_kept = false;
  // What this node waits for while it is none, for people.
  std::string awaits;
  // The others of whom gossip says anything but that they are alive.
  std::map<NodeId, gossip::Liveness> doubted;

  gossip::Liveness LivenessOf(NodeId id) const {
    const auto found = doubted.find(id);
    return found == doubted.end() ? gossip::Liveness::kAlive : found->second;
  }
};

struct Report {
  // What the node proposes for this View::next_decision; empty: nothing.
  uint64_t decision = 0;
  ring::PartitionSteps steps = {};
  // By the newest layout, of this version, the node is leaving and has nothing left that others
  // should hold; 0: that is not so.
  uint64_t emptied_by = 0;

  friend bool operator==(const Report&, const Report&) = default;
};

}  // namespace eddy::cluster
