// How a node follows the cluster's view and its buckets: it places requests by the live layouts,
// has its new partitions filled, and reports how far it has come. It alone changes the node's view,
// topology and buckets. Part of the node, on its thread.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "node/background.h"
#include "node/cluster/view.h"
#include "node/features/commands/commands.h"
#include "node/features/regions/regions.h"
#include "node/health_keeper.h"
#include "node/moves/partition_mover.h"
#include "node/quorum/lease_keeper.h"
#include "node/services.h"

namespace eddy::node {

class LayoutFollower {
 public:
  // All of them outlive the follower.
  struct Parts {
    cluster::View& view;
    Topology& topology;
    BucketTable& buckets;
    Peers& peers;
    HealthKeeper& health;
    LeaseKeeper& leases;
    Background& background;
    Commands& commands;
    Regions& regions;
  };

  LayoutFollower(const Services& services, const Parts& parts);

  // As in Node.
  void Follow(OpContext& context, cluster::View view);
  void Follow(OpContext& context, BucketTable table);
  const cluster::Report& report() const { return report_; }
  std::optional<NodeMoves> Moves() const;
  PartitionMover& mover() { return mover_; }

  // Call these two at every tick. `is_idle`: no request is in flight.
  void ReportProgress(OpContext& context, bool is_idle);
  // Accepts the doubts of gossip that Follow has put off.
  void BelieveSilentNeighbours(MonotonicTime now);

  // True: the node is about to be removed, and has refused this new request of a client.
  bool RefusesWhileLeaving(OpContext& context, const Origin& origin) const {
    return closing_ && RefuseIfAboutToLeave(context, origin);
  }

 private:
  // Since when this node, which leaves by that layout, has handed over all that it held.
  struct Closing {
    uint64_t version = 0;
    MonotonicTime since;
  };

  // Accepts what is new in this view about the health of the others.
  void Believe(MonotonicTime now, const cluster::View& view);
  // Does nothing if the layouts have not changed, as in most views.
  void FollowLayouts(OpContext& context);
  bool RefuseIfAboutToLeave(OpContext& context, const Origin& origin) const;

  const Services node_;
  cluster::View& view_;
  Topology& topology_;
  BucketTable& buckets_;
  Peers& peers_;
  HealthKeeper& health_;
  LeaseKeeper& leases_;
  Background& background_;
  Commands& commands_;
  Regions& regions_;

  PartitionMover mover_{MoveParts{node_, leases_, background_, commands_, regions_}};
  cluster::Report report_;
  std::optional<Closing> closing_;
  // What the topology was made from, and whether this node is a member.
  std::optional<std::pair<ring::PartitionTable, bool>> followed_;
};

}  // namespace eddy::node
