#include "tools/ctl/data/database_changes.h"

#include <set>

#include <fmt/format.h>

#include "base/database_properties.h"
#include "tools/backup/bucket_settings.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/data/bucket_properties.h"
#include "tools/ctl/data/occupied_buckets.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

}  // namespace

Result<std::vector<std::string>> PreviewAmendments(const GlobalOptions& global,
                                                   const Json& settings,
                                                   const std::vector<std::string>& unused,
                                                   Json* changes) {
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  const auto plan =
      AskJson(global, AddressOfSelf(*status), "settings.change",
              {{"changes", ListOfChanges(settings, *changes)}, {"unused", unused}, {"plan", true}});
  if (!plan) return std::unexpected(plan.error());
  changes->update(plan->value("amended", Json::object()));
  return plan->value("notes", std::vector<std::string>());
}

Json ListOfChanges(const Json& settings, const Json& changes) {
  Json list = Json::array();
  for (const auto& [name, value] : changes.items()) {
    list.push_back(
        {{"name", name}, {"value", value}, {"seen", FindSetting(settings, name).version}});
  }
  return list;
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
  // Nodes check only buckets with settings, so `redis` answers for those that inherit from it.
  if (!occupied->empty()) buckets.clear();
  return std::vector(buckets.begin(), buckets.end());
}

}  // namespace eddy::tools
