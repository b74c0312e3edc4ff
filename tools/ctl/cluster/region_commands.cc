// region ..: listing, adding, renaming, promoting and removing the regions of a cluster.
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/text/table.h"
#include "base/text/text.h"
#include "server/insight/verdict/cluster_verdict.h"
#include "server/insight/verdict/liveness.h"
#include "server/insight/verdict/region_risks.h"
#include "server/insight/verdict/regions.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/accept_loss.h"
#include "tools/ctl/cluster/change_commands.h"
#include "tools/ctl/cluster/linearizable_regions.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/command.h"
#include "tools/ctl/confirm.h"
#include "tools/ctl/data/bucket_rule_calls.h"
#include "tools/ctl/each_member.h"
#include "tools/ctl/rows/index_marks.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;
using insight::RegionView;

struct RegionOptions {
  std::string region;
  std::string to;
  std::string linearizable;
  bool lost = false;
  bool without_vote = false;
  bool insist = false;
  bool plan = false;
  bool yes = false;
  bool wait = false;
};

struct RegionsSeen {
  wire::NodeStatus first;  // of the node that was asked
  std::vector<RegionView> regions;
  std::optional<insight::BucketRules> rules;
};

Result<RegionsSeen> AskRegions(const GlobalOptions& global) {
  auto first = AskStatus(global);
  if (!first) return std::unexpected(first.error());
  const std::vector<insight::NodeView> views = AskMemberViews(global, *first);
  return RegionsSeen{.first = *first,
                     .regions = insight::DescribeRegions(insight::AsMembersSeeThem(views)),
                     .rules = AskBucketRules(global, *first, views)};
}

// The nodes that wait, by the region that they would add. Empty if the user may not ask.
std::map<std::string, std::vector<std::string>> AskWaitingRegions(const GlobalOptions& global,
                                                                  const RegionsSeen& seen) {
  std::map<std::string, std::vector<std::string>> waiting;
  const auto cluster = AskJson(global, AddressOfSelf(seen.first), "cluster.show", Json::object());
  if (!cluster || !cluster->contains("asker_regions")) return waiting;
  for (const auto& [name, region] : cluster->at("asker_regions").items()) {
    if (!region.is_string()) continue;
    const std::string named = region.get<std::string>();
    if (std::ranges::count(seen.regions, named, &RegionView::name) == 0) {
      waiting[named].push_back(name);
    }
  }
  for (auto& [region, names] : waiting) std::ranges::sort(names, NaturalLess);
  return waiting;
}

void PrintRegions(const Output& output, const std::vector<RegionView>& regions) {
  std::vector<std::vector<std::string>> rows = {{"region", "members", "ready", "role"}};
  std::vector<std::vector<std::string>> links = {{"from", "to", "lag", "outbox", "state"}};
  for (const RegionView& region : regions) {
    const std::string name = ring::ShownRegionName(region.name);
    std::string role = region.is_arbiter ? "arbiter" : "data";
    if (&region == &regions.front() && regions.size() > 1) role += ", first";
    if (region.is_promoted) role += ", promoted";
    if (region.is_replaced_as_home) role += "; another region runs the buckets with this home";
    rows.push_back({name, std::to_string(region.members), std::to_string(region.ready), role});
    for (const RegionView::Link& link : region.links) {
      const bool is_down = region.answering == 0 ||
                           std::ranges::find(regions, link.to, &RegionView::name)->answering == 0;
      std::string state = link.has_gap ? "comparing after an overflow" : "up";
      if (is_down || link.is_cut) state = "down";
      links.push_back({name, ring::ShownRegionName(link.to), insight::SayLag(link.lag_ms),
                       region.answering == 0 ? "-" : FormatBytes(link.outbox_bytes), state});
    }
  }
  for (const std::string& line : FormatTable(rows)) output.Line(line);
  if (links.size() == 1) return;
  output.Line("");
  for (const std::string& line : FormatTable(links)) output.Line(line);
}

