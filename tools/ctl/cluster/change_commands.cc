// cluster ..: changing who belongs to the cluster. A change is staged, looked at with all others
// that are, and committed with them; or made alone at once.
#include "tools/ctl/cluster/change_commands.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/figures.h"
#include "base/table.h"
#include "tools/ctl/cluster/accept_loss.h"
#include "tools/ctl/cluster/free_space.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/cluster/replica_plan.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/command.h"
#include "tools/ctl/confirm.h"
#include "tools/ctl/data/bucket_rule_calls.h"
#include "tools/ctl/data/bucket_usage.h"
#include "tools/ctl/session.h"
#include "tools/tables/table_settings.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

struct ChangeOptions {
  std::string kind;
  std::string node;
  std::string by;                 // of replace
  std::vector<std::string> lost;  // of force-layout
  uint32_t weight = 100;
  std::string zone;
  bool force = false;
  bool plan = false;
  bool yes = false;
  bool wait = false;
};

ExitCode WaitForLayout(const GlobalOptions& global) {
  const auto status = AskStatus(global);
  if (!status) return global.output.Fail(status.error());
  return WaitUntilSettled(global, AddressesOfMembers(*status));
}

// The bytes that a replica of a partition has on average, over the members that answer; nothing
// where none does that holds any. `plan` says how many replicas each has.
// Colocated databases are not part of the average: their `bytes` are added to the plan.
std::optional<uint64_t> BytesOfReplica(const GlobalOptions& global, const wire::NodeStatus& status,
                                       Json* plan) {
  constexpr uint64_t kWorthSamplingBytes = 1 << 20;
  bool all_answer = true;
  std::map<std::string, uint64_t> held;
  for (const Json& member : plan->at("members")) {
    held[member.at("name").get<std::string>()] = member.at("replicas_before").get<uint64_t>();
  }
  uint64_t bytes = 0;
  uint64_t replicas = 0;
  for (const auto& answer : AskStatusOfAll(global, AddressesOfMembers(status))) {
    all_answer = all_answer && answer.has_value();
    if (!answer) continue;
    bytes += answer->data_bytes;
    replicas += held[answer->name];
  }
  if (replicas == 0) return std::nullopt;
  if (all_answer && bytes >= kWorthSamplingBytes && plan->contains("databases")) {
    for (Json& database : plan->at("databases")) {
      const uint64_t size = EstimateBytes(global, status, database.at("name").get<std::string>());
      database["bytes"] = size;
      bytes -= std::min(bytes, size * database.at("replicas").get<uint64_t>());
    }
  }
  return bytes / replicas;
}

// Replaces the plan's list of databases with `database_bytes` in the moves that carry them.
void FoldDatabasesIntoMoves(Json* plan) {
  Json& moves = plan->at("moves");
  for (const Json& database : plan->value("databases", Json::array())) {
    const uint64_t bytes = database.value("bytes", uint64_t{0});
    if (bytes == 0) continue;
    for (const Json& own : database.at("moves")) {
      auto same = std::find_if(moves.begin(), moves.end(), [&](const Json& move) {
        return move.at("from") == own.at("from") && move.at("to") == own.at("to");
      });
      Json& carrier = same != moves.end() ? *same : moves.emplace_back(own);
      carrier["database_bytes"] = carrier.value("database_bytes", uint64_t{0}) + bytes;
    }
  }
  plan->erase("databases");
}

void WarnOfFullDisks(const GlobalOptions& global, const wire::NodeStatus& status, Json* plan) {
  std::map<std::string, uint64_t> received;
  for (const Json& move : plan->at("moves")) {
    const Json& bytes = move.at("bytes");
    received[move.at("to").get<std::string>()] += bytes.is_number() ? bytes.get<uint64_t>() : 0;
  }
  const SpaceShortage shortage = FindSpaceShortage(global, status, received);
  for (const std::string& warning : shortage.warnings) plan->at("warnings").push_back(warning);
  if (!shortage.full.empty()) (*plan)["full_nodes"] = shortage.full;
}

// Refuses a plan that would be stuck from the start. A command that `waits` may wait for the vote.
Status CheckCanFinish(const Json& plan, bool waits) {
  if (plan.contains("lacks_majority") && !waits) {
    return Fail(
        Code::kUnavailable,
        "nothing was changed: a majority of the members must vote, and cannot be reached. Start "
        "them, or, if they are permanently lost, see 'eddyctl help cluster force-layout'");
  }
  if (!plan.contains("full_nodes")) return {};
  for (const Json& member : plan.at("members")) {
    // These are the ways out of trouble.
    if (member.at("change") == "joins" || member.at("change") == "removed") return {};
  }
  return Fail(Code::kConflict,
              fmt::format("nothing was changed: there is no room for the data on {}; free disk "
                          "space or add a node first",
                          fmt::join(plan.at("full_nodes").get<std::vector<std::string>>(), ", ")));
}

