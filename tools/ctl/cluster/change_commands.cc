// cluster ..: changing who belongs to the cluster. A change is staged, looked at with all others
// that are, and committed with them; or made alone at once.
#include "tools/ctl/cluster/change_commands.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/text/text.h"
#include "ring/member.h"
#include "server/insight/verdict/liveness.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/accept_loss.h"
#include "tools/ctl/cluster/layout_plan.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/command.h"
#include "tools/ctl/confirm.h"
#include "tools/ctl/data/bucket_rule_calls.h"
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
  bool insist = false;
  bool plan = false;
  bool yes = false;
  bool wait = false;
};

ExitCode WaitForLayout(const GlobalOptions& global) {
  const auto status = AskStatus(global);
  if (!status) return global.output.Fail(status.error());
  return WaitForAllOrders(global, AddressesOfMembers(*status));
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

// Whether `now` shows what this row of a plan changes about the members `before`.
bool IsRowInEffect(const Json& row, const std::vector<wire::MemberStatus>& before,
                   const std::vector<wire::MemberStatus>& now) {
  const std::string name = row.value("name", "");
  const std::string change = row.value("change", "");
  const auto former = std::ranges::find(before, name, &wire::MemberStatus::name);
  const auto member = std::ranges::find(now, name, &wire::MemberStatus::name);
  // A replacement may have the name of the member that it replaces.
  const bool has_stayed = former != before.end() && member != now.end() && former->id == member->id;
  if (change == "joins") return member != now.end() && !has_stayed;
  if (!change.empty()) return !has_stayed || member->standing == wire::Standing::kLeaving;
  const auto is_as_planned = [&](const wire::MemberStatus& each) {
    const std::string region = ring::ShownRegionName(each.region);
    return row.value("weight", each.weight) == each.weight &&
           row.value("zone", each.zone) == each.zone && row.value("region", region) == region;
  };
  return !has_stayed || is_as_planned(*former) || is_as_planned(*member);
}

// A cluster also comes to rest when a change is cancelled, or ends while it waits.
Status CheckPlanIsInEffect(const GlobalOptions& global, const wire::NodeStatus& before,
                           const Json& plan) {
  std::optional<wire::NodeStatus> newest;
  for (const auto& now : AskStatusOfAll(global, AddressesOfMembers(before))) {
    if (now && (!newest || now->layout_version > newest->layout_version)) newest = *now;
  }
  if (!newest) return {};  // the change has replaced all those members
  const auto former = CurrentMembers(before);
  const auto members = CurrentMembers(*newest);
  for (const Json& row : plan.value("members", Json::array())) {
    if (IsRowInEffect(row, former, members)) continue;
    return Fail(
        Code::kConflict,
        fmt::format(
            "the change of {} is not in effect: it was withdrawn, cancelled or "
            "overtaken. Check 'eddyctl history', and repeat the command if you still want it",
            row.value("name", "")));
  }
  return {};
}

ExitCode Ordered(const GlobalOptions& global, const wire::NodeStatus& status, const Json& plan,
                 const Json& answer, bool wait, const FinalStep& final_step = {}) {
  NoteEndedOrders(global.output, answer);
  const auto waiting = answer.value("waiting", std::vector<std::string>());
  if (!waiting.empty()) {
    global.output.Aside(fmt::format(
        "Accepted, but not begun: {}. It begins by itself; 'eddyctl cluster cancel' withdraws it.",
        fmt::join(waiting, "; ")));
  }
  if (wait) {
    return WaitUntilSettled(global, AddressesOfMembers(status), [&] {
      if (Status ok = CheckPlanIsInEffect(global, status, plan); !ok)
        return global.output.Fail(ok.error());
      return final_step ? final_step() : ExitCode::kOk;
    });
  }
  if (global.output.json()) {
    global.output.Json(answer);
  } else if (!answer.value("withdrawn", Json()).empty() &&
             answer.value("changes", Json()).empty()) {
    global.output.Line("Withdrawn.");
  } else if (waiting.empty()) {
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
  ShowPlan(output, *plan, true);
  if (!options.plan) {
    output.Note(
        "Staged, and nothing has changed yet: 'eddyctl cluster commit' applies all staged changes, "
        "and 'eddyctl cluster clear' discards them.");
  }
  return ExitCode::kOk;
}

// Has the node note who orders.
Result<Json> OrderAt(const GlobalOptions& global, const client::Address& node,
                     const std::string& call, Json arguments) {
  arguments["by"] = Somebody();
  return AskJson(global, node, call, arguments);
}

ExitCode ChangeNow(const GlobalOptions& global, const ChangeOptions& options) {
  ImmediateChange change{.changes = ChangesOf(options),
                         .without_vote = !options.lost.empty(),
                         .insist = options.insist,
                         .loses_writes = !options.lost.empty(),
                         .plan = options.plan,
                         .yes = options.yes,
                         .wait = options.wait};
  if (change.without_vote)
    change.note = WarnOfNoVote(fmt::to_string(fmt::join(options.lost, ", ")));
  return ChangeAtOnce(global, change);
}

ExitCode Change(const GlobalOptions& global, const ChangeOptions& options) {
  if (options.yes) return ChangeNow(global, options);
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
    for (const Json& warning : plan->at("warnings")) output.Note(warning.get<std::string>());
    return ExitCode::kOk;
  }
  ShowPlan(output, *plan, true);
  return ExitCode::kOk;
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
  ShowPlan(output, *plan, false);
  if (Status ok = CheckCanFinish(*plan); !ok) return output.Fail(ok.error());
  WarnOfMissingMajority(output, *plan);
  if (const auto ended = AskToContinue(output, options.yes, "Make these changes?",
                                       "review them with 'eddyctl cluster plan'"))
    return *ended;
  const auto ordered =
      OrderAt(global, AddressOfSelf(*status), "cluster.commit", {{"digest", plan->at("digest")}});
  if (!ordered) return output.Fail(ordered.error());
  return Ordered(global, *status, *plan, *ordered, options.wait);
}

void PrintCancellation(const Output& output, const Json& plan) {
  const auto listed = [&](const char* name) {
    return plan.value(name, std::vector<std::string>());
  };
  for (const std::string& change : listed("withdrawn"))
    output.Line("This withdraws a waiting change: " + change);
  if (!listed("changes").empty() || listed("withdrawn").empty()) {
    output.Line(fmt::format("Layout {} reverses the latest change: {}",
                            plan.value("version", uint64_t{0}),
                            fmt::join(listed("changes"), ", ")));
  }
  for (const std::string& warning : listed("warnings")) output.Line("Warning: " + warning);
}

ExitCode CancelChange(const GlobalOptions& global, const ChangeOptions& options) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const auto plan = AskJson(global, AddressOfSelf(*status), "cluster.cancel", {{"plan", true}});
  // Even then the node withdraws what may wait at other members.
  const bool knows_none = !plan && plan.error().code == Code::kConflict;
  if (!plan && (!knows_none || !options.yes || options.plan)) return output.Fail(plan.error());
  if (plan && !output.json()) {
    PrintCancellation(output, *plan);
  } else if (options.plan) {
    output.Json(*plan);
  }
  if (options.plan) return ExitCode::kOk;
  if (const auto ended =
          AskToContinue(output, options.yes, "Cancel the change?", "--plan to preview"))
    return *ended;
  const auto ordered = OrderAt(global, AddressOfSelf(*status), "cluster.cancel", Json::object());
  if (!ordered) return output.Fail(ordered.error());
  return Ordered(global, *status, Json::object(), *ordered, options.wait);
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
    for (const std::string& order : cleared->value("dismissed", std::vector<std::string>())) {
      output.Line("Dismissed: " + order);
    }
    for (const std::string& change : cleared->value("waiting", std::vector<std::string>())) {
      output.Advice(fmt::format(
          "Committed already, so only 'eddyctl cluster cancel' withdraws it: {}.", change));
    }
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
    std::ranges::sort(members, NaturalLess);
    output.Line(fmt::format("Bootstrapped the cluster with {}; other nodes join when they start.",
                            fmt::join(members, ", ")));
  }
  return ExitCode::kOk;
}

