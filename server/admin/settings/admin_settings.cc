#include "server/admin/settings/admin_settings.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "server/admin/admin_calls.h"
#include "server/admin/admin_undo.h"
#include "server/admin/changes/bucket_moves.h"
#include "server/admin/changes/change_judge.h"
#include "server/admin/changes/loss_list.h"
#include "server/admin/changes/region_checks.h"
#include "server/admin/changes/region_rename.h"
#include "server/admin/changes/replica_moves.h"
#include "server/admin/settings/leader_checks.h"
#include "server/admin/settings/previous_release.h"
#include "server/admin/settings/table_checks.h"
#include "server/api/door_access.h"
#include "server/api/redis/programs/resp_libraries.h"
#include "server/api/redis/pubsub/resp_events.h"
#include "server/auth/access_key_settings.h"
#include "server/auth/authority.h"
#include "server/config/background_rate.h"
#include "server/config/cluster_buckets.h"
#include "server/config/database_guards.h"
#include "server/config/memory_plan.h"
#include "server/config/script_time_limit.h"
#include "server/insight/settings/leaders.h"
#include "server/insight/settings/restores.h"
#include "server/insight/settings/table_definition.h"
#include "server/insight/settings/undo_default.h"
#include "server/insight/verdict/bucket_rules.h"
#include "server/insight/verdict/regions.h"
#include "storage/identity.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;
using cluster::Settings;
using cluster::SettingsChange;
using cluster::SettingsOrder;

// Values are JSON, and shown as such.
Json ValueOf(const std::string& text) {
  Json value = Json::parse(text, nullptr, false);
  return value.is_discarded() ? Json(text) : value;
}

// What there is, also where nothing was decided yet: then this node's own configuration says it.
Json ShowValues(const ProcessSubject& process, bool with_passwords) {
  const Settings& settings = process.cluster.settings();
  Json values = Json::object();
  if (settings.version() == 0) {
    for (const auto& [name, text] : BucketSettingsOf(process.config)) {
      values[name] = {{"value", ValueOf(text)}, {"version", 0}};
    }
    return values;
  }
  // Appended, since the names are distinct and operator[] would search all before each.
  auto& members = values.get_ref<Json::object_t&>();
  members.reserve(settings.values().size());
  for (const auto& [name, value] : settings.values()) {
    Json shown =
        name.starts_with(kAccessKeyPrefixName) ? ShowAccessKey(value.text) : ValueOf(value.text);
    if (!with_passwords && name.starts_with(kUserPrefixName) && shown.is_string()) {
      shown = access::HidePasswords(shown.get<std::string>());
    }
    members.emplace_back(name, Json{{"value", std::move(shown)}, {"version", value.version}});
  }
  return values;
}

// Of a user's rules only what is no secret, and of a library the names of its functions.
Json WithoutSecrets(std::string_view name, const std::string& text) {
  if (name.starts_with(kLibraryPrefixName)) {
    const RespLibrary library = RespLibrary::Decode(text).value_or(RespLibrary());
    Json names = Json::array();
    for (const LuaFunction& function : library.functions) names.push_back(function.name);
    return names;
  }
  if (name.starts_with(kAccessKeyPrefixName)) return ShowAccessKey(text);
  if (!name.starts_with(kUserPrefixName)) return ValueOf(text);
  const Json value = ValueOf(text);
  const std::string rules = value.is_string() ? value.get<std::string>() : "";
  const auto user = access::User::Parse(rules);
  return access::HidePasswords(user ? user->Rules() : rules);
}

Json ShowMade(const Settings::Made& made) {
  Json changes = Json::array();
  for (const SettingsChange& change : made.order.changes) {
    changes.push_back(
        {{"name", change.name},
         {"value", change.value ? WithoutSecrets(change.name, *change.value) : Json()}});
  }
  return {{"version", made.version},
          {"order", made.order.id},
          {"at_ms", made.order.at.time_since_epoch().count()},
          {"by", made.order.by},
          {"changes", std::move(changes)}};
}