// The plan as the node gives it, with what follows from it: shares in percent, and bytes where they
// are known.
Json WithEstimates(Json plan, std::optional<uint64_t> bytes_of_replica) {
  for (const char* when : {"before", "after"}) {
    const std::string replicas = fmt::format("replicas_{}", when);
    uint64_t whole = 0;
    for (const Json& member : plan.at("members")) whole += member.at(replicas).get<uint64_t>();
    for (Json& member : plan.at("members")) {
      const uint64_t permille =
          whole == 0 ? 0 : (member.at(replicas).get<uint64_t>() * 1000 + whole / 2) / whole;
      member[fmt::format("percent_{}", when)] = static_cast<double>(permille) / 10;
    }
  }
  uint64_t most = 0;  // that one node receives
  std::optional<uint64_t> wan_bytes;
  std::map<std::string, uint64_t> received;
  for (Json& move : plan.at("moves")) {
    move["bytes"] = nullptr;
    if (!bytes_of_replica) continue;
    const uint64_t bytes = move.at("partitions").get<uint64_t>() * *bytes_of_replica +
                           move.value("database_bytes", uint64_t{0});
    move["bytes"] = bytes;
    if (move.contains("wan")) wan_bytes = wan_bytes.value_or(0) + bytes;
    most = std::max(most, received[move.at("to").get<std::string>()] += bytes);
  }
  if (wan_bytes) plan["wan_bytes"] = *wan_bytes;
  plan["seconds_least"] = nullptr;
  const uint64_t rate = plan.at("bytes_per_second").get<uint64_t>();
  if (bytes_of_replica && rate > 0) plan["seconds_least"] = (most + rate - 1) / rate;
  return plan;
}

void PrintPlan(const Output& output, const Json& plan) {
  output.Line(fmt::format("Layout {}: {}", plan.at("version").get<uint64_t>(),
                          fmt::join(plan.at("changes").get<std::vector<std::string>>(), ", ")));
  const auto percent = [](const Json& share) {
    return fmt::format("{:.1f}%", share.get<double>());
  };
  std::vector<std::vector<std::string>> rows = {
      {"node", "zone", "weight", "share now", "share after", "change"}};
  const bool has_regions = plan.at("members").front().contains("region");
  if (has_regions) rows.front().insert(rows.front().begin() + 1, "region");
  for (const Json& member : plan.at("members")) {
    const std::string zone = member.at("zone").get<std::string>();
    rows.push_back({member.at("name").get<std::string>(), zone.empty() ? "-" : zone,
                    fmt::format("{}", member.at("weight").get<uint64_t>()),
                    percent(member.at("percent_before")), percent(member.at("percent_after")),
                    member.at("change").get<std::string>()});
    if (has_regions) rows.back().insert(rows.back().begin() + 1, member.value("region", ""));
  }
  for (const std::string& line : FormatTable(rows)) output.Line(line);
  output.Line("");
  rows = {{"from", "to", "partitions", "about"}};
  for (const Json& move : plan.at("moves")) {
    const Json& bytes = move.at("bytes");
    rows.push_back({move.at("from").get<std::string>(), move.at("to").get<std::string>(),
                    fmt::format("{}", move.at("partitions").get<uint64_t>()),
                    bytes.is_number() ? FormatBytes(bytes.get<uint64_t>()) : "-"});
  }
  if (rows.size() == 1) {
    output.Line("No data moves.");
  } else {
    for (const std::string& line : FormatTable(rows)) output.Line(line);
    const Json& seconds = plan.at("seconds_least");
    if (seconds.is_number() && seconds.get<uint64_t>() > 0) {
      output.Line(
          fmt::format("This takes at least {}, at {} a second per node (bytes_per_second), and "
                      "longer if it is throttled to protect clients.",
                      FormatSeconds(seconds.get<uint64_t>()),
                      FormatBytes(plan.at("bytes_per_second").get<uint64_t>())));
    }
  }
  if (plan.contains("wan_bytes")) output.Line(SayWanTransfer(plan.at("wan_bytes").get<uint64_t>()));
  for (const Json& warning : plan.at("warnings")) {
    output.Line("Warning: " + warning.get<std::string>());
  }
}

