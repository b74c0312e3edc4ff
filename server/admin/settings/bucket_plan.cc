#include "server/admin/settings/bucket_plan.h"

#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/database_properties.h"
#include "base/ordered_bucket.h"
#include "base/text/base64.h"
#include "base/text/text.h"
#include "server/admin/settings/admin_settings.h"
#include "server/config/cluster_buckets.h"
#include "server/config/config_fields.h"
#include "server/config/config_show.h"
#include "server/insight/settings/bucket_losses.h"
#include "server/insight/settings/typed_properties.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

// One bucket, or the defaults if its name is empty, among the settings in force.
class BucketPlanner {
 public:
  BucketPlanner(const ProcessSubject& process, std::string bucket)
      : process_(process),
        bucket_(std::move(bucket)),
        setting_(bucket_.empty() ? std::string(kBucketDefaultsName) : SettingOfBucket(bucket_)),
        values_(BucketValuesInForce(process.config, process.cluster.settings())),
        own_(OwnIn(setting_)) {}

  Json Describe() const {
    node::BucketProperties in_effect = PropertiesNamed(process_.buckets, bucket_);
    Json properties = Json::array();
    for (const Field& field : BucketFields(&in_effect)) {
      const std::string name(field.key);
      properties.push_back({{"name", name},
                            {"value", field.show()},
                            {"own", own_.value(name, Json())},
                            {"expects", field.expects},
                            {"about", AboutSetting("bucket", name)}});
    }
    return {{"seen", VersionOf(setting_)}, {"properties", std::move(properties)}};
  }

  AdminAnswer Plan(const Json& arguments) const {
    if (bucket_ == kBuiltInParent && !own_.contains(kHoldsTables)) {
      return Fail(Code::kInvalidArgument,
                  "make the first change of the tables with 'eddyctl bucket set', which checks "
                  "that no ordinary bucket has this name");
    }
    auto wanted =
        insight::WithProperties(own_, arguments.at("properties").get<std::vector<std::string>>());
    if (!wanted) return wanted;
    if (wanted->value("log", Json()) != false) wanted->erase(kGivesUpLog);
    std::vector<std::string> notes = insight::ReplaceQuorumNames(ReplicasWith(*wanted), &*wanted);

    const std::vector<std::string> converted = BucketsConvertedBy(*wanted);
    if (!arguments.contains("vacant") && (!converted.empty() || IsUnknown())) {
      return Json{{"needs_vacant", converted.empty() ? std::vector{bucket_} : converted}};
    }
    const bool is_vacant = arguments.value("vacant", false);
    const std::vector<std::string> unused = is_vacant ? converted : std::vector<std::string>();
    if (is_vacant && IsUnknown()) {
      notes.push_back(fmt::format(
          "Bucket {} has no keys and no properties, so this change creates it.", Quoted(bucket_)));
    }

    Json values = Json::object({{setting_, *wanted}});
    AdminAnswer plan = ChangeClusterSettings(
        process_, {{"changes", ChangesTo(values)}, {"unused", unused}, {"plan", true}});
    if (!plan) return plan;
    values.update(plan->value("amended", Json::object()));
    for (const Json& note : plan->value("notes", Json::array())) {
      notes.push_back(note.get<std::string>());
    }
    for (std::string& note : insight::SayLaterLosses(own_, values.at(setting_))) {
      notes.push_back(std::move(note));
    }
    (*plan)["notes"] = notes;
    (*plan)["seen"] = VersionOf(setting_);
    (*plan)["changes"] = ChangesTo(values);
    (*plan)["unused"] = unused;
    return WithLosses(*std::move(plan), values, arguments);
  }

 private:
  Json OwnIn(const std::string& setting) const {
    const auto found = values_.find(setting);
    return found == values_.end() ? Json::object() : Json::parse(found->second);
  }

  uint64_t VersionOf(const std::string& setting) const {
    const auto* const stored = process_.cluster.settings().Find(setting);
    return stored == nullptr ? 0 : stored->version;
  }

  // The name may be a typo, unless the bucket has keys.
  bool IsUnknown() const {
    return !values_.contains(setting_) && !DistinctBuckets(process_.buckets).contains(bucket_);
  }

  Json ChangesTo(const Json& values) const {
    Json changes = Json::array();
    for (const auto& [name, value] : values.items()) {
      changes.push_back({{"name", name}, {"value", value}, {"seen", VersionOf(name)}});
    }
    return changes;
  }

  Result<node::BucketTable> TableWith(const Json& values) const {
    BucketValues all = values_;
    for (const auto& [name, value] : values.items()) all[name] = value.dump();
    return BucketsOfValues(all);
  }

  // If the properties are wrong, any number will do, because settings.change refuses them.
  uint8_t ReplicasWith(Json wanted) const {
    for (const char* quorum : insight::kQuorumProperties) wanted.erase(quorum);
    const auto table = TableWith(Json::object({{setting_, wanted}}));
    return PropertiesNamed(table ? *table : process_.buckets, bucket_).n;
  }