Result<SettingsChange> ReadChange(const Json& json) {
  if (!json.is_object()) return Fail(Code::kInvalidArgument, "a change must be a JSON object");
  if (Status ok = CheckAdminNames(json, {"name", "value", "seen"}); !ok) {
    return std::unexpected(ok.error());
  }
  const auto name = json.find("name");
  if (name == json.end() || !name->is_string() || !json.contains("value")) {
    return Fail(Code::kInvalidArgument,
                "a change needs a name and a value, which is null to remove the setting");
  }
  SettingsChange change{.name = name->get<std::string>()};
  const bool of_buckets =
      change.name == kBucketDefaultsName ||
      (change.name.starts_with(kBucketPrefixName) && change.name.size() > kBucketPrefixName.size());
  const bool of_users =
      change.name.starts_with(kUserPrefixName) && change.name.size() > kUserPrefixName.size();
  const bool of_events = change.name == kEventsName;
  const bool of_scripts = change.name == ScriptTimeLimit::kSetting;
  const bool of_library = change.name.starts_with(kLibraryPrefixName);
  const bool of_regions = change.name == insight::LostBuckets::kSetting ||
                          change.name == insight::kRenamedRegionSetting;
  const bool of_tables = change.name == insight::kTableIdsSetting ||
                         change.name == insight::kDefaultUndoHoursSetting ||
                         change.name.starts_with(insight::kTableSettingPrefix) ||
                         change.name.starts_with(insight::kStreamSettingPrefix);
  const bool of_keys = change.name.starts_with(kAccessKeyPrefixName);
  const bool of_rate = change.name == kBackgroundRateSetting;
  if (!of_rate && !of_tables && !of_keys && !of_buckets && !of_users && !of_events && !of_scripts &&
      !of_library && !of_regions && change.name != insight::kLeadersSetting &&
      change.name != insight::kUndoHoursSetting &&
      !change.name.starts_with(Settings::kRecordPrefix)) {
    return Fail(
        Code::kInvalidArgument,
        fmt::format("there is no setting '{}'; there are {}, {}NAME, {}NAME and {}", change.name,
                    kBucketDefaultsName, kBucketPrefixName, kUserPrefixName, kEventsName));
  }
  const Json& wanted = json.at("value");
  if (of_library && !wanted.is_null() && !RespLibrary::Decode(wanted.dump())) {
    return Fail(Code::kInvalidArgument,
                "that is not a function library: load one with Redis's FUNCTION LOAD");
  }
  if (of_events && !wanted.is_null() &&
      (!wanted.is_string() || !RespEvents::Parse(wanted.get<std::string>()))) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{} takes Redis's event letters, such as \"Ex\"", kEventsName));
  }
  if (of_scripts && !wanted.is_null() && !ScriptTimeLimit::Parse(wanted.dump())) {
    return Fail(Code::kInvalidArgument, fmt::format("{} takes milliseconds from 1 to {}",
                                                    change.name, ScriptTimeLimit::kMost.count()));
  }
  if (of_rate && !wanted.is_null()) {
    if (const auto rate = ParseBackgroundRate(wanted.dump()); !rate) {
      return std::unexpected(rate.error());
    }
  }
  if (of_users && std::ranges::any_of(change.name, [](unsigned char c) { return c <= ' '; })) {
    return Fail(Code::kInvalidArgument, "a user's name has no spaces or control characters");
  }
  if (!wanted.is_null()) change.value = wanted.dump();
  const auto seen = NumberWithin(json, "seen", 0, UINT64_MAX);
  if (!seen) return std::unexpected(seen.error());
  change.seen = seen->value_or(0);
  return change;
}