Json ChangesOf(const ChangeOptions& options) {
  Json changes = Json::array();
  for (const std::string& lost : options.lost) {
    changes.push_back({{"kind", "remove"}, {"node", lost}});
  }
  if (!options.lost.empty()) return changes;
  Json change = {{"kind", options.kind}, {"node", options.node}};
  if (options.force) change["kind"] = options.kind == "replace" ? "replace_lost" : "remove";
  if (options.kind == "replace") change["by"] = options.by;
  if (options.kind == "weight") change["weight"] = options.weight;
  if (options.kind == "zone") change["zone"] = options.zone;
  changes.push_back(std::move(change));
  return changes;
}

// The share of the buckets' partitions whose replicas are all on these members. Requires a cluster
// with one region.
double ShareOnlyOn(const insight::BucketRules& rules, const insight::BucketClass& buckets,
                   const std::set<std::string>& lost) {
  const ring::Layout& layout = rules.layouts[rules.reading];
  const auto shares = insight::SharesOf(rules, buckets);
  if (shares.empty()) return 0;
  const auto is_lost = [&](ring::PartitionId partition) {
    return std::ranges::all_of(layout.PreferenceList(partition, shares.front().replicas),
                               [&](ring::MemberIndex member) {
                                 return lost.contains(layout.members()[member.value].name);
                               });
  };
  if (buckets.partition) return is_lost(*buckets.partition) ? 1 : 0;
  uint32_t count = 0;
  for (uint32_t partition = 0; partition < layout.partition_count(); ++partition) {
    if (is_lost({partition})) ++count;
  }
  return static_cast<double>(count) / layout.partition_count();
}

// Adds a warning for each bucket that has keys only on the members that the plan removes. The
// nodes themselves warn of the buckets of a lost region.
void WarnOfLostKeys(const GlobalOptions& global, const wire::NodeStatus& status, Json* plan) {
  std::set<std::string> lost;
  for (const Json& member : plan->at("members")) {
    if (member.at("change") == "removed") lost.insert(member.at("name").get<std::string>());
  }
  if (lost.empty() || status.regions.size() > 1) return;
  const auto terms = AskTerms(global);
  if (!terms) return;
  const BucketSettings& buckets = terms->buckets;
  const auto rules = AskBucketRules(global, status, AskMemberViews(global, status));
  if (!rules) return;
  const auto may_lose = [&](const insight::BucketClass& each) {
    return ShareOnlyOn(*rules, each, lost) > 0;
  };
  if (std::ranges::none_of(rules->classes, may_lose)) return;
  for (const auto& [bucket, usage] :
       EstimateUsage(global, status, buckets).value_or(UsageByBucket())) {
    const insight::BucketClass* const own = insight::FindClass(*rules, bucket);
    const double share = own == nullptr ? 0 : ShareOnlyOn(*rules, *own, lost);
    if (share == 0) continue;
    const auto part = [&](uint64_t all) {
      return static_cast<uint64_t>(std::ceil(share * static_cast<double>(all)));
    };
    plan->at("warnings")
        .push_back(fmt::format(
            "Bucket {} loses about {}, because {:.0f}% of its partitions have no other replica.",
            Quoted(bucket), SayKeys(part(usage.keys), part(usage.bytes)), 100 * share));
  }
}

// Asks one member for a plan, and adds to it what the others know. Counting the keys that would be
// lost takes long, so it is left out of a change that is `confirmed` already.
Result<Json> AskPlan(const GlobalOptions& global, const wire::NodeStatus& status,
                     const std::string& call, const Json& arguments, bool confirmed = false) {
  auto plan = AskJson(global, AddressOfSelf(status), call, arguments);
  if (!plan) return std::unexpected(plan.error());
  try {
    if (!confirmed) WarnOfLostKeys(global, status, &*plan);
    const auto bytes_of_replica = BytesOfReplica(global, status, &*plan);
    FoldDatabasesIntoMoves(&*plan);
    Json estimated = WithEstimates(*std::move(plan), bytes_of_replica);
    WarnOfFullDisks(global, status, &estimated);
    return estimated;
  } catch (const Json::exception&) {
    return std::unexpected(kUnreadable);
  }
}

// `json`: whether the plan is what is answered, and not only shown on the way to something else.
ExitCode ShowPlan(const Output& output, const Json& plan, bool json) {
  if (output.json()) {
    if (json) output.Json(plan);
  } else if (json || !output.quiet()) {
    PrintPlan(output, plan);
  }
  return ExitCode::kOk;
}

