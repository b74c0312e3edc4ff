#include "tools/ctl/data/bucket_change.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/database_properties.h"
#include "base/ordered_bucket.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/compact_command.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/cluster/replica_plan.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/confirm.h"
#include "tools/ctl/data/bucket_losses.h"
#include "tools/ctl/data/bucket_properties.h"
#include "tools/ctl/data/bucket_usage.h"
#include "tools/ctl/data/database_changes.h"
#include "tools/ctl/data/log_removal.h"
#include "tools/ctl/each_member.h"
#include "tools/ctl/rows/index_marks.h"
#include "tools/ctl/session.h"
#include "tools/ctl/wait.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

ExitCode ShowChanged(const Output& output, const std::string& bucket, uint64_t version,
                     const Json& properties) {
  if (output.json()) {
    output.Json({{"bucket", bucket}, {"version", version}, {"properties", properties}});
  } else {
    output.Line(fmt::format("{}: {}", bucket,
                            properties.empty() ? "default properties" : InWords(properties)));
  }
  return ExitCode::kOk;
}

// Empty: it could be any, because others inherit from the defaults and from the bucket redis.
std::set<std::string> BucketsAffectedBy(const Json& changes) {
  const std::string prefix = SettingOf("");
  std::set<std::string> buckets;
  for (const auto& [name, value] : changes.items()) {
    if (!name.starts_with(prefix) || name == SettingOf("redis")) return {};
    buckets.insert(name.substr(prefix.size()));
  }
  return buckets;
}

Result<std::vector<std::string>> CountLosses(const GlobalOptions& global, const Json& settings,
                                             const Json& changes,
                                             const std::vector<std::string>& unused) {
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  const BucketSettings::Own before = BucketsAfter(settings);
  insight::BucketChange change = ChangeBetween(before, BucketsAfter(settings, changes));
  if (status->regions.size() > 1) {
    const auto plan = AskJson(
        global, AddressOfSelf(*status), "settings.change",
        {{"changes", ListOfChanges(settings, changes)}, {"unused", unused}, {"plan", true}});
    if (!plan) return std::unexpected(plan.error());
    change.regions = plan->value("regions", insight::RegionChanges());
  }
  std::vector<std::string> losses;
  if (MayLoseData(change)) {
    const auto usage =
        EstimateUsageOf(global, *status, BucketSettings(before), BucketsAffectedBy(changes));
    losses = usage ? LossesOf(change, *usage) : std::vector{SayUncounted(usage.error())};
  }
  if (auto ended = SayEndOfHistory(change)) losses.push_back(*std::move(ended));
  return losses;
}

// The regions that stop storing some bucket of the plan.
std::set<std::string> RegionsLeftBy(const Json& plan) {
  std::set<std::string> regions;
  for (const Json& bucket : plan.at("buckets")) {
    regions.merge(bucket.value("regions_left", std::set<std::string>()));
  }
  return regions;
}

// A cluster also comes to rest when a change is cancelled.
Status CheckMoveIsInEffect(const GlobalOptions& global, const Json& values) {
  const auto settings = AskSettings(global);
  if (!settings) return std::unexpected(settings.error());
  for (const auto& [name, wanted] : values.items()) {
    const Json now = FindSetting(*settings, name).value;
    for (const char* property : {"n", "regions"}) {
      if (now.value(property, Json()) == wanted.value(property, Json())) continue;
      return Fail(Code::kConflict,
                  fmt::format("the change of {} is not in effect: it was cancelled or overtaken. "
                              "Check 'eddyctl bucket list', and repeat the command if you still "
                              "want it",
                              property));
    }
  }
  return {};
}

ExitCode FinishMove(const GlobalOptions& global, const Json& values,
                    const std::set<std::string>& regions_left) {
  const auto status = AskStatus(global);
  if (!status) return global.output.Fail(status.error());
  bool has_purged = regions_left.empty();
  const ExitCode code = WaitUntilSettled(global, AddressesOfMembers(*status), [&] {
    const bool needs_purge = !std::exchange(has_purged, true);
    if (Status ok = CheckMoveIsInEffect(global, values); !ok) return global.output.Fail(ok.error());
    if (!needs_purge) return ExitCode::kOk;
    global.output.Note(
        fmt::format("Removing the data from the files of {}.", fmt::join(regions_left, " and ")));
    return PurgeRegions(global, regions_left);
  });
  if (!has_purged) global.output.Note(std::string(insight::kPurgeAfterMove));
  return code;
}

std::optional<ExitCode> ConfirmBucketChange(const Output& output, const BucketOptions& options,
                                            bool moves_keys, std::vector<std::string> losses) {
  const Json limit = WithProperties(Json::object(), options.properties)->value("bytes_max", Json());
  if (limit.is_number() && limit > 0 && limit < kEvictingLimitBytesMin) {
    losses.push_back(fmt::format("Without a unit, bytes_max={0} means {0} bytes.", limit.dump()));
    return ConfirmLosses(output, options.yes, losses,
                         fmt::format("add a unit, as in bytes_max={}MiB", limit.dump()));
  }
  if (moves_keys && losses.empty()) {
    return AskToContinue(output, options.yes, "Make this change?", "--plan to preview");
  }
  return ConfirmLosses(output, options.yes, losses, "--plan to preview");
}

