// status, health: what the cluster looks like.
#include <algorithm>
#include <memory>
#include <set>
#include <string>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/text/table.h"
#include "client/routing.h"
#include "server/insight/cluster_view.h"
#include "server/insight/settings/leaders.h"
#include "server/insight/verdict/health.h"
#include "server/insight/verdict/liveness.h"
#include "server/insight/verdict/regions.h"
#include "server/insight/verdict/restore_verdict.h"
#include "server/insight/verdict/safety.h"
#include "server/insight/verdict/upgrade.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/backup/restore_records.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/command.h"
#include "tools/ctl/data/bucket_rule_calls.h"
#include "tools/ctl/data/recovery_calls.h"
#include "tools/ctl/session.h"
#include "tools/tables/table_settings.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

using insight::ClusterView;

// Adds the hints and streams of those members that answer.
void AskProcesses(const GlobalOptions& global, ClusterView* view) {
  std::vector<client::Address> addresses;
  std::vector<std::string> names;
  for (const insight::NodeView& member : view->members) {
    if (!member.status) continue;
    addresses.push_back(AddressOf(member.member));
    names.push_back(member.member.name);
  }
  const auto answers = AskEachJson(global, addresses, "process.show", Json::object());
  std::vector<Json> processes;
  for (const auto& answer : answers) processes.push_back(answer.value_or(Json()));
  view->backups = insight::BackupView::OfProcesses(processes);
  // Everything else is shown without a login, so that health checks need none.
  view->hints_refused = RefusalAmong(answers).has_value();
  for (size_t i = 0; i < answers.size() && !view->hints_refused; ++i) {
    if (!answers[i]) continue;
    view->hints.push_back(insight::ReadHints(names[i], *answers[i]));
    insight::AddStreamsOfProcess(*answers[i], &view->streams);
    insight::AddRestoresOfProcess(*answers[i], &view->restores);
  }
}

Result<ClusterView> Look(const GlobalOptions& global) {
  auto first = AskStatus(global);
  if (!first) return std::unexpected(first.error());
  auto layout = client::LayoutOf(*first);
  if (!layout) return std::unexpected(layout.error());
  ClusterView view{
      .first = std::move(*first), .layout = std::move(*layout), .members = {}, .hints = {}};
  view.members = AskMemberViews(global, view.first);
  AskProcesses(global, &view);
  return view;
}

std::string DoorsOf(const ring::Doors& doors) {
  const auto port = [](uint16_t number) {
    return number == 0 ? std::string("-") : std::to_string(number);
  };
  return fmt::format("{} {} {} {}", port(doors.native), port(doors.resp), port(doors.http),
                     port(doors.peer));
}

Paint PaintOf(insight::Verdict verdict) {
  if (verdict == insight::Verdict::kSafe) return Paint::kGood;
  return verdict == insight::Verdict::kDegraded ? Paint::kWarning : Paint::kBad;
}

void ShowCluster(const Output& output, const ClusterView& view,
                 const insight::ClusterVerdict& verdict, size_t table_count,
                 const std::string& recovery, const Json& changes) {
  const insight::Health& health = verdict.health;
  const insight::Safety& safety = verdict.safety;
  output.Paragraph(PaintOf(health.verdict), health.headline);
  for (const std::string& advice : health.advice) output.Paragraph(output.Typed("  " + advice));
  if (insight::IsLoneAndNotReady(view.members)) return;
  output.Line("");
  output.Paragraph("availability  " + insight::SayServing(safety));
  output.Paragraph("durability    " + insight::SayKept(safety));
  output.Paragraph(output.Typed("repair        " + insight::SayProven(safety)));
  output.Paragraph("hints         " + (view.hints_refused
                                           ? "unknown: refused; log in with --user to see them"
                                           : insight::SayHints(view.hints)));
  const bool has_regions = insight::SpansRegions(view.members);
  if (has_regions) {
    output.Paragraph("region lag    " + verdict.lag);
  }
  if (const std::string leaders = insight::SayLeaders(view.members); !leaders.empty()) {
    output.Paragraph("leaders       " + leaders);
  }
  if (const insight::Upgrade upgrade = insight::UpgradeOf(view.members); upgrade.is_under_way()) {
    output.Paragraph("upgrade       " + insight::SayUpgrade(upgrade));
  }
  for (const auto& [kind, texts] : changes.items()) {
    for (const Json& text : texts)
      output.Paragraph(fmt::format("{:<14}{}", kind, text.get<std::string>()));
  }
  if (view.backups) output.Paragraph("backup        " + view.backups->Say());
  if (!recovery.empty()) output.Paragraph("recovery      " + recovery);
  if (table_count > 0) output.Line(fmt::format("tables        {}", table_count));
  if (!view.streams.empty()) output.Paragraph("streams       " + insight::SayStreams(view.streams));
  for (const insight::RestoreView& restore : view.restores) {
    output.Paragraph("restore       " + restore.Say());
    PrintRestoreCommands(output, restore);
  }
  output.Line("");
  const std::set<std::string> releases = insight::ReleasesIn(view.members);
  const bool mixed = releases.size() > 1;
  output.Line(fmt::format("cluster {}, layout {}, {} partitions{}{}", view.first.cluster,
                          view.layout.version(), view.layout.partition_count(),
                          mixed              ? ", mixed versions"
                          : releases.empty() ? ""
                                             : ", " + *releases.begin(),
                          view.first.layout_newest > view.layout.version()
                              ? fmt::format("; rebalancing to layout {}", view.first.layout_newest)
                              : ""));

  std::vector<std::vector<std::string>> rows = {{"node", "state", "host", "native resp http peer",
                                                 "zone", "partitions", "est. records", "data",
                                                 "up"}};
  if (mixed) rows.front().emplace_back("version");
  if (has_regions) rows.front().insert(rows.front().begin() + 4, "region");
  for (const insight::NodeView& member : view.members) {
    const std::string zone = member.member.zone.empty() ? "-" : member.member.zone;
    std::vector<std::string> row = {member.member.name, insight::StateOf(member),
                                    member.member.doors.host, DoorsOf(member.member.doors), zone};
    if (member.status) {
      row.push_back(fmt::format("{}", member.status->partitions_owned));
      row.push_back(FormatCount(member.status->keys_estimate));
      row.push_back(FormatBytes(member.status->data_bytes));
      row.push_back(FormatSeconds(member.status->uptime_seconds));
    } else {
      if (insight::IsUp(member, view.members)) row[1] = "up, no answer";
      row.insert(row.end(), 4, "-");
    }
    if (mixed) row.push_back(member.status ? insight::ReleaseOf(member) : "-");
    if (has_regions) row.insert(row.begin() + 4, ring::ShownRegionName(member.member.region));
    rows.push_back(std::move(row));
  }
  for (const std::string& line : FormatTable(rows)) output.Line(line);
}

