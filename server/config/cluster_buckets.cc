#include "server/config/cluster_buckets.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/database_properties.h"
#include "base/text/nearest.h"
#include "server/config/config_fields.h"
#include "server/config/database_guards.h"
#include "server/insight/settings/leaders.h"
#include "server/insight/settings/table_definition.h"
#include "server/insight/settings/undo_default.h"
#include "server/insight/verdict/regions.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

std::string TextOf(const Json& value) {
  return value.is_string() ? value.get<std::string>() : value.dump();
}

// Takes kHoldsTables out of `*set`. Tables inherit nothing from the defaults.
Status StartFromBuiltInParent(Json* set, node::BucketProperties* properties) {
  set->erase(kHoldsTables);
  *properties = {.consistency = node::Consistency::kLinearizable, .holds_tables = true};
  if (set->size() == set->count("n") + set->count("regions") + set->count("point_in_time"))
    return {};
  return Fail(
      Code::kInvalidArgument,
      fmt::format(
          "bucket '{}' holds the tables that name no bucket, and only its n, "
          "regions and point_in_time can change. For other properties, create a bucket and name it "
          "in the tag eddy:bucket of CreateTable",
          kBuiltInParent));
}

// The keys of a bucket that are set, over what it has otherwise.
Status Apply(std::string_view name, const cluster::Settings::Value& value,
             node::BucketProperties* properties) {
  Json set = Json::parse(value.text, nullptr, false);
  if (!set.is_object()) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{} must be a JSON object, such as {{\"r\":1}}", name));
  }
  if (name == SettingOfBucket(kBuiltInParent) && set.value(kHoldsTables, Json()) == true) {
    if (Status ok = StartFromBuiltInParent(&set, properties); !ok) return ok;
  }
  if (name.starts_with(SettingOfBucket("redis:")) && set.value(kGivesUpLog, Json()) == true) {
    set.erase(kGivesUpLog);
    properties->gives_up_log = true;
  }
  const std::vector<Field> fields = BucketFields(properties);
  std::vector<std::string> known;
  std::set<std::string, std::less<>> given_keys;
  for (const Field& field : fields) known.emplace_back(field.key);
  for (const auto& [key, given] : set.items()) {
    const auto field = std::ranges::find(fields, key, &Field::key);
    if (field == fields.end()) {
      const auto nearest = Nearest(key, known);
      return Fail(Code::kInvalidArgument,
                  fmt::format("a bucket has no '{}'; {}", key,
                              nearest ? fmt::format("did you mean '{}'?", *nearest)
                                      : fmt::format("it has {}", fmt::join(known, ", "))));
    }
    if (given.is_structured() || !ReadText(*field, TextOf(given))) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("{} takes {}, and not {}", key, field->expects, given.dump()));
    }
    given_keys.insert(key);
  }
  const std::string_view bucket =
      name == kBucketDefaultsName ? "" : name.substr(kBucketPrefixName.size());
  if (Status ok = node::BucketTable::ResolveLog(bucket, given_keys, properties); !ok) return ok;
  return node::BucketTable::Check(*properties);
}

Status ReadReplicasBefore(const cluster::Settings& settings, const std::string& text,
                          node::BucketTable* table) {
  std::map<std::string, uint8_t> before;
  std::map<std::string, node::RegionShares> regions_before;
  const Json said = Json::parse(text, nullptr, false);
  for (const auto& [name, value] : said.items()) {
    const Json n = value.is_object() ? value.value("n", Json()) : value;
    const uint64_t count = n.is_number_unsigned() ? n.get<uint64_t>() : 0;
    const auto regions =
        node::ParseRegionShares(value.is_object() ? TextOf(value.value("regions", Json())) : "");
    if (!said.is_object() || count == 0 || count > ring::kWalkMax || !regions) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("{} must be a JSON object, such as {{\"carts\":3}}",
                              cluster::Settings::kReplicasBeforeName));
    }
    before.emplace(name, static_cast<uint8_t>(count));
    if (value.is_object()) regions_before.emplace(name, *regions);
  }
  table->SetBefore(settings.replicas_since(), before, regions_before);
  table->SetReplicasFrom(settings.replicas_from());
  return {};
}

constexpr std::chrono::hours kUndoHoursMax = std::chrono::days(35);