// A mistyped command would be allowed, or forbidden, without a word.
Status CheckCommands(const std::map<std::string, access::User, std::less<>>& before,
                     const std::map<std::string, access::User, std::less<>>& after) {
  for (const auto& [name, user] : after) {
    const auto known = before.find(name);
    if (known != before.end() && known->second == user) continue;
    std::vector<std::string_view> commands;
    for (const access::Selector& selector : user.selectors()) {
      std::ranges::copy(selector.NamedCommands(), std::back_inserter(commands));
    }
    for (const std::string_view command : commands) {
      if (IsCommandName(command)) continue;
      return Fail(Code::kInvalidArgument,
                  fmt::format("there is no command '{}': 'redis-cli acl cat CATEGORY' lists them, "
                              "and docs/operate/security.md those of the other protocols",
                              command));
    }
  }
  return {};
}

// A log works on the records of an eventually consistent database as they are. But a member that
// is cut off would go on writing past it, and other regions would no longer get its writes.
Status CheckConversion(const ProcessSubject& process, std::string_view database) {
  const auto refuse = [&](Code code, std::string_view why) {
    return Fail(code, fmt::format("nothing was changed: {} has keys, and {}", database, why));
  };
  if (process.cluster.has_regions()) {
    return refuse(Code::kInvalidArgument,
                  "in a cluster with regions only an empty database can get a replicated log: "
                  "create another database with log=true, and copy the keys with 'eddyctl export' "
                  "and 'eddyctl import'");
  }
  const std::string_view apart = process.node.WhyUnhealthy();
  if (apart.empty()) return {};
  return refuse(Code::kUnavailable,
                fmt::format("can get a replicated log only while its replicas agree, but {}: run "
                            "the command again when 'eddyctl status' shows a healthy cluster",
                            apart));
}

// The records must hold all that the log has acknowledged, where the new quorums look for it.
Status CheckLogRemoval(const ProcessSubject& process, std::string_view database,
                       const node::BucketProperties& is, const node::BucketProperties& wanted) {
  const ring::LayoutHistory* const layouts = process.cluster.layouts();
  const bool has_one_region = layouts != nullptr && layouts->newest().regions().size() == 1;
  const bool stays_in_place = is.n == wanted.n && is.regions == wanted.regions &&
                              (is.regions.size() == 1 || has_one_region);
  if (!is.gives_up_log || !wanted.gives_up_log || !stays_in_place) {
    return Fail(Code::kInvalidArgument,
                fmt::format("database '{0}' has keys, and this change would leave it without its "
                            "replicated log: set log=true to keep the log, or first give it up "
                            "with this release's 'eddyctl bucket set {0} log=false'",
                            database));
  }
  std::string_view obstacle = process.node.WhyUnhealthy();
  if (obstacle.empty() && !process.cluster.MayMoveData()) obstacle = "data moves";
  if (obstacle.empty() && !process.node.MayLoseLog(database)) {
    obstacle = "the log has entries or deletes to apply";
  }
  if (obstacle.empty()) return {};
  return Fail(Code::kUnavailable,
              fmt::format("{} cannot give up its log while {}", database, obstacle));
}

// The first step slows the database down, so it is refused if the second one would be.
Status CheckStartOfLogRemoval(const ProcessSubject& process, const node::BucketTable& after) {
  for (const auto& [name, wanted] : after.named()) {
    if (!wanted.gives_up_log || process.buckets.Find(name).gives_up_log) continue;
    const std::string_view obstacle = wanted.log ? process.node.WhyUnhealthy() : std::string_view();
    if (obstacle.empty()) continue;
    return Fail(Code::kUnavailable,
                fmt::format("nothing was changed: {} cannot give up its log while {}. Check "
                            "'eddyctl status', and run the command again",
                            name, obstacle));
  }
  return {};
}

