#include "tools/ctl/data/database_guards.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/database_properties.h"
#include "tools/backup/bucket_settings.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/data/bucket_losses.h"
#include "tools/ctl/data/bucket_properties.h"
#include "tools/ctl/data/occupied_buckets.h"
#include "tools/json_input.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

// Deleted keys count, because a queue is often empty. So does a failure to find out.
bool IsDatabaseInUse(const GlobalOptions& global, const std::string& database) {
  return !WasNeverWritten(global, database).value_or(false);
}

}  // namespace

std::vector<std::string> ColocatedDatabases() {
  constexpr size_t kCount = 16;
  std::vector<std::string> databases(kCount);
  for (size_t i = 0; i < kCount; ++i) databases[i] = fmt::format("redis:{}", i);
  return databases;
}

std::vector<std::string> ProtectDatabases(const GlobalOptions& global, const Json& settings,
                                          Json* changes) {
  const BucketSettings before(BucketsAfter(settings));
  const BucketSettings after(BucketsAfter(settings, *changes));
  std::vector<std::string> notes;
  for (const std::string& database : ColocatedDatabases()) {
    const auto names = PropertiesThatDeleteMore(before, after, database);
    if (names.empty() || !IsDatabaseInUse(global, database)) continue;
    Json kept = Json::object();
    for (const std::string& name : names)
      kept[name] = ParseNodeAnswer(before.Of(database).at(name));
    Json& own = (*changes)[SettingOf(database)];
    own = FindSetting(settings, SettingOf(database)).value;
    own.update(kept);
    notes.push_back(
        fmt::format("Database {0} is in use, so it keeps {1}. To apply the change to it too: "
                    "eddyctl bucket set {0} {2}=",
                    database, InWords(kept), fmt::join(names, "= ")));
  }
  return notes;
}

std::vector<std::string> KeepLog(const Json& settings, const std::string& bucket, bool creates,
                                 Json* changes) {
  const BucketSettings before(BucketsAfter(settings));
  const BucketSettings::Own own = BucketsAfter(settings, *changes);
  const BucketSettings after(own);
  const bool is_default = before.TextOf("redis", "log_databases") == "true";
  if (!is_default || !before.HasLog(bucket) || after.HasLog(bucket)) return {};
  Json& properties = changes->at(SettingOf(bucket));
  const bool asks_for_linearizable = !creates && !properties.contains("log") &&
                                     properties.value("consistency", Json()) == "linearizable";
  if (!asks_for_linearizable && !ShouldKeepLog(own.at(bucket), after.NumberOf(bucket, "n"))) {
    return {};
  }
  properties["log"] = true;
  return {
      fmt::format("Database {} keeps its replicated log. It is linearizable and a majority syncs "
                  "each write, so quorum and durability settings have no effect on it.",
                  bucket)};
}

std::vector<std::string> SayLostLogs(const Json& settings, const Json& changes) {
  const BucketSettings before(BucketsAfter(settings));
  const BucketSettings::Own own = BucketsAfter(settings, changes);
  const BucketSettings after(own);
  std::vector<std::string> sentences;
  for (const std::string& database : ColocatedDatabases()) {
    if (!before.HasLog(database) || after.HasLog(database)) continue;
    // A database that gives up its default log does not inherit a consistency either.
    const bool is_given = own.contains(database) && own.at(database).contains("consistency");
    const bool votes =
        after.Linearizable(database) && (is_given || !changes.contains(SettingOf(database)));
    sentences.push_back(fmt::format("Database {} loses its replicated log, and {}.", database,
                                    votes ? "stays linearizable by a slower vote on each key"
                                          : "becomes eventually consistent"));
  }
  return sentences;
}

bool DatabasesDependOnRedis(const GlobalOptions& global, const Json& settings) {
  const Json inherited = FindSetting(settings, SettingOf("redis")).value;
  if (inherited.contains("log_databases") || inherited.contains("failover")) return true;
  return std::ranges::any_of(ColocatedDatabases(), [&](const std::string& database) {
    return FindSetting(settings, SettingOf(database)).there || IsDatabaseInUse(global, database);
  });
}

Result<std::vector<std::string>> VacantBuckets(const GlobalOptions& global, const Json& settings,
                                               const std::string& bucket) {
  std::set<std::string> buckets = {bucket};
  for (const std::string& database : ColocatedDatabases()) {
    if (bucket == "redis" &&
        !FindSetting(settings, SettingOf(database)).value.contains("consistency")) {
      buckets.insert(database);
    }
  }
  const auto occupied = OccupiedBuckets(global, buckets);
  if (!occupied) return std::unexpected(occupied.error());
  if (!occupied->empty()) buckets.clear();
  return std::vector(buckets.begin(), buckets.end());
}

}  // namespace eddy::tools
