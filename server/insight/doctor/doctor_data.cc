#include "server/insight/doctor/doctor_data.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "server/insight/doctor/doctor_backups.h"
#include "server/insight/doctor/doctor_regions.h"
#include "server/insight/settings/lost_zones.h"
#include "server/insight/settings/restores.h"
#include "server/insight/stream_health.h"
#include "server/insight/verdict/cluster_verdict.h"
#include "server/insight/verdict/health.h"
#include "server/insight/verdict/missing_trees.h"
#include "server/insight/verdict/region_risks.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

// Since all replicas were last found equal.
constexpr uint64_t kUnprovenSecondsWarning = 6 * 3600;

// The names that any node lists in this field of process.show.
std::set<std::string> NamesListedIn(const Diagnosis& diagnosis, const char* field) {
  std::set<std::string> names;
  for (const NodeFacts& node : diagnosis.nodes()) {
    if (!node.process || !node.process->contains(field)) continue;
    for (const auto& name : node.process->at(field)) names.insert(name.get<std::string>());
  }
  return names;
}

void ExamineTombstoneTables(Diagnosis* diagnosis) {
  for (const std::string& table : NamesListedIn(*diagnosis, "tombstone_tables")) {
    diagnosis->Warning(
        fmt::format("most queries of table {} skip a thousand or more deleted items, which makes "
                    "them slow",
                    table),
        "if the table is a queue, begin each query after the last item that was processed, with "
        "ExclusiveStartKey or a condition on the sort key");
  }
}

void ExamineHeldUpTombstones(Diagnosis* diagnosis) {
  uint64_t bytes = 0;
  std::vector<std::string> absent;
  for (const NodeView& view : AsMembersSeeThem(ViewsOf(diagnosis->nodes()))) {
    bytes += CounterOf(view, "now_held_up_tombstone_bytes").value_or(0);
    if (!view.status) absent.push_back(view.member.name);
  }
  if (bytes == 0) return;
  diagnosis->Warning(
      fmt::format("{} of tombstones cannot be removed without {}, because any member may hold a "
                  "deleted value",
                  FormatBytes(bytes), absent.empty() ? "a member that is cut off" : Listed(absent)),
      "bring every member back, or replace or remove those that are lost; the space is then freed");
}

void ExamineLostZones(Diagnosis* diagnosis) {
  constexpr std::chrono::hours kShownFor{24};
  std::set<std::string> notes;
  for (const NodeFacts& node : diagnosis->nodes()) {
    if (!node.process || !node.process->contains("lost_zones")) continue;
    const WallTime now(std::chrono::milliseconds(node.process->value("wall_ms", int64_t{0})));
    for (const LostZone& zone : ReadLostZones(node.process->at("lost_zones"))) {
      if (now < zone.noted_at + kShownFor) notes.insert(zone.Say());
    }
  }
  for (const std::string& note : notes) {
    diagnosis->Warning(note,
                       "nothing is lost if they were simply down, and had delivered their hints. "
                       "A bucket with w_zones=2 refuses such writes. This note ends after a day");
  }
}

void ExamineRestores(Diagnosis* diagnosis) {
  std::vector<RestoreView> restores;
  for (const NodeFacts& node : diagnosis->nodes()) {
    if (node.process) AddRestoresOfProcess(*node.process, &restores);
  }
  for (const RestoreView& restore : restores) {
    const Advice advice("{}continue it with: {} ; or abandon it with: {}",
                        restore.is_running ? "wait for it. If it has just died, " : "",
                        Command::Whole(restore.continue_command),
                        Command::Whole(restore.AbandonCommand()));
    if (restore.is_running || restore.locked.empty()) {
      diagnosis->Warning(restore.Say(), advice);
    } else {
      diagnosis->Problem(restore.Say(), advice);
    }
  }
}

void ExamineStreams(Diagnosis* diagnosis) {
  // A node's death delays a stream by some seconds.
  constexpr uint64_t kDelayMsWarning = 60'000;
  StreamsHealth streams;
  for (const NodeFacts& node : diagnosis->nodes()) {
    if (node.process) AddStreamsOfProcess(*node.process, &streams);
  }
  for (const auto& [table, stream] : streams) {
    if (stream.delay_ms < kDelayMsWarning) continue;
    diagnosis->Warning(
        fmt::format("the stream of table {} is {} behind. Its changes wait in their items, and an "
                    "item refuses writes once it holds 1 MiB of them",
                    table, SayDelay(stream.delay_ms)),
        "start the nodes that are down, free space on full disks, or reduce the rate of writes");
  }
}

