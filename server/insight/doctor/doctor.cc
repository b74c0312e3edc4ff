#include "server/insight/doctor/doctor.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "server/insight/doctor/diagnosis.h"
#include "server/insight/doctor/doctor_access.h"
#include "server/insight/doctor/doctor_backups.h"
#include "server/insight/doctor/doctor_balance.h"
#include "server/insight/doctor/doctor_config.h"
#include "server/insight/doctor/doctor_data.h"
#include "server/insight/doctor/doctor_keys.h"
#include "server/insight/doctor/doctor_limits.h"
#include "server/insight/doctor/doctor_machines.h"
#include "server/insight/doctor/doctor_members.h"
#include "server/insight/doctor/doctor_network.h"
#include "server/insight/doctor/doctor_regions.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;
using std::chrono::milliseconds;

bool HasStandalonePort(const NodeFacts& node) { return node.view.member.doors.standalone != 0; }

void ExamineStandalonePorts(Diagnosis* diagnosis) {
  for (const NodeFacts& node : diagnosis->nodes()) {
    if (!node.view.status || !node.view.member.reachable || HasStandalonePort(node)) continue;
    diagnosis->Warning(
        fmt::format("{} has no standalone port, although other nodes have", node.view.member.name),
        "clients of that port cannot fail over to it: set standalone in its [listeners] and "
        "restart it");
  }
}

void ExamineCluster(Diagnosis* diagnosis, const std::optional<BucketRules>& rules) {
  if (ConcernsRegions(diagnosis->nodes())) {
    diagnosis->Subject("regions", "", [&](std::string& good) { ExamineRegions(diagnosis, good); });
  }
  if (rules) {
    diagnosis->Subject("buckets", "",
                       [&](std::string& good) { ExamineBuckets(diagnosis, *rules, good); });
  }
  diagnosis->Subject("network", "every node reaches every other", [&](std::string& good) {
    ExamineNetwork(diagnosis, good);
    ExamineTunnels(diagnosis);
  });
  diagnosis->Subject("speed", "no node is much slower than the others",
                     [&](std::string& good) { ExamineSpeed(diagnosis, good); });
  diagnosis->Subject("keys", "no hot keys",
                     [&](std::string& good) { ExamineKeys(diagnosis, good); });
  diagnosis->Subject("clusters", "no contact from a separately bootstrapped cluster",
                     [&](std::string& good) { ExamineClusters(diagnosis, good); });
  diagnosis->Subject("replicas", "", [&](std::string& good) { ExamineReplicas(diagnosis, good); });
  diagnosis->Subject("layout", "", [&](std::string& good) {
    ExamineLayout(diagnosis, good);
    ExamineBalance(diagnosis);
  });
}

}  // namespace

std::string_view WeightName(Weight weight) {
  switch (weight) {
    case Weight::kGood:
      return "good";
    case Weight::kWarning:
      return "warning";
    case Weight::kProblem:
      return "problem";
  }
  return "";
}

void TakeProcess(Json process, milliseconds asked, milliseconds answered, NodeFacts* node) {
  if (const auto wall = process.find("wall_ms");
      wall != process.end() && wall->is_number_integer()) {
    const milliseconds one_way = (answered - asked) / 2;
    node->clock = {milliseconds(wall->get<int64_t>()) - (asked + one_way),
                   one_way + milliseconds(1)};
  }
  node->process = std::move(process);
}

std::vector<Finding> Diagnose(const std::vector<NodeFacts>& nodes, std::string_view version,
                              const std::optional<BucketRules>& rules, const Json& recovery) {
  Diagnosis diagnosis(nodes);
  diagnosis.Subject("nodes", "", [&](std::string& good) {
    ExamineNodes(&diagnosis, rules, good);
    ExamineCopiedDirectories(&diagnosis);
  });
  // Before a node has bootstrapped or joined a cluster, there is none to examine.
  if (nodes.size() != 1 || !IsLoneAndNotReady({nodes.front().view}))
    ExamineCluster(&diagnosis, rules);
  diagnosis.Subject("clocks", "", [&](std::string& good) { ExamineClocks(&diagnosis, good); });
  diagnosis.Subject("disk", "", [&](std::string& good) {
    ExamineDisks(&diagnosis, good);
    ExamineUndoSpace(&diagnosis);
  });
  ExamineBackups(&diagnosis, recovery);
  diagnosis.Subject("files", "open-file limits are high enough",
                    [&](std::string& good) { ExamineFiles(&diagnosis, good); });
  diagnosis.Subject("versions", "not checked: no node reported its version",
                    [&](std::string& good) { ExamineVersions(&diagnosis, version, good); });
  diagnosis.Subject("configuration", "", [&](std::string& good) {
    ExamineConfiguration(&diagnosis, good);
    ExamineExpiryTimers(&diagnosis);
    ExamineGarbageSchedule(&diagnosis);
    ExamineHotLeaves(&diagnosis);
    ExamineReaders(&diagnosis);
    ExamineScripts(&diagnosis);
  });
  if (std::ranges::any_of(nodes, HasStandalonePort)) {
    diagnosis.Subject(
        "standalone",
        "database 0 of the standalone port is bucket redis:0, and has other keys than "
        "database 0 of the Redis port",
        [&](std::string&) { ExamineStandalonePorts(&diagnosis); });
  }
  diagnosis.Subject("access", "connections from other machines must authenticate",
                    [&](std::string& good) { ExamineAccess(&diagnosis, good); });
  return diagnosis.Take();
}

Json ToJson(const std::vector<Finding>& findings) {
  const auto count = [&](Weight weight) {
    return std::ranges::count(findings, weight, &Finding::weight);
  };
  Json rows = Json::array();
  for (const Finding& finding : findings) {
    rows.push_back({{"weight", WeightName(finding.weight)},
                    {"subject", finding.subject},
                    {"text", finding.text},
                    {"advice", finding.advice},
                    {"commands", finding.commands}});
  }
  return {{"problems", count(Weight::kProblem)},
          {"warnings", count(Weight::kWarning)},
          {"findings", std::move(rows)}};
}

}  // namespace eddy::insight
