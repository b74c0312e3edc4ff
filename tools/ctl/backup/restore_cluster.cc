#include "tools/ctl/backup/restore_cluster.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/hash.h"
#include "base/ordered_bucket.h"
#include "node/cluster/settings.h"
#include "server/insight/settings/lost_buckets.h"
#include "server/insight/settings/lost_zones.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/backup/restore_records.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/data/bucket_usage.h"
#include "tools/ctl/data/occupied_buckets.h"
#include "tools/ctl/session.h"
#include "tools/json_input.h"
#include "tools/tables/table_settings.h"
#include "wire/admin.h"

namespace eddy::tools {

ClusterRestore::ClusterRestore(const GlobalOptions& global, const std::string& source)
    : global_(global), unfinished_(fmt::format("restore {:08x}", Hash64(source) >> 32)) {}

Status ClusterRestore::Read() {
  const auto shown = AskSettings(global_);
  if (!shown) return std::unexpected(shown.error());
  try {
    for (const auto& [name, setting] : shown->at("values").items()) {
      target_.settings[name] = setting.at("value").dump();
      versions_[name] = setting.at("version").get<uint64_t>();
    }
    for (const auto& made : shown->at("made")) {
      // The restore and the nodes change tables on the way.
      const auto name = made.at("changes").at(0).at("name").get<std::string>();
      if (IsTableSetting(name) || name.starts_with(cluster::Settings::kRecordPrefix)) continue;
      resumes_ = made.at("by").get<std::string>().contains(unfinished_);
    }
  } catch (const nlohmann::json::exception&) {
    return std::unexpected(kUnreadable);
  }
  return {};
}

bool ClusterRestore::HasHadLossSince(uint64_t version) const {
  return std::ranges::any_of(versions_, [&](const auto& each) {
    return each.second > version && (each.first == insight::LostBuckets::kSetting ||
                                     each.first == insight::kLostZonesSetting);
  });
}

bool ClusterRestore::HasLockedKeys(const std::string& bucket) const {
  return std::ranges::any_of(RestoresIn(target_.settings), [&](const insight::RestoreRecord& each) {
    return each.LocksKeysOf(bucket);
  });
}

void ClusterRestore::Assume(const BucketSettings& buckets) {
  SetBucketProperties(buckets.OwnProperties(), &target_.settings);
}

void ClusterRestore::SetMembers(const wire::NodeStatus& status) {
  target_.regions = DataMembersByRegion(status);
  std::map<std::string, std::set<std::string>> zones;  // by region
  for (const wire::MemberStatus& member : CurrentMembers(status)) {
    if (member.weight > 0) zones[member.region].insert(member.zone);
  }
  target_.has_zones =
      std::ranges::all_of(zones, [](const auto& region) { return region.second.size() > 1; });
}

Result<bool> ClusterRestore::IsNew() const {
  // Listings of keys leave out items.
  if (!TablesIn(target_.settings).empty() || HasLockedKeys("")) return false;
  // A cluster with users may have dropped the backup's on purpose, so deleted keys count there.
  if (HasUsers(target_.settings)) return WasNeverWritten(global_, "");
  const auto occupied = OccupiedBuckets(global_, {""});
  if (!occupied) return std::unexpected(occupied.error());
  return occupied->empty();
}

Status ClusterRestore::Plan(const SettingValues& backup, const SettingsScope& scope, bool is_origin,
                            bool is_descendant) {
  target_.is_other = !is_origin;
  target_.is_unrelated = !is_origin && !is_descendant;
  // Looking for keys takes time, so first see whether anything depends on them.
  target_.is_new = !is_origin;
  plan_ = PlanSettings(backup, target_, scope);
  if (plan_.before_keys.empty() && (plan_.after_keys.empty() || resumes_)) return {};
  if (target_.is_new) {
    const auto is_new = IsNew();
    if (!is_new) return std::unexpected(is_new.error());
    if (*is_new) return {};
  }
  target_.is_new = false;
  SettingsScope in_use = scope;
  in_use.add = scope.add || resumes_;
  plan_ = PlanSettings(backup, target_, in_use);
  std::set<std::string> readable;
  for (const std::string& bucket : plan_.unused)
    (HasLockedKeys(bucket) ? target_.occupied : readable).insert(bucket);
  auto occupied = OccupiedBuckets(global_, readable);
  if (!occupied) return std::unexpected(occupied.error());
  target_.occupied.merge(*occupied);
  for (const auto& [name, table] : TablesIn(target_.settings))
    target_.occupied.emplace(ListedParent(table.parent));
  // A bucket that an interrupted restore created has its keys, and only remains to be closed.
  SettingValues closes = resumes_ ? plan_.after_keys : SettingValues();
  plan_ = PlanSettings(backup, target_, in_use);
  plan_.after_keys.merge(closes);
  return {};
}

Status ClusterRestore::ApplyBeforeKeys() {
  SettingValues values = plan_.before_keys;
  if (values.empty() && !plan_.after_keys.empty() && !resumes_) {
    // Changes nothing, and leaves the mark in the history.
    const auto defaults = target_.settings.find(kDefaultsSetting);
    values[kDefaultsSetting] = defaults == target_.settings.end() ? "{}" : defaults->second;
  }
  const std::string by = plan_.after_keys.empty() ? "restore" : unfinished_;
  Status applied = Apply(values, by);
  if (applied || applied.error().code != Code::kInvalidArgument) return applied;
  const size_t refused =
      std::erase_if(values, [](const auto& setting) { return IsBucketSetting(setting.first); });
  // No key follows, so nothing is left that a restricted `default` could stop.
  if (plan_.after_keys.contains(kDefaultUserSetting)) {
    values[kDefaultUserSetting] = plan_.after_keys.at(kDefaultUserSetting);
  }
  if (refused > 0 && !values.empty() && Apply(values, by)) {
    applied.error().text += ". The users and functions were restored";
  }
  return applied;
}

Status ClusterRestore::ApplyAfterKeys(const nlohmann::ordered_json& also) {
  return Apply(plan_.after_keys, "restore", &also);
}

Status ClusterRestore::Apply(const SettingValues& values, const std::string& by,
                             const nlohmann::ordered_json* also) {
  // The rest of a call is for the names of the unused buckets.
  constexpr size_t kBatchBytesMax = wire::kAdminArgumentsBytesMax / 2;
  constexpr size_t kChangeOverheadBytes = 64;
  if (values.empty()) return {};
  // Buckets follow the defaults; access keys and `default` follow the users, who can then log in.
  std::vector<std::pair<std::string, std::string>> ordered(values.begin(), values.end());
  std::ranges::stable_sort(ordered, {}, [](const auto& setting) {
    const std::string& name = setting.first;
    return std::tuple(name == kDefaultUserSetting, name.starts_with(kAccessKeySettings),
                      name != kDefaultsSetting);
  });
  const std::vector<std::string> unused(plan_.unused.begin(), plan_.unused.end());
  uint64_t version = 0;
  for (auto next = ordered.begin(); next != ordered.end();) {
    const auto first = next;
    auto changes = nlohmann::ordered_json::array();
    for (size_t bytes = 0; next != ordered.end(); ++next) {
      bytes += next->first.size() + next->second.size() + kChangeOverheadBytes;
      if (next != first && bytes > kBatchBytesMax) break;
      changes.push_back({{"name", next->first},
                         {"value", ParseNodeAnswer(next->second)},
                         {"seen", versions_[next->first]}});
    }
    if (next == ordered.end() && also != nullptr)
      changes.insert(changes.end(), also->begin(), also->end());
    const auto made =
        ChangeSettings(global_, std::move(changes), unused, fmt::format("{}, {}", by, Somebody()));
    if (!made) return std::unexpected(made.error());
    version = *made;
    // The first version takes over the buckets of the configuration, too.
    for (const auto& [name, value] : target_.settings) {
      if (versions_[name] == 0) versions_[name] = version;
    }
    for (auto each = first; each != next; ++each) versions_[each->first] = version;
  }
  return WaitForSettings(global_, version, values.contains(kDefaultUserSetting));
}

}  // namespace eddy::tools
