#include "tools/ctl/cluster/linearizable_regions.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/ordered_bucket.h"
#include "server/insight/verdict/bucket_names.h"
#include "server/insight/verdict/region_risks.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/data/bucket_properties.h"
#include "tools/ctl/data/bucket_rule_calls.h"
#include "tools/ctl/data/bucket_usage.h"
#include "tools/ctl/data/database_changes.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

Result<insight::BucketRules> AskNamedBucketRules(const GlobalOptions& global,
                                                 const wire::NodeStatus& status) {
  auto rules = AskBucketRules(global, status, AskMemberViews(global, status));
  if (!rules) return Fail(Code::kUnavailable, "no member says where the buckets are stored");
  if (insight::FindClass(*rules, "") == nullptr) {
    return Fail(Code::kDenied, "this user lacks the right +admin|config.show");
  }
  return *std::move(rules);
}

Result<bool> HasUnplacedLinearizableKeys(const GlobalOptions& global) {
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  const auto rules = AskNamedBucketRules(global, *status);
  if (!rules) return std::unexpected(rules.error());
  const auto is_unplaced = [](const insight::BucketClass& buckets) {
    return buckets.linearizable && !buckets.names_regions;
  };
  std::set<std::string> names;
  for (const insight::BucketClass& buckets : rules->classes) {
    if (is_unplaced(buckets)) names.insert(buckets.names.begin(), buckets.names.end());
  }
  if (names.empty()) return false;
  // The defaults apply to buckets that no class names, so then all are counted.
  if (names.contains("")) names.clear();
  const auto settings = AskSettings(global);
  if (!settings) return std::unexpected(settings.error());
  const auto usage =
      EstimateUsageOf(global, *status, BucketSettings(BucketsAfter(*settings)), names);
  if (!usage) return std::unexpected(usage.error());
  return std::ranges::any_of(*usage, [&](const auto& each) {
    return each.second.stored_bytes + each.second.bytes > 0 &&
           is_unplaced(*insight::FindClass(*rules, each.first));
  });
}

Status OrderLinearizableSpread(const GlobalOptions& global, const wire::NodeStatus& status) {
  const auto rules = AskNamedBucketRules(global, status);
  if (!rules) return std::unexpected(rules.error());
  const auto settings = AskSettings(global);
  if (!settings) return std::unexpected(settings.error());
  Json values = Json::object();
  for (const auto& [bucket, regions] : insight::RegionsThatEndRisk(*rules)) {
    const std::string setting = bucket.empty() ? kBucketDefaults : SettingOf(bucket);
    Json value = FindSetting(*settings, setting).value;
    if (bucket == kBuiltInParent && !value.contains(kHoldsTables)) {
      const auto is_free = IsUnused(global, bucket);
      if (!is_free) return std::unexpected(is_free.error());
      if (!*is_free) return Fail(Code::kConflict, "an ordinary bucket has the name " + bucket);
      value = {{kHoldsTables, true}};
    }
    value["regions"] = regions;
    values[setting] = std::move(value);
  }
  if (values.empty()) return {};
  const auto version = ChangeSettings(global, ListOfChanges(*settings, values), {}, Somebody());
  if (!version) return std::unexpected(version.error());
  return WaitForSettings(global, *version);
}

}  // namespace

Status CheckNoLinearizableData(const GlobalOptions& global, const Json& plan) {
  const auto joins_to_store = [](const Json& row) {
    return row.value("change", "") == "joins" && row.value("weight", 0U) > 0;
  };
  if (std::ranges::none_of(plan.value("members", Json::array()), joins_to_store)) return {};
  const auto has_keys = HasUnplacedLinearizableKeys(global);
  if (has_keys && !*has_keys) return {};
  return Fail(
      Code::kInvalidArgument,
      fmt::format(
          "nothing was changed: {}, which a new region does not get by itself. Pass --linearizable "
          "spread to store it in every region, so that each request waits for another region; or "
          "--linearizable stay to keep it in the first region, whose loss it does not survive",
          has_keys
              ? "linearizable buckets, tables or databases such as redis:0 hold data"
              : fmt::format("the cluster may hold linearizable data ({})", has_keys.error().text)));
}

ExitCode SpreadLinearizableData(const GlobalOptions& global) {
  const auto status = AskStatus(global);
  const Status ordered =
      status ? OrderLinearizableSpread(global, *status) : std::unexpected(status.error());
  if (!ordered) {
    return global.output.Fail(
        {ordered.error().code,
         fmt::format("the region was added, but the linearizable data may not have spread: {}. "
                     "'eddyctl region list' prints the commands that are left",
                     ordered.error().text)});
  }
  return WaitUntilSettled(global, AddressesOfMembers(*status));
}

}  // namespace eddy::tools
