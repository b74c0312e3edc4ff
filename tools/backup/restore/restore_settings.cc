#include "tools/backup/restore/restore_settings.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/bytes.h"
#include "base/database_properties.h"
#include "base/ordered_bucket.h"
#include "base/text/figures.h"
#include "node/cluster/settings.h"
#include "ring/region.h"
#include "server/auth/acl/user.h"
#include "server/insight/settings/leaders.h"
#include "server/insight/settings/lost_buckets.h"
#include "server/insight/settings/table_definition.h"
#include "tools/json_input.h"

namespace eddy::tools {

namespace {

constexpr std::string_view kBucketSettings = "bucket/";
constexpr std::string_view kUserSettings = "user/";
constexpr std::string_view kLibrarySettings = "redis/library/";

// A change of the bucket reaches these: the Redis databases inherit from database 0.
std::vector<std::string> WithHeirs(const std::string& bucket) {
  constexpr int kDatabases = 16;
  std::vector<std::string> buckets = {bucket};
  for (int i = 0; bucket == "redis" && i < kDatabases; ++i) {
    buckets.push_back(fmt::format("redis:{}", i));
  }
  return buckets;
}

Result<access::User> UserOfSetting(const std::string& text) {
  const auto rules = ParseNodeAnswer(text);
  return access::User::Parse(rules.is_string() ? rules.get<std::string>() : "off");
}

bool NeedsLogin(const SettingValues& settings) {
  const auto found = settings.find(kDefaultUserSetting);
  if (found == settings.end()) return false;
  const auto user = UserOfSetting(found->second);
  return !user || *user != *access::User::Parse(access::kOpenDefault);
}

bool SameSetting(const std::string& name, const std::string& a, const std::string& b) {
  // Nodes do not show the secret, and an id is never given to another key.
  if (name.starts_with(kAccessKeySettings)) return true;
  if (!name.starts_with(kUserSettings)) return ParseNodeAnswer(a) == ParseNodeAnswer(b);
  const auto one = UserOfSetting(a);
  const auto other = UserOfSetting(b);
  return one && other && *one == *other;
}

std::string SettingInWords(std::string_view name) {
  if (name.starts_with(kUserSettings)) return "user " + Quoted(name.substr(kUserSettings.size()));
  if (name.starts_with(kLibrarySettings)) {
    return "function library " + Quoted(name.substr(kLibrarySettings.size()));
  }
  if (name.starts_with(kAccessKeySettings))
    return "access key " + Quoted(name.substr(name.find('/') + 1));
  return "setting " + Quoted(name);
}

// The properties that the bucket has in `wanted` and lacks in `own`. `named`: those that the backup
// sets for the bucket itself; null: it sets none.
BucketSettings::Values PropertiesToAdd(const std::string& bucket, const BucketSettings& wanted,
                                       const BucketSettings::Values* named,
                                       const BucketSettings::Own& own) {
  BucketSettings::Own ancestry;
  for (const std::string& name : {std::string(), std::string("redis"), bucket}) {
    if (own.contains(name)) ancestry.emplace(name, own.at(name));
  }
  const BucketSettings::Values now = BucketSettings(ancestry).Of(bucket);
  const auto set = own.find(bucket);
  BucketSettings::Values added;
  for (const auto& [property, value] : wanted.Of(bucket)) {
    const bool differs = !now.contains(property) || now.at(property) != value;
    const bool is_named = named != nullptr && named->contains(property);
    if (set == own.end() ? differs || is_named : differs && !set->second.contains(property)) {
      added.emplace(property, value);
    }
  }
  return added;
}

// Leaves only the properties that a bucket with keys can get at once.
void KeepPropertiesForKeys(const std::string& bucket, const BucketSettings::Own& own,
                           BucketSettings::Values* added) {
  // The others may be invalid without these.
  if (added->contains("consistency") || added->contains("log")) added->clear();
  if (added->contains("n") || added->contains("regions")) {
    for (const char* name :
         {"n", "regions", "r", "w", "pr", "pw", "staleness", "w_regions", "w_zones"})
      added->erase(name);
  }
  for (const char* name : {"log_databases", "home", "failover", kHoldsTables, kGivesUpLog})
    added->erase(name);
  const BucketSettings before(own);
  const auto has_log = [&](const std::string& each) { return before.HasLog(each); };
  if (std::ranges::none_of(WithHeirs(bucket), has_log)) return;
  for (const std::string_view name : kPropertiesWithoutLog) added->erase(std::string(name));
}

using RegionShare = BucketSettings::RegionShare;

// The backup's properties, with each placement reduced to what these regions can meet.
BucketSettings::Own FitToRegions(BucketSettings::Own buckets,
                                 const std::map<std::string, size_t>& regions) {
  if (regions.empty()) return buckets;
  const BucketSettings wanted(buckets);
  for (auto& [bucket, own] : buckets) {
    const std::vector<RegionShare> shares = wanted.RegionsOf(bucket);
    std::vector<std::string> kept;
    bool fits = true;
    for (const RegionShare& share : shares) {
      const size_t members = regions.contains(share.region) ? regions.at(share.region) : 0;
      fits = fits && share.n <= members;
      if (members == 0) continue;
      kept.push_back(fmt::format("{}:{}", share.region, std::min<uint64_t>(share.n, members)));
    }
    if (!fits) own["regions"] = fmt::format("\"{}\"", fmt::join(kept, ","));
    if (!fits && kept.empty()) own.erase("regions");
    const std::string home = wanted.TextOf(bucket, "home");
    if (!home.empty() && home != "none" && !regions.contains(home)) own.erase("home");
    const size_t stored_in = kept.empty() ? regions.size() : kept.size();
    if (wanted.NumberOf(bucket, "w_regions") > stored_in) {
      own["w_regions"] = std::to_string(stored_in);
    }
  }
  return buckets;
}

BucketSettings::Own FitToZones(BucketSettings::Own buckets, bool has_zones) {
  for (auto& [bucket, own] : buckets) {
    if (!has_zones && own.contains("w_zones")) own["w_zones"] = "1";
  }
  return buckets;
}

// Whether the bucket, placed by `now`, would be stored in a region that `then` keeps it from.
bool LeavesItsRegions(const std::string& bucket, const BucketSettings& then,
                      const BucketSettings& now, const RestoreTarget& target) {
  const auto names = [&](const BucketSettings& settings, const std::string& region) {
    const std::vector<RegionShare> shares = settings.RegionsOf(bucket);
    return shares.empty() || std::ranges::count(shares, region, &RegionShare::region) > 0;
  };
  return std::ranges::any_of(target.regions, [&](const auto& region) {
    return names(now, region.first) && !names(then, region.first);
  });
}

void PlanBuckets(const SettingValues& backup, const RestoreTarget& target,
                 const SettingsScope& scope, SettingsPlan* plan) {
  const BucketSettings original(BucketPropertiesIn(backup));
  const BucketSettings::Own named =
      FitToZones(FitToRegions(BucketPropertiesIn(backup), target.regions), target.has_zones);
  const BucketSettings wanted(named);
  const BucketSettings::Own own_before = BucketPropertiesIn(target.settings);
  const BucketSettings before(own_before);
  BucketSettings::Own own = own_before;
  const bool names_regions =
      target.regions.size() != 1 || !ring::StoredRegionName(target.regions.begin()->first).empty();
  const auto escapes = [&](const std::string& bucket, const BucketSettings& placed) {
    const bool is_placed_here =
        (!bucket.empty() && own_before.contains(bucket)) || !before.RegionsOf(bucket).empty();
    return !is_placed_here && LeavesItsRegions(bucket, original, placed, target);
  };
  std::set<std::string> buckets = {scope.bucket};
  if (scope.bucket.empty()) {
    for (const auto& [bucket, properties] : named) buckets.insert(bucket);
    for (const auto& [bucket, properties] : own) buckets.insert(bucket);
  }
  const auto is_occupied = [&](const std::string& bucket) {
    return bucket.empty() ? !target.is_new : target.occupied.contains(bucket);
  };
  // In this order a bucket follows the one that it inherits from.
  for (const std::string& bucket : buckets) {
    const std::vector<std::string> reached = WithHeirs(bucket);
    const auto in_backup = named.find(bucket);
    const bool is_named = in_backup != named.end();
    const bool is_meant = is_named || !scope.bucket.empty();
    const bool has_keys = std::ranges::any_of(reached, is_occupied);
    if (scope.keep || !is_meant || (has_keys && !target.is_unrelated)) continue;
    // If it were created, the next restore would take that for the operator's decision.
    if (names_regions && escapes(bucket, wanted)) continue;
    BucketSettings::Values added =
        PropertiesToAdd(bucket, wanted, is_named ? &in_backup->second : nullptr, own);
    if (has_keys) KeepPropertiesForKeys(bucket, own, &added);
    const bool creates = is_named && !has_keys && !bucket.empty() && !own.contains(bucket);
    if (added.empty() && !creates) continue;
    if (!has_keys) plan->unused.insert(reached.begin(), reached.end());
    BucketSettings::Values& properties = own[bucket];
    properties.insert(added.begin(), added.end());
    BucketSettings::Values open = properties;
    if (added.contains("closed") && added.at("closed") == "true") {
      open.erase("closed");
      SetBucketProperties({{bucket, properties}}, &plan->after_keys);
    }
    SetBucketProperties({{bucket, open}}, &plan->before_keys);
  }
  const BucketSettings after(own);
  plan->added = after.DifferencesFrom(before, scope.bucket);
  plan->differences = original.DifferencesFrom(after, scope.bucket);
  if (scope.bucket.empty()) buckets.insert("redis");
  for (const std::string& bucket : buckets) {
    const bool escaped = escapes(bucket, after);
    plan->withheld[bucket] = escaped && names_regions;
    if (escaped && names_regions) continue;
    if (escaped) plan->unrestricted.push_back(bucket);
    // A bucket that only the cluster names is taken as its operator made it.
    const bool is_meant = bucket == scope.bucket || named.contains(bucket);
    const auto is_ordered = [&](const BucketSettings& settings) {
      return settings.Linearizable(bucket) || settings.HasLog(bucket);
    };
    if (is_meant && is_ordered(wanted) && !is_ordered(after)) {
      plan->weakened.push_back(bucket);
    }
  }
}

void PlanOthers(const SettingValues& backup, const RestoreTarget& target,
                const SettingsScope& scope, SettingsPlan* plan) {
  const bool adds = !scope.keep && (target.is_new || target.is_unrelated || scope.add);
  for (const auto& [name, value] : backup) {
    if (IsBucketSetting(name) || name == cluster::Settings::kReplicasBeforeName ||
        name == cluster::Settings::kReplicasFromName)
      continue;
    if (name == insight::LostBuckets::kSetting || IsTableSetting(name)) continue;
    if (name.starts_with(cluster::Settings::kRecordPrefix)) continue;
    if (name == insight::kLeadersSetting) continue;  // it names the nodes of another cluster
    const auto there = target.settings.find(name);
    if (there != target.settings.end()) {
      if (SameSetting(name, value, there->second)) continue;
      const bool collides = target.is_other && !scope.keep && name.starts_with(kLibrarySettings);
      if (collides && scope.replaces_functions) {
        plan->before_keys.emplace(name, value);
        plan->added.push_back(SettingInWords(name));
        plan->replaced_functions.push_back(SettingInWords(name));
        continue;
      }
      if (collides) plan->kept_functions.push_back(SettingInWords(name));
      plan->differences.push_back(SettingInWords(name) + " differs from the backup's");
    } else if (adds) {
      const bool last = name == kDefaultUserSetting && scope.needs_default;
      (last ? plan->after_keys : plan->before_keys).emplace(name, value);
      plan->added.push_back(SettingInWords(name));
      const bool admits = name.starts_with(kUserSettings) || name.starts_with(kAccessKeySettings);
      if (!target.is_new && admits && NeedsLogin(target.settings)) {
        plan->readmitted.push_back(SettingInWords(name));
      }
    } else {
      plan->differences.push_back(SettingInWords(name) + " is only in the backup");
      plan->can_add = true;
    }
  }
}

}  // namespace

bool IsBucketSetting(std::string_view name) {
  return name == kDefaultsSetting || name.starts_with(kBucketSettings);
}

bool IsTableSetting(std::string_view name) {
  return name == insight::kTableIdsSetting || name.starts_with(insight::kTableSettingPrefix) ||
         name.starts_with(insight::kStreamSettingPrefix);
}

bool SettingsPlan::Withholds(std::string_view bucket) const {
  auto found = withheld.find(bucket);
  if (found == withheld.end() && bucket != kBuiltInParent)
    found = withheld.find(BucketSettings::ParentOf(bucket));
  return found != withheld.end() && found->second;
}

Result<StoredSettings> DecodeSettingsRow(std::string_view row) {
  if (row.empty()) return StoredSettings{};
  ByteReader reader(row);
  reader.Bytes();  // the layouts
  const auto settings = cluster::Settings::Decode(reader.Bytes());
  if (!settings) return std::unexpected(settings.error());
  StoredSettings stored{.version = settings->version()};
  for (const auto& [name, value] : settings->values()) stored.values.emplace(name, value.text);
  return stored;
}

BucketSettings::Own BucketPropertiesIn(const SettingValues& settings) {
  BucketSettings::Own own;
  for (const auto& [name, text] : settings) {
    if (!IsBucketSetting(name)) continue;
    auto& properties = own[name == kDefaultsSetting ? "" : name.substr(kBucketSettings.size())];
    const auto object = ParseNodeAnswer(text);
    for (const auto& [property, value] : object.items()) properties[property] = value.dump();
  }
  return own;
}

void SetBucketProperties(const BucketSettings::Own& buckets, SettingValues* settings) {
  for (const auto& [bucket, properties] : buckets) {
    auto object = nlohmann::ordered_json::object();
    for (const auto& [property, value] : properties) object[property] = ParseNodeAnswer(value);
    (*settings)[bucket.empty() ? kDefaultsSetting : std::string(kBucketSettings) + bucket] =
        object.dump();
  }
}

void CopyBucketProperties(const std::string& original, const std::string& copy,
                          SettingValues* settings) {
  BucketSettings::Own own = BucketPropertiesIn(*settings);
  const BucketSettings then(own);
  own.erase(copy);
  const BucketSettings::Values inherited = BucketSettings(own).Of(copy);
  BucketSettings::Values values = then.Of(original);
  std::erase_if(values, [&](const auto& each) {
    return inherited.contains(each.first) && inherited.at(each.first) == each.second;
  });
  for (const char* const name : {"closed", "bytes_max", "eviction", "point_in_time", "log",
                                 "log_databases", kGivesUpLog, kHoldsTables}) {
    values.erase(name);
  }
  const bool has_log = then.HasLog(original);
  if (has_log) {
    for (const std::string_view name : kPropertiesWithoutLog) values.erase(std::string(name));
    values.erase("failover");
  }
  const bool is_database = std::ranges::count(ColocatedDatabases(), copy) > 0;
  if (is_database) values["log"] = has_log ? "true" : "false";
  if (then.Linearizable(original) || (has_log && !is_database)) {
    values["consistency"] = R"("linearizable")";
  }
  SetBucketProperties({{copy, values}}, settings);
}

bool HasUsers(const SettingValues& settings) {
  return std::ranges::any_of(
      settings, [](const auto& setting) { return setting.first.starts_with(kUserSettings); });
}

SettingsPlan PlanSettings(const SettingValues& backup, const RestoreTarget& target,
                          const SettingsScope& scope) {
  SettingsPlan plan;
  if (!scope.none) PlanBuckets(backup, target, scope, &plan);
  if (!scope.none && scope.bucket.empty()) PlanOthers(backup, target, scope, &plan);
  plan.stays_open = NeedsLogin(backup) && !NeedsLogin(target.settings) &&
                    !NeedsLogin(plan.before_keys) && !NeedsLogin(plan.after_keys);
  return plan;
}

}  // namespace eddy::tools