// The RecoveryPeriodInDays that a client has asked for, or zero.
std::chrono::hours RecoveryPeriodOf(const insight::Table& table) {
  const Json details = table.point_in_time ? Json::parse(table.details, nullptr, false) : Json();
  const auto days = details.find("recovery_days");
  if (days == details.end() || !days->is_number_unsigned()) return std::chrono::hours(0);
  return std::min<std::chrono::hours>(std::chrono::days(days->get<uint16_t>()), kUndoHoursMax);
}

Status ReadTables(const cluster::Settings& settings, node::BucketTable* buckets) {
  const auto* const counter = settings.Find(insight::kTableIdsSetting);
  const Json next = counter == nullptr ? Json(1U) : Json::parse(counter->text, nullptr, false);
  if (!next.is_number_unsigned() || next == 0) {
    return Fail(Code::kInvalidArgument, "table_ids must be a number from 1 on");
  }
  std::map<uint64_t, uint64_t> newest_ids;
  for (const auto& [name, value] : settings.values()) {
    if (!name.starts_with(insight::kTableSettingPrefix)) continue;
    const auto table =
        insight::Table::Decode(name.substr(insight::kTableSettingPrefix.size()), value.text);
    if (!table) return std::unexpected(table.error());
    if (table->parent.empty()) buckets->UseBuiltInParent();
    buckets->AddItemBucket(table->Bucket(),
                           {table->name, table->point_in_time, table->stream.has_value()});
    // Only the default, which ReadUndoHours replaces.
    buckets->SetUndoHours(std::max(buckets->undo_hours(), RecoveryPeriodOf(*table)));
    for (const uint64_t id : table->Ids()) {
      if (table->newest_id < next && newest_ids.emplace(id, table->newest_id).second) continue;
      return Fail(Code::kInvalidArgument,
                  fmt::format("{} has an id that is taken, or not below table_ids", name));
    }
  }
  for (const auto& [name, value] : settings.values()) {
    if (!name.starts_with(insight::kStreamSettingPrefix)) continue;
    const auto stream = insight::Stream::Decode(name, value.text);
    if (!stream) return std::unexpected(stream.error());
    if (stream->parent.empty()) buckets->UseBuiltInParent();
    if (stream->is_draining()) newest_ids.emplace(stream->table_id, insight::Stream::kDrainingId);
    if (stream->id >= next || !newest_ids.emplace(stream->id, stream->id).second) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("{} has an id that is taken, or not below table_ids", name));
    }
  }
  buckets->SetTables(std::move(newest_ids), next.get<uint64_t>());
  return {};
}

// `absent` applies if there is no such setting.
Result<std::chrono::hours> HoursInSetting(const cluster::Settings& settings, std::string_view name,
                                          std::chrono::hours absent) {
  constexpr int64_t kHoursMax = kUndoHoursMax.count();
  const auto* const value = settings.Find(name);
  if (value == nullptr) return absent;
  const Json json = Json::parse(value->text, nullptr, false);
  const int64_t hours = json.is_number_integer() ? json.get<int64_t>() : 0;
  if (hours < 1 || hours > kHoursMax) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{} takes an integer within 1 to {}", name, kHoursMax));
  }
  return std::chrono::hours(hours);
}

Status ReadUndoHours(const cluster::Settings& settings, node::BucketTable* buckets) {
  const std::chrono::hours of_tables = buckets->undo_hours();
  const auto stored = HoursInSetting(settings, insight::kDefaultUndoHoursSetting, of_tables);
  if (!stored) return std::unexpected(stored.error());
  const auto hours =
      HoursInSetting(settings, insight::kUndoHoursSetting, std::max(*stored, of_tables));
  if (!hours) return std::unexpected(hours.error());
  buckets->SetUndoHours(*hours);
  return {};
}

node::RestoreLocks LocksOfRestores(const cluster::Settings& settings,
                                   const node::BucketTable& buckets) {
  std::vector<node::RestoreLock> locks;
  for (const insight::RestoreRecord& restore : RestoresOf(settings)) {
    node::RestoreLock& lock = locks.emplace_back();
    lock.run = restore.run;
    lock.keys = restore.held_keys;
    if (restore.is_exact()) lock.buckets = restore.targets.buckets;
    for (const auto& [bucket, items] : buckets.item_buckets()) {
      if (restore.LocksTable(items.table))
        lock.tables[bucket] = restore.new_tables.contains(items.table);
    }
  }
  return node::RestoreLocks(std::move(locks));
}