// The consistency of a bucket says how keys are kept, and nothing rewrites them: it may only change
// where there are none. The empty name in `unused` stands for all buckets.
Status CheckConsistency(const ProcessSubject& process, const node::BucketTable& after,
                        const std::set<std::string>& unused) {
  const node::BucketTable& before = process.buckets;
  const auto consistency_of = [](const node::BucketProperties& bucket) {
    return bucket.one_order() ? "linearizable" : "eventual";
  };
  // A lost bucket only looks unused.
  for (const auto& [name, is] : before.named()) {
    const ring::BucketLoss* const loss = after.LossOf(name);
    if (loss == nullptr || !loss->refuses || !is.one_order() || after.Find(name).one_order())
      continue;
    return Fail(Code::kInvalidArgument,
                fmt::format("bucket '{}' has lost keys, and stays linearizable until it is "
                            "restored or the loss is accepted: 'eddyctl doctor' says how",
                            name));
  }
  if (Status ok = CheckStartOfLogRemoval(process, after); !ok) return ok;
  if (unused.contains("")) return {};
  if (before.defaults().one_order() != after.defaults().one_order()) {
    return Fail(Code::kInvalidArgument,
                "the consistency of bucket_defaults cannot be changed: keys stay as they were "
                "written. Create a bucket with another consistency, and copy the keys: 'eddyctl "
                "export --bucket A | eddyctl import --into B -'");
  }
  std::set<std::string_view> names;
  for (const auto* table : {&before, &after}) {
    for (const auto& [name, properties] : table->named()) names.insert(name);
  }
  for (const std::string_view name : names) {
    const node::BucketProperties& is = FormerPropertiesOf(before, after, name);
    const node::BucketProperties& wanted = after.Find(name);
    const bool stays = is.one_order() == wanted.one_order() && is.log == wanted.log;
    if (stays || unused.contains(std::string(name))) continue;
    if (wanted.log && !is.one_order()) {
      if (Status ok = CheckConversion(process, name); !ok) return ok;
      continue;
    }
    if (is.log && !wanted.one_order()) {
      if (Status ok = CheckLogRemoval(process, name, is, wanted); !ok) return ok;
      continue;
    }
    if (is.log || wanted.log) {
      return Fail(
          Code::kInvalidArgument,
          fmt::format("database '{0}' is linearizable {1} a replicated log, and this "
                      "change would {2} one, which is not possible while it has keys: {3}"
                      "create another database with the new properties, and copy the keys: "
                      "'eddyctl export --bucket {0} | eddyctl import --into OTHER -'",
                      name, is.log ? "with" : "without", is.log ? "leave it without" : "give it",
                      is.log ? "set log=true to keep the log, or " : ""));
    }
    return Fail(Code::kInvalidArgument,
                fmt::format("the consistency of bucket '{0}' cannot be changed from {1} to {2} "
                            "while {3} has keys (deleted ones count only while a member is down): "
                            "create another bucket with consistency={2} and the "
                            "same regions, and copy the keys: 'eddyctl export --bucket {0} | "
                            "eddyctl import --into OTHER -'",
                            name, consistency_of(is), consistency_of(wanted),
                            name == "redis" ? "it or a database that inherits from it" : "it"));
  }
  return {};
}

// Each number of replicas needs Merkle trees of its own.
Status CheckMemoryForTrees(const ProcessSubject& process, const node::BucketTable& after) {
  const size_t counts = after.ReplicaCounts().size();
  const auto plan = PlanMemory(NeedsOf(process.config));
  if (!plan || counts <= process.buckets.ReplicaCounts().size()) return {};
  const size_t extra = plan->ExtraTrees(process.node.layout().partition_count(), counts);
  if (extra <= plan->extra_trees()) return {};
  return Fail(
      Code::kInvalidArgument,
      fmt::format("nothing was changed: each different n needs its own Merkle trees, and "
                  "memory_limit of {} has room for {} more, not for {}. Use an n that "
                  "another bucket has, or raise memory_limit on all nodes",
                  process.config.name, FormatBytes(plan->extra_trees()), FormatBytes(extra)));
}

