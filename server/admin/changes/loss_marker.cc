#include "server/admin/changes/loss_marker.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "server/admin/changes/new_losses.h"
#include "server/admin/settings/previous_release.h"
#include "server/config/cluster_buckets.h"

namespace eddy::server {

namespace {

constexpr Duration kLossOrderPause = std::chrono::seconds(1);

const char* SayOccasion(const cluster::SettingsChange& change) {
  if (change.name == insight::kLostZonesSetting) return "after nodes of one zone were given up";
  if (change.name != LossList::kSetting) return "after data was lost with its replicas";
  return change.value ? "while replicas await verification" : "after replicas were verified";
}

}  // namespace

void LossMarker::WatchMembers(Now now, const cluster::Cluster& cluster) {
  if (now.monotonic < watch_at_) return;
  watch_at_ = now.monotonic + std::chrono::seconds(1);
  const ring::LayoutHistory& layouts = *cluster.layouts();
  if (layouts.live().size() == 1) {
    std::erase_if(seen_at_,
                  [&](const auto& each) { return layouts.newest().Find(each.first) == nullptr; });
  }
  if (cluster.swim() == nullptr) return;
  for (const ring::Member& member : layouts.newest().members()) {
    if (!cluster.GoneFor(now.monotonic, member.id)) seen_at_[member.id] = now.wall;
  }
}

std::optional<WallTime> LossMarker::LastContactWith(std::string_view zone,
                                                    const ring::LayoutHistory& layouts) const {
  // Gossip takes some time to declare a member dead.
  constexpr std::chrono::minutes kDetectionMax{1};
  const auto is_forgotten = [&](const auto& each) {
    return each.first.zone == zone && each.second <= layouts.oldest().version();
  };
  if (std::ranges::any_of(list_.removed, is_forgotten)) return std::nullopt;
  std::optional<WallTime> first;
  for (const ring::Member& member : layouts.oldest().members()) {
    if (member.zone != zone || layouts.newest().Find(member.id) != nullptr ||
        layouts.HasDeparted(member.id))
      continue;
    const auto seen = seen_at_.find(member.id);
    if (seen == seen_at_.end()) return std::nullopt;
    first = std::min(first.value_or(WallTime::max()), seen->second - kDetectionMax);
  }
  return first;
}

std::optional<cluster::SettingsChange> LossMarker::NoteOfZones(
    WallTime now, const node::BucketTable& table, const cluster::Cluster& cluster) const {
  const ring::LayoutHistory& layouts = *cluster.layouts();
  std::vector<insight::LostZone> notes = LostZonesOf(cluster.settings());
  bool has_news = false;
  for (const auto& [name, version] : ZonesWithLostQuorum(layouts, table, list_)) {
    // Members that are given up one after the other share a note.
    const auto noted = std::ranges::find_if(notes, [&](const insight::LostZone& note) {
      return note.zone == name && note.layout > layouts.oldest().version();
    });
    if (noted != notes.end()) continue;
    has_news = true;
    if (notes.size() >= insight::kLostZonesMax) notes.erase(notes.begin());
    notes.push_back({.zone = name,
                     .layout = version,
                     .since = LastContactWith(name, layouts),
                     .noted_at = now});
  }
  if (!has_news) return std::nullopt;
  const auto* const value = cluster.settings().Find(insight::kLostZonesSetting);
  return cluster::SettingsChange{
      .name = std::string(insight::kLostZonesSetting),
      .value = insight::ToJson(notes).dump(-1, ' ', false,
                                           nlohmann::ordered_json::error_handler_t::replace),
      .seen = value == nullptr ? 0 : value->version};
}

void LossMarker::FindMissing(WallTime now, const node::BucketTable& table,
                             const cluster::Cluster& cluster) {
  const ring::LayoutHistory& layouts = *cluster.layouts();
  const cluster::Settings& settings = cluster.settings();
  list_ = LossList::Of(settings);
  LossList wanted = list_;
  wanted.former_quorums.merge(raised_quorums_);
  if (checked_buckets_) wanted.AddBucketChange(layouts.newest(), *checked_buckets_, table);
  checked_buckets_ = table;
  raised_quorums_.clear();
  std::ranges::set_difference(wanted.former_quorums, list_.former_quorums,
                              std::inserter(raised_quorums_, raised_quorums_.end()));
  wanted.AddLayouts(layouts, table);
  wanted.KeepRegionsOf(layouts.newest());

  missing_.clear();
  if (const auto lost = WithNewLosses(layouts, table, LostBucketsOf(settings), list_)) {
    missing_.push_back(ChangeOfLostBuckets(settings, *lost));
  } else if (auto note = NoteOfZones(now, table, cluster)) {
    missing_.push_back(*std::move(note));
  }
  if (wanted == list_) return;
  wanted.verification = {};
  missing_.push_back(wanted.ChangeOf(settings));
}

bool LossMarker::Record(Now now, const Config& config, node::Node* node, LostRecords* records,
                        cluster::Cluster* cluster, Random* random) {
  const ring::LayoutHistory* const layouts = cluster->layouts();
  if (layouts == nullptr) return true;
  WatchMembers(now, *cluster);
  const cluster::Settings& settings = cluster->settings();
  const node::BucketTable& table = node->buckets();
  const bool has_new_settings = checked_settings_ != settings.version();
  if (has_new_settings) order_at_ = {};
  if (checked_layout_ != layouts->newest().version() || has_new_settings) {
    checked_layout_ = layouts->newest().version();
    checked_settings_ = settings.version();
    FindMissing(now.wall, table, *cluster);
  }
  if (!missing_.empty()) {
    if (now.monotonic >= order_at_) Propose(now, config, missing_, cluster, random);
    return false;
  }
  if (const auto reported = verifier_.Report(now, list_, *layouts, node)) {
    Propose(now, config, {reported->ChangeOf(settings)}, cluster, random);
  }
  if (records == nullptr || records->buckets().empty() || now.monotonic < order_at_) return true;
  if (const auto lost =
          WithCorruption(records->buckets(), records->dropped(), table, LostBucketsOf(settings))) {
    Propose(now, config, {ChangeOfLostBuckets(settings, *lost)}, cluster, random);
  } else {
    records->Clear();
    node->HoldRepairs(false);
  }
  return true;
}

void LossMarker::Propose(Now now, const Config& config,
                         std::vector<cluster::SettingsChange> changes, cluster::Cluster* cluster,
                         Random* random) {
  if (now.monotonic < order_at_) return;
  order_at_ = now.monotonic + kLossOrderPause;
  if (cluster->Waits(order_)) return;
  const cluster::Settings& settings = cluster->settings();
  order_ = random->NextId<Id128<void>>().ToHex();
  cluster::SettingsOrder order{
      .id = order_,
      .by = fmt::format("{}, {}", config.name, SayOccasion(changes.front())),
      .at = now.wall,
      .changes = std::move(changes)};
  if (settings.version() == 0) {
    for (auto& [name, text] : BucketSettingsOf(config)) {
      // Nobody could be told of a refusal. The doctor names what the file says in vain.
      if (cluster->IsUpgradeHeld()) text = WithoutNewBucketProperties(text);
      order.changes.push_back({.name = name, .value = std::move(text)});
    }
  }
  // Every member that knows of the loss proposes it, and retries until one proposal is decided.
  std::ignore = cluster->Order(now, std::move(order));
}

}  // namespace eddy::server
