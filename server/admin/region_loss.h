// Marks the buckets that were stored only in a lost region (server/insight/lost_buckets.h).
//
// A region can be given up without a vote, so the mark cannot precede its removal. Instead, each
// node stops reporting progress until the mark is decided. That keeps the old layout live, in which
// the bucket has no reachable replica, so there is no moment at which it is empty and open.
// Loop thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/random.h"
#include "base/time.h"
#include "node/bucket.h"
#include "node/cluster/cluster.h"
#include "ring/layout_history.h"
#include "server/config/config.h"
#include "server/insight/lost_buckets.h"

namespace eddy::server {

// `recorded` plus the buckets that the live layouts have lost since; nullopt if there are none. A
// region is lost when all its members with data are removed or replaced before handing it over.
std::optional<insight::LostBuckets> WithNewLosses(const ring::LayoutHistory& layouts,
                                                  const node::BucketTable& table,
                                                  const insight::LostBuckets& recorded);

class RegionLoss {
 public:
  // Orders the mark if one is missing. False: the node must not report progress yet.
  [[nodiscard]] bool Record(Now now, const Config& config, const node::BucketTable& table,
                            cluster::Cluster* cluster, Random* random);

 private:
  std::optional<uint64_t> checked_layout_;
  uint64_t checked_settings_ = 0;
  std::optional<insight::LostBuckets> missing_;
  std::string order_;  // the id of the last one
  MonotonicTime order_at_;
};

}  // namespace eddy::server