// Repeats `ask` if `values` give a database a log, because a node refuses that while it holds hints
// or suspects a member, which soon passes.
template <class Call>
auto AskUntilConvertible(const GlobalOptions& global, const Json& settings, const Json& values,
                         const Call& ask) {
  const BucketSettings before(BucketsAfter(settings));
  const BucketSettings after(BucketsAfter(settings, values));
  const bool converts = std::ranges::any_of(ColocatedDatabases(), [&](const std::string& database) {
    return after.HasLog(database) && !before.HasLog(database);
  });
  const auto end = std::chrono::steady_clock::now() + global.timeout;
  for (;; std::this_thread::sleep_for(kLookEvery)) {
    auto answer = ask();
    const bool may_pass = converts && !answer && answer.error().code == Code::kUnavailable;
    if (!may_pass || std::chrono::steady_clock::now() >= end) return answer;
  }
}

void AddIndexLosses(const insight::BucketIndexes& former, const insight::BucketIndexes& indexes,
                    std::vector<std::string>* losses) {
  for (const auto& [name, was_ordered] : former) {
    const auto index = indexes.find(name);
    if (index == indexes.end() || index->second == was_ordered) continue;
    losses->push_back(fmt::format(
        "Look-ups in the index {} miss all present values until 'eddyctl index repair' has run, "
        "which needs every member.",
        name));
  }
}

bool ChangesProperty(const Json& settings, const Json& values, const char* key) {
  for (const auto& [name, value] : values.items()) {
    const Json was = FindSetting(settings, name).value;
    if (value.value(key, Json()) != was.value(key, Json())) return true;
    if (value.contains(key) && value.contains(kHoldsTables) != was.contains(kHoldsTables))
      return true;
  }
  return false;
}

struct PlannedMoves {
  bool moves = false;
  bool has_keys = true;
  std::set<std::string> regions_left = {};
};

// Asks which replicas the change would move, prints that as the options ask, and adds to `losses`.
Result<PlannedMoves> PreviewMoves(const GlobalOptions& global, const BucketOptions& options,
                                  const Json& settings, const Json& values,
                                  const std::vector<std::string>& unused,
                                  std::vector<std::string>* losses) {
  const Output& output = global.output;
  const bool changes_n = ChangesProperty(settings, values, "n");
  const bool may_move =
      (changes_n || ChangesProperty(settings, values, "regions")) && unused.empty();
  if (!options.plan && losses->empty() && !may_move) return PlannedMoves();
  auto plan = PlanReplicaMoves(global, settings, values, unused);
  if (!plan) return std::unexpected(plan.error());
  const bool moves = !plan->at("buckets").empty();
  const bool has_keys =
      changes_n || std::ranges::any_of(plan->at("buckets"),
                                       [](const Json& bucket) { return bucket.at("keys") != 0; });
  std::set<std::string> regions_left;
  // Deleted keys leave their names, so only a new bucket without keys needs no purge.
  if (has_keys || !options.creates) regions_left = RegionsLeftBy(*plan);
  if (!regions_left.empty() && AnyKeepsHistory(settings)) {
    losses->emplace_back(insight::kHistoryStaysInRegion);
  }
  if (options.plan && output.json()) {
    if (!losses->empty()) (*plan)["losses"] = *losses;
    output.Json(*plan);
  } else if (moves && !output.json() && (options.plan || (has_keys && !output.quiet()))) {
    PrintReplicaPlan(output, *plan);
  } else if (options.plan && losses->empty()) {
    output.Line("No data moves.");
  }
  return PlannedMoves{moves, has_keys, std::move(regions_left)};
}

}  // namespace

