// bucket create, set, drop: the properties of buckets, for all nodes at once, and the end of
// a bucket with all its keys.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/database_properties.h"
#include "base/ordered_bucket.h"
#include "base/text/figures.h"
#include "base/text/text.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/command.h"
#include "tools/ctl/data/bucket_change.h"
#include "tools/ctl/data/bucket_drop.h"
#include "tools/ctl/data/bucket_list_command.h"
#include "tools/ctl/data/bucket_properties.h"
#include "tools/ctl/data/bucket_usage.h"
#include "tools/ctl/data/database_changes.h"
#include "tools/ctl/data/log_removal.h"
#include "tools/ctl/each_member.h"
#include "tools/ctl/session.h"
#include "tools/tables/table_settings.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

// Whether these properties, as typed, may change how the bucket keeps its keys.
bool MayChangeConsistency(const Json& settings, const BucketOptions& options) {
  const bool has_default_log =
      !BucketSettings::ParentOf(options.bucket).empty() &&
      FindSetting(settings, SettingOf("redis")).value.contains("log_databases");
  return std::ranges::any_of(options.properties, [&](std::string_view property) {
    const std::string_view name = property.substr(0, property.find('='));
    return name == "consistency" || name.starts_with("log") ||
           (has_default_log && std::ranges::count(kPropertiesWithoutLog, name) > 0);
  });
}

// The bucket and its properties, for a proposed command.
std::string ArgumentsOf(const BucketOptions& options) {
  std::string words = options.plan ? "--plan " : "";
  words += BucketArgument(options.bucket);
  for (const std::string& property : options.properties) words += " " + ShellQuoted(property);
  return words;
}

// A Redis database can have properties that nobody has created it with, such as those of
// [bootstrap].
bool OnlyAddsToDatabase(const std::string& bucket, const Json& before, const Json& after) {
  for (const auto& [name, value] : before.items()) {
    if (InWords({{name, after.value(name, Json())}}) != InWords({{name, value}})) return false;
  }
  return bucket == "redis" || !BucketSettings::ParentOf(bucket).empty();
}

// The setting that places the tables that name no bucket, as it is or would begin.
Result<Json> AskTableProperties(const GlobalOptions& global, const Json& settings) {
  const std::string bucket(kBuiltInParent);
  const Json stored = FindSetting(settings, SettingOf(bucket)).value;
  if (stored.contains(kHoldsTables)) return stored;
  const auto empty = IsUnused(global, bucket);
  if (!empty && empty.error().code == Code::kUnavailable) {
    return Fail(Code::kUnavailable,
                fmt::format("nothing was changed: {}. The first change of the tables' replicas "
                            "needs all members, so start or remove those that are down",
                            empty.error().text));
  }
  if (!empty) return std::unexpected(empty.error());
  if (*empty) return Json::object({{kHoldsTables, true}});
  return Fail(Code::kConflict,
              fmt::format("nothing was changed: the name '{}' stands for tables, but a bucket with "
                          "that name has keys. Copy them to another bucket with 'eddyctl export' "
                          "and 'eddyctl import', and drop it",
                          bucket));
}

// nullopt: an ordinary bucket is meant. One that has keys may even have the name of the tables.
std::optional<ExitCode> PlaceTables(const GlobalOptions& global, const BucketOptions& options) {
  if (options.bucket != kBuiltInParent) return std::nullopt;
  const auto settings = AskSettings(global);
  if (!settings) return global.output.Fail(settings.error());
  const auto stored = AskTableProperties(global, *settings);
  if (!stored && stored.error().code == Code::kConflict) {
    global.output.Aside(
        "Warning: this changes no tables, because an ordinary bucket with that name has keys.");
    return std::nullopt;
  }
  if (!stored) return global.output.Fail(stored.error());
  const auto properties = WithProperties(*stored, options.properties);
  if (!properties) return global.output.Fail(properties.error());
  return ChangeBuckets(global, options, *settings, SettingOf(options.bucket), *properties);
}

