// Whether a node reaches enough members to serve a bucket, for health checks and for Sentinel. It
// estimates from the layout what the node's requests would find, and decides nothing about them.
// A value that borrows its arguments.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "node/routing/bucket.h"
#include "ring/layout.h"

namespace eddy::server {

class QuorumView {
 public:
  // `layout` has all regions. `reachable` is indexed like its members, and includes `self`.
  QuorumView(const ring::Layout& layout, NodeId self, std::vector<bool> reachable,
             std::string_view name, const node::BucketProperties& bucket);

  // Whether at least half of the bucket's partitions have a quorum. A bucket that asks for more
  // than a majority of its replicas counts as asking for a majority, because it would otherwise
  // make every node unhealthy when one fails.
  bool HasQuorum() const;

  // For a colocated bucket: the members to direct its clients to, best first, reachable or not.
  // Empty without a quorum, and in a minority of the nodes whose quorum needs fallback nodes,
  // because those do not have the data.
  std::vector<NodeId> Leaders() const;

 private:
  struct Share {
    const ring::Layout::Region* region;
    size_t replicas;
  };
  struct Machines {
    size_t all = 0;
    size_t reachable = 0;
  };

  Machines CountMachines(std::span<const ring::MemberIndex> members) const;
  bool HasQuorum(ring::PartitionId partition) const;
  bool HasQuorumIn(const Share& share, ring::PartitionId partition, bool sloppy) const;
  bool MayLead(const Share& share) const;
  ring::PartitionId ColocatedPartition() const;

  const ring::Layout& layout_;
  const std::vector<bool> reachable_;
  const std::string_view name_;
  const node::BucketProperties& bucket_;
  const ring::Layout::Region* own_region_ = nullptr;  // null unless it holds data
  std::vector<Share> shares_;  // of the regions that store the bucket, the node's own first
};

}  // namespace eddy::server