ExitCode Ordered(const GlobalOptions& global, const wire::NodeStatus& status, const Json& answer,
                 bool wait) {
  if (wait) return WaitUntilSettled(global, AddressesOfMembers(status));
  if (global.output.json()) {
    global.output.Json(answer);
  } else {
    global.output.Advice(
        "Submitted: 'eddyctl transfers' shows the progress, and 'eddyctl cluster wait' waits until "
        "it is done.");
  }
  return ExitCode::kOk;
}

ExitCode Stage(const GlobalOptions& global, const ChangeOptions& options) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  Json arguments = {{"changes", ChangesOf(options)}};
  if (options.plan) arguments["staged"] = true;
  const auto plan =
      AskPlan(global, *status, options.plan ? "cluster.plan" : "cluster.stage", arguments);
  if (!plan) return output.Fail(plan.error());
  if (const ExitCode shown = ShowPlan(output, *plan, true); shown != ExitCode::kOk) return shown;
  if (!options.plan) {
    output.Note(
        "Staged, and nothing has changed yet: 'eddyctl cluster commit' applies all staged changes, "
        "and 'eddyctl cluster clear' discards them.");
  }
  return ExitCode::kOk;
}

// Has the node note who orders; one of an older version does not ask.
Result<Json> OrderAt(const GlobalOptions& global, const client::Address& node,
                     const std::string& call, Json arguments) {
  Json signed_by = arguments;
  signed_by["by"] = Somebody();
  auto ordered = AskJson(global, node, call, signed_by);
  // Nothing was done, and a request that is wrong in another way gets the same error again.
  const bool may_be_older = !ordered && ordered.error().code == Code::kInvalidArgument;
  return may_be_older ? AskJson(global, node, call, arguments) : std::move(ordered);
}

ExitCode ChangeNow(const GlobalOptions& global, const ChangeOptions& options) {
  ImmediateChange change{.changes = ChangesOf(options),
                         .without_vote = !options.lost.empty(),
                         .loses_writes = !options.lost.empty(),
                         .plan = options.plan,
                         .yes = options.yes,
                         .wait = options.wait};
  if (change.without_vote)
    change.note = WarnOfNoVote(fmt::to_string(fmt::join(options.lost, ", ")));
  return ChangeAtOnce(global, change);
}

ExitCode Change(const GlobalOptions& global, const ChangeOptions& options) {
  if (options.yes && !options.plan) return ChangeNow(global, options);
  if (options.wait && !options.plan) {
    return global.output.Fail(
        ExitCode::kUsage, "invalid_argument",
        "nothing was changed: --wait needs --yes, which applies the change immediately; to apply "
        "staged changes, run 'eddyctl cluster commit --wait'");
  }
  return Stage(global, options);
}

// --- what is staged

ExitCode Plan(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const auto plan = AskPlan(global, *status, "cluster.plan", Json::object());
  if (!plan) return output.Fail(plan.error());
  if (!output.json() && plan->at("changes").empty()) {
    output.Line("Nothing is staged.");
    return ExitCode::kOk;
  }
  return ShowPlan(output, *plan, true);
}

ExitCode CommitChanges(const GlobalOptions& global, const ChangeOptions& options) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const auto plan = AskPlan(global, *status, "cluster.plan", Json::object(), options.yes);
  if (!plan) return output.Fail(plan.error());
  if (plan->at("changes").empty()) {
    return output.Fail({Code::kConflict,
                        "nothing is staged, so nothing was changed: stage a change first; eddyctl "
                        "help cluster lists them"});
  }
  if (const ExitCode shown = ShowPlan(output, *plan, false); shown != ExitCode::kOk) return shown;
  if (Status ok = CheckCanFinish(*plan, options.wait); !ok) return output.Fail(ok.error());
  if (const auto ended = AskToContinue(output, options.yes, "Make these changes?",
                                       "review them with 'eddyctl cluster plan'"))
    return *ended;
  const auto ordered =
      OrderAt(global, AddressOfSelf(*status), "cluster.commit", {{"digest", plan->at("digest")}});
  if (!ordered) return output.Fail(ordered.error());
  return Ordered(global, *status, *ordered, options.wait);
}

