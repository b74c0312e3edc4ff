#include "server/admin/changes/region_rename.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "server/admin/changes/region_checks.h"
#include "server/config/cluster_buckets.h"
#include "server/insight/verdict/regions.h"

namespace eddy::server {

namespace {

// The properties of a bucket setting with the new name.
std::string WithRegionRenamed(const std::string& text, const node::RegionRename& rename) {
  auto bucket = nlohmann::ordered_json::parse(text, nullptr, false);
  const auto text_of = [&](const char* key) {
    if (!bucket.contains(key)) return std::string();
    return bucket.at(key).is_string() ? bucket.at(key).get<std::string>() : bucket.at(key).dump();
  };
  bool has_changed = text_of("home") == ring::ShownRegionName(rename.from);
  if (has_changed) bucket["home"] = ring::ShownRegionName(rename.to);
  node::RegionShares shares =
      node::ParseRegionShares(text_of("regions")).value_or(node::RegionShares());
  for (node::RegionShare& share : shares) {
    if (share.region != rename.from) continue;
    share.region = rename.to;
    bucket["regions"] = node::FormatRegionShares(shares);
    has_changed = true;
  }
  return has_changed ? bucket.dump() : text;
}

// The rename whose old name some live layout still has.
std::optional<node::RegionRename> UnfinishedRename(const ring::LayoutHistory& layouts,
                                                   const cluster::Settings& settings) {
  const auto* const value = settings.Find(insight::kRenamedRegionSetting);
  if (value == nullptr) return std::nullopt;
  const auto rename = ParseRegionRename(value->text);
  const auto has_old_name = [&](const ring::Layout& layout) {
    return layout.FindRegion(rename->from) != nullptr;
  };
  if (!rename || std::ranges::none_of(layouts.live(), has_old_name)) return std::nullopt;
  return *rename;
}

void RenameInBuckets(const cluster::Settings& settings, const node::RegionRename& rename,
                     cluster::SettingsOrder* order) {
  const auto is_bucket = [](const std::string& name) {
    return name == kBucketDefaultsName || name.starts_with(kBucketPrefixName);
  };
  // The first order of a cluster brings the buckets of the configuration.
  for (cluster::SettingsChange& change : order->changes) {
    if (is_bucket(change.name) && change.value)
      change.value = WithRegionRenamed(*change.value, rename);
  }
  for (const auto& [name, value] : settings.values()) {
    if (!is_bucket(name)) continue;
    std::string renamed = WithRegionRenamed(value.text, rename);
    if (renamed == value.text) continue;
    order->changes.push_back({.name = name, .value = std::move(renamed), .seen = value.version});
  }
}

}  // namespace

bool ChangesRenamedRegion(const cluster::SettingsOrder& order) {
  return std::ranges::count(order.changes, insight::kRenamedRegionSetting,
                            &cluster::SettingsChange::name) > 0;
}

Status CompleteRegionRename(const ring::LayoutHistory& layouts, const cluster::Settings& settings,
                            cluster::SettingsOrder* order) {
  const std::optional<std::string> value =
      std::ranges::find(order->changes, insight::kRenamedRegionSetting,
                        &cluster::SettingsChange::name)
          ->value;
  std::optional<node::RegionRename> rename;
  if (value) {
    const auto parsed = ParseRegionRename(*value);
    if (!parsed) return std::unexpected(parsed.error());
    rename = *parsed;
  }
  const std::optional<node::RegionRename> unfinished = UnfinishedRename(layouts, settings);
  if (unfinished && (!rename || rename->from != unfinished->from)) {
    return RefuseDuringRename(*unfinished);
  }
  if (!rename) return {};
  if (layouts.live().size() > 1) {
    return Fail(
        Code::kUnavailable,
        "nothing was changed: data is moving. Rename the region after 'eddyctl cluster wait'");
  }
  const std::string to = ring::ShownRegionName(rename->to);
  const auto changes = RenameOfRegion(layouts.newest(), ring::ShownRegionName(rename->from), to);
  if (!changes) return std::unexpected(changes.error());
  if (layouts.newest().FindRegion(rename->to) != nullptr) {
    return Fail(Code::kInvalidArgument,
                fmt::format("nothing was changed: the cluster has a region {} already", to));
  }
  // If an earlier attempt chose another name, the buckets have that one.
  RenameInBuckets(settings, {.from = unfinished ? unfinished->to : rename->from, .to = rename->to},
                  order);
  return {};
}

}  // namespace eddy::server
