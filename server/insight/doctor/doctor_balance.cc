#include "server/insight/doctor/doctor_balance.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/base64.h"
#include "base/text/figures.h"
#include "server/insight/keys/key_loads.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;
using RegionMembers = std::vector<const NodeFacts*>;  // those that hold data

constexpr size_t kBalancedMembersMin = 4;
constexpr double kUnevenFactor = 1.5;

// The members that have far more of something than their share.
struct Skew {
  std::vector<std::string> names;
  const NodeFacts* worst = nullptr;
  double factor = 0;  // of the worst one, by its share
  double excess = 0;
};

double ReplicasOfMember(const NodeFacts& node) {
  for (const Json& member : node.cluster->value("members", Json::array())) {
    if (member.value("name", "") == node.view.member.name) return member.value("replicas", 0.0);
  }
  return 0;
}

// `figure_of` gives nullopt for a member that has not reported it. Smaller excesses are noise.
std::optional<Skew> FindSkew(
    const RegionMembers& members, double excess_min,
    const std::function<std::optional<double>(const NodeFacts&)>& figure_of) {
  double total = 0;
  double replicas = 0;
  for (const NodeFacts* node : members) {
    const auto figure = figure_of(*node);
    if (!figure) return std::nullopt;
    total += *figure;
    replicas += ReplicasOfMember(*node);
  }
  Skew skew;
  for (const NodeFacts* node : members) {
    const double figure = figure_of(*node).value_or(0);
    const double share = total * ReplicasOfMember(*node) / replicas;
    if (figure < kUnevenFactor * share || figure - share < excess_min) continue;
    skew.names.push_back(node->view.member.name);
    if (figure / share <= skew.factor) continue;
    skew.worst = node;
    skew.factor = figure / share;
    skew.excess = figure - share;
  }
  return skew.worst == nullptr ? std::nullopt : std::optional(skew);
}

std::string SaySkew(const Skew& skew, const char* verb, const char* what) {
  const bool is_one = skew.names.size() == 1;
  return fmt::format("{} {}{} {}{:.1f} times {} share of {}", Listed(skew.names), verb,
                     is_one ? "s" : "", is_one ? "" : "up to ", skew.factor,
                     is_one ? "its" : "their", what);
}

struct SkewCause {
  std::string text;
  const char* advice;
};

SkewCause ExplainCrowdedPartition(const NodeFacts& node) {
  const Json crowded = node.keys ? node.keys->value("crowded", Json()) : Json();
  const std::string cause = crowded.is_object() ? crowded.value("cause", "") : "";
  if (cause.empty()) {
    return {"whose keys share a hash slot",
            "look for one key name in many buckets, or a large database, hash tag, collection or "
            "partition key of a table, and split it; more nodes do not help"};
  }
  const std::string name =
      Quoted(DecodeBase64(crowded.value("name_base64", ""), Base64::kStandard).value_or(""));
  if (cause == "key_name") {
    return {fmt::format("where many buckets have the key {}", name),
            "only the key's name chooses its replicas, so more nodes do not help: make the "
            "bucket's name a part of the key"};
  }
  if (cause == "database") {
    return {fmt::format("which has the whole database {}", name),
            "more nodes do not help: give these nodes larger disks, or move keys to database 0 of "
            "the Redis port, which is spread over the ring"};
  }
  if (cause == "hash_tag") {
    return {fmt::format("which has all keys with the hash tag {}", name),
            "more nodes do not help: use several hash tags"};
  }
  return {fmt::format("which has the collection {}", name),
          "more nodes do not help: split it into several keys"};
}