ExitCode CancelChange(const GlobalOptions& global, const ChangeOptions& options) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const auto plan = AskJson(global, AddressOfSelf(*status), "cluster.cancel", {{"plan", true}});
  if (!plan) return output.Fail(plan.error());
  if (!output.json()) {
    output.Line(fmt::format("Layout {} returns all data to its former replicas: {}",
                            plan->value("version", uint64_t{0}),
                            fmt::join(plan->value("changes", std::vector<std::string>()), ", ")));
  } else if (options.plan) {
    output.Json(*plan);
  }
  if (options.plan) return ExitCode::kOk;
  if (const auto ended =
          AskToContinue(output, options.yes, "Cancel the change?", "--plan to preview"))
    return *ended;
  const auto ordered = OrderAt(global, AddressOfSelf(*status), "cluster.cancel", Json::object());
  if (!ordered) return output.Fail(ordered.error());
  return Ordered(global, *status, *ordered, options.wait);
}

ExitCode Clear(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const auto cleared = AskJson(global, AddressOfSelf(*status), "cluster.clear", Json::object());
  if (!cleared) return output.Fail(cleared.error());
  if (output.json()) {
    output.Json(*cleared);
  } else {
    const uint64_t count = cleared->value("cleared", uint64_t{0});
    output.Line(count == 0 ? std::string("Nothing was staged.")
                           : fmt::format("Dropped {} staged change{}; the cluster is unchanged.",
                                         count, count == 1 ? "" : "s"));
  }
  return ExitCode::kOk;
}

// Of the node that is asked, which belongs to none.
ExitCode Found(const GlobalOptions& global, bool yes) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  if (!status->ready) {
    output.Note(fmt::format("{} is not ready: {}.", status->name, status->reason));
    output.Note(
        fmt::format("If an offline node holds data of cluster '{}', this creates a second cluster "
                    "that lacks that data and that the first one refuses.",
                    status->cluster));
    if (const auto ended =
            AskToContinue(output, yes, "Is this cluster new?", "start the missing seeds"))
      return *ended;
  }
  const auto founded = AskJson(global, AddressOfSelf(*status), "cluster.found", Json::object());
  if (!founded) return output.Fail(founded.error());
  if (output.json()) {
    output.Json(*founded);
  } else {
    auto members = founded->value("members", std::vector<std::string>());
    std::ranges::sort(members);
    output.Line(fmt::format("Bootstrapped the cluster with {}; other nodes join when they start.",
                            fmt::join(members, ", ")));
  }
  return ExitCode::kOk;
}

}  // namespace

std::string SayWanTransfer(uint64_t bytes) {
  constexpr uint64_t kGigabitBytes = 125'000'000;
  const auto seconds = [&](uint64_t rate) { return FormatSeconds((bytes + rate - 1) / rate); };
  return fmt::format(
      "About {} of this crosses between regions: {} at 1 Gbit/s, or {} at 100 Mbit/s.",
      FormatBytes(bytes), seconds(kGigabitBytes), seconds(kGigabitBytes / 10));
}

std::string WarnOfNoVote(std::string_view lost) {
  return fmt::format(
      "This removes {0} WITHOUT A VOTE and gives up any data that only they hold. Use it only "
      "when a majority is permanently lost: if those nodes still run somewhere, or you run this "
      "on a second node, the cluster splits in two. Make sure that {0} can never start again.",
      lost);
}

ExitCode ChangeAtOnce(const GlobalOptions& global, const ImmediateChange& change) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const Json arguments = {{"changes", change.changes}};
  const auto plan = AskPlan(global, *status, "cluster.plan", arguments, change.yes && !change.plan);
  if (!plan) return output.Fail(plan.error());
  const ExitCode shown = ShowPlan(output, *plan, change.plan);
  if (change.plan || shown != ExitCode::kOk) return shown;
  if (Status ok = CheckCanFinish(*plan, change.wait); !ok && !change.without_vote) {
    return output.Fail(ok.error());
  }
  if (!change.note.empty()) output.Note(change.note);
  if (const auto ended =
          AskToContinue(output, change.yes, "Make this change?", "--plan to preview"))
    return *ended;
  const auto final_step = change.prepare ? change.prepare(*plan) : FinalStep();
  if (!final_step) return output.Fail(final_step.error());
  const auto ordered = OrderAt(global, AddressOfSelf(*status),
                               change.without_vote ? "cluster.force" : "cluster.order", arguments);
  if (!ordered) return output.Fail(ordered.error());
  if (*final_step) return WaitUntilSettled(global, AddressesOfMembers(*status), *final_step);
  const ExitCode code = Ordered(global, *status, *ordered, change.wait);
  if (change.loses_writes) RebuildIndexesAfterLoss(global, change.wait && code == ExitCode::kOk);
  return code;
}