// A client may reopen lost buckets, and does so too when it drops one. Only nodes mark buckets.
Status ReviewLostBuckets(const Settings& settings, SettingsOrder* order) {
  const insight::LostBuckets recorded = LostBucketsOf(settings);
  const auto own =
      std::ranges::find(order->changes, insight::LostBuckets::kSetting, &SettingsChange::name);
  if (own != order->changes.end()) {
    const Json value = ValueOf(own->value.value_or(""));
    auto wanted = insight::LostBuckets::FromJson(value);
    // The nodes alone say which partitions still have a replica.
    if (wanted) {
      for (auto& [bucket, loss] : wanted->losses) {
        if (!loss.empty()) loss.outdated = recorded.Of(bucket).outdated;
      }
      own->value = ChangeOfLostBuckets(settings, *wanted).value;
    }
    if (wanted && wanted->OnlyReopens(recorded)) return {};
    return Fail(
        Code::kInvalidArgument,
        "nothing was changed: a change of lost_buckets can only reopen buckets, as 'eddyctl "
        "cluster accept-loss' does");
  }
  insight::LostBuckets lost = recorded;
  for (const SettingsChange& change : order->changes) {
    if (change.value || !change.name.starts_with(kBucketPrefixName)) continue;
    lost.Reopen(change.name.substr(kBucketPrefixName.size()));
  }
  if (lost.losses != recorded.losses) order->changes.push_back(ChangeOfLostBuckets(settings, lost));
  return {};
}

bool ChangesBucketsLike(const SettingsOrder& order, std::string_view prefix) {
  return std::ranges::any_of(order.changes, [&](const SettingsChange& change) {
    return change.name.starts_with(SettingOfBucket(prefix));
  });
}

// Every release of eddyctl marks a restore in `by`, which AuthorizeCall has put after the caller's
// name.
bool RestoresSettings(const SettingsOrder& order) {
  return order.by.contains("(calls itself 'restore, ") ||
         order.by.contains("(calls itself 'restore ");
}

Status ReviewRecords(SettingsOrder* order) {
  for (SettingsChange& change : order->changes) {
    if (!change.name.starts_with(Settings::kRecordPrefix)) continue;
    if (change.name == LossList::kSetting) {
      return Fail(Code::kInvalidArgument,
                  "only the nodes change the list of losses. They empty it when they have verified "
                  "all replicas, and 'eddyctl cluster wait' waits for that");
    }
    // An older eddyctl would copy the records of the cluster that was backed up.
    if (change.seen == 0 && RestoresSettings(*order)) change.value.reset();
    if (!change.value) continue;
    if (change.name == insight::kRestoresSetting && !insight::DecodeRestores(*change.value)) {
      return Fail(Code::kInvalidArgument,
                  "only 'eddyctl backup restore' and 'eddyctl backup abandon' change the record of "
                  "restores");
    }
  }
  return {};
}

Status CheckWayBack(const ProcessSubject& process, const SettingsOrder& order) {
  if (process.cluster.common_format() == storage::kFormatVersion) return {};
  for (const SettingsChange& change : order.changes) {
    if (Status ok = CheckPreviousReleaseReads(change); !ok) return ok;
  }
  return {};
}

// Amends the order by GuardDatabases. Returns the part of the answer that says how.
Result<Json> ReviewDatabases(const ProcessSubject& process, const DatabaseFacts& facts,
                             SettingsOrder* order) {
  Json answer = Json::object();
  // A backup's settings must keep their meaning.
  if (RestoresSettings(*order) || !ChangesBucketsLike(*order, "redis")) return answer;
  const Settings& settings = process.cluster.settings();
  const BucketValues before = BucketValuesInForce(process.config, settings);
  BucketValues wanted = before;
  ApplyToValues(order->changes, &wanted);
  BucketValues guarded = wanted;
  const auto notes = GuardDatabases(before, facts, &guarded);
  if (!notes) return std::unexpected(notes.error());
  if (!notes->empty()) answer["notes"] = *notes;
  for (const auto& [name, text] : guarded) {
    if (wanted[name] == text) continue;
    answer["amended"][name] = ValueOf(text);
    const auto change = std::ranges::find(order->changes, name, &SettingsChange::name);
    if (change != order->changes.end()) {
      change->value = text;
    } else {
      const Settings::Value* const stored = settings.Find(name);
      order->changes.push_back(
          {.name = name, .value = text, .seen = stored == nullptr ? 0 : stored->version});
    }
  }
  return answer;
}