ExitCode ChangeBuckets(const GlobalOptions& global, const BucketOptions& options,
                       const Json& settings, const std::string& setting, const Json& wanted,
                       const std::vector<std::string>& unused, Json values) {
  const Output& output = global.output;
  const SettingSeen seen = FindSetting(settings, setting);
  if (Status known = CheckRemovedProperties(global, seen.value, options.properties); !known) {
    return output.Fail(known.error());
  }
  values[setting] = wanted;
  for (const std::string& note : ReplaceQuorumNames(settings, setting, &values)) output.Aside(note);
  auto preview = AskUntilConvertible(global, settings, values, [&] {
    return PreviewAmendments(global, settings, unused, &values);
  });
  if (!preview) return output.Fail(preview.error());
  std::vector<std::string> notes = *std::move(preview);
  for (std::string& lost : SayLostLogs(settings, values)) notes.push_back(std::move(lost));
  const Json& properties = values.at(setting);
  const std::vector<std::string> later_losses = insight::SayLaterLosses(seen.value, properties);
  std::vector<std::string> losses;
  if (options.plan || !options.yes) {
    auto counted = CountLosses(global, settings, values, unused);
    if (!counted) return output.Fail(counted.error());
    losses = *std::move(counted);
  }
  const auto indexes =
      insight::ParseIndexes(wanted.value("indexes", "")).value_or(insight::BucketIndexes());
  auto former_indexes = IndexesByBucket(settings);
  AddIndexLosses(former_indexes[options.bucket], indexes, &losses);
  const auto planned = PreviewMoves(global, options, settings, values, unused, &losses);
  if (!planned) return output.Fail(planned.error());
  const auto& [moves, has_keys, regions_left] = *planned;
  if (options.plan) {
    for (const std::string& loss : losses) {
      if (!output.json()) output.Line(loss);
    }
    for (const std::string& note : notes) output.Aside(note);
    for (const std::string& note : later_losses) output.Note(note);
    return ExitCode::kOk;
  }
  const bool moves_keys = moves && (has_keys || !losses.empty());
  if (const auto ended = ConfirmBucketChange(output, options, moves_keys, losses)) return *ended;
  const bool awaits_end = options.wait || ChangesProperty(settings, values, "regions");
  std::string waits_for;
  const auto version = AskUntilConvertible(global, settings, values, [&] {
    return ChangeSettings(global, ListOfChanges(settings, values), unused, Somebody(),
                          awaits_end ? nullptr : &waits_for);
  });
  if (!version) return output.Fail(version.error());
  for (const std::string& note : notes) output.Aside(note);
  for (const std::string& note : later_losses) output.Note(note);
  // A new index has no terms yet, but the values of one that is changed or removed have.
  if (!std::ranges::includes(indexes, former_indexes[options.bucket])) {
    if (Status marked = MarkIndexesOf(global, options.bucket, "an index was changed or removed");
        !marked) {
      return output.Fail(marked.error(), ExitCode::kPartial);
    }
    output.Aside(fmt::format(
        "Now run 'eddyctl index repair --bucket {}', which brings the index entries up to date.",
        ShellQuoted(options.bucket)));
  }
  const std::string unnamed =
      options.all ? "all buckets, databases and tables" : "all other buckets";
  const std::string bucket = options.bucket.empty() ? unnamed : options.bucket;
  if (!waits_for.empty()) {
    if (output.json()) {
      output.Json({{"bucket", bucket},
                   {"version", settings.value("version", uint64_t{0})},
                   {"properties", properties},
                   {"waits_for", waits_for}});
    }
    return ExitCode::kOk;
  }
  // Until all members use the new regions, a write could reach a disk in one of the old ones.
  if (ChangesProperty(settings, values, "regions") && !moves) {
    if (Status ok = WaitForSettings(global, *version, false); !ok) return output.Fail(ok.error());
  }
  if (moves && awaits_end) return FinishMove(global, values, regions_left);
  const ExitCode shown = ShowChanged(output, bucket, *version, properties);
  if (moves) {
    output.Note(
        "Data is moving: 'eddyctl transfers' shows the progress, and 'eddyctl cluster wait' waits "
        "until it is done.");
  }
  return shown;
}

ExitCode GiveUpLog(const GlobalOptions& global, BucketOptions options, const Json& settings,
                   Json wanted, bool has_keys) {
  const Output& output = global.output;
  const std::string setting = SettingOf(options.bucket);
  wanted.erase("consistency");
  Json values = Json::object({{setting, wanted}});
  // As if it were empty, so that a wrong property is refused before the first step.
  const auto preview = PreviewAmendments(global, settings, {options.bucket}, &values);
  if (!preview) return output.Fail(preview.error());
  std::vector<std::string> losses;
  if (has_keys) {
    losses.push_back(fmt::format(
        "Database {} keeps its keys and becomes eventually consistent: after a failure, "
        "a job can run twice and a lock can have two holders.",
        options.bucket));
  }
  if (options.plan || !options.yes) {
    const auto counted = CountLosses(global, settings, values, {options.bucket});
    if (!counted) return output.Fail(counted.error());
    losses.insert(losses.end(), counted->begin(), counted->end());
  }
  if (options.plan) {
    if (output.json()) {
      output.Json({{"buckets", Json::array()}, {"losses", losses}});
    } else {
      for (const std::string& loss : losses) output.Line(loss);
    }
    return ExitCode::kOk;
  }
  if (const auto ended = ConfirmBucketChange(output, options, has_keys, losses)) return *ended;
  if (const ExitCode code = RemoveLog(global, options.bucket); code != ExitCode::kOk) return code;
  if (!has_keys) {
    for (const std::string& lost : SayLostLogs(settings, values)) output.Aside(lost);
  }
  const auto later = AskSettings(global);
  if (!later) return output.Fail(later.error());
  options.yes = true;
  wanted[kGivesUpLog] = true;
  return ChangeBuckets(global, options, *later, setting, wanted);
}

}  // namespace eddy::tools