void AddChangeCommands(Verb app) {
  const Verb cluster = app.Add("cluster", "Add, remove, replace and reweight nodes");
  cluster.RequirePart();
  const auto add = [&](const std::string& name, const std::string& kind,
                       const std::string& description) {
    const Verb verb = cluster.Add(name, description);
    const auto options = std::make_shared<ChangeOptions>();
    options->kind = kind;
    verb.Take("NODE", &options->node,
              "The node's name, which includes all its cores; or one core, as n1.core2")
        .Required();
    verb.Flag("--plan", &options->plan, "Show the effect without changing anything");
    verb.Flag("--yes", &options->yes, "Apply this change immediately instead of staging it");
    verb.Flag("--wait", &options->wait, "With --yes: wait until the data has moved");
    verb.Does([options](const GlobalOptions& global) { return Change(global, *options); });
    return std::pair(verb, options);
  };
  add("join", "join", "Admit a node that asks to join (needed when auto_join is off)");
  const auto [leave, leaving] =
      add("leave", "leave", "Decommission a node: move its data to the others, then remove it");
  leave.Flag("--force", &leaving->force, "The node is permanently lost: do not wait for its data");
  const auto [replace, replacing] =
      add("replace", "replace", "Replace a node with a new one that takes over its data");
  replace.Take("NEW", &replacing->by, "The replacement, a node that asks to join").Required();
  replace.Flag("--force", &replacing->force,
               "The node is permanently lost: do not wait for its data");
  const auto [weight, weighing] = add("set-weight", "weight", "Change a node's share of the data");
  weight.Take("WEIGHT", &weighing->weight, "Weight relative to the other nodes (100 by default)")
      .Required()
      .Within(1, ring::kMemberWeightMax);
  const auto [zone, zoning] = add(
      "set-zone", "zone", "Set a node's failure domain, such as a rack or an availability zone");
  zone.Take("ZONE", &zoning->zone, "The zone's name").Required();

  const Verb force = cluster.Add(
      "force-layout", "Remove members without a vote, when a majority is permanently lost");
  const auto forcing = std::make_shared<ChangeOptions>();
  force.Take("--lost", &forcing->lost, "The lost members, separated by commas")
      .Required()
      .List()
      .Value("NODE,..");
  force.Flag("--plan", &forcing->plan, "Show the effect without changing anything");
  force.Flag("--yes", &forcing->yes, "Do not ask for confirmation");
  force.Flag("--wait", &forcing->wait, "Wait until the data has moved");
  force.Does([forcing](const GlobalOptions& global) { return ChangeNow(global, *forcing); });
  AddAcceptLoss(cluster);

  const Verb found =
      cluster.Add("bootstrap", "Bootstrap a new cluster although some of its seeds are missing");
  found.Alias("found");
  const auto sure = std::make_shared<bool>(false);
  found.Flag("--yes", sure.get(), "Do not ask for confirmation");
  found.Does([sure](const GlobalOptions& global) { return Found(global, *sure); });

  const Verb plan = cluster.Add("plan", "Show the staged changes and their effect");
  plan.Does([](const GlobalOptions& global) { return Plan(global); });
  const Verb commit = cluster.Add("commit", "Apply all staged changes as one new layout");
  const auto committing = std::make_shared<ChangeOptions>();
  commit.Flag("--yes", &committing->yes, "Do not ask for confirmation");
  commit.Flag("--wait", &committing->wait, "Wait until the data has moved");
  commit.Does(
      [committing](const GlobalOptions& global) { return CommitChanges(global, *committing); });
  const Verb clear = cluster.Add("clear", "Discard all staged changes");
  clear.Does([](const GlobalOptions& global) { return Clear(global); });

  const Verb cancel = cluster.Add("cancel", "Take back the membership change that is in progress");
  const auto cancelling = std::make_shared<ChangeOptions>();
  cancel.Flag("--plan", &cancelling->plan, "Show the effect without changing anything");
  cancel.Flag("--yes", &cancelling->yes, "Do not ask for confirmation");
  cancel.Flag("--wait", &cancelling->wait, "Wait until the data has moved");
  cancel.Does(
      [cancelling](const GlobalOptions& global) { return CancelChange(global, *cancelling); });

  const Verb wait = cluster.Add("wait", "Wait until rebalancing is complete");
  wait.Does([](const GlobalOptions& global) { return WaitForLayout(global); });
}

}  // namespace eddy::tools