ExitCode ListRegions(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto seen = AskRegions(global);
  if (!seen) return output.Fail(seen.error());
  const auto waiting = AskWaitingRegions(global, *seen);
  const auto uncopied =
      seen->rules ? insight::BucketsInOneRegion(*seen->rules) : insight::BucketNames();
  if (output.json()) {
    output.Json({{"regions", insight::ToJson(seen->regions)},
                 {"waiting", waiting},
                 {"not_copied", uncopied.names}});
    return ExitCode::kOk;
  }
  PrintRegions(output, seen->regions);
  if (uncopied.count > 0)
    output.Line(fmt::format("Not copied between regions: {}.", uncopied.Say()));
  if (const auto risk = seen->rules ? insight::FindRegionRisk(*seen->rules) : std::nullopt) {
    output.Advice(insight::AsSentence(risk->text) + " " + insight::AsSentence(risk->advice.text()));
  }
  for (const auto& [region, names] : waiting) {
    output.Advice(fmt::format("Region {0} waits with {1}: 'eddyctl region add {0}' adds it.",
                              region, Listed(names)));
  }
  return ExitCode::kOk;
}

ImmediateChange RegionChange(const RegionOptions& options, std::string_view kind) {
  Json change = {{"kind", kind}, {"region", options.region}};
  if (kind == "rename") change["to"] = options.to;
  return {.changes = Json::array({std::move(change)}),
          .without_vote = options.without_vote,
          .insist = options.insist,
          .loses_writes = options.lost,
          .plan = options.plan,
          .yes = options.yes,
          .wait = options.wait};
}

ExitCode AddRegion(const GlobalOptions& global, const RegionOptions& options) {
  ImmediateChange change = RegionChange(options, "join");
  if (options.linearizable.empty()) {
    change.check = [&](const Json& plan) { return CheckNoLinearizableData(global, plan); };
  } else if (options.linearizable == "spread") {
    change.note =
        "Once the region has joined, this command spreads the linearizable data and waits.";
    change.sequel = [&] { return SpreadLinearizableData(global); };
  }
  return ChangeAtOnce(global, change);
}

// The steps of a rename are in server/admin/changes/region_rename.h.
SettingSeen AskRename(const GlobalOptions& global) {
  const auto settings = AskSettings(global);
  return settings ? FindSetting(*settings, std::string(insight::kRenamedRegionSetting))
                  : SettingSeen();
}

Status SetRename(const GlobalOptions& global, const Json& value) {
  const auto version =
      ChangeSetting(global, std::string(insight::kRenamedRegionSetting), AskRename(global), value);
  if (!version) return std::unexpected(version.error());
  return WaitForSettings(global, *version);
}

// A member that got the new layout before the settings would not find the buckets' region.
Status CheckAllAnswer(const GlobalOptions& global) {
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  for (const wire::MemberStatus& member : status->members) {
    if (member.reachable) continue;
    return Fail(Code::kUnavailable,
                fmt::format("{} is down, and buckets can follow a rename only while all members "
                            "are up: start it, and run this command again",
                            member.name));
  }
  return {};
}

ExitCode RenameRegion(const GlobalOptions& global, const RegionOptions& options) {
  const Json wanted = {{"from", options.region}, {"to", options.to}};
  const SettingSeen pending = AskRename(global);
  const FinalStep finish = [&] {
    const Status ok = SetRename(global, Json());
    return ok ? ExitCode::kOk : global.output.Fail(ok.error());
  };
  if (pending.value == wanted && !options.plan) {
    const auto status = AskStatus(global);
    if (!status) return global.output.Fail(status.error());
    if (std::ranges::count(status->members, ring::StoredRegionName(options.to),
                           &wire::MemberStatus::region) > 0) {
      return WaitUntilSettled(global, AddressesOfMembers(*status), finish);
    }
  }
  ImmediateChange change = RegionChange(options, "rename");
  change.prepare = [&](const Json& plan) -> Result<FinalStep> {
    if (!plan.contains("buckets_to_rename") && pending.value.value("from", "") != options.region) {
      return FinalStep();
    }
    Status ok = CheckAllAnswer(global);
    if (ok) ok = SetRename(global, wanted);
    if (ok) ok = CheckAllAnswer(global);
    if (!ok) return std::unexpected(ok.error());
    return finish;
  };
  return ChangeAtOnce(global, change);
}

std::string SayMissingWrites(const RegionView& lost, std::string_view fate) {
  const std::string name = ring::ShownRegionName(lost.name);
  if (lost.links.empty()) return "";
  // The remaining regions compare, so a write is kept if any of them has it.
  std::optional<uint64_t> lag_ms;
  for (const RegionView::Link& link : lost.links) {
    if (link.lag_ms) lag_ms = std::min(*link.lag_ms, lag_ms.value_or(*link.lag_ms));
  }
  if (!lag_ms) {
    return fmt::format(
        "It is unknown from when the writes of {} may be missing, because no running node has "
        "heard from it: eddy_region_lag_seconds in your monitoring has the last value.",
        name);
  }
  return fmt::format(
      "Writes that {} acknowledged in the last {} {}; all earlier ones have arrived, in the "
      "buckets that are copied between regions.",
      name, insight::SayLag(lag_ms), fate);
}