// For each of DistinctBuckets, the regions that begin (true) or cease (false) to store it.
Json PlanRegions(const ring::Layout& layout, const node::BucketTable& before,
                 const node::BucketTable& after) {
  std::set<std::string> names = DistinctBuckets(before);
  names.merge(DistinctBuckets(after));
  Json plan = Json::object();
  for (const std::string& name : names) {
    Json& changed = plan[name] = Json::object();
    for (const ring::Layout::Region& region : layout.regions()) {
      const bool was = ReplicasIn(layout, region, PropertiesNamed(before, name)) > 0;
      const bool is = ReplicasIn(layout, region, PropertiesNamed(after, name)) > 0;
      if (was != is) changed[ring::ShownRegionName(region.name())] = is;
    }
  }
  return plan;
}

// What moves where these buckets get other numbers of replicas, or other regions.
Result<Json> PlanReplicas(const ProcessSubject& process,
                          const std::map<std::string, uint8_t>& changed,
                          const node::BucketTable& after) {
  const auto plan = process.cluster.PlanOnly({});
  if (!plan) return std::unexpected(plan.error());
  const ring::Layout& newest = process.cluster.layouts()->newest();
  Json buckets = Json::array();
  for (const auto& [name, before] : changed) {
    const node::BucketProperties& was = FormerPropertiesOf(process.buckets, after, name);
    const node::BucketProperties& is = after.Find(name);
    const auto only = insight::OnlyPartitionOf(newest, name);
    buckets.push_back({{"name", name},
                       {"n_before", before},
                       {"n", is.n},
                       {"moves", MovesOf(newest, was, plan->layout, is, only)},
                       {"drops", DropsOf(newest, was, plan->layout, is, only)}});
    if (only) buckets.back()["colocated"] = true;
    if (was.regions == is.regions) continue;
    buckets.back()["regions_before"] = node::FormatRegionShares(was.regions);
    buckets.back()["regions"] = node::FormatRegionShares(is.regions);
    Json& left = buckets.back()["regions_left"] = Json::array();
    for (const ring::Layout::Region& region : newest.regions()) {
      if (ReplicasIn(newest, region, was) > 0 && ReplicasIn(newest, region, is) == 0) {
        left.push_back(ring::ShownRegionName(region.name()));
      }
    }
  }
  return buckets;
}

// Completes an order that moves data, unless it has to wait, which `answer` then says.
Status ReviewMove(const ProcessSubject& process, const std::set<std::string>& unused, bool is_plan,
                  SettingsOrder* order, Json* answer) {
  if (Status ok = CheckIsMember(process.cluster); !ok) return ok;
  auto move = PrepareMove(process.cluster, process.buckets, *order, unused);
  if (!move) return std::unexpected(move.error());
  if (!move->order.cancels_move()) {
    if (Status ok = process.cluster.MayMoveData(); !ok) return ok;
    const ChangeJudge judge(process.cluster, process.node);
    if (is_plan) AddVerdict(judge.VerdictOfMove(move->buckets), answer);
    if (const std::string obstacle = judge.ObstacleToMove(move->buckets); !obstacle.empty()) {
      (*answer)["waits_for"] = obstacle;
      if (MayWait(*order, process.buckets, move->buckets)) return {};
      return Fail(
          Code::kUnavailable,
          fmt::format(
              "nothing was changed: moving the data has to wait for {}. Run the command again then",
              obstacle));
    }
  }
  *order = std::move(move->order);
  return {};
}

// `next`: the settings with the order. The answer names the waiting changes that it ends.
Status PlaceOrder(const ProcessSubject& process, SettingsOrder order, const Settings& next,
                  Json* answer) {
  cluster::Cluster& cluster = process.cluster;
  const auto ended = MovesEndedBy(cluster.book(), cluster.settings(), next);
  constexpr std::string_view kReason = "this change contradicts it";
  for (const cluster::OrderId& id : ended) {
    (*answer)["ended"].push_back(
        fmt::format("{}{}{}", cluster.book().orders().at(id).text, cluster::kOrderEnded, kReason));
  }
  // The gate ends those once this order is decided.
  if (!answer->contains("waits_for")) return cluster.Order(process.now, std::move(order));
  if (Status ok = cluster.Defer(process.now, order, DescribeMove(order)); !ok) return ok;
  for (const cluster::OrderId& id : ended) {
    cluster.EndOrder(id, {.by = order.by, .at = order.at}, "a later order replaces it",
                     cluster::OrderEnd::kWithdrawn);
  }
  return {};
}

