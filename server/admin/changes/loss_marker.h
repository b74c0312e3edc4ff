// Marks the buckets whose data was lost with its replicas (server/insight/settings/lost_buckets.h).
//
// Members can be removed without a vote, so the mark cannot precede their removal. Instead, each
// node stops reporting progress until the mark is decided. That keeps the old layout live, in which
// the data has no reachable quorum, so there is no moment at which it is empty and open.
// The note about a lost zone (server/insight/settings/lost_zones.h) and the list of losses
// (loss_list.h) are decided in the same way.
// A loss to corruption holds nothing up, and waits in LostRecords until its mark is decided.
// Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "node/cluster/cluster.h"
#include "node/node.h"
#include "node/routing/bucket.h"
#include "server/admin/changes/loss_list.h"
#include "server/admin/changes/loss_verifier.h"
#include "server/config/config.h"
#include "server/insight/settings/lost_buckets.h"
#include "server/monitor/lost_records.h"

namespace eddy::server {

class LossMarker {
 public:
  // Orders what is missing, and takes part in a verification. False: the node must not report
  // progress yet. `records` is null for a node without files.
  [[nodiscard]] bool Record(Now now, const Config& config, node::Node* node, LostRecords* records,
                            cluster::Cluster* cluster, Random* random);

 private:
  void WatchMembers(Now now, const cluster::Cluster& cluster);
  // Brings `list_` and `missing_` up to date with the cluster.
  void FindMissing(WallTime now, const node::BucketTable& table, const cluster::Cluster& cluster);
  // The change that notes the zones which are lost and not noted yet; nullopt: there are none.
  std::optional<cluster::SettingsChange> NoteOfZones(WallTime now, const node::BucketTable& table,
                                                     const cluster::Cluster& cluster) const;
  // nullopt: this process has not seen all of the zone's removed members.
  std::optional<WallTime> LastContactWith(std::string_view zone,
                                          const ring::LayoutHistory& layouts) const;
  void Propose(Now now, const Config& config, std::vector<cluster::SettingsChange> changes,
               cluster::Cluster* cluster, Random* random);

  std::optional<uint64_t> checked_layout_;
  uint64_t checked_settings_ = 0;
  std::optional<node::BucketTable> checked_buckets_;
  std::set<LossList::FormerQuorum> raised_quorums_;  // by changes of buckets, and not listed yet
  LossList list_;                                    // as it is decided
  LossVerifier verifier_;
  std::vector<cluster::SettingsChange> missing_;
  std::map<NodeId, WallTime> seen_at_;  // when gossip last had each member as not dead
  MonotonicTime watch_at_;
  std::string order_;  // the id of the last one
  MonotonicTime order_at_;
};

}  // namespace eddy::server
