// Marks the buckets whose data was lost with its replicas (server/insight/settings/lost_buckets.h).
//
// Members can be removed without a vote, so the mark cannot precede their removal. Instead, each
// node stops reporting progress until the mark is decided. That keeps the old layout live, in which
// the data has no reachable quorum, so there is no moment at which it is empty and open.
// A loss to corruption holds nothing up, and waits in LostRecords until its mark is decided.
// Loop thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/random.h"
#include "base/time.h"
#include "node/cluster/cluster.h"
#include "node/routing/bucket.h"
#include "server/config/config.h"
#include "server/insight/settings/lost_buckets.h"
#include "server/monitor/lost_records.h"

namespace eddy::server {

class LossMarker {
 public:
  // Orders the mark if one is missing. False: the node must not report progress yet.
  // `records` is null for a node without files.
  [[nodiscard]] bool Record(Now now, const Config& config, const node::BucketTable& table,
                            LostRecords* records, cluster::Cluster* cluster, Random* random);

 private:
  void Propose(Now now, const Config& config, const insight::LostBuckets& lost,
               cluster::Cluster* cluster, Random* random);

  std::optional<uint64_t> checked_layout_;
  uint64_t checked_settings_ = 0;
  std::optional<insight::LostBuckets> missing_;
  std::string order_;  // the id of the last one
  MonotonicTime order_at_;
};

}  // namespace eddy::server
