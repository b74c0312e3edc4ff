// doctor: what is wrong, or soon will be, and what to do about it.
#include <algorithm>
#include <chrono>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/version.h"
#include "server/insight/doctor/doctor.h"
#include "tools/backup/backup_place.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/command.h"
#include "tools/ctl/data/bucket_rule_calls.h"
#include "tools/ctl/data/recovery_calls.h"
#include "tools/ctl/rows/index_check.h"
#include "tools/ctl/session.h"
#include "tools/tables/table_settings.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;
using std::chrono::milliseconds;

// One node after the other, so that nothing but the way there and back is in the reading.
Status ReadProcess(const GlobalOptions& global, insight::NodeFacts* node) {
  const milliseconds before = WallTimeNow().time_since_epoch();
  auto said = AskJson(global, AddressOf(node->view.member), "process.show", Json::object());
  const milliseconds after = WallTimeNow().time_since_epoch();
  if (IsRefusal(said)) return std::unexpected(said.error());
  if (said) insight::TakeProcess(*std::move(said), before, after, node);
  return {};
}

Result<std::vector<insight::NodeFacts>> Gather(const GlobalOptions& global,
                                               const wire::NodeStatus& status) {
  std::vector<insight::NodeFacts> nodes;
  std::vector<client::Address> addresses;
  for (wire::MemberStatus& member : MembersByName(status)) {
    addresses.push_back(AddressOf(member));
    nodes.push_back({.view = {std::move(member), Fail(Code::kUnavailable, "")},
                     .process = {},
                     .config = {},
                     .cluster = {},
                     .clock = {}});
  }
  auto statuses = AskStatusOfAll(global, addresses);
  std::vector<client::Address> answering;
  std::vector<insight::NodeFacts*> who;
  for (size_t i = 0; i < nodes.size(); ++i) {
    nodes[i].view.status = std::move(statuses[i]);
    if (!nodes[i].view.status) continue;
    answering.push_back(addresses[i]);
    who.push_back(&nodes[i]);
  }
  auto configs = AskEachJson(global, answering, "config.show", Json::object());
  auto clusters = AskEachJson(global, answering, "cluster.show", Json::object());
  auto keys = AskEachJson(global, answering, "keys.top", {{"crowded", true}});
  // A user for monitoring may not see keys, and gets all other checks.
  for (const auto* answers : {&configs, &clusters}) {
    if (const auto refusal = RefusalAmong(*answers)) return std::unexpected(*refusal);
  }
  for (size_t i = 0; i < who.size(); ++i) {
    if (keys[i]) who[i]->keys = *std::move(keys[i]);
    if (configs[i]) who[i]->config = *std::move(configs[i]);
    if (clusters[i]) who[i]->cluster = *std::move(clusters[i]);
    if (const Status read = ReadProcess(global, who[i]); !read) {
      return std::unexpected(read.error());
    }
  }
  return nodes;
}

Paint PaintOf(insight::Weight weight) {
  if (weight == insight::Weight::kGood) return Paint::kGood;
  return weight == insight::Weight::kWarning ? Paint::kWarning : Paint::kBad;
}

ExitCode Doctor(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const auto nodes = Gather(global, *status);
  if (!nodes) return output.Fail(nodes.error());
  std::vector<insight::NodeView> views;
  for (const insight::NodeFacts& node : *nodes) views.push_back(node.view);
  std::vector<insight::Finding> findings;
  findings = insight::Diagnose(*nodes, FullVersion(), AskBucketRules(global, *status, views),
                               AskRecoveryIfKept(global, *status, views));
  for (insight::Finding& finding : DiagnoseBackfills(AskBackfills(global, *status))) {
    findings.push_back(std::move(finding));
  }
  std::ranges::move(DiagnoseBucketIndexes(global, *status), std::back_inserter(findings));
  const auto count = [&](insight::Weight weight) {
    return std::ranges::count(findings, weight, &insight::Finding::weight);
  };
  if (output.json()) {
    for (insight::Finding& finding : findings) {
      const std::string advice = std::exchange(finding.advice, output.Typed(finding.advice));
      if (advice == finding.advice) continue;
      for (std::string& command : finding.commands) command = output.Typed(command);
    }
    output.Json(insight::ToJson(findings));
  } else {
    for (const insight::Finding& finding : findings) {
      if (output.quiet() && finding.weight == insight::Weight::kGood) continue;
      output.Paragraph(PaintOf(finding.weight),
                       fmt::format("{:<7}", insight::WeightName(finding.weight)),
                       fmt::format("  {:<14} {}", finding.subject, finding.text));
      if (!finding.advice.empty())
        output.Paragraph(output.Typed(fmt::format("{:24} > {}", "", finding.advice)));
    }
    output.Note(fmt::format("{} problem{}, {} warning{}", count(insight::Weight::kProblem),
                            count(insight::Weight::kProblem) == 1 ? "" : "s",
                            count(insight::Weight::kWarning),
                            count(insight::Weight::kWarning) == 1 ? "" : "s"));
  }
  return count(insight::Weight::kProblem) == 0 ? ExitCode::kOk : ExitCode::kUnhealthy;
}

}  // namespace

void AddDoctorCommand(Verb app) {
  const Verb doctor = app.Add("doctor", "Check the cluster for problems and suggest fixes");
  doctor.Does([](const GlobalOptions& global) { return Doctor(global); });
}

}  // namespace eddy::tools
