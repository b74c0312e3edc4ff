#include "server/admin/loss_marker.h"

#include <chrono>
#include <tuple>
#include <utility>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "server/admin/new_losses.h"
#include "server/config/cluster_buckets.h"

namespace eddy::server {

namespace {

constexpr Duration kLossOrderPause = std::chrono::seconds(1);

}  // namespace

bool LossMarker::Record(Now now, const Config& config, const node::BucketTable& table,
                        cluster::Cluster* cluster, Random* random) {
  const ring::LayoutHistory* const layouts = cluster->layouts();
  if (layouts == nullptr) return true;
  const cluster::Settings& settings = cluster->settings();
  if (checked_layout_ != layouts->newest().version() || checked_settings_ != settings.version()) {
    checked_layout_ = layouts->newest().version();
    checked_settings_ = settings.version();
    missing_ = WithNewLosses(*layouts, table, LostBucketsOf(settings));
  }
  if (!missing_) return true;
  if (now.monotonic < order_at_ || cluster->Waits(order_)) return false;
  order_at_ = now.monotonic + kLossOrderPause;
  order_ = fmt::format("{:016x}{:016x}", random->Next(), random->Next());
  cluster::SettingsOrder order{
      .id = order_,
      .by = fmt::format("{}, after data was lost with all its replicas", config.name),
      .at = now.wall,
      .changes = {ChangeOfLostBuckets(settings, *missing_)}};
  if (settings.version() == 0) {
    for (auto& [name, text] : BucketSettingsOf(config)) {
      order.changes.push_back({.name = name, .value = std::move(text)});
    }
  }
  // Every member proposes the same change, and retries until one proposal is decided.
  std::ignore = cluster->Order(now, std::move(order));
  return false;
}

}  // namespace eddy::server
