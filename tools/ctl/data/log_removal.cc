#include "tools/ctl/data/log_removal.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/database_properties.h"
#include "ring/region.h"
#include "storage/identity.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/data/bucket_properties.h"
#include "tools/ctl/data/bucket_rule_calls.h"
#include "tools/ctl/session.h"
#include "tools/ctl/wait.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

// For the members to apply a step, which may make a new layout.
constexpr auto kLogRemovalStepTime = std::chrono::seconds(30);

// The properties of the first step. They name the log's region, because an eventually consistent
// database without `regions` would at once be read in regions that have none of its keys.
Result<Json> AskFirstStepOfRemoval(const GlobalOptions& global, const std::string& database) {
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  const auto rules = AskBucketRules(global, *status, AskMemberViews(global, *status));
  const insight::BucketClass* const own = rules ? insight::FindClass(*rules, database) : nullptr;
  if (own == nullptr || insight::SharesOf(*rules, *own).empty()) {
    return Fail(Code::kUnavailable,
                "nothing was changed: the database's replicas are unknown. Check 'eddyctl status'");
  }
  const auto shares = insight::SharesOf(*rules, *own);
  const std::string region = ring::ShownRegionName(shares.front().region);
  if (shares.size() > 1) {
    return Fail(
        Code::kInvalidArgument,
        fmt::format("nothing was changed: the log of {0} spans regions, so no single "
                    "region has all its writes. First run: eddyctl bucket set {0} regions={1}",
                    database, region));
  }
  Json step = {{"log", true}, {kGivesUpLog, true}};
  if (!own->names_regions && rules->layouts.back().regions().size() > 1) step["regions"] = region;
  return step;
}

// Merges `step` into the database's setting, and waits until the members have it. Asks again for
// `patience` while the node is not ready.
Status TakeStepOfRemoval(const GlobalOptions& global, const std::string& database, const Json& step,
                         std::chrono::steady_clock::duration patience) {
  const auto settings = AskSettings(global);
  if (!settings) return std::unexpected(settings.error());
  const SettingSeen seen = FindSetting(*settings, SettingOf(database));
  Json value = seen.value;
  value.merge_patch(step);
  const auto end = std::chrono::steady_clock::now() + patience;
  for (;; std::this_thread::sleep_for(kLookEvery)) {
    const auto version = ChangeSetting(global, SettingOf(database), seen, value);
    if (version) return WaitForSettings(global, *version);
    if (version.error().code != Code::kUnavailable || std::chrono::steady_clock::now() >= end) {
      return std::unexpected(version.error());
    }
  }
}

}  // namespace

Result<bool> CanRemoveLog(const GlobalOptions& global, const std::string& database) {
  const auto first = AskFirstStepOfRemoval(global, database);
  if (!first && first.error().code != Code::kInvalidArgument) return std::unexpected(first.error());
  return first.has_value();
}

ExitCode RemoveLog(const GlobalOptions& global, const std::string& database) {
  const Output& output = global.output;
  const auto first = AskFirstStepOfRemoval(global, database);
  if (!first) return output.Fail(first.error());
  if (Status ok = TakeStepOfRemoval(global, database, *first, global.timeout); !ok) {
    return output.Fail(ok.error());
  }
  output.Note(
      fmt::format("Applying the log of {0}. If this is interrupted, writes stay slower until you "
                  "run the command again, or cancel it with 'eddyctl bucket set {0} log=true'.",
                  database));
  const Json second = {{"log", false}, {"consistency", nullptr}};
  const Status removed =
      TakeStepOfRemoval(global, database, second, global.timeout + kLogRemovalStepTime);
  return removed ? ExitCode::kOk : output.Fail(removed.error());
}

}  // namespace eddy::tools
