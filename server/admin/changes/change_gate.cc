#include "server/admin/changes/change_gate.h"

#include <utility>

#include "server/admin/changes/bucket_moves.h"
#include "server/admin/changes/region_checks.h"

namespace eddy::server {

namespace {

// Other changes may have come first.
Result<BucketMove> PrepareDeferredMove(const cluster::Cluster& cluster,
                                       const node::BucketTable& buckets,
                                       const cluster::BucketOrder& waiting) {
  const auto order = RebaseMove(waiting, cluster.settings());
  if (!order) return std::unexpected(order.error());
  auto move = PrepareMove(cluster, buckets, *order);
  if (!move) return Fail(Code::kConflict, "it does not fit the present settings");
  if (move->order.cancels_move()) return move;
  if (!MayWait(*order, buckets, move->buckets))
    return Fail(Code::kConflict, "the consistency of a bucket would change");
  if (!CheckRegionsOfBuckets(cluster.layouts()->newest(), buckets, move->buckets)) {
    return Fail(Code::kConflict, "the regions of the cluster have changed");
  }
  return move;
}

}  // namespace

ChangeGate::Facts ChangeGate::FactsOf(const cluster::Cluster& cluster, const node::Node& node) {
  const ring::LayoutHistory& layouts = *cluster.layouts();
  Facts facts{.oldest = layouts.oldest().version(),
              .epoch = layouts.epoch(),
              .newest = layouts.newest().version(),
              .settings = cluster.settings().version(),
              .has_asked_to_go = cluster.has_asked_to_go(),
              .is_cancelling = cluster.IsCancelling(),
              .orders = cluster.orders(),
              .faults = MemberFaults::Of(cluster, node, cluster.orders())};
  for (const auto& [id, waiting] : cluster.HeldBucketOrders()) {
    if (!cluster.Waits(waiting.order.id)) facts.deferred.push_back(waiting.order.id);
  }
  return facts;
}

void ChangeGate::JudgeOrders(Now now, const node::Node& node, cluster::Cluster* cluster) {
  const bool has_work =
      !cluster->orders().empty() || !cluster->HeldBucketOrders().empty() || cluster->IsCancelling();
  if (!has_work || cluster->layouts()->newest().Find(cluster->id()) == nullptr) {
    judged_.reset();
    permission_ = {};
  } else if (Facts facts = FactsOf(*cluster, node); judged_ != facts) {
    judged_ = std::move(facts);
    const ChangeJudge judge(*cluster, node, cluster->orders());
    permission_ = judge.Judge(cluster->orders());
    if (cluster->IsCancelling() && !judge.HasMajority()) {
      permission_.waiting.emplace_back(
          "the last change is cancelled: waits for a majority of the members");
    }
    JudgeMoves(now, node, cluster);
  }
  cluster->Permit(now, permission_);
}

void ChangeGate::JudgeMoves(Now now, const node::Node& node, cluster::Cluster* cluster) {
  const ChangeJudge judge(*cluster, node);
  const auto orders = cluster->HeldBucketOrders();
  // Each is judged by the result of the one before it.
  bool is_voting = !permission_.changes.empty() || judged_->deferred.size() < orders.size();
  for (const auto& [id, waiting] : orders) {
    const cluster::SettingsOrder& order = waiting.order;
    if (cluster->Waits(order.id)) continue;
    auto move = PrepareDeferredMove(*cluster, node.buckets(), waiting);
    if (!move) {
      cluster->EndOrder(id, {.by = order.by, .at = now.wall}, move.error().text,
                        cluster::OrderEnd::kFailed);
      continue;
    }
    const bool cancels = move->order.cancels_move() && judge.HasMajority();
    std::string obstacle = cancels ? "" : judge.ObstacleToMove(move->buckets);
    if (obstacle.empty() && (cancels || !is_voting) &&
        cluster->Order(now, std::move(move->order))) {
      is_voting = true;
      continue;
    }
    if (obstacle.empty()) obstacle = "the changes before it";
    permission_.waiting.push_back(DescribeMove(order) + ": waits for " + obstacle);
  }
}

}  // namespace eddy::server