ExitCode CreateBucket(const GlobalOptions& global, BucketOptions options) {
  if (const auto ended = PlaceTables(global, options)) return *ended;
  options.creates = true;
  const Output& output = global.output;
  const auto settings = AskSettings(global);
  if (!settings) return output.Fail(settings.error());
  const SettingSeen seen = FindSetting(*settings, SettingOf(options.bucket));
  const auto properties = WithProperties(seen.value, options.properties);
  if (!properties) return output.Fail(properties.error());
  if (seen.there && !OnlyAddsToDatabase(options.bucket, seen.value, *properties)) {
    return output.Fail(
        {Code::kConflict,
         fmt::format("bucket {} already exists{}", Quoted(options.bucket),
                     options.properties.empty()
                         ? ""
                         : "; to change it: eddyctl bucket set " + ArgumentsOf(options))});
  }
  std::vector<std::string> unused;
  if (MayChangeConsistency(*settings, options)) {
    auto vacant = VacantBuckets(global, *settings, options.bucket);
    if (!vacant) return output.Fail(vacant.error());
    unused = *std::move(vacant);
  } else if (properties->contains("n") && options.bucket != "redis") {
    // Not for redis, because the other databases inherit its n and may have keys.
    const auto empty = IsUnused(global, options.bucket);
    if (!empty) return output.Fail(empty.error());
    if (*empty) unused.push_back(options.bucket);
  }
  return ChangeBuckets(global, options, *settings, SettingOf(options.bucket), *properties, unused);
}

// Whether the typed properties ask a database with a log to become eventually consistent.
bool AsksToGiveUpLog(const Json& settings, const BucketOptions& options) {
  const Json typed = *WithProperties(Json::object(), options.properties);
  return typed.value("log", Json()) == false &&
         typed.value("consistency", Json()) != "linearizable" &&
         BucketSettings(BucketsAfter(settings)).HasLog(options.bucket);
}

// For `bucket set` with a name that no bucket has.
std::string SayNoSuchBucket(const GlobalOptions& global, BucketOptions options) {
  // As ACL rules and HTTP paths name a table.
  constexpr std::string_view kTablePrefix = "table:";
  const bool means_table = options.bucket.starts_with(kTablePrefix);
  const std::string name = options.bucket.substr(means_table ? kTablePrefix.size() : 0);
  const auto status = AskStatus(global);
  const TablesByName defined =
      status ? AskTables(global, *status).value_or(TablesByName()) : TablesByName();
  if (!defined.contains(name)) {
    if (means_table) return "there is no such table: 'eddyctl table list' shows the tables";
    return fmt::format(
        "bucket {} has no keys and no properties; to create it: eddyctl bucket create {}",
        Quoted(name), ArgumentsOf(options));
  }
  if (options.properties.size() == 1 && options.properties.front().starts_with("point_in_time=")) {
    return fmt::format("{} is a table; to change it: eddyctl table set {} {}", Quoted(name), name,
                       ShellQuoted(options.properties.front()));
  }
  options.bucket = std::string(ListedParent(defined.at(name).parent));
  return fmt::format(
      "{} is a table; to change its bucket, with all tables in it: eddyctl bucket set {}",
      Quoted(name), ArgumentsOf(options));
}

