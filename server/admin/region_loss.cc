#include "server/admin/region_loss.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <span>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/figures.h"
#include "server/admin/replica_moves.h"
#include "server/config/cluster_buckets.h"

namespace eddy::server {

namespace {

constexpr Duration kLossOrderPause = std::chrono::seconds(1);

// The regions of the bucket in `before` if none of their members with data is in `after`.
std::string RegionsLostBetween(const ring::Layout& before, const ring::Layout& after,
                               const node::BucketProperties& bucket) {
  std::vector<std::string> names;
  for (const ring::Layout::Region& region : before.regions()) {
    if (ReplicasIn(before, region, bucket) == 0) continue;
    const bool survives = std::ranges::any_of(before.members(), [&](const ring::Member& member) {
      return member.region == region.name() && member.weight > 0 &&
             after.Find(member.id) != nullptr;
    });
    if (survives) return {};
    names.push_back(ring::ShownRegionName(region.name()));
  }
  return names.empty() ? "" : Listed(names);
}

std::string RegionsLostSince(uint64_t recorded, std::span<const ring::Layout> live,
                             const node::BucketTable& table, const std::string& name) {
  for (size_t i = 0; i < live.size(); ++i) {
    const node::BucketProperties bucket =
        PropertiesIn(live[i], table, PropertiesNamed(table, name));
    for (const ring::Layout& later : live.subspan(i + 1)) {
      std::string regions = RegionsLostBetween(live[i], later, bucket);
      if (regions.empty()) continue;
      if (later.version() > recorded) return regions;
      break;
    }
  }
  return {};
}

}  // namespace

std::optional<insight::LostBuckets> WithNewLosses(const ring::LayoutHistory& layouts,
                                                  const node::BucketTable& table,
                                                  const insight::LostBuckets& recorded) {
  const std::span<const ring::Layout> live = layouts.live();
  const auto spans_regions = [](const ring::Layout& layout) { return layout.regions().size() > 1; };
  if (live.size() == 1 || std::ranges::none_of(live, spans_regions)) return std::nullopt;
  insight::LostBuckets lost{.layout = layouts.newest().version()};
  bool has_news = false;
  std::set<std::string> names = DistinctBuckets(table);
  for (const auto& [name, region] : recorded.regions) names.insert(name);
  // The empty name comes first, so each bucket is listed only if it differs from the unlisted ones.
  for (const std::string& name : names) {
    std::string regions = RegionsLostSince(recorded.layout, live, table, name);
    has_news |= !regions.empty();
    if (regions.empty()) regions = recorded.RegionOf(name);
    if (regions != lost.RegionOf(name)) lost.regions[name] = std::move(regions);
  }
  return has_news ? std::optional(std::move(lost)) : std::nullopt;
}

bool RegionLoss::Record(Now now, const Config& config, const node::BucketTable& table,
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
  cluster::SettingsOrder order{.id = order_,
                               .by = fmt::format("{}, after the loss of a region", config.name),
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