  // The buckets that must have no keys, because they would keep them in another way. None if one
  // has a log: only eddyctl can remove that without losing a key that a client writes meanwhile.
  std::vector<std::string> BucketsConvertedBy(const Json& wanted) const {
    const auto differs = [&](const char* name) {
      return wanted.value(name, Json()) != own_.value(name, Json());
    };
    if (bucket_.empty() ||
        !(differs("consistency") || differs("log") || differs("log_databases"))) {
      return {};
    }
    std::vector<std::string> buckets = {bucket_};
    for (const std::string& database : ColocatedDatabases()) {
      if (bucket_ == "redis" && !OwnIn(SettingOfBucket(database)).contains("consistency")) {
        buckets.push_back(database);
      }
    }
    const auto has_log = [&](const std::string& name) { return process_.buckets.Find(name).log; };
    return std::ranges::any_of(buckets, has_log) ? std::vector<std::string>() : buckets;
  }

  static insight::PropertyText TextsOf(const node::BucketTable& table) {
    return [&table](const std::string& bucket, std::string_view name) {
      node::BucketProperties properties = PropertiesNamed(table, bucket);
      const std::vector<Field> fields = BucketFields(&properties);
      const Json value = std::ranges::find(fields, name, &Field::key)->show();
      return value.is_string() ? value.get<std::string>() : value.dump();
    };
  }

  // `counts`: by member and bucket, the sums of buckets.page.
  insight::UsageByBucket UsageIn(const Json& counts) const {
    const ring::Layout& layout = process_.node.layout();
    insight::UsageByBucket usage;
    for (const ring::Layout::Region& region : layout.regions()) {
      size_t members = 0;
      std::vector<insight::UsageByBucket> counted;
      for (const ring::Member& member : layout.members()) {
        if (member.region != region.name() || member.weight == 0) continue;
        ++members;
        if (!counts.contains(member.name)) continue;
        insight::UsageByBucket& held = counted.emplace_back();
        for (const auto& [name, each] : counts.at(member.name).items()) {
          held[DecodeBase64(name, Base64::kStandard).value_or("")] = {
              .keys = each.at("keys").get<uint64_t>(),
              .bytes = each.at("bytes").get<uint64_t>(),
              .stored_bytes = each.at("stored_bytes").get<uint64_t>(),
              .siblings = each.at("keys_with_siblings").get<uint64_t>()};
        }
      }
      const auto replicas_of = [&](const std::string& bucket) {
        return ReplicasIn(layout, region, PropertiesNamed(process_.buckets, bucket));
      };
      insight::AddRegionUsage(counted, members, replicas_of, &usage);
    }
    return usage;
  }

  AdminAnswer WithLosses(Json plan, const Json& values, const Json& arguments) const {
    const auto after = TableWith(values);
    if (!after) return std::unexpected(after.error());
    insight::BucketChange change{.before = TextsOf(process_.buckets),
                                 .after = TextsOf(*after),
                                 .buckets = {"", "redis", bucket_},
                                 .regions = plan.value("regions", insight::RegionChanges())};
    // Other buckets inherit only from these two.
    const bool is_inherited = bucket_.empty() || bucket_ == "redis";
    if (is_inherited) change.buckets.merge(DistinctBuckets(*after));
    std::vector<std::string> losses;
    if (MayLoseData(change)) {
      if (!arguments.contains("counts")) {
        return Json{{"needs_counts", is_inherited ? Json::array() : Json::array({bucket_})}};
      }
      const Json& counts = arguments.at("counts");
      losses = counts.empty()
                   ? std::vector{insight::SayUncounted({Code::kUnavailable, "no member answered"})}
                   : LossesOf(change, UsageIn(counts));
    }
    if (auto ended = SayEndOfHistory(change)) losses.push_back(*std::move(ended));
    const auto leaves_region = [](const Json& bucket) {
      return !bucket.value("regions_left", Json::array()).empty();
    };
    if (std::any_of(plan.at("replicas").begin(), plan.at("replicas").end(), leaves_region)) {
      losses.emplace_back(insight::kHistoryStaysInRegion);
      plan.at("notes").push_back(insight::kPurgeAfterMove);
    }
    plan["losses"] = losses;
    for (const char* name : {"order", "version", "amended", "regions"}) plan.erase(name);
    return plan;
  }

  const ProcessSubject& process_;
  const std::string bucket_;
  const std::string setting_;
  const BucketValues values_;
  const Json own_;
};

}  // namespace

AdminAnswer PlanBucketChange(const ProcessSubject& process, const Json& arguments) {
  const BucketPlanner planner(process, arguments.value("bucket", ""));
  return arguments.contains("properties") ? planner.Plan(arguments) : planner.Describe();
}

}  // namespace eddy::server
