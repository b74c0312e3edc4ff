#include "server/config/database_guards.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/database_properties.h"
#include "base/text/size_text.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

Json OwnPropertiesIn(const BucketValues& values, std::string_view bucket) {
  const auto found = values.find(SettingOfBucket(bucket));
  return found == values.end() ? Json::object() : Json::parse(found->second);
}

void AddOwnProperties(std::string_view bucket, const Json& added, BucketValues* values) {
  Json own = OwnPropertiesIn(*values, bucket);
  own.update(added);
  (*values)[SettingOfBucket(bucket)] = own.dump();
}

// Whether `own` costs the database its default log without naming another kind of bucket.
bool LosesLogImplicitly(const node::BucketTable& buckets, std::string_view database,
                        const Json& own) {
  const node::BucketProperties& is = buckets.Find(database);
  const bool names_kind = own.contains("log") || (own.contains("consistency") && !is.one_order()) ||
                          (own.contains("home") && is.home != node::BucketProperties::kNoHome);
  return buckets.Find("redis").log_databases && !is.log && !names_kind;
}

bool AsksForSafety(const node::BucketProperties& is, const Json& own) {
  return (own.contains("r") && is.r > is.n / 2) || (own.contains("w") && is.w > is.n / 2) ||
         (own.contains("pr") && is.pr > 0) || (own.contains("pw") && is.pw > 0) ||
         (own.contains("sloppy") && !is.sloppy) || (own.contains("staleness") && !is.staleness) ||
         own.value("durability", Json()) == "sync" || own.contains("w_regions") ||
         own.contains("w_zones");
}

std::vector<std::string> LogsLostForSafety(const BucketValues& values) {
  const auto buckets = BucketsOfValues(values);
  if (!buckets) return {};
  std::vector<std::string> databases = ColocatedDatabases();
  std::erase_if(databases, [&](const std::string& database) {
    const Json own = OwnPropertiesIn(values, database);
    return !LosesLogImplicitly(*buckets, database, own) ||
           !AsksForSafety(buckets->Find(database), own);
  });
  return databases;
}

// Changes nothing if the database's other properties rule a log out.
Status KeepLogOf(std::string_view database, BucketValues* values) {
  BucketValues kept = *values;
  AddOwnProperties(database, {{"log", true}}, &kept);
  if (const auto buckets = BucketsOfValues(kept); !buckets) return std::unexpected(buckets.error());
  *values = std::move(kept);
  return {};
}

// Higher if the bucket may evict more of its keys.
int EvictionRankOf(const node::BucketProperties& bucket) {
  if (!bucket.is_cache()) return 0;
  return node::EvictsOnlyExpiring(bucket.eviction_policy()) ? 1 : 2;
}

// The former value of each property by which the bucket would now evict, expire or discard more.
Json FormerSaferValues(const node::BucketProperties& was, const node::BucketProperties& is) {
  const auto is_tighter = [](auto from, auto to) { return to != 0 && (from == 0 || to < from); };
  Json values = Json::object();
  if (is_tighter(was.bytes_max, is.bytes_max)) values["bytes_max"] = SizeForNodes(was.bytes_max);
  if (was.bytes_max != 0 && EvictionRankOf(is) > EvictionRankOf(was)) {
    values["eviction"] = node::NameOf(was.eviction_policy());
  }
  if (is_tighter(was.ttl.count(), is.ttl.count())) values["ttl_ms"] = was.ttl.count();
  if (was.conflict == node::Conflict::kSiblings && is.conflict != was.conflict) {
    values["conflict"] = "siblings";
  }
  return values;
}

std::string SayKeptValues(std::string_view database, const Json& kept) {
  std::string values;
  std::string removals;
  for (const auto& [name, value] : kept.items()) {
    values +=
        fmt::format(" {}={}", name, value.is_string() ? value.get<std::string>() : value.dump());
    removals += fmt::format(" {}=", name);
  }
  return fmt::format(
      "Database {0} is in use, so it keeps{1}. To apply the change to it too: eddyctl bucket set "
      "{0}{2}",
      database, values, removals);
}

// Returns whether it has undone a removal of the properties of redis.
bool KeepInheritedProperties(const BucketValues& before, const DatabaseFacts& facts,
                             BucketValues* after) {
  Json inherited = OwnPropertiesIn(before, "redis");
  inherited.erase("closed");
  if (inherited.empty() || after->contains(SettingOfBucket("redis"))) return false;
  const auto is_in_use = [&](const std::string& database) {
    return after->contains(SettingOfBucket(database)) || !facts.unwritten.contains(database);
  };
  const bool is_needed = inherited.contains("log_databases") || inherited.contains("failover") ||
                         std::ranges::any_of(ColocatedDatabases(), is_in_use);
  if (is_needed) AddOwnProperties("redis", inherited, after);
  return is_needed;
}

}  // namespace

Result<std::vector<std::string>> GuardDatabases(const BucketValues& before,
                                                const DatabaseFacts& facts, BucketValues* after) {
  std::vector<std::string> notes;
  const auto was = BucketsOfValues(before);
  if (!was) return notes;  // the change may be the one that repairs them
  if (KeepInheritedProperties(before, facts, after)) {
    notes.emplace_back("The properties of redis stay, because other databases inherit them.");
  }
  const auto is = BucketsOfValues(*after);
  if (!is) return std::unexpected(is.error());
  for (const std::string& database : ColocatedDatabases()) {
    const Json kept = FormerSaferValues(was->Find(database), is->Find(database));
    if (!facts.names_databases && !facts.unwritten.contains(database) && !kept.empty()) {
      AddOwnProperties(database, kept, after);
      notes.push_back(SayKeptValues(database, kept));
    }
    const Json own = OwnPropertiesIn(*after, database);
    if (!was->Find(database).log || !LosesLogImplicitly(*is, database, own)) continue;
    // Scripts create a database with consistency=linearizable for `eddyctl txn`, which needs a vote
    // on each key.
    const bool creates =
        facts.empty.contains(database) && !before.contains(SettingOfBucket(database));
    const bool asks_for_linearizable = own.contains("consistency") && !creates;
    if (!asks_for_linearizable && !AsksForSafety(is->Find(database), own)) continue;
    if (Status ok = KeepLogOf(database, after); !ok) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("database {} would lose its replicated log: {}. To give up the log, "
                              "add log=false",
                              database, ok.error().text));
    }
    notes.push_back(
        fmt::format("Database {} keeps its replicated log. It is linearizable and a majority syncs "
                    "each write, so quorum and durability settings have no effect on it.",
                    database));
  }
  return notes;
}

void KeepFirstLogs(BucketValues* values) {
  for (const std::string& database : LogsLostForSafety(*values)) {
    static_cast<void>(KeepLogOf(database, values));
  }
}

std::optional<std::string> WarnOfLostLogs(const Config& config) {
  BucketValues values = BucketSettingsOf(config);
  if (const auto first = FirstSettingsOf(config)) ApplyToValues(*first, &values);
  const std::vector<std::string> databases = LogsLostForSafety(values);
  if (databases.empty()) return std::nullopt;
  return fmt::format(
      "a cluster that is created with this configuration has no replicated log for {}, because of "
      "w_regions or another quorum setting there. For a log, set log = true and use regions "
      "instead of w_regions; otherwise set log = false",
      fmt::join(databases, ", "));
}

}  // namespace eddy::server