Json Shown(node::BucketProperties properties) {
  Json shown = Json::object();
  for (const Field& field : BucketFields(&properties)) shown[std::string(field.key)] = field.show();
  return shown;
}

bool HoldsBucketProperties(std::string_view setting) {
  return setting == kBucketDefaultsName || setting.starts_with(kBucketPrefixName);
}

}  // namespace

BucketValues BucketValuesInForce(const Config& config, const cluster::Settings& settings) {
  if (settings.version() == 0) return BucketSettingsOf(config);
  BucketValues values;
  for (const auto& [name, value] : settings.values()) {
    if (HoldsBucketProperties(name)) values.emplace(name, value.text);
  }
  return values;
}

void ApplyToValues(const std::vector<cluster::SettingsChange>& changes, BucketValues* values) {
  for (const cluster::SettingsChange& change : changes) {
    values->erase(change.name);
    if (change.value && HoldsBucketProperties(change.name))
      values->emplace(change.name, *change.value);
  }
}

Result<node::BucketTable> BucketsOfValues(const BucketValues& values) {
  cluster::SettingsOrder order;
  for (const auto& [name, text] : values) order.changes.push_back({.name = name, .value = text});
  const auto settings = cluster::Settings().With(std::move(order));
  if (!settings) return std::unexpected(settings.error());
  return BucketsOf(*settings);
}

BucketValues BucketSettingsOf(const Config& config) {
  std::map<std::string, std::string> settings;
  Json defaults = Json::object();
  const Json built_in = Shown({});
  const Json said = Shown(config.buckets.defaults());
  for (const auto& [key, value] : said.items()) {
    if (value != built_in.at(key)) defaults[key] = value;
  }
  if (!defaults.empty()) settings.emplace(kBucketDefaultsName, defaults.dump());
  for (const auto& [name, keys] : config.bucket_keys) {
    if (name.empty()) continue;
    Json own = Json::object();
    const Json all = Shown(config.buckets.Find(name));
    for (const auto& [key, value] : all.items()) {
      if (keys.contains(key)) own[key] = value;
    }
    settings.emplace(std::string(kBucketPrefixName) + name, own.dump());
  }
  return settings;
}

Result<node::RegionRename> ParseRegionRename(const std::string& text) {
  const Json json = Json::parse(text, nullptr, false);
  const auto is_name = [&](const char* key) {
    return json.contains(key) && json.at(key).is_string();
  };
  if (!is_name("from") || !is_name("to")) {
    return Fail(Code::kInvalidArgument,
                fmt::format(R"({} must be a JSON object, such as {{"from":"eu","to":"fra"}})",
                            insight::kRenamedRegionSetting));
  }
  return node::RegionRename{.from = ring::StoredRegionName(TextOf(json.at("from"))),
                            .to = ring::StoredRegionName(TextOf(json.at("to")))};
}

Result<node::BucketTable> BucketsOf(const cluster::Settings& settings) {
  node::BucketTable table;
  if (const auto* value = settings.Find(kBucketDefaultsName)) {
    node::BucketProperties defaults;
    if (Status ok = Apply(kBucketDefaultsName, *value, &defaults); !ok) {
      return std::unexpected(ok.error());
    }
    if (Status ok = node::BucketTable::MayBeDefault(defaults); !ok)
      return std::unexpected(ok.error());
    table.SetDefault(defaults);
  }
  for (const auto& [name, value] : settings.values()) {
    if (!name.starts_with(kBucketPrefixName)) continue;
    const std::string bucket = name.substr(kBucketPrefixName.size());
    // Redis clients' own has properties by itself, whatever the defaults are.
    node::BucketProperties properties = table.Find(bucket);
    if (Status ok = Apply(name, value, &properties); !ok) return std::unexpected(ok.error());
    if (Status ok = table.Set(bucket, properties); !ok) return std::unexpected(ok.error());
  }
  if (const auto* moved = settings.Find(cluster::Settings::kReplicasBeforeName)) {
    if (Status ok = ReadReplicasBefore(settings, moved->text, &table); !ok) {
      return std::unexpected(ok.error());
    }
  }
  if (Status ok = ReadTables(settings, &table); !ok) return std::unexpected(ok.error());
  if (Status ok = ReadUndoHours(settings, &table); !ok) return std::unexpected(ok.error());
  table.SetRestoreLocks(LocksOfRestores(settings, table));
  table.SetLost(LostBucketsOf(settings).losses);
  if (const auto* value = settings.Find(insight::kLeadersSetting)) {
    auto leaders = insight::LeaderSettingsFromJson(Json::parse(value->text, nullptr, false));
    if (!leaders) return std::unexpected(leaders.error());
    leaders->version = value->version;
    table.SetLeaders(*std::move(leaders));
  }
  if (const auto* value = settings.Find(insight::kRenamedRegionSetting)) {
    const auto rename = ParseRegionRename(value->text);
    if (!rename) return std::unexpected(rename.error());
    table.SetRename(*rename);
  }
  return table;
}