// Why the region cannot be given up like that; empty: it can.
std::string WhyNotLost(const RegionsSeen& seen, const RegionView& lost,
                       const RegionOptions& options) {
  if (lost.answering > 0 && !(options.without_vote && options.insist)) {
    return fmt::format(
        "{0} of the {1} members of region {2} still answer. Stop them for good, or drain the "
        "region without losing writes: 'eddyctl region remove {2}'. --without-vote --insist "
        "removes it anyway",
        lost.answering, lost.members, options.region);
  }
  if (insight::CanDecide(seen.regions) || options.without_vote || options.plan) return "";
  return fmt::format(
      "the remaining regions are too few to vote. If {0} can never start again, run this once, on "
      "one node: 'eddyctl region remove {0} --lost --without-vote'",
      options.region);
}

ExitCode RemoveRegion(const GlobalOptions& global, const RegionOptions& options) {
  const Output& output = global.output;
  if (options.without_vote && !options.lost) {
    return output.Fail(ExitCode::kUsage, "invalid_argument",
                       "nothing was changed: --without-vote needs --lost");
  }
  ImmediateChange change = RegionChange(options, options.lost ? "remove" : "leave");
  if (!options.lost) return ChangeAtOnce(global, change);
  const auto seen = AskRegions(global);
  if (!seen) return output.Fail(seen.error());
  const auto lost =
      std::ranges::find(seen->regions, ring::StoredRegionName(options.region), &RegionView::name);
  // The node says which regions there are.
  if (lost == seen->regions.end()) return ChangeAtOnce(global, change);
  if (const std::string why = WhyNotLost(*seen, *lost, options); !why.empty()) {
    return output.Fail({.code = Code::kConflict, .text = "nothing was changed: " + why});
  }
  change.note = SayMissingWrites(*lost, "may be lost");
  if (options.plan && !change.note.empty()) output.Note(change.note);
  if (options.without_vote) change.note += " " + WarnOfNoVote("the nodes of " + options.region);
  const ExitCode removed = ChangeAtOnce(global, change);
  if (removed != ExitCode::kOk || options.plan) return removed;
  // A value may have arrived from there without its entries.
  const Status marked =
      MarkIndexes(global, [](const std::string&) { return true; }, "a region was lost");
  if (!marked)
    output.Aside("Run 'eddyctl index repair' for each bucket with indexes: " + marked.error().text);
  return removed;
}

// Why the region cannot be promoted; empty: it can.
std::string WhyNotPromoted(const RegionsSeen& seen, const std::string& name) {
  const auto region =
      std::ranges::find(seen.regions, ring::StoredRegionName(name), &RegionView::name);
  if (region == seen.regions.end()) {
    return fmt::format("there is no region {}: 'eddyctl region list' lists them", Quoted(name));
  }
  if (region->is_arbiter)
    return fmt::format("{} is an arbiter: promote a region that holds data", name);
  if (!region->can_vote) {
    return fmt::format("only {} of the {} members of {} answer: start the others first",
                       region->answering, region->members, name);
  }
  if (!insight::CanDecide(seen.regions)) return "";
  return "the regions that answer hold the vote, so one of them serves already. Send the clients "
         "there, or move a bucket with 'eddyctl bucket set BUCKET home=REGION'";
}

void NoteRegionOutage(const Output& output, const RegionsSeen& seen, const RegionView& down) {
  output.Note(SayMissingWrites(down, "are missing until it returns"));
  if (!seen.rules) return;
  for (const std::string& warning : insight::WarnOfRegionOutage(*seen.rules, down.name)) {
    output.Aside("Warning: " + warning);
  }
}

