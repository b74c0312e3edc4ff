// The parts of eddyd that take and judge an operator's commands, in a simulated process: the admin
// calls, the gate for changes and the marker of losses. Every seed that can change members or
// replicas runs them. Most of the operator's injected bugs are here.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "base/random.h"
#include "node/cluster/cluster.h"
#include "node/node.h"
#include "server/admin/changes/change_gate.h"
#include "server/admin/changes/loss_marker.h"
#include "server/config/config.h"
#include "server/insight/settings/lost_buckets.h"
#include "storage/engine.h"
#include "tests/simulator/bugs/planted_bug.h"
#include "wire/admin.h"

namespace eddy::sim {

class SimAdmin {
 public:
  // The parts outlive this object.
  SimAdmin(cluster::Cluster* cluster, node::Node* node, storage::Engine* engine, PlantedBug bug,
           Random random);

  static node::BucketTable BucketsOf(const cluster::Settings& settings);

  // Before the cluster's tick, and only while the node has the cluster's view and buckets.
  void Tick(Now now);
  // Whether the cluster may hear of the node's progress, because no mark is missing.
  bool MayReport() const;
  wire::AdminReply Call(Now now, const wire::AdminRequest& request);

  const cluster::Cluster& cluster() const { return cluster_; }

  // These require a member.
  wire::NodeStatus Status() const;
  insight::BucketRules Rules() const;
  // What would be marked if these members were removed by force now; nullopt if they cannot be, or
  // if a region would go with them.
  std::optional<insight::LostBuckets> LossesWithout(std::span<const NodeId> members) const;
  const ring::Layout& layout() const { return node_.layout(); }

 private:
  bool IsHidden(const insight::LostBuckets& lost) const;
  bool HidesLoss() const;
  void EmptyLossList(Now now);

  cluster::Cluster& cluster_;
  node::Node& node_;
  storage::Engine& engine_;
  const PlantedBug bug_;
  Random random_;
  server::Config config_;
  server::ChangeGate gate_;
  server::LossMarker marker_;
  std::optional<uint64_t> marked_layout_;  // the newest one, if its marks are decided
};

}  // namespace eddy::sim