Result<std::vector<cluster::SettingsChange>> FirstSettingsOf(const Config& config) {
  std::vector<cluster::SettingsChange> changes;
  const bool has_logs = config.first_databases != node::Consistency::kEventual;
  const bool needs_vote = config.first_failover == node::Failover::kVote;
  if (!has_logs && !needs_vote) return changes;
  std::map<std::string, std::string> values = BucketSettingsOf(config);
  std::string& redis =
      values[fmt::format("{}{}", kBucketPrefixName, node::BucketTable::kRedisBucket)];
  Json properties = redis.empty() ? Json::object() : Json::parse(redis);
  if (has_logs) properties.emplace("log_databases", true);
  if (needs_vote) properties.emplace("failover", "vote");
  redis = properties.dump();
  if (has_logs) KeepFirstLogs(&values);
  if (const auto buckets = BucketsOfValues(values); !buckets)
    return std::unexpected(buckets.error());
  for (auto& [name, value] : values) changes.push_back({.name = name, .value = std::move(value)});
  return changes;
}

size_t ReplicasIn(const ring::Layout& layout, const ring::Layout::Region& region,
                  const node::BucketProperties& bucket) {
  if (!region.holds_data()) return 0;
  if (bucket.regions.empty()) {
    return bucket.one_order() && &region != &layout.first_region() ? 0 : bucket.n;
  }
  const auto share = std::ranges::find_if(
      bucket.regions, [&](const auto& each) { return each.Names(region.name()); });
  if (share == bucket.regions.end()) return 0;
  return share->n != 0 ? share->n : bucket.n;
}

node::BucketProperties PropertiesIn(const ring::Layout& layout, const node::BucketTable& table,
                                    node::BucketProperties bucket) {
  if (!table.CountsBefore(layout.version())) return bucket;
  bucket.n = bucket.n_before.value_or(bucket.n);
  bucket.regions = bucket.regions_before.value_or(bucket.regions);
  return bucket;
}

std::set<std::string> DistinctBuckets(const node::BucketTable& table) {
  std::set<std::string> names = {""};
  for (const auto& [name, properties] : table.named()) names.insert(name);
  for (uint32_t database = 0; database <= node::BucketTable::kStandaloneDatabase; ++database) {
    names.insert(node::BucketTable::RedisBucket(database));
  }
  if (table.uses_built_in_parent()) names.emplace(kBuiltInParent);
  return names;
}

insight::HiddenNames HiddenNamesOf(const cluster::Settings& settings) {
  std::map<std::string, insight::Table> defined;
  for (const auto& [setting, value] : settings.values()) {
    if (!setting.starts_with(insight::kTableSettingPrefix)) continue;
    const std::string name = setting.substr(insight::kTableSettingPrefix.size());
    if (auto table = insight::Table::Decode(name, value.text))
      defined.emplace(name, *std::move(table));
  }
  return insight::HiddenNames(defined);
}

insight::Restores RestoresOf(const cluster::Settings& settings) {
  const auto* const value = settings.Find(insight::kRestoresSetting);
  if (value == nullptr) return {};
  return insight::DecodeRestores(value->text).value_or(insight::Restores());
}

insight::LostBuckets LostBucketsOf(const cluster::Settings& settings) {
  const auto* const value = settings.Find(insight::LostBuckets::kSetting);
  if (value == nullptr) return {};
  return insight::LostBuckets::FromJson(Json::parse(value->text, nullptr, false))
      .value_or(insight::LostBuckets());
}

std::vector<insight::LostZone> LostZonesOf(const cluster::Settings& settings) {
  const auto* const value = settings.Find(insight::kLostZonesSetting);
  if (value == nullptr) return {};
  return insight::ReadLostZones(Json::parse(value->text, nullptr, false));
}