// The node that is asked may be the one that is cut off, which it cannot know.
Status CheckRemovedAreDown(const GlobalOptions& global, const wire::NodeStatus& status,
                           const Json& plan) {
  const std::vector<insight::NodeView> views = AskMemberViews(global, status);
  std::vector<std::string> running;
  for (const Json& member : plan.at("members")) {
    const auto runs = [&](const insight::NodeView& view) {
      return member.at("name") == view.member.name && view.member.id != status.node &&
             insight::IsUp(view, views);
    };
    if (member.at("change") == "removed" && std::ranges::any_of(views, runs))
      running.push_back(member.value("name", ""));
  }
  if (running.empty()) return {};
  return Fail(
      Code::kConflict,
      fmt::format(
          "nothing was changed: {} still run{}, so this could lose data and split the cluster. "
          "Check the names and the network; --insist removes them anyway",
          Listed(running), running.size() == 1 ? "s" : ""));
}

}  // namespace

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
  Json arguments = {{"changes", change.changes}};
  auto plan = AskPlan(global, *status, "cluster.plan", arguments, change.yes && !change.plan);
  if (!plan) return output.Fail(plan.error());
  const bool node_judges = plan->contains("waiting");
  const bool skips_vote =
      change.without_vote && (change.insist || !node_judges || plan->contains("lacks_majority"));
  if (skips_vote) plan->erase("waiting");
  if (skips_vote && change.insist && node_judges) {
    arguments["insist"] = true;
    // The node has assumed that members that answer hand over their data.
    for (const char* name : {"verdict", "headline"}) plan->erase(name);
    (*plan)["warnings"].push_back("With --insist, no node hands over its data.");
  }
  ShowPlan(output, *plan, change.plan);
  if (change.plan) return ExitCode::kOk;
  if (!change.without_vote) {
    if (Status ok = CheckCanFinish(*plan); !ok) return output.Fail(ok.error());
    WarnOfMissingMajority(output, *plan);
  } else if (skips_vote && !change.insist) {
    if (Status ok = CheckRemovedAreDown(global, *status, *plan); !ok)
      return output.Fail(ok.error());
  }
  if (Status ok = change.check ? change.check(*plan) : Status(); !ok)
    return output.Fail(ok.error());
  if (!change.note.empty()) output.Note(change.note);
  if (change.without_vote && !skips_vote)
    output.Note("A majority of the members is up, so this removal would need their vote.");
  if (const auto ended =
          AskToContinue(output, change.yes, "Make this change?", "--plan to preview"))
    return *ended;
  const auto final_step = change.prepare ? change.prepare(*plan) : FinalStep();
  if (!final_step) return output.Fail(final_step.error());
  const auto ordered = OrderAt(global, AddressOfSelf(*status),
                               change.without_vote ? "cluster.force" : "cluster.order", arguments);
  if (!ordered) return output.Fail(ordered.error());
  if (change.sequel) {
    NoteEndedOrders(output, *ordered);
    const ExitCode settled = AwaitSettled(global, AddressesOfMembers(*status));
    if (settled != ExitCode::kOk) return settled;
    const Status ok = CheckPlanIsInEffect(global, *status, *plan);
    return ok ? change.sequel() : output.Fail(ok.error());
  }
  if (*final_step) return Ordered(global, *status, *plan, *ordered, true, *final_step);
  const ExitCode code = Ordered(global, *status, *plan, *ordered, change.wait);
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
  leave.Flag("--force", &leaving->force,
             "The node is permanently lost: do not wait for its data, unless it answers");
  const auto [replace, replacing] =
      add("replace", "replace", "Replace a node with a new one that takes over its data");
  replace.Take("NEW", &replacing->by, "The replacement, a node that asks to join").Required();
  replace.Flag("--force", &replacing->force,
               "The node is permanently lost: do not wait for its data, unless it answers");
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
  force.Flag("--insist", &forcing->insist,
             "Also if they still answer, which can lose data and split the cluster");
  force.Flag("--plan", &forcing->plan, "Show the effect without changing anything");
  force.Flag("--yes", &forcing->yes, "Do not ask for confirmation");
  force.Flag("--wait", &forcing->wait, "Wait until the data has moved");
  force.Does([forcing](const GlobalOptions& global) { return ChangeNow(global, *forcing); });
  AddAcceptLoss(cluster);

  const Verb found =
      cluster.Add("bootstrap", "Bootstrap a new cluster although some of its seeds are missing");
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
  const Verb clear =
      cluster.Add("clear", "Discard all staged changes, and dismiss orders that have failed");
  clear.Does([](const GlobalOptions& global) { return Clear(global); });

  const Verb cancel = cluster.Add(
      "cancel", "Take back the change of members, n or regions in progress, and all waiting ones");
  const auto cancelling = std::make_shared<ChangeOptions>();
  cancel.Flag("--plan", &cancelling->plan, "Show the effect without changing anything");
  cancel.Flag("--yes", &cancelling->yes, "Do not ask for confirmation");
  cancel.Flag("--wait", &cancelling->wait, "Wait until the data has moved");
  cancel.Does(
      [cancelling](const GlobalOptions& global) { return CancelChange(global, *cancelling); });

  const Verb wait = cluster.Add(
      "wait", "Wait until rebalancing is complete, and fail if an order was not carried out");
  wait.Does([](const GlobalOptions& global) { return WaitForLayout(global); });
}

}  // namespace eddy::tools