Result<SettingsOrder> ReadSettingsOrder(const ProcessSubject& process, const Json& arguments) {
  const auto changes = arguments.find("changes");
  if (changes == arguments.end() || !changes->is_array() || changes->empty()) {
    return Fail(Code::kInvalidArgument, "changes must be a list of at least one change");
  }
  const std::string by = arguments.value("by", "");
  SettingsOrder order{
      .id = process.random.NextId<Id128<void>>().ToHex(),
      .by = fmt::format("{}, through {}", by.empty() ? "somebody" : by, process.config.name),
      .at = process.now.wall,
      .changes = {}};
  for (const Json& json : *changes) {
    auto change = ReadChange(json);
    if (!change) return std::unexpected(change.error());
    order.changes.push_back(*std::move(change));
  }
  return order;
}

// Whether the regions, the memory and the members of the cluster can serve these buckets.
Status CheckBucketsFit(const ProcessSubject& process, const node::BucketTable& buckets,
                       bool renames_region) {
  const ring::LayoutHistory* const layouts = process.cluster.layouts();
  if (layouts != nullptr && !renames_region) {
    if (Status ok = CheckRegionsOfBuckets(layouts->newest(), process.buckets, buckets); !ok)
      return ok;
  }
  if (Status ok = CheckMemoryForTrees(process, buckets); !ok) return ok;
  if (Status ok = CheckUndoSettings(process, buckets); !ok) return ok;
  return CheckLeaders(process, buckets.leaders());
}

Status CheckUsersAfter(const ProcessSubject& process, const Settings& next) {
  const auto users = UsersOf(next, process.authority);
  if (!users) return std::unexpected(users.error());
  if (const auto before = UsersOf(process.cluster.settings(), process.authority)) {
    if (Status ok = CheckCommands(*before, *users); !ok) return ok;
  }
  if (!SomebodyMayChangeSettings(*users)) {
    return Fail(Code::kInvalidArgument,
                "nothing was changed: no user could change the settings afterwards. First create "
                "an administrator: 'eddyctl user set admin on allkeys allchannels allcommands "
                "--new-password'");
  }
  return {};
}

}  // namespace

Json OverriddenConfig(const ProcessSubject& process) {
  Json overridden = BucketsNotObeyed(process.config, process.buckets);
  if (const auto rate = OverriddenBackgroundRate(process.config, process.cluster.settings())) {
    overridden.push_back(*rate);
  }
  return overridden;
}

AdminAnswer ShowClusterSettings(const ProcessSubject& process, const Json& arguments) {
  const Settings& settings = process.cluster.settings();
  Json answer = {{"version", settings.version()}};
  const auto order = arguments.find("order");
  if (order != arguments.end() && !order->is_string()) {
    return Fail(Code::kInvalidArgument, "order must be a string");
  }
  // Who waits for one asks again and again, and the settings may be large.
  const std::string awaited = order == arguments.end() ? "" : order->get<std::string>();
  Json made = Json::array();
  for (const Settings::Made& each : settings.made()) {
    if (awaited.empty() || each.order.id == awaited) made.push_back(ShowMade(each));
  }
  if (awaited.empty()) {
    answer["values"] = ShowValues(process, arguments.value("passwords", Json()) != false);
  }
  answer["made"] = std::move(made);
  if (awaited.empty()) answer["not_obeyed"] = OverriddenConfig(process);
  if (!awaited.empty()) {
    const auto is_awaited = [&](const auto& each) {
      const cluster::AcceptedOrder& accepted = each.second;
      return accepted.buckets && accepted.buckets->order.id == awaited && accepted.failure.empty();
    };
    answer["waits"] = process.cluster.Waits(awaited) ||
                      std::ranges::any_of(process.cluster.book().orders(), is_awaited);
  }
  return answer;
}

