#include "server/admin/changes/loss_marker.h"

#include <chrono>
#include <tuple>
#include <utility>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "server/admin/changes/new_losses.h"
#include "server/config/cluster_buckets.h"

namespace eddy::server {

namespace {

constexpr Duration kLossOrderPause = std::chrono::seconds(1);

}  // namespace

bool LossMarker::Record(Now now, const Config& config, const node::BucketTable& table,
                        LostRecords* records, cluster::Cluster* cluster, Random* random) {
  const ring::LayoutHistory* const layouts = cluster->layouts();
  if (layouts == nullptr) return true;
  const cluster::Settings& settings = cluster->settings();
  const bool has_new_settings = checked_settings_ != settings.version();
  if (checked_layout_ != layouts->newest().version() || has_new_settings) {
    checked_layout_ = layouts->newest().version();
    checked_settings_ = settings.version();
    missing_ = WithNewLosses(*layouts, table, LostBucketsOf(settings));
  }
  if (missing_) {
    Propose(now, config, *missing_, cluster, random);
    return false;
  }
  if (records == nullptr || records->buckets().empty() ||
      (!has_new_settings && now.monotonic < order_at_))
    return true;
  if (const auto lost = WithCorruption(records->buckets(), table, LostBucketsOf(settings))) {
    Propose(now, config, *lost, cluster, random);
  } else {
    records->Clear();
  }
  return true;
}

void LossMarker::Propose(Now now, const Config& config, const insight::LostBuckets& lost,
                         cluster::Cluster* cluster, Random* random) {
  if (now.monotonic < order_at_) return;
  order_at_ = now.monotonic + kLossOrderPause;
  if (cluster->Waits(order_)) return;
  const cluster::Settings& settings = cluster->settings();
  order_ = fmt::format("{:016x}{:016x}", random->Next(), random->Next());
  cluster::SettingsOrder order{
      .id = order_,
      .by = fmt::format("{}, after data was lost with its replicas", config.name),
      .at = now.wall,
      .changes = {ChangeOfLostBuckets(settings, lost)}};
  if (settings.version() == 0) {
    for (auto& [name, text] : BucketSettingsOf(config)) {
      order.changes.push_back({.name = name, .value = std::move(text)});
    }
  }
  // Every member that knows of the loss proposes it, and retries until one proposal is decided.
  std::ignore = cluster->Order(now, std::move(order));
}

}  // namespace eddy::server
