#include "server/admin/changes/bucket_moves.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "server/config/cluster_buckets.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

cluster::SettingsChange ChangeFrom(const cluster::Settings& settings, std::string_view name,
                                   std::string value) {
  const cluster::Settings::Value* const now = settings.Find(name);
  return {.name = std::string(name),
          .value = std::move(value),
          .seen = now == nullptr ? 0 : now->version};
}

// A bucket that gets the former values from its parent is left without values of its own.
Json WithFormerReplicas(Json own, const node::BucketProperties& bucket,
                        const node::BucketProperties& parent) {
  const uint8_t n = bucket.n_before.value_or(bucket.n);
  const node::RegionShares regions = bucket.regions_before.value_or(bucket.regions);
  const bool inherits_n = parent.n_before.value_or(parent.n) == n;
  const bool inherits_regions = parent.regions_before.value_or(parent.regions) == regions;
  if (own.contains("n") || !inherits_n) own["n"] = n;
  if (regions.empty() && inherits_regions) {
    own.erase("regions");
  } else if (own.contains("regions") || !inherits_regions) {
    own["regions"] = node::FormatRegionShares(regions);
  }
  // These may have been raised together with the replicas.
  for (const char* quorum : {"r", "w", "pr", "pw"}) {
    if (n < bucket.n && own.value(quorum, Json()) > n) own.erase(quorum);
  }
  if (regions.empty() || regions == bucket.regions) return own;
  if (bucket.w_regions > regions.size()) own.erase("w_regions");
  const auto is_home = [&](const node::RegionShare& share) { return bucket.IsHome(share.region); };
  if (bucket.home != node::BucketProperties::kNoHome && std::ranges::none_of(regions, is_home))
    own.erase("home");
  return own;
}

Json PropertiesOfText(std::string_view text) {
  Json properties = Json::parse(text, nullptr, false);
  return properties.is_object() ? properties : Json::object();
}

// Applies to `now` what `wanted` changes about `former`.
Status MergeProperties(const Json& former, const Json& wanted, Json* now) {
  Json all = former;
  all.update(wanted);
  for (const auto& [name, unused] : all.items()) {
    const Json was = former.value(name, Json());
    const Json goal = wanted.value(name, Json());
    const Json is = now->value(name, Json());
    if (was == goal || is == goal) continue;
    if (is != was) return Fail(Code::kConflict, fmt::format("a later change has set {}", name));
    if (goal.is_null()) {
      now->erase(name);
    } else {
      (*now)[name] = goal;
    }
  }
  return {};
}

}  // namespace

Result<cluster::SettingsOrder> RebaseMove(const cluster::BucketOrder& waiting,
                                          const cluster::Settings& settings) {
  cluster::SettingsOrder order = waiting.order;
  for (size_t i = 0; i < order.changes.size(); ++i) {
    cluster::SettingsChange& change = order.changes[i];
    const cluster::Settings::Value* const stored = settings.Find(change.name);
    if ((stored == nullptr ? 0 : stored->version) == change.seen) continue;
    if (stored == nullptr) return Fail(Code::kConflict, "the bucket was dropped");
    Json properties = PropertiesOfText(stored->text);
    const Status merged = MergeProperties(PropertiesOfText(waiting.former[i]),
                                          PropertiesOfText(change.value.value_or("")), &properties);
    if (!merged) return std::unexpected(merged.error());
    change = ChangeFrom(settings, change.name, properties.dump());
  }
  // The error would name the bucket, which not every reader of the log may see.
  if (const auto next = settings.With(order); !next || !BucketsOf(*next)) {
    return Fail(Code::kConflict, "it does not fit the properties that a later change has set");
  }
  return order;
}

std::vector<cluster::OrderId> MovesEndedBy(const cluster::OrderBook& book,
                                           const cluster::Settings& before,
                                           const cluster::Settings& after) {
  std::vector<cluster::OrderId> ended;
  for (const auto& [id, order] : book.orders()) {
    if (!order.buckets || !order.failure.empty()) continue;
    if (!RebaseMove(*order.buckets, after) && RebaseMove(*order.buckets, before))
      ended.push_back(id);
  }
  return ended;
}

