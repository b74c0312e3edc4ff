#include "tests/simulator/checkers/settings_judge.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "server/admin/changes/loss_list.h"
#include "server/insight/settings/lost_buckets.h"
#include "server/insight/settings/lost_zones.h"
#include "tests/simulator/tables/sim_tables.h"

namespace eddy::sim {

cluster::SettingsOrder SettingsJudge::Draw(const cluster::Settings& known, WallTime at,
                                           Random* random) {
  cluster::SettingsOrder order = OrderOf({}, at);
  for (uint64_t i = random->Between(1, 2); i > 0; --i) {
    cluster::SettingsChange change{.name = fmt::format("setting {}", 2 * random->Below(3) + i)};
    if (!random->Chance(1, 5)) change.value = order.id;
    const cluster::Settings::Value* const now = known.Find(change.name);
    change.seen = now == nullptr ? 0 : now->version;
    order.changes.push_back(std::move(change));
  }
  return order;
}

cluster::SettingsOrder SettingsJudge::OrderOf(std::vector<cluster::SettingsChange> changes,
                                              WallTime at) {
  const std::string id = fmt::format("order {}", given_.size());
  given_.insert(id);
  return {.id = id, .by = "somebody", .at = at, .changes = std::move(changes)};
}

std::string SettingsJudge::Learnt(const cluster::Settings& settings) {
  const uint64_t version = settings.version();
  const auto [known, fresh] = versions_.emplace(version, settings);
  if (known->second != settings)
    return fmt::format("there are two settings of version {}", version);
  if (!fresh) return {};
  const cluster::SettingsOrder& last = settings.made().back().order;
  const auto is_record = [](const cluster::SettingsChange& change) {
    return change.name == server::LossList::kSetting ||
           change.name == insight::LostBuckets::kSetting ||
           change.name == insight::kLostZonesSetting;
  };
  if (!given_.contains(last.id) && !last.id.starts_with(kTableOrderPrefix) &&
      !std::ranges::all_of(last.changes, is_record))
    return fmt::format("no client has set {}", last.id);
  const auto before = versions_.find(version - 1);
  if (before == versions_.end()) return {};
  // The layout that data moves by was the next one when that was decided.
  if (before->second.With(last, settings.replicas_since() - 1) == settings) return {};
  return fmt::format("settings {} do not follow from those before", version);
}

}  // namespace eddy::sim