void ExamineDataSkew(Diagnosis* diagnosis, const RegionMembers& members) {
  constexpr double kExcessBytesMin = 8 << 20;
  const auto sizes_of = [](const NodeFacts& node) {
    return node.process ? node.process->value("partition_sizes", Json()) : Json();
  };
  const auto skew = FindSkew(members, kExcessBytesMin, [&](const NodeFacts& node) {
    const Json sizes = sizes_of(node);
    return sizes.is_object() ? std::optional(sizes.value("bytes", 0.0)) : std::nullopt;
  });
  if (!skew) return;
  const std::string text = "the data is uneven: " + SaySkew(*skew, "hold", "it");
  const Json sizes = sizes_of(*skew->worst);
  const auto largest_bytes = sizes.value("largest_bytes", uint64_t{0});
  if (2 * static_cast<double>(largest_bytes) < skew->excess) {
    return diagnosis->Warning(
        text + ", in several partitions",
        {"several large databases or hash tags may share these nodes, or buckets have another n "
         "than the layout is planned for; '{}' shows the buckets",
         Command("eddyctl bucket list")});
  }
  const SkewCause cause = ExplainCrowdedPartition(*skew->worst);
  diagnosis->Warning(fmt::format("{}. {} are in partition {}, {}", text, FormatBytes(largest_bytes),
                                 sizes.value("largest", 0U), cause.text),
                     cause.advice);
}

// Of the last minute.
void ExamineClientSkew(Diagnosis* diagnosis, const RegionMembers& members) {
  constexpr double kExcessPerSecondMin = 1000;
  const auto skew = FindSkew(members, kExcessPerSecondMin, [](const NodeFacts& node) {
    return node.keys ? std::optional(MergeKeyLoads({*node.keys}).requests) : std::nullopt;
  });
  if (!skew) return;
  diagnosis->Warning(
      "requests are uneven: " + SaySkew(*skew, "receive", "the clients' requests"),
      {"give the clients the addresses of all nodes. If they route by key, they use few hash "
       "slots; to list the busiest keys, run: {}",
       Command("eddyctl top --keys")});
}

// Since the start of each node, so it shows only lasting load.
void ExamineReplicaSkew(Diagnosis* diagnosis, const RegionMembers& members) {
  constexpr double kExcessPerSecondMin = 100;
  constexpr uint64_t kUptimeSecondsMin = 60;
  const auto rate_of = [](const NodeFacts& node) -> std::optional<double> {
    if (node.view.status->uptime_seconds < kUptimeSecondsMin) return std::nullopt;
    uint64_t served = 0;
    for (const char* counter : {"gets", "puts", "deletes", "replica_reads", "replica_writes"}) {
      served += CounterOf(node.view, counter).value_or(0);
    }
    return static_cast<double>(served) / static_cast<double>(node.view.status->uptime_seconds);
  };
  // Averages over very different times cannot be compared.
  const auto [youngest, oldest] = std::ranges::minmax(
      members, {}, [](const NodeFacts* node) { return node->view.status->uptime_seconds; });
  if (2 * youngest->view.status->uptime_seconds < oldest->view.status->uptime_seconds) return;
  const auto skew = FindSkew(members, kExcessPerSecondMin, rate_of);
  if (!skew) return;
  const std::string text = "requests are uneven: " + SaySkew(*skew, "serve", "them as replicas");
  if (skew->worst->keys && skew->worst->keys->value("crowded", Json()).is_object()) {
    const SkewCause cause = ExplainCrowdedPartition(*skew->worst);
    return diagnosis->Warning(
        fmt::format("{}, probably for partition {}, {}", text,
                    skew->worst->keys->at("crowded").value("partition", 0U), cause.text),
        cause.advice);
  }
  diagnosis->Warning(
      text + ", because the busiest keys share few hash slots",
      {"more nodes do not help; to list those keys, run: {}", Command("eddyctl top --keys")});
}

}  // namespace

void ExamineBalance(Diagnosis* diagnosis) {
  std::map<std::string, RegionMembers> by_region;
  for (const NodeFacts& node : diagnosis->nodes()) {
    const bool is_at_rest = node.view.ready() && node.cluster &&
                            node.view.status->layout_version == node.view.status->layout_newest &&
                            node.cluster->value("handed_over", true);
    if (!is_at_rest) return;
    if (ReplicasOfMember(node) > 0) by_region[node.view.member.region].push_back(&node);
  }
  for (const auto& [region, members] : by_region) {
    if (members.size() < kBalancedMembersMin) continue;
    ExamineDataSkew(diagnosis, members);
    ExamineClientSkew(diagnosis, members);
    ExamineReplicaSkew(diagnosis, members);
  }
}

}  // namespace eddy::insight