bool HasCutLink(const std::vector<insight::NodeView>& members) {
  return std::ranges::any_of(
      insight::DescribeRegions(members), [](const insight::RegionView& region) {
        return std::ranges::any_of(region.links, &insight::RegionView::Link::is_cut);
      });
}

// The lists `staged` and `waiting`, unless they are empty or the user may not ask.
Json UnfinishedChangesOf(const GlobalOptions& global, const ClusterView& view) {
  Json changes = Json::object();
  if (view.hints_refused) return changes;
  const auto shown = AskJson(global, AddressOfSelf(view.first), "cluster.show", Json::object());
  if (!shown) return changes;
  const Json staged = shown->value("staged", Json::array());
  const Json waiting = shown->value("waiting", shown->value("orders", Json::array()));
  if (!staged.empty()) changes["staged"] = staged;
  if (!waiting.empty()) changes["waiting"] = waiting;
  const Json leaving = shown->value("leaving", Json::array());
  if (!leaving.empty()) changes["leaving"] = leaving;
  const Json moves = shown->value("moves", Json());
  if (!moves.is_null() && !moves.at("summary").empty()) changes["moving"] = moves.at("summary");
  return changes;
}

ExitCode ShowStatus(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto view = Look(global);
  if (!view) return output.Fail(view.error());
  insight::ClusterVerdict verdict = insight::JudgeCluster(
      view->layout, view->members, AskBucketRules(global, view->first, view->members));
  insight::JudgeRestores(view->restores, &verdict.health);
  const insight::Health& health = verdict.health;
  const size_t table_count = output.quiet() && !output.json()
                                 ? 0
                                 : AskTables(global, view->first).value_or(TablesByName()).size();
  const Json recovery = AskRecoveryIfKept(global, view->first, view->members);
  if (output.json()) {
    Json shown = insight::ToJson(*view, verdict);
    shown.update(UnfinishedChangesOf(global, *view));
    if (table_count > 0) shown["tables"] = table_count;
    if (!recovery.empty()) shown["recovery"] = recovery;
    if (const insight::Upgrade upgrade = insight::UpgradeOf(view->members);
        upgrade.is_under_way()) {
      shown["upgrade"] = insight::UpgradeToJson(upgrade);
    }
    output.Json(shown);
  } else if (output.quiet()) {
    output.Line(health.headline);
  } else {
    ShowCluster(output, *view, verdict, table_count, recovery.value("text", ""),
                UnfinishedChangesOf(global, *view));
  }
  const bool healthy = std::ranges::all_of(view->members, &insight::NodeView::ready) &&
                       health.partitions_impaired == 0 && !HasCutLink(view->members);
  const bool is_locked = std::ranges::any_of(view->restores, [](const insight::RestoreView& each) {
    return !each.is_running && !each.locked.empty();
  });
  return healthy && !is_locked ? ExitCode::kOk : ExitCode::kUnhealthy;
}

// Of the one node that was named: what a container's health check asks.
ExitCode ShowHealth(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error(), ExitCode::kUnhealthy);
  if (output.json()) {
    Json object = {{"name", status->name}, {"ready", status->ready}};
    if (!status->ready) object["reason"] = status->reason;
    output.Json(object);
  } else if (status->ready) {
    output.Note(fmt::format("{} is ready", status->name));
  } else {
    output.Line(fmt::format("{} is not ready: {}", status->name, status->reason));
  }
  return status->ready ? ExitCode::kOk : ExitCode::kUnhealthy;
}

}  // namespace

void AddClusterCommands(Verb app) {
  const Verb status =
      app.Add("status", "Show the health of the cluster and the state of every node");
  status.Does([](const GlobalOptions& global) { return ShowStatus(global); });

  const Verb health =
      app.Add("health", "Check whether one node is ready; the exit code is the answer");
  health.Does([](const GlobalOptions& global) { return ShowHealth(global); });
}

}  // namespace eddy::tools
