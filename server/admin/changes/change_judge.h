// Judges a change of members or of replicas by the verdict that it would cause, with the members
// that this node reaches now. Plans and the gate (server/admin/changes/change_gate.h) use the same
// judgement. Loop thread only.
#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "node/cluster/cluster.h"
#include "node/node.h"
#include "server/insight/verdict/cluster_verdict.h"

namespace eddy::server {

// What is wrong with the members, and with the nodes that some changes would add.
struct MemberFaults {
  static MemberFaults Of(const cluster::Cluster& cluster, const node::Node& node,
                         std::span<const ring::LayoutChange> changes);

  std::set<NodeId> down;
  std::set<NodeId> unconfirmed;  // those of them that gossip has not given up
  std::set<NodeId> failed;       // they answer, but their stores do not work
  std::set<NodeId> full;

  friend bool operator==(const MemberFaults&, const MemberFaults&) = default;
};

// Lives for one call. Requires a node that is a member.
class ChangeJudge {
 public:
  ChangeJudge(const cluster::Cluster& cluster, const node::Node& node,
              std::span<const ring::LayoutChange> changes = {});

  bool Answers(NodeId member) const { return !faults_.down.contains(member); }
  bool HasMajority() const { return HasMajorityIn(newest_); }
  // Whether acknowledged writes may be lost if these changes are made as they are.
  bool LosesData(std::span<const ring::LayoutChange> changes) const;

  // Which of these changes may begin now, and for what the others wait. A member that answers
  // hands over its data, even if its removal is forced.
  cluster::Permission Judge(std::span<const ring::LayoutChange> changes) const;
  // The verdict while the data moves if service would stop then or a member that leaves is down,
  // and otherwise the one afterwards.
  std::optional<insight::Health> VerdictOf(std::span<const ring::LayoutChange> changes) const;

  // The same for a change of n or regions, whose `buckets` count from the next layout on. The
  // obstacle completes "waits for", and is empty if there is none.
  std::string ObstacleToMove(const node::BucketTable& buckets) const;
  std::optional<insight::Health> VerdictOfMove(const node::BucketTable& buckets) const;

 private:
  bool HasMajorityIn(const ring::Layout& layout) const;
  std::vector<insight::NodeView> ViewsOf(const ring::Layout& layout) const;
  bool IsWorse(const insight::BucketRules& rules, const insight::BucketRules& before) const;
  // nullopt: that layout cannot be added now.
  std::optional<insight::BucketRules> RulesDuringMove(const ring::Layout& next,
                                                      const node::BucketTable& buckets) const;
  // The rules under which requests would fail that succeed now; nullopt: there are none.
  std::optional<insight::BucketRules> FindOutage(const ring::Layout& next,
                                                 const node::BucketTable& buckets) const;
  insight::Health VerdictBy(const insight::BucketRules& rules) const;
  insight::Health VerdictOfLayout(const ring::Layout& next, const node::BucketTable& buckets) const;
  std::optional<ring::BucketLosses> LossesWith(const ring::Layout& next) const;
  // Such as "n3 to come back and disk space on n1".
  std::string SayRepairs() const;

  // The change that is made in place of this one.
  ring::LayoutChange Softened(const ring::LayoutChange& change) const;
  std::string ObstacleToOne(const ring::LayoutChange& change) const;
  std::string ObstacleToRemovals(std::span<const ring::LayoutChange> changes) const;
  std::string ObstacleToPlanned(std::span<const ring::LayoutChange> changes) const;
  bool FillsFullDisk(const ring::Layout& next) const;

  const cluster::Cluster& cluster_;
  const node::BucketTable& buckets_;
  const ring::LayoutHistory& layouts_;
  const ring::Layout& newest_;
  const MemberFaults faults_;
};

}  // namespace eddy::server