cluster::SettingsChange ChangeOfLostBuckets(const cluster::Settings& settings,
                                            const insight::LostBuckets& lost) {
  const auto* const value = settings.Find(insight::LostBuckets::kSetting);
  return {.name = std::string(insight::LostBuckets::kSetting),
          .value = lost.ToJson().dump(-1, ' ', false, Json::error_handler_t::replace),
          .seen = value == nullptr ? 0 : value->version};
}

std::map<std::string, uint8_t> ReplicasChanged(const node::BucketTable& before,
                                               const node::BucketTable& after,
                                               const std::set<std::string>& unused) {
  std::map<std::string, uint8_t> changed;
  const auto moves = [](const node::BucketProperties& from, const node::BucketProperties& to) {
    return from.n != to.n || from.regions != to.regions;
  };
  if (moves(before.defaults(), after.defaults())) changed.emplace("", before.defaults().n);
  for (const auto* table : {&before, &after}) {
    for (const auto& [name, properties] : table->named()) {
      const node::BucketProperties& was = FormerPropertiesOf(before, after, name);
      if (moves(was, after.Find(name)) && !unused.contains(name)) changed.emplace(name, was.n);
    }
  }
  return changed;
}

bool RestoresReplicas(const node::BucketTable& before, const node::BucketTable& after,
                      const std::set<std::string>& unused) {
  const auto restores = [](const node::BucketProperties& from, const node::BucketProperties& to) {
    return to.n == from.n_before.value_or(from.n) &&
           to.regions == from.regions_before.value_or(from.regions);
  };
  const auto is_restored = [&](const auto& named) {
    const std::string& name = named.first;
    return unused.contains(name) ||
           restores(FormerPropertiesOf(before, after, name), after.Find(name));
  };
  return restores(before.defaults(), after.defaults()) &&
         std::ranges::all_of(before.named(), is_restored) &&
         std::ranges::all_of(after.named(), is_restored);
}

const node::BucketProperties& PropertiesNamed(const node::BucketTable& table,
                                              const std::string& name) {
  return table.Find(name == kBuiltInParent ? OrderedBucket().Name() : name);
}

const node::BucketProperties& FormerPropertiesOf(const node::BucketTable& before,
                                                 const node::BucketTable& after,
                                                 std::string_view name) {
  return after.Find(name).holds_tables ? before.Find(OrderedBucket().Name()) : before.Find(name);
}

std::string ReplicasBeforeSetting(const std::map<std::string, uint8_t>& changed,
                                  const node::BucketTable& before, const node::BucketTable& after) {
  Json setting = Json::object();
  for (const auto& [name, n] : changed) {
    const node::RegionShares& regions = FormerPropertiesOf(before, after, name).regions;
    setting[name] = regions == after.Find(name).regions
                        ? Json(n)
                        : Json{{"n", n}, {"regions", node::FormatRegionShares(regions)}};
  }
  return setting.dump();
}

node::BucketTable BucketsInForce(const Config& config, const cluster::Settings& settings,
                                 const node::BucketTable& before, std::string* wrong) {
  if (settings.version() == 0) return config.buckets;
  auto buckets = BucketsOf(settings);
  if (buckets) return *std::move(buckets);
  *wrong = buckets.error().text;
  return before;
}

std::vector<std::string> BucketsNotObeyed(const Config& config, const node::BucketTable& in_force) {
  std::vector<std::string> differing;
  const auto compare = [&](std::string_view section, const Json& said, const Json& goes_by,
                           const auto& is_said) {
    for (const auto& [key, value] : said.items()) {
      if (!is_said(key) || value == goes_by.at(key)) continue;
      differing.push_back(fmt::format("{}.{} = {}, and the cluster uses {}", section, key,
                                      value.dump(), goes_by.at(key).dump()));
    }
  };
  const Json built_in = Shown({});
  const Json defaults = Shown(config.buckets.defaults());
  compare(kBucketDefaultsName, defaults, Shown(in_force.defaults()),
          [&](const std::string& key) { return defaults.at(key) != built_in.at(key); });
  for (const auto& [name, keys] : config.bucket_keys) {
    if (name.empty()) continue;
    compare(fmt::format("bucket.{}", name), Shown(config.buckets.Find(name)),
            Shown(in_force.Find(name)), [&](const std::string& key) { return keys.contains(key); });
  }
  return differing;
}

}  // namespace eddy::server
