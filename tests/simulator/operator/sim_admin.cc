#include "tests/simulator/operator/sim_admin.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "server/admin/admin.h"
#include "server/admin/admin_process.h"
#include "server/admin/changes/new_losses.h"
#include "server/config/cluster_buckets.h"
#include "server/monitor/bucket_rules.h"

namespace eddy::sim {

SimAdmin::SimAdmin(cluster::Cluster* cluster, node::Node* node, storage::Engine* engine,
                   PlantedBug bug, Random random)
    : cluster_(*cluster), node_(*node), engine_(*engine), bug_(bug), random_(random) {}

node::BucketTable SimAdmin::BucketsOf(const cluster::Settings& settings) {
  return server::BucketsOf(settings).value();
}

bool SimAdmin::IsHidden(const insight::LostBuckets& lost) const {
  return bug_ == PlantedBug::kQuorumLossUnmarked &&
         std::ranges::all_of(lost.losses, [](const auto& each) {
           return each.second.empty() || each.second.keeps_replicas();
         });
}

bool SimAdmin::HidesLoss() const {
  if (bug_ != PlantedBug::kQuorumLossUnmarked || cluster_.layouts() == nullptr) return false;
  const auto lost = server::WithNewLosses(*cluster_.layouts(), node_.buckets(), {},
                                          server::LossList::Of(cluster_.settings()));
  return lost && IsHidden(*lost);
}

void SimAdmin::EmptyLossList(Now now) {
  const cluster::Settings& settings = cluster_.settings();
  if (cluster_.layouts() == nullptr || cluster_.layouts()->live().size() > 1 ||
      settings.Find(server::LossList::kSetting) == nullptr) {
    return;
  }
  const std::string id = "emptied after " + std::to_string(settings.version());
  if (cluster_.Waits(id)) return;
  static_cast<void>(cluster_.Order(now, {.id = id,
                                         .by = "a bug",
                                         .at = now.wall,
                                         .changes = {server::LossList().ChangeOf(settings)}}));
}

bool SimAdmin::MayReport() const {
  return cluster_.layouts() != nullptr && marked_layout_ == cluster_.layouts()->newest().version();
}

void SimAdmin::Tick(Now now) {
  if (bug_ == PlantedBug::kListEmptiedByMove) EmptyLossList(now);
  const bool is_marked =
      HidesLoss() || marker_.Record(now, config_, &node_, nullptr, &cluster_, &random_);
  marked_layout_.reset();
  if (is_marked && cluster_.layouts() != nullptr)
    marked_layout_ = cluster_.layouts()->newest().version();
  if (bug_ == PlantedBug::kFourLayoutsOnly && cluster_.layouts() != nullptr &&
      cluster_.layouts()->live().size() >= 4) {
    return cluster_.Permit(now, {});
  }
  const auto& orders = cluster_.orders();
  const bool is_forced = std::ranges::any_of(orders, &ring::LayoutChange::is_forced);
  if (!orders.empty() &&
      bug_ == (is_forced ? PlantedBug::kForceSkipsCopy : PlantedBug::kOrderUnjudged)) {
    return cluster_.Permit(now,
                           {.layout = cluster_.layouts()->newest().version(), .changes = orders});
  }
  gate_.JudgeOrders(now, node_, &cluster_);
}

wire::AdminReply SimAdmin::Call(Now now, const wire::AdminRequest& request) {
  if (bug_ == PlantedBug::kCancelKeepsOrders && request.call == "cluster.cancel" &&
      cluster_.MayMoveData()) {
    return {.error = cluster_.PlanCancel().error()};
  }
  if (request.call.starts_with("settings.")) {
    return server::RunProcessCall({.cluster = cluster_,
                                   .node = node_,
                                   .engine = engine_,
                                   .config = config_,
                                   .buckets = node_.buckets(),
                                   .random = random_,
                                   .now = now},
                                  request);
  }
  const storage::HintLedger hints;
  return server::RunAdmin({.cluster = cluster_, .node = node_, .now = now, .hints = hints},
                          request);
}

wire::NodeStatus SimAdmin::Status() const {
  const ring::Layout& newest = cluster_.layouts()->newest();
  std::string_view reason;
  wire::NodeStatus status{.node = node_.id(),
                          .ready = node_.Ready(&reason),
                          .layout_version = layout().version(),
                          .layout_newest = newest.version(),
                          .counters = {{"now_out_of_room", node_.IsFull(node_.id()) ? 1U : 0U}}};
  for (const ring::Member& member : newest.members()) {
    status.members.push_back({.id = member.id,
                              .name = member.name,
                              .zone = member.zone,
                              .weight = member.weight,
                              .reachable = node_.Reachable(member.id),
                              .region = member.region});
  }
  for (const ring::Layout::Region& region : newest.regions()) {
    if (newest.has_regions()) status.regions.push_back(region.name());
  }
  return status;
}

std::optional<insight::LostBuckets> SimAdmin::LossesWithout(std::span<const NodeId> members) const {
  ring::LayoutHistory layouts = *cluster_.layouts();
  if (!members.empty()) {
    std::vector<ring::LayoutChange> changes;
    for (const NodeId id : members)
      changes.push_back({.kind = ring::LayoutChange::Kind::kRemove, .id = id});
    const auto plan = cluster_.PlanOnly(changes);
    if (!plan || plan->layout.regions().size() != layouts.newest().regions().size() ||
        !layouts.Add(plan->layout)) {
      return std::nullopt;
    }
  }
  const insight::LostBuckets recorded = server::LostBucketsOf(cluster_.settings());
  const auto lost = server::WithNewLosses(layouts, node_.buckets(), recorded,
                                          server::LossList::Of(cluster_.settings()));
  return lost && !IsHidden(*lost) ? *lost : recorded;
}

insight::BucketRules SimAdmin::Rules() const {
  const ring::LayoutHistory& layouts = *cluster_.layouts();
  if (bug_ == PlantedBug::kVerdictIgnoresChange)
    return server::BucketRulesIn(layouts.oldest(), node_.buckets());
  return *server::BucketRulesOf(&layouts, node_.buckets(), server::BucketNaming::kShown);
}

}  // namespace eddy::sim
