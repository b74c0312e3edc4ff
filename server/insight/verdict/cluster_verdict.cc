#include "server/insight/verdict/cluster_verdict.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "server/insight/settings/lost_buckets.h"
#include "server/insight/verdict/liveness.h"
#include "server/insight/verdict/regions.h"

namespace eddy::insight {

namespace {

// Buckets with equal symptoms are reported together.
struct BucketSymptom {
  ring::BucketLoss loss;
  bool is_stored = true;
  Service reads = Service::kServed;
  bool refuses_writes = false;
  bool is_partial = false;

  friend auto operator<=>(const BucketSymptom&, const BucketSymptom&) = default;
};

std::string SayLoss(const ring::BucketLoss& loss, const BucketNames& buckets) {
  const std::string_view refuse = buckets.is_one() ? "refuses" : "refuse";
  if (loss.is_corruption) {
    return fmt::format(
        "{} may have lost records to corruption of their only replica{}", buckets.Say(),
        loss.refuses ? fmt::format(", and {} requests for the affected keys", refuse) : "");
  }
  if (loss.keeps_replicas()) {
    return fmt::format(
        "{} may have lost acknowledged writes with the removed nodes{}", buckets.Say(),
        loss.refuses ? fmt::format(", and {} requests for the affected keys", refuse) : "");
  }
  if (!loss.outdated.empty()) {
    return fmt::format(
        "{} lost all replicas of {} of {} partitions, and may have lost writes in {} more{}",
        buckets.Say(), loss.partitions.size() - loss.outdated.size(),
        ring::PartitionCount(loss.partition_bits), loss.outdated.size(),
        loss.refuses ? "; requests for their keys are refused" : "");
  }
  if (loss.is_whole()) {
    const std::string cause =
        loss.region.empty() ? fmt::format("all {} replicas", buckets.is_one() ? "its" : "their")
                            : "region " + loss.region;
    return fmt::format(
        "{} {} lost with {}, and {}", buckets.Say(), buckets.is_one() ? "was" : "were", cause,
        loss.refuses ? fmt::format("{} all requests", refuse) : "the lost keys read as absent");
  }
  return fmt::format("{} lost all replicas of {} of {} partitions, and {}", buckets.Say(),
                     loss.partitions.size(), ring::PartitionCount(loss.partition_bits),
                     loss.refuses ? fmt::format("{} requests for their keys", refuse)
                                  : "their keys read as absent");
}

BucketTrouble DescribeLoss(const BucketSymptom& symptom, const BucketNames& buckets,
                           const Command& restore) {
  const std::string text = SayLoss(symptom.loss, buckets);
  const std::string scope = symptom.loss.region.empty() ? "cluster" : "region";
  const Command accept = buckets.Argument() == "NAME"
                             ? Command("eddyctl {} accept-loss --all", scope)
                             : Command("eddyctl {} accept-loss {}", scope, buckets.Argument());
  if (symptom.is_stored) {
    return {
        text,
        {"restore a backup with '{}', or continue without the data with '{}'", restore, accept}};
  }
  return {text,
          {"choose a region that may store the data with '{}'; then restore a backup with '{}', or "
           "continue without the data with '{}'",
           Command("eddyctl bucket set {} regions=REGION", buckets.Argument()), restore, accept}};
}

BucketTrouble DescribeSymptom(const BucketSymptom& symptom, const BucketNames& buckets,
                              const Command& restore) {
  if (!symptom.loss.empty()) return DescribeLoss(symptom, buckets, restore);
  const std::string_view refuse = buckets.is_one() ? "refuses" : "refuse";
  if (!symptom.is_stored) {
    return {fmt::format("{} {} all requests, because no region in {} property 'regions' holds data",
                        buckets.Say(), refuse, buckets.is_one() ? "its" : "their"),
            {"choose a region that may store the data with '{}'",
             Command("eddyctl bucket set {} regions=REGION", buckets.Argument())}};
  }
  std::vector<std::string> effects;
  std::vector<std::string> refused;
  if (symptom.reads == Service::kRefused) refused.emplace_back("reads");
  if (symptom.refuses_writes) refused.emplace_back("writes");
  if (!refused.empty()) effects.push_back(fmt::format("{} {}", refuse, Listed(refused)));
  if (symptom.reads == Service::kFallback) effects.emplace_back("can fail reads or miss data");
  return {fmt::format("{} {}{}", buckets.Say(), Listed(effects),
                      symptom.is_partial ? " for some keys" : ""),
          {"bring back the nodes or regions that are missing; '{}' shows the replicas and quorums "
           "that each bucket needs",
           Command("eddyctl bucket list")}};
}

bool HasStandardBuckets(const std::vector<BucketVerdict>& verdicts) {
  return std::ranges::any_of(verdicts, [](const auto& each) { return each.buckets.is_standard; });
}

// The buckets that serve now, and survive fewer failures than `claimed`.
std::string SayLessTolerant(const std::vector<BucketVerdict>& verdicts,
                            Tolerance BucketVerdict::* figure, Tolerance claimed) {
  BucketNames less;
  for (const BucketVerdict& verdict : verdicts) {
    const Tolerance& own = verdict.*figure;
    if (verdict.buckets.is_standard || claimed.nodes == 0) continue;
    if (own.nodes < claimed.nodes || own.zones < claimed.zones) less.Add(verdict.buckets);
  }
  return less.Say();
}

void RefineSafety(const std::vector<NodeView>& views, bool is_changing, ClusterVerdict* verdict) {
  Safety& safety = verdict->safety;
  if (!HasStandardBuckets(verdict->buckets)) {
    const auto best = [&](Tolerance BucketVerdict::* figure) {
      // A colocated database says nothing about the nodes that do not store it.
      const auto nodes = [&](const BucketVerdict& each) {
        return std::pair(!each.buckets.partition, (each.*figure).nodes);
      };
      return (*std::ranges::max_element(verdict->buckets, {}, nodes)).*figure;
    };
    const auto needs_relay = [](const NodeView& view) {
      return CounterOf(view, "now_broken_links") > 0U;
    };
    Tolerance serving = best(&BucketVerdict::serving);
    // More replicas do not make up for the loss of a relay.
    if (std::ranges::any_of(views, needs_relay)) serving.Lower(safety.serving);
    safety.serving = serving;
    safety.kept = safety.kept_proven = best(&BucketVerdict::kept);
    verdict->health.failures_tolerated = safety.serving.nodes;
  }
  // The layouts of a change need their quorums too.
  for (const BucketVerdict& each : verdict->buckets) {
    if (!is_changing || !each.buckets.is_standard) continue;
    safety.serving.Lower(each.serving);
    verdict->health.failures_tolerated =
        std::min(verdict->health.failures_tolerated, each.serving.nodes);
  }
  const auto claimed = [&](Tolerance tolerance) {
    return safety.zones > 1 ? tolerance : Tolerance{.nodes = tolerance.nodes};
  };
  safety.serving_except =
      SayLessTolerant(verdict->buckets, &BucketVerdict::serving, claimed(safety.serving));
  safety.kept_except =
      SayLessTolerant(verdict->buckets, &BucketVerdict::kept, claimed(safety.kept));
}

std::string SayMargin(uint32_t failures, bool has_regions, const std::string& except) {
  if (failures == 0) return "One more failure would make some keys unavailable.";
  return fmt::format("They stay available if any {} node{}{} fail{}{}.", failures,
                     failures == 1 ? "" : "s", has_regions ? " in each region" : "",
                     failures == 1 ? "s" : "", except.empty() ? "" : ", except in " + except);
}

// Judge assumes that all buckets are standard ones. This corrects it where they are not.
void RefineHealth(const std::vector<NodeView>& views, bool has_new_margin,
                  ClusterVerdict* verdict) {
  Health& health = verdict->health;
  const std::vector<BucketVerdict>& buckets = verdict->buckets;
  const bool has_standard = HasStandardBuckets(buckets);
  const bool has_regions = SpansRegions(views);
  const bool was_impaired = has_standard && health.verdict == Verdict::kImpaired;
  const std::string except =
      SayLessTolerant(buckets, &BucketVerdict::serving, {.nodes = health.failures_tolerated});
  std::vector<std::string> sentences;
  for (const BucketTrouble& trouble : TroublesOf(buckets)) {
    sentences.push_back(AsSentence(trouble.text));
  }
  if (was_impaired && !has_regions) {
    for (const std::string& sentence : sentences) health.headline += " " + sentence;
    return;
  }
  if (has_standard && sentences.empty() && except.empty() && !has_new_margin) return;
  const bool has_no_spare =
      health.verdict == Verdict::kSafe && BucketsWithoutSpare(buckets).count > 0;

  const auto is_impaired = [](const BucketVerdict& each) { return each.worst.is_impaired(); };
  if (was_impaired || std::ranges::any_of(buckets, is_impaired)) {
    health.verdict = Verdict::kImpaired;
  } else if (health.verdict == Verdict::kImpaired || health.failures_tolerated == 0 ||
             has_no_spare) {
    health.verdict = Verdict::kDegraded;
  }
  const auto serves = [](const BucketVerdict& each) {
    return !each.worst.is_impaired() && !each.buckets.closed;
  };
  if (std::ranges::any_of(buckets, serves)) {
    sentences.emplace_back(sentences.empty() ? "All keys are readable and writable."
                                             : "All other buckets are readable and writable.");
  }
  if (health.verdict != Verdict::kImpaired) {
    sentences.push_back(SayMargin(health.failures_tolerated, has_regions, except));
  }
  std::string_view word = health.verdict == Verdict::kSafe ? "SAFE" : "DEGRADED";
  if (has_no_spare || health.headline.starts_with("WORKING"))
    word = "WORKING, with nothing to spare";
  if (health.verdict == Verdict::kImpaired) word = "NOT SAFE";
  health.headline = fmt::format("{}: {}. {}", word, health.state, fmt::join(sentences, " "));
}

bool ServesAllBuckets(const BucketRules& rules, const std::set<NodeId>& group,
                      std::vector<NodeView> views) {
  for (NodeView& view : views) {
    if (!group.contains(view.member.id)) view.status = Fail(Code::kUnavailable, "out of reach");
  }
  return std::ranges::all_of(rules.classes, [&](const BucketClass& buckets) {
    return std::ranges::none_of(ServiceOf(rules, buckets, views), &PartitionService::is_impaired);
  });
}

// The verdict is that of the worst side of a partition, so this names the sides.
void NameAffectedNodes(const BucketRules& rules, const std::vector<NodeView>& views,
                       Health* health) {
  if (health->verdict != Verdict::kImpaired || SpansRegions(views)) return;
  std::map<std::set<NodeId>, bool> serves;
  std::vector<std::string> affected;
  bool is_any_spared = false;
  for (const NodeView& view : views) {
    if (!view.ready()) continue;
    const auto [group, is_new] = serves.try_emplace(ReachedBy(view, views));
    if (is_new) group->second = ServesAllBuckets(rules, group->first, views);
    if (group->second && CounterOf(view, "now_leaderless_databases").value_or(0) == 0) {
      is_any_spared = true;
    } else {
      affected.push_back(view.member.name);
    }
  }
  if (!is_any_spared || affected.empty()) return;
  health->headline +=
      fmt::format(" This affects only the clients of {}: the other ready nodes serve all buckets.",
                  Listed(affected));
}

void AdviseOnBuckets(ClusterVerdict* verdict) {
  Health& health = verdict->health;
  if (!HasStandardBuckets(verdict->buckets)) health.partitions_impaired = 0;
  bool is_permanent = false;
  for (const BucketVerdict& each : verdict->buckets) {
    health.partitions_impaired = std::max(health.partitions_impaired, each.partitions_impaired);
    is_permanent |= !each.is_stored || !each.buckets.loss.empty();
  }
  if (is_permanent) {
    health.advice.emplace_back(
        "Buckets that were lost or have no region do not recover by themselves: 'eddyctl doctor' "
        "says what to do.");
  }
  const bool mentions_buckets = !TroublesOf(verdict->buckets).empty();
  if (mentions_buckets && verdict->buckets.front().buckets.names.empty()) {
    health.advice.emplace_back("'eddyctl status' names the buckets after a login with --user.");
  }
}

void AdviseOnRegions(const BucketRules& rules, const std::vector<NodeView>& views,
                     ClusterVerdict* verdict) {
  if (verdict->lag.empty()) return;
  if (const std::string uncopied = BucketsInOneRegion(rules).Say(); !uncopied.empty()) {
    verdict->lag += "; not copied: " + uncopied;
  }
  const std::optional<RegionRisk> risk = FindRegionRisk(rules);
  if (!risk) return;
  verdict->health.headline += " " + AsSentence(risk->text);
  // Data can be copied neither from nor to a region that is down.
  for (const RegionView& region : DescribeRegions(views)) {
    if (region.ready == 0) return;
  }
  verdict->health.advice.push_back(AsSentence(risk->advice.text()));
}

std::string SayReplicas(const BucketVerdict& verdict) {
  std::vector<std::string> shares;
  shares.reserve(verdict.shares.size());
  for (const ReplicaGroup::Share& share : verdict.shares) {
    const bool is_unnamed = share.region.empty() && verdict.shares.size() == 1;
    shares.push_back(
        is_unnamed ? std::to_string(share.replicas)
                   : fmt::format("{} in {}", share.replicas, ring::ShownRegionName(share.region)));
  }
  if (shares.empty()) return "none";
  if (verdict.replicas.empty()) return Listed(shares);
  return fmt::format("{} ({})", Listed(shares), fmt::join(verdict.replicas, ", "));
}

std::string_view ServiceName(Service service) {
  if (service == Service::kServed) return "served";
  return service == Service::kFallback ? "fallback" : "refused";
}

}  // namespace

std::vector<BucketTrouble> TroublesOf(const std::vector<BucketVerdict>& verdicts) {
  return TroublesOf(verdicts, Command("eddyctl backup restore LOCATION"));
}

std::vector<BucketTrouble> TroublesOf(const std::vector<BucketVerdict>& verdicts,
                                      const Command& restore) {
  std::map<BucketSymptom, BucketNames, std::greater<>> by_symptom;
  BucketNames closed;
  for (const BucketVerdict& verdict : verdicts) {
    if (verdict.worst.is_impaired()) {
      by_symptom[{.loss = verdict.buckets.loss,
                  .is_stored = verdict.is_stored,
                  .reads = verdict.worst.reads,
                  .refuses_writes = verdict.worst.writes == Service::kRefused,
                  .is_partial = verdict.is_partial}]
          .Add(verdict.buckets);
    } else if (verdict.buckets.closed) {
      closed.Add(verdict.buckets);
    }
  }
  std::vector<BucketTrouble> troubles;
  troubles.reserve(by_symptom.size() + 1);
  for (const auto& [symptom, buckets] : by_symptom) {
    troubles.push_back(DescribeSymptom(symptom, buckets, restore));
  }
  if (closed.count == 0) return troubles;
  troubles.push_back({.text = fmt::format("{} {} closed to writes other than deletes", closed.Say(),
                                          closed.is_one() ? "is" : "are"),
                      .advice = "",
                      .is_closed = true});
  return troubles;
}

BucketNames BucketsWithoutSpare(const std::vector<BucketVerdict>& verdicts) {
  BucketNames names;
  for (const BucketVerdict& each : verdicts) {
    if (each.serving.nodes == 0 && !each.worst.is_impaired()) names.Add(each.buckets);
  }
  return names;
}

ClusterVerdict JudgeCluster(const ring::Layout& layout, const std::vector<NodeView>& answers,
                            const std::optional<BucketRules>& rules) {
  const std::vector<NodeView> views = AsMembersSeeThem(answers);
  ClusterVerdict verdict{
      .health = Judge(layout, views), .safety = JudgeSafety(layout, views), .buckets = {}};
  for (const NodeView& view : answers) {
    if (HasAnswered(view) || !IsUp(view, answers)) continue;
    verdict.health.advice.push_back(fmt::format(
        "{} did not answer this request, but the cluster reaches it, so it counts as ready.",
        view.member.name));
  }
  if (SpansRegions(views)) verdict.lag = SayLags(DescribeRegions(views));
  if (!rules || rules->classes.empty() || IsLoneAndNotReady(views)) return verdict;
  verdict.buckets = JudgeBuckets(*rules, views);
  // While partitions read by different layouts, no single layout can stand for any bucket.
  const auto is_ahead = [&](const BucketRules::InUse& each) {
    return each.serving != rules->reading;
  };
  if (std::ranges::any_of(rules->in_use, is_ahead)) {
    for (BucketVerdict& each : verdict.buckets) each.buckets.is_standard = false;
  }
  const uint32_t margin = verdict.health.failures_tolerated;
  RefineSafety(views, rules->layouts.size() > 1, &verdict);
  RefineHealth(views, verdict.health.failures_tolerated != margin, &verdict);
  NameAffectedNodes(*rules, views, &verdict.health);
  AdviseOnBuckets(&verdict);
  AdviseOnRegions(*rules, views, &verdict);
  return verdict;
}

const BucketVerdict* FindVerdict(const std::vector<BucketVerdict>& verdicts,
                                 const std::string& name) {
  const BucketVerdict* defaults = nullptr;
  for (const BucketVerdict& verdict : verdicts) {
    if (std::ranges::count(verdict.buckets.names, name) > 0) return &verdict;
    if (std::ranges::count(verdict.buckets.names, std::string()) > 0) defaults = &verdict;
  }
  return defaults;
}

void SetSizes(const std::map<std::string, CountedSize>& sizes,
              std::vector<BucketVerdict>* verdicts) {
  std::map<const BucketVerdict*, CountedSize> sums;
  for (const auto& [name, size] : sizes) {
    CountedSize& sum = sums[FindVerdict(*verdicts, name)];
    sum.keys += size.keys;
    sum.bytes += size.bytes;
  }
  for (BucketVerdict& verdict : *verdicts) {
    if (!verdict.buckets.names.empty()) verdict.size = sums[&verdict];
  }
}

nlohmann::ordered_json ToJson(const BucketVerdict& verdict) {
  const BucketClass& buckets = verdict.buckets;
  const std::string consistency = buckets.linearizable ? "linearizable" : "eventual";
  auto regions = nlohmann::ordered_json::array();
  for (const ReplicaGroup::Share& share : verdict.shares) {
    regions.push_back({{"region", ring::ShownRegionName(share.region)}, {"n", share.replicas}});
  }
  nlohmann::ordered_json json = {
      {"names", buckets.names},
      {"count", buckets.count},
      {"reads", ServiceName(verdict.worst.reads)},
      {"writes", ServiceName(buckets.closed ? Service::kRefused : verdict.worst.writes)},
      {"partitions_impaired", verdict.partitions_impaired},
      {"consistency", consistency},
      {"log", buckets.has_log},
      {"regions", std::move(regions)},
      {"survives", {{"nodes", verdict.serving.nodes}, {"zones", verdict.serving.zones}}},
      {"region_loss", RegionLossName(verdict.region_loss)}};
  if (buckets.n > 0) json["n"] = buckets.n;
  if (buckets.partition) json["replicas"] = verdict.replicas;
  if (!buckets.leader.empty() && !verdict.worst.is_impaired()) json["leader"] = buckets.leader;
  if (!buckets.loss.region.empty()) json["lost_with"] = buckets.loss.region;
  if (!buckets.loss.empty()) json["lost_partitions"] = LostPartitionsJson(buckets.loss);
  const uint32_t nodes = verdict.serving.nodes;
  json["text"] = {{"consistency", buckets.has_log ? consistency + " (log)" : consistency},
                  {"replicas", SayReplicas(verdict)},
                  {"survives", verdict.worst.is_impaired() ? std::string("impaired now")
                                                           : fmt::format("{} node failure{}", nodes,
                                                                         nodes == 1 ? "" : "s")},
                  {"region_loss", SayRegionLoss(verdict.region_loss)}};
  if (verdict.size) {
    json["size"] = {{"keys", verdict.size->keys}, {"bytes", verdict.size->bytes}};
    json["text"]["size"] = FormatBytes(verdict.size->bytes);
  }
  return json;
}

nlohmann::ordered_json ToJson(const std::vector<BucketVerdict>& verdicts) {
  auto list = nlohmann::ordered_json::array();
  for (const BucketVerdict& verdict : verdicts) list.push_back(ToJson(verdict));
  return list;
}

}  // namespace eddy::insight