Result<BucketMove> PrepareMove(const cluster::Cluster& cluster, const node::BucketTable& before,
                               cluster::SettingsOrder order, const std::set<std::string>& unused) {
  const cluster::Settings& settings = cluster.settings();
  const auto buckets_after = [&]() -> Result<node::BucketTable> {
    const auto next = settings.With(order, cluster.layouts()->newest().version());
    if (!next) return std::unexpected(next.error());
    return BucketsOf(*next);
  };
  auto after = buckets_after();
  if (!after) return std::unexpected(after.error());
  if (const auto changed = ReplicasChanged(before, *after, unused); !changed.empty()) {
    if (cluster.MayCancelMove() && RestoresReplicas(before, *after, unused)) {
      order.changes.push_back(settings.CancelOfMove());
    }
    order.changes.push_back(ChangeFrom(settings, cluster::Settings::kReplicasBeforeName,
                                       ReplicasBeforeSetting(changed, before, *after)));
    after = buckets_after();
    if (!after) return std::unexpected(after.error());
  }
  return BucketMove{.order = std::move(order), .buckets = *std::move(after)};
}

bool MayWait(const cluster::SettingsOrder& order, const node::BucketTable& before,
             const node::BucketTable& after) {
  const auto sets_properties = [](const cluster::SettingsChange& change) {
    return change.value &&
           (change.name == kBucketDefaultsName || change.name.starts_with(kBucketPrefixName));
  };
  const auto keeps_consistency = [&](const std::string& name) {
    const node::BucketProperties& was = PropertiesNamed(before, name);
    const node::BucketProperties& is = PropertiesNamed(after, name);
    return was.consistency == is.consistency && was.log == is.log &&
           was.gives_up_log == is.gives_up_log;
  };
  return std::ranges::all_of(order.changes, sets_properties) &&
         std::ranges::all_of(DistinctBuckets(after), keeps_consistency);
}

Result<std::vector<cluster::SettingsChange>> ReversalOfMove(const cluster::Settings& settings,
                                                            const node::BucketTable& buckets) {
  cluster::SettingsOrder order;
  const auto restore = [&](std::string_view setting, const node::BucketProperties& bucket,
                           const node::BucketProperties& parent) {
    if (!bucket.n_before) return;
    const cluster::Settings::Value* const stored = settings.Find(setting);
    const Json own = stored == nullptr ? Json::object() : Json::parse(stored->text);
    const Json former = WithFormerReplicas(own, bucket, parent);
    if (former != own) order.changes.push_back(ChangeFrom(settings, setting, former.dump()));
  };
  const node::BucketProperties built_in;
  const std::string redis(node::BucketTable::kRedisBucket);
  restore(kBucketDefaultsName, buckets.defaults(), built_in);
  for (const auto& [name, bucket] : buckets.named()) {
    const node::BucketProperties* parent =
        name.starts_with(redis + ":") ? &buckets.Find(redis) : &buckets.defaults();
    if (name == redis || bucket.holds_tables) parent = &built_in;
    restore(SettingOfBucket(name), bucket, *parent);
  }
  if (const auto next = settings.With(order)) {
    const auto after = BucketsOf(*next);
    if (after && RestoresReplicas(buckets, *after, {}) && MayWait(order, buckets, *after))
      return order.changes;
  }
  return Fail(Code::kConflict,
              "nothing was changed: other properties of the buckets depend on their new n or "
              "regions; to cancel "
              "the change, set all former values again, which 'eddyctl settings history' shows");
}

std::string DescribeMove(const cluster::SettingsOrder& order) {
  return fmt::format("the n or regions of buckets change (request {})", order.id.substr(0, 8));
}

}  // namespace eddy::server