void ExamineQueues(Diagnosis* diagnosis) {
  for (const std::string& database : NamesListedIn(*diagnosis, "eventual_queues")) {
    diagnosis->Warning(
        fmt::format("clients wait for jobs in {}, which is eventually consistent: in a network "
                    "partition both sides run the same jobs and issue the same job ids, so "
                    "acknowledged jobs can be lost",
                    database),
        {"make it linearizable, with its data: '{}'; or set consistency=eventual to accept that",
         Command("eddyctl bucket set {} log=true", database)});
  }
}

// The counter never falls, so it matters only while the node holds hints.
void ExamineRefusedHints(Diagnosis* diagnosis, const NodeFacts& node) {
  const uint64_t refused = CounterOf(node.view, "hints_refused").value_or(0);
  const auto owners = node.process->at("hints_for").get<std::vector<std::string>>();
  const auto dropped = node.process->value("hints_dropped_for", std::vector<std::string>());
  if (!dropped.empty()) {
    diagnosis->Warning(
        fmt::format("{} keeps not even the keys of some writes that {} missed, because it has "
                    "reached hint_bytes_max",
                    node.view.member.name, Listed(dropped)),
        {"anti-entropy has to find them, and may read all data: once those replicas are back, run "
         "'{}'",
         Command("eddyctl repair --all --wait")});
    return;
  }
  if (refused == 0 || owners.empty()) return;
  diagnosis->Warning(fmt::format("{} has refused {} hints since it started, because it had reached "
                                 "hint_bytes_max; it holds hints for {}",
                                 node.view.member.name, FormatCount(refused), Listed(owners)),
                     {"it is no fallback node for them any more, and hinted handoff may miss "
                      "writes: once they are "
                      "back, run '{}'",
                      Command("eddyctl repair --all --wait")});
}

// Failures, changes and too small a cluster have their own findings.
void ExamineSpare(Diagnosis* diagnosis, const BucketRules& rules,
                  const std::vector<NodeView>& views, const std::vector<BucketVerdict>& verdicts) {
  const BucketNames buckets = BucketsWithoutSpare(verdicts);
  if (buckets.count == 0 || rules.layouts.size() > 1) return;
  const ring::Layout& layout = rules.layouts.front();
  if (Judge(layout.has_regions() ? layout.Only(layout.first_region().id()) : layout, views)
          .verdict != Verdict::kSafe)
    return;
  diagnosis->Warning(fmt::format("one node's failure makes keys of {} unavailable", buckets.Say()),
                     {"unless that is intended, use at least three replicas, and quorums below "
                      "their number; '{}' shows both",
                      Command("eddyctl bucket list")});
}

}  // namespace

void ExamineBuckets(Diagnosis* diagnosis, const BucketRules& rules, std::string& good) {
  const std::vector<NodeView> views = AsMembersSeeThem(ViewsOf(diagnosis->nodes()));
  ExamineRestores(diagnosis);
  ExamineQueues(diagnosis);
  ExamineTombstoneTables(diagnosis);
  ExamineHeldUpTombstones(diagnosis);
  ExamineLostZones(diagnosis);
  ExamineStreams(diagnosis);
  const std::vector<BucketVerdict> verdicts = JudgeBuckets(rules, views);
  const auto answers = [](const NodeView& view) { return static_cast<bool>(view.status); };
  const bool lacks_only_space =
      std::ranges::all_of(views, answers) && std::ranges::any_of(views, IsOutOfSpace);
  good = "all are readable and writable";
  ExamineSpare(diagnosis, rules, views, verdicts);
  std::vector<BucketVerdict> without_space;
  std::vector<BucketVerdict> others;
  for (const BucketVerdict& verdict : verdicts) {
    const bool needs_space = lacks_only_space && verdict.is_stored &&
                             verdict.buckets.loss.empty() && verdict.worst.is_impaired() &&
                             verdict.worst.reads == Service::kServed;
    (needs_space ? without_space : others).push_back(verdict);
  }
  for (const BucketTrouble& trouble : TroublesOf(without_space)) {
    if (rules.layouts.size() > 1) {
      diagnosis->Problem(trouble.text,
                         {"free disk space on the full nodes, or enlarge their disks. If they are "
                          "still joining, '{}' ends the move",
                          Command("eddyctl cluster cancel")});
    } else {
      diagnosis->Problem(trouble.text, "free disk space on the full nodes, or enlarge their disks");
    }
  }
  for (const BucketTrouble& trouble : TroublesOf(others, CommandToRestoreLoss(*diagnosis))) {
    if (trouble.is_closed) {
      good = trouble.text;
    } else {
      diagnosis->Problem(trouble.text, trouble.advice);
    }
  }
  if (const auto risk = FindRegionRisk(rules)) diagnosis->Warning(risk->text, risk->advice);
  // A region that is down has its own finding.
  const auto is_region_down = [&](const NodeView& view) {
    return IsRegionSilent(diagnosis->nodes(), view.member.region);
  };
  const auto has_loss = [](const BucketClass& buckets) { return !buckets.loss.empty(); };
  if (std::ranges::none_of(views, is_region_down) &&
      std::ranges::none_of(rules.classes, has_loss) && HasKeysWithoutReplica(rules, views)) {
    diagnosis->Problem(
        "all replicas of some keys are on the nodes that are down, so replacing or removing those "
        "nodes loses these keys",
        "restart as many of them with their data as you can; if their disks are lost, replace them "
        "and then restore a backup");
  }
}