ExitCode SetBucket(const GlobalOptions& global, const BucketOptions& options) {
  if (const auto ended = PlaceTables(global, options)) return *ended;
  const Output& output = global.output;
  const auto settings = AskSettings(global);
  if (!settings) return output.Fail(settings.error());
  const SettingSeen seen = FindSetting(*settings, SettingOf(options.bucket));
  // The Redis databases are there without being created. Another name without keys may be a typo.
  if (!seen.there && options.bucket != "redis" &&
      BucketSettings::ParentOf(options.bucket).empty()) {
    const auto empty = IsUnused(global, options.bucket);
    if (!empty) return output.Fail(empty.error());
    if (*empty) return output.Fail({Code::kInvalidArgument, SayNoSuchBucket(global, options)});
  }
  auto properties = WithProperties(seen.value, options.properties);
  if (!properties) return output.Fail(properties.error());
  if (properties->value("log", Json()) != false) properties->erase(kGivesUpLog);
  // Such a database is not called unused, or the node would take this for `bucket create`.
  const bool is_linearizable_already =
      !seen.there && !properties->contains("log") &&
      properties->value("consistency", Json()) == "linearizable" &&
      BucketSettings(BucketsAfter(*settings)).HasLog(options.bucket);
  std::vector<std::string> unused;
  if (!is_linearizable_already && MayChangeConsistency(*settings, options)) {
    auto vacant = VacantBuckets(global, *settings, options.bucket);
    if (!vacant) return output.Fail(vacant.error());
    unused = *std::move(vacant);
  }
  if (AsksToGiveUpLog(*settings, options)) {
    if (unused.empty()) return GiveUpLog(global, options, *settings, *properties, true);
    // A client may have written the first key since, which a change in one step could lose.
    if (!options.plan && properties->value("consistency", Json()) != "linearizable") {
      const auto can_remove = CanRemoveLog(global, options.bucket);
      if (!can_remove) return output.Fail(can_remove.error());
      if (*can_remove) return GiveUpLog(global, options, *settings, *properties, false);
    }
  }
  return ChangeBuckets(global, options, *settings, SettingOf(options.bucket), *properties, unused);
}

// The settings from before the last change, if that raised several buckets, and some from `n`.
// Otherwise an empty object.
Json SettingsBeforeRaise(const Json& settings, uint64_t n) {
  const Json former = FindSetting(settings, "replicas_before").value;
  if (!former.is_object() || former.size() < 2) return Json::object();
  const BucketSettings current(BucketsAfter(settings));
  Json values = Json::object();
  bool had_n = false;
  for (const auto& [bucket, was] : former.items()) {
    if (!was.is_number_unsigned() || was.get<uint64_t>() >= current.NumberOf(bucket, "n")) {
      return Json::object();
    }
    had_n = had_n || was.get<uint64_t>() == n;
    const std::string setting = bucket.empty() ? kBucketDefaults : SettingOf(bucket);
    Json value = FindSetting(settings, setting).value;
    if (!value.contains("n")) continue;  // it inherits
    value["n"] = was;
    values[setting] = std::move(value);
  }
  return had_n ? values : Json::object();
}

Result<bool> IsLayoutChanging(const GlobalOptions& global) {
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  const auto layout = AskJson(global, AddressOfSelf(*status), "cluster.show", Json::object());
  if (!layout) return std::unexpected(layout.error());
  return layout->value("versions", Json::array()).size() > 1 ||
         !layout->value("orders", Json::array()).empty();
}