AdminAnswer ChangeClusterSettings(const ProcessSubject& process, const Json& arguments) {
  auto read = ReadSettingsOrder(process, arguments);
  if (!read) return std::unexpected(read.error());
  SettingsOrder order = *std::move(read);
  const size_t changes_given = order.changes.size();
  std::set<std::string> unused;
  for (const Json& name : arguments.value("unused", Json::array())) {
    if (name.is_string()) unused.insert(name.get<std::string>());
  }
  const DatabaseFacts facts{.empty = unused,
                            .unwritten = process.unwritten_databases,
                            .names_databases = ChangesBucketsLike(order, "redis:")};
  const Settings& settings = process.cluster.settings();
  if (settings.version() == 0) {
    // The first version takes over what this node was told before.
    for (auto& [name, text] : BucketSettingsOf(process.config)) {
      const bool named = std::ranges::any_of(
          order.changes, [&](const SettingsChange& change) { return change.name == name; });
      if (!named) order.changes.push_back({.name = name, .value = std::move(text)});
    }
  }
  if (Status ok = ReviewRecords(&order); !ok) return std::unexpected(ok.error());
  if (Status ok = ReviewLostBuckets(settings, &order); !ok) return std::unexpected(ok.error());
  const auto amendments = ReviewDatabases(process, facts, &order);
  if (!amendments) return std::unexpected(amendments.error());
  if (Status ok = ReviewAccessKeys(settings, &order); !ok) {
    return std::unexpected(ok.error());
  }
  const bool renames = ChangesRenamedRegion(order);
  if (renames) {
    if (changes_given > 1 || process.cluster.layouts() == nullptr) {
      return Fail(Code::kInvalidArgument, "renamed_region must be changed alone, through a member");
    }
    const Status ok = CompleteRegionRename(*process.cluster.layouts(), settings, &order);
    if (!ok) return std::unexpected(ok.error());
  }
  const auto next = settings.With(order);
  if (!next) return std::unexpected(next.error());
  const auto buckets = BucketsOf(*next);
  if (!buckets) return std::unexpected(buckets.error());
  if (Status ok = CheckTables(process, *next, *buckets, &unused); !ok) {
    return std::unexpected(ok.error());
  }
  if (Status ok = CheckBucketsFit(process, *buckets, renames); !ok)
    return std::unexpected(ok.error());
  if (Status ok = CheckUsersAfter(process, *next); !ok) return std::unexpected(ok.error());
  if (Status ok = CheckConsistency(process, *buckets, unused); !ok) {
    return std::unexpected(ok.error());
  }
  if (Status ok = CheckWayBack(process, order); !ok) return std::unexpected(ok.error());
  Json answer = {{"order", order.id}, {"version", next->version()}, {"replicas", Json::array()}};
  answer.update(*amendments);
  const bool is_plan = arguments.value("plan", Json()) == true;
  const auto changed = ReplicasChanged(process.buckets, *buckets, unused);
  if (!changed.empty() && !renames) {
    if (Status ok = ReviewMove(process, unused, is_plan, &order, &answer); !ok) {
      return std::unexpected(ok.error());
    }
    auto plan = PlanReplicas(process, changed, *buckets);
    if (!plan) return std::unexpected(plan.error());
    answer["replicas"] = *std::move(plan);
    answer["bytes_per_second"] = process.node.Describe().background_bytes_per_second;
  }
  if (is_plan) {
    if (const ring::LayoutHistory* const layouts = process.cluster.layouts()) {
      answer["regions"] = PlanRegions(layouts->newest(), process.buckets, *buckets);
    }
    return answer;
  }
  if (Status ok = PlaceOrder(process, std::move(order), *next, &answer); !ok) {
    return std::unexpected(ok.error());
  }
  return answer;
}

}  // namespace eddy::server