ExitCode PromoteRegion(const GlobalOptions& global, const RegionOptions& options) {
  const Output& output = global.output;
  auto seen = AskRegions(global);
  if (!seen) return output.Fail(seen.error());
  if (const std::string why = WhyNotPromoted(*seen, options.region); !why.empty()) {
    return output.Fail({.code = Code::kConflict, .text = "nothing was changed: " + why});
  }
  // The regions that it reaches have to agree on the home.
  std::set<std::string> side = {ring::StoredRegionName(options.region)};
  for (const RegionView& region : seen->regions) {
    if (region.answering == 0 && !region.is_arbiter) NoteRegionOutage(output, *seen, region);
    for (const RegionView::Link& link : region.links) {
      if (region.can_vote && !link.is_cut && link.to == ring::StoredRegionName(options.region))
        side.insert(region.name);
    }
  }
  output.Note(
      "Make sure that the other side is down or has no clients. If it still serves, both sides "
      "hand "
      "out the same jobs and locks, and lose jobs when they rejoin.");
  if (const auto ended =
          AskToContinue(output, options.yes, fmt::format("Promote {}?", options.region),
                        "repair the link instead")) {
    return *ended;
  }
  std::erase_if(seen->first.members,
                [&](const auto& member) { return !side.contains(member.region); });
  const std::vector<AskedMember> members = MembersOf(seen->first);
  const auto answers =
      AskEach<bool>(global, members, "region.promote", Json::object(),
                    [](const Json& json, size_t) { return json.at("promoted").get<bool>(); });
  if (const auto refusal = RefusalAmong(answers)) return output.Fail(*refusal);
  std::vector<std::string> promoted;
  for (size_t i = 0; i < members.size(); ++i) {
    if (answers[i].value_or(false)) promoted.push_back(members[i].name);
  }
  if (promoted.empty()) {
    return output.Fail(
        {Code::kConflict,
         "nothing was changed: these nodes still reach the other side, and hold the vote"});
  }
  if (output.json()) {
    output.Json({{"promoted", promoted}});
  } else {
    output.Line(fmt::format("Promoted {}. The promotion ends when the other side returns.",
                            Listed(promoted)));
  }
  return ExitCode::kOk;
}

}  // namespace

void AddRegionCommands(Verb app) {
  const Verb region =
      app.Add("region", "List, add, rename, promote and remove regions (datacenters)");
  region.RequirePart();
  const Verb list = region.Add("list", "Show the regions and the replication lag between them");
  list.Does([](const GlobalOptions& global) { return ListRegions(global); });

  const auto add_verb = [&](const std::string& name, const std::string& description) {
    const Verb verb = region.Add(name, description);
    const auto options = std::make_shared<RegionOptions>();
    verb.Take("REGION", &options->region, "The region's name").Required();
    verb.Flag("--plan", &options->plan, "Show the effect without changing anything");
    verb.Flag("--yes", &options->yes, "Do not ask for confirmation");
    verb.Flag("--wait", &options->wait, "Wait until the change is complete");
    return std::pair(verb, options);
  };
  const auto [add, adding] =
      add_verb("add", "Admit all waiting nodes of a new region, and copy the data there");
  add.Take(
         "--linearizable", &adding->linearizable,
         "Whether linearizable data stays in the first region or spreads over all; needed if there "
         "is such data")
      .OneOf({"stay", "spread"});
  add.Does([options = adding](const GlobalOptions& global) { return AddRegion(global, *options); });
  const auto [rename, renaming] =
      add_verb("rename", "Rename a region, such as 'default' in a cluster that had none");
  rename.Take("NAME", &renaming->to, "Its new name").Required();
  rename.Does(
      [options = renaming](const GlobalOptions& global) { return RenameRegion(global, *options); });
  const Verb promote = region.Add(
      "promote",
      "Let a region serve buckets with failover = vote while the side with the vote is down");
  const auto promoting = std::make_shared<RegionOptions>();
  promote.Take("REGION", &promoting->region, "The region's name").Required();
  promote.Flag("--yes", &promoting->yes, "Do not ask for confirmation");
  promote.Does(
      [promoting](const GlobalOptions& global) { return PromoteRegion(global, *promoting); });
  const auto [remove, removing] =
      add_verb("remove", "Drain a region: hand its writes to the others, then remove its nodes");
  remove.Flag("--lost", &removing->lost,
              "The region is permanently lost: give up the writes that have not left it");
  remove.Flag("--without-vote", &removing->without_vote,
              "With --lost, when the remaining regions are too few to vote");
  remove.Flag("--insist", &removing->insist, "With --without-vote: also if its nodes still answer");
  remove.Does(
      [options = removing](const GlobalOptions& global) { return RemoveRegion(global, *options); });
  AddAcceptLoss(region);
}

}  // namespace eddy::tools