// Gives everything at least n replicas in one change, so that the data moves once. While it moves,
// the former n cancels that, because the nodes accept only a cancellation of the whole change.
// If nothing has fewer, it lowers the default n, and everything that has the same number.
ExitCode ChangeAllReplicas(const GlobalOptions& global, const BucketOptions& options,
                           const Json& settings) {
  const Output& output = global.output;
  const Json n = WithProperties(Json::object(), options.properties)->value("n", Json());
  if (options.properties.size() != 1 || !n.is_number_unsigned()) {
    return output.Fail(
        {Code::kInvalidArgument, "--all takes only n, as in: eddyctl bucket defaults n=5 --all"});
  }
  if (Json former = SettingsBeforeRaise(settings, n.get<uint64_t>()); !former.empty()) {
    const auto is_changing = IsLayoutChanging(global);
    if (!is_changing) return output.Fail(is_changing.error());
    if (*is_changing) {
      output.Note("This cancels the last change of n: every bucket gets its former value.");
      const Json defaults =
          former.value(kBucketDefaults, FindSetting(settings, kBucketDefaults).value);
      return ChangeBuckets(global, options, settings, kBucketDefaults, defaults, {},
                           std::move(former));
    }
  }
  const auto of_tables = AskTableProperties(global, settings);
  if (!of_tables) return output.Fail(of_tables.error());
  Json values = Json::object();
  values[kBucketDefaults] = FindSetting(settings, kBucketDefaults).value;
  values[SettingOf(std::string(kBuiltInParent))] = *of_tables;
  BucketSettings::Own buckets = BucketsAfter(settings, values);
  buckets.try_emplace("");
  buckets.try_emplace("redis");
  const BucketSettings before(buckets);
  const auto wanted = n.get<uint64_t>();
  const bool raises = std::ranges::any_of(
      buckets, [&](const auto& each) { return before.NumberOf(each.first, "n") < wanted; });
  for (const auto& [bucket, own] : buckets) {
    const uint64_t has = before.NumberOf(bucket, "n");
    if (has == wanted) continue;
    const std::string setting = bucket.empty() ? kBucketDefaults : SettingOf(bucket);
    if (has > wanted && (raises || has != before.NumberOf("", "n"))) {
      output.Aside(fmt::format("{} keeps n={}.", setting, has));
      continue;
    }
    const bool counts_by_region = own.contains("regions") && own.at("regions").contains(':');
    if (counts_by_region || own.contains("r") || own.contains("w")) {
      output.Aside(fmt::format("{} keeps its own {}: check that they suit n={}.", setting,
                               counts_by_region ? "numbers of replicas in regions" : "quorums",
                               n.dump()));
    }
    const bool inherits = !own.contains("n") && bucket != "redis" && !values.contains(setting);
    if (inherits) continue;
    if (!values.contains(setting)) values[setting] = FindSetting(settings, setting).value;
    values[setting]["n"] = n;
  }
  return ChangeBuckets(global, options, settings, kBucketDefaults, values.at(kBucketDefaults), {},
                       values);
}

ExitCode SetDefaults(const GlobalOptions& global, const BucketOptions& options) {
  const Output& output = global.output;
  const auto settings = AskSettings(global);
  if (!settings) return output.Fail(settings.error());
  const SettingSeen seen = FindSetting(*settings, kBucketDefaults);
  const auto properties = WithProperties(seen.value, options.properties);
  if (!properties) return output.Fail(properties.error());
  if (options.all) return ChangeAllReplicas(global, options, *settings);
  return ChangeBuckets(global, options, *settings, kBucketDefaults, *properties);
}

}  // namespace

void AddBucketCommands(Verb app) {
  const Verb bucket = app.Add("bucket", "List, create, configure and drop buckets");
  bucket.RequirePart();
  AddBucketListCommand(bucket);
  const auto add = [&](const std::string& name, const std::string& about, auto run) {
    const Verb verb = bucket.Add(name, about);
    const auto options = std::make_shared<BucketOptions>();
    if (name != "defaults") verb.Take("NAME", &options->bucket, "The bucket").Required();
    if (name == "drop") {
      verb.Flag("--yes", &options->yes, "Do not ask for confirmation");
    } else {
      const Option properties = verb.Take("PROPERTY", &options->properties,
                                          "KEY=VALUE such as r=1, or bytes_max=10GiB for a cache "
                                          "that evicts keys; r= restores the default; "
                                          "'eddyctl config describe bucket' lists them");
      if (name != "create") Option(properties).Required();
      verb.Flag("--plan", &options->plan,
                "Show which data would be lost or moved, without changing anything");
      verb.Flag("--yes", &options->yes,
                "Do not ask for confirmation when data would be lost or moved");
      verb.Flag("--wait", &options->wait, "Wait until the data has moved");
    }
    if (name == "defaults") {
      verb.Flag("--all", &options->all,
                "Raise n of every bucket, Redis database and table that has fewer replicas; if "
                "none has, lower all that have the default n");
    }
    verb.Does([options, run](const GlobalOptions& global) { return run(global, *options); });
  };
  add("create", "Create a bucket with its own properties", CreateBucket);
  add("set", "Change properties of a bucket, or of tables (~tables)", SetBucket);
  add("defaults", "Change the default properties of all buckets", SetDefaults);
  add("drop", "Delete a bucket and all its keys; run it again to resume after an interruption",
      [](const GlobalOptions& global, const BucketOptions& options) {
        return DropBucket(global, options.bucket, options.yes);
      });
}

}  // namespace eddy::tools
