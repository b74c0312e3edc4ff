#include "server/api/redis/resp_size_limits.h"

#include <nlohmann/json.hpp>

#include "base/text/size_text.h"
#include "server/config/cluster_buckets.h"

namespace eddy::server {

namespace {

std::string SettingOfDatabase(uint32_t database) {
  return std::string(kBucketPrefixName) + node::BucketTable::RedisBucket(database);
}

}  // namespace

void RespSizeLimits::Follow(const node::BucketTable& buckets, const cluster::Settings& settings,
                            const std::map<std::string, std::string>& configured) {
  for (uint32_t number = 0; number < databases_.size(); ++number) {
    const node::BucketProperties& bucket = buckets.Find(node::BucketTable::RedisBucket(number));
    Database& database = databases_[number];
    database = {.limit = {bucket.bytes_max, bucket.eviction_policy()}, .setting = {}};
    const std::string name = SettingOfDatabase(number);
    if (const auto* const decided = settings.Find(name)) {
      database.setting = *decided;
    } else if (settings.version() == 0 && configured.contains(name)) {
      database.setting.text = configured.at(name);
    }
  }
}

cluster::SettingsChange RespSizeLimits::ChangeOf(uint32_t database, const Limit& limit) const {
  const cluster::Settings::Value& setting = databases_[database].setting;
  auto properties = nlohmann::ordered_json::parse(setting.text, nullptr, false);
  if (!properties.is_object()) properties = nlohmann::ordered_json::object();
  properties["bytes_max"] = SizeForNodes(limit.bytes);
  properties["eviction"] = NameOf(limit.policy);
  return {.name = SettingOfDatabase(database), .value = properties.dump(), .seen = setting.version};
}

std::vector<cluster::SettingsChange> RespSizeLimits::ChangesFor(uint32_t database,
                                                                const Limit& limit) const {
  constexpr uint32_t kStandalone = node::BucketTable::kStandaloneDatabase;
  std::vector<cluster::SettingsChange> changes = {ChangeOf(database, limit)};
  if (database == 0) changes.push_back(ChangeOf(kStandalone, Of(kStandalone)));
  return changes;
}

}  // namespace eddy::server