void ExamineReplicas(Diagnosis* diagnosis, std::string& good) {
  std::vector<std::string> unproven;
  bool lacks_trees = false;
  std::optional<uint64_t> oldest;
  std::map<std::string, std::vector<std::string>> hint_holders;  // by the replica that is ready
  for (const NodeFacts& node : diagnosis->nodes()) {
    if (!node.view.status || IsOtherNode(node.view)) continue;
    if (const auto trees = FindMissingTrees(node.view)) {
      lacks_trees = true;
      trees->is_failing ? diagnosis->Problem(trees->text, trees->advice)
                        : diagnosis->Warning(trees->text, trees->advice);
    }
    if (const auto ago = node.view.status->equal_seconds_ago) {
      oldest = std::max(oldest.value_or(0), *ago);
    } else {
      unproven.push_back(node.view.member.name);
    }
    if (!node.process || !node.process->contains("hints_for")) continue;
    ExamineRefusedHints(diagnosis, node);
    for (const Json& owner : node.process->at("hints_for")) {
      const auto is_owner = [&](const NodeFacts& other) {
        // A full node refuses hints, and has a finding of its own.
        return owner == other.view.member.name && other.view.ready() && !IsOutOfSpace(other.view);
      };
      if (std::ranges::none_of(diagnosis->nodes(), is_owner)) continue;
      hint_holders[owner.get<std::string>()].push_back(node.view.member.name);
    }
  }
  for (const auto& [owner, holders] : hint_holders) {
    const auto first =
        std::ranges::find(diagnosis->nodes(), holders.front(),
                          [](const NodeFacts& node) { return node.view.member.name; });
    diagnosis->Warning(fmt::format("{} still hold{} hints for {}, which is ready", Listed(holders),
                                   holders.size() == 1 ? "s" : "", owner),
                       {"this is normal shortly after a node returns; otherwise check that the "
                        "nodes can reach each other: {}",
                        Command("eddyctl members --node {}", first->view.member.doors.host)});
  }
  if (!unproven.empty() && !lacks_trees && diagnosis->nodes().size() > 1) {
    diagnosis->Warning(
        fmt::format(
            "{} {} not completed an anti-entropy round since the last start or membership change",
            Listed(unproven), unproven.size() == 1 ? "has" : "have"),
        {"this is normal shortly after either; '{}' shows the progress, and '{}' runs a repair "
         "now",
         Command("eddyctl repair status"), Command("eddyctl repair --all --wait")});
  } else if (oldest && *oldest > kUnprovenSecondsWarning) {
    diagnosis->Warning(
        fmt::format("some replicas have not been verified in sync for {}", FormatSeconds(*oldest)),
        {"usually a replica is down; to list the partitions, run: {}",
         Command("eddyctl repair status --partitions")});
  }
  good = oldest ? fmt::format("all verified in sync{} {} ago",
                              HasRegions(diagnosis->nodes()) ? " within each region" : "",
                              FormatSeconds(*oldest))
                : "no replicas have been compared";
}

}  // namespace eddy::insight
