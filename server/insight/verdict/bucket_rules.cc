#include "server/insight/verdict/bucket_rules.h"

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/text/base64.h"
#include "ring/layout_history.h"
#include "server/insight/settings/lost_buckets.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

// A node of version 0.6 reports this in place of a region.
constexpr const char* kRegionOfLostPartitions = "(none: eddyctl 0.4 shows the lost partitions)";

Json ReplicaGroupJson(const ReplicaGroup& group) {
  Json shares = Json::array();
  for (const ReplicaGroup::Share& share : group.shares) {
    shares.push_back({{"region", ring::ShownRegionName(share.region)}, {"n", share.replicas}});
  }
  Json quorums = Json::array();
  for (const QuorumRule& quorum : group.quorums) {
    quorums.push_back({{"r", quorum.r}, {"w", quorum.w}, {"pr", quorum.pr}, {"pw", quorum.pw}});
  }
  return {{"regions", std::move(shares)}, {"quorums", std::move(quorums)}};
}

std::optional<ReplicaGroup> ReadReplicaGroup(const Json& json, const ring::Layout& layout) {
  ReplicaGroup group;
  size_t replicas = 0;
  for (const Json& share : json.at("regions")) {
    const std::string name = ring::StoredRegionName(share.at("region").get<std::string>());
    const auto n = share.at("n").get<size_t>();
    const ring::Layout::Region* const region = layout.FindRegion(name);
    if (region == nullptr || n == 0 || n > region->Walk({}).size()) return std::nullopt;
    group.shares.push_back({.region = name, .replicas = n});
    replicas += n;
  }
  for (const Json& quorum : json.at("quorums")) {
    group.quorums.push_back({.r = quorum.at("r").get<size_t>(),
                             .w = quorum.at("w").get<size_t>(),
                             .pr = quorum.at("pr").get<size_t>(),
                             .pw = quorum.at("pw").get<size_t>()});
  }
  if (replicas == 0 || replicas > ring::kWalkMax || group.quorums.size() != replicas)
    return std::nullopt;
  return group;
}

std::optional<BucketClass> ReadBucketClass(const Json& json,
                                           const std::vector<ring::Layout>& layouts) {
  BucketClass buckets{.names = json.at("names").get<std::vector<std::string>>(),
                      .count = json.at("count").get<size_t>(),
                      .n = json.value("n", size_t{0}),
                      .is_standard = json.at("standard").get<bool>(),
                      .linearizable = json.at("linearizable").get<bool>(),
                      .has_log = json.value("log", false),
                      .names_regions = json.value("names_regions", false),
                      .sloppy = json.at("sloppy").get<bool>(),
                      .has_home = json.at("has_home").get<bool>(),
                      .needs_vote = json.value("needs_vote", false),
                      .closed = json.at("closed").get<bool>(),
                      .w_regions = json.at("w_regions").get<size_t>(),
                      .w_zones = json.value("w_zones", size_t{1}),
                      .leader = json.value("leader", "")};
  if (json.contains("partition")) {
    buckets.partition = ring::PartitionId{json.at("partition").get<uint32_t>()};
    if (buckets.partition->value >= layouts.front().partition_count()) return std::nullopt;
  }
  if (const auto region = json.at("lost_with").get<std::string>();
      !region.empty() && region != kRegionOfLostPartitions) {
    buckets.loss = ring::BucketLoss::WithRegion(region);
  } else if (json.contains("lost_partitions")) {
    auto loss = ReadLostPartitions(json.at("lost_partitions"));
    if (!loss) return std::nullopt;
    buckets.loss = *std::move(loss);
  }
  for (const ring::Layout& layout : layouts) {
    const Json& listed = json.at("groups").at(buckets.groups.size());
    std::vector<ReplicaGroup>& groups = buckets.groups.emplace_back();
    for (const Json& each : listed) {
      auto group = ReadReplicaGroup(each, layout);
      if (!group) return std::nullopt;
      groups.push_back(*std::move(group));
    }
  }
  return buckets;
}

}  // namespace

std::vector<ring::MemberIndex> ReplicaGroup::ReplicasOf(const ring::Layout& layout,
                                                        ring::PartitionId partition) const {
  std::vector<ring::MemberIndex> replicas;
  for (const Share& share : shares) {
    const auto list = layout.FindRegion(share.region)->PreferenceList(partition, share.replicas);
    replicas.insert(replicas.end(), list.begin(), list.end());
  }
  return replicas;
}

const BucketClass* FindClass(const BucketRules& rules, const std::string& bucket) {
  for (const std::string& name : {bucket, std::string()}) {
    for (const BucketClass& buckets : rules.classes) {
      if (std::ranges::count(buckets.names, name) > 0) return &buckets;
    }
  }
  return nullptr;
}

std::vector<ReplicaGroup::Share> SharesOf(const BucketRules& rules, const BucketClass& buckets) {
  std::vector<ReplicaGroup::Share> shares;
  for (const ReplicaGroup& group : buckets.groups[rules.reading]) {
    shares.insert(shares.end(), group.shares.begin(), group.shares.end());
  }
  return shares;
}

std::optional<ring::PartitionId> OnlyPartitionOf(const ring::Layout& layout,
                                                 std::string_view bucket) {
  if (!bucket.starts_with(ring::kTogetherPrefix)) return std::nullopt;
  return layout.PartitionOf(ring::TokenOf(bucket, ""));
}

Json ToJson(const BucketClass& buckets) {
  Json by_layout = Json::array();
  for (const std::vector<ReplicaGroup>& groups : buckets.groups) {
    by_layout.push_back(Json::array());
    for (const ReplicaGroup& group : groups) by_layout.back().push_back(ReplicaGroupJson(group));
  }
  Json json = {{"names", buckets.names},           {"count", buckets.count},
               {"standard", buckets.is_standard},  {"linearizable", buckets.linearizable},
               {"sloppy", buckets.sloppy},         {"has_home", buckets.has_home},
               {"closed", buckets.closed},         {"w_regions", buckets.w_regions},
               {"lost_with", buckets.loss.region}, {"groups", std::move(by_layout)},
               {"needs_vote", buckets.needs_vote}, {"n", buckets.n},
               {"log", buckets.has_log},           {"names_regions", buckets.names_regions}};
  if (buckets.w_zones > 1) json["w_zones"] = buckets.w_zones;
  if (buckets.partition) json["partition"] = buckets.partition->value;
  if (!buckets.leader.empty()) json["leader"] = buckets.leader;
  if (buckets.loss.empty()) return json;
  json["lost_partitions"] = LostPartitionsJson(buckets.loss);
  return json;
}

Json ToJson(const BucketRules& rules) {
  Json layouts = Json::array();
  for (const ring::Layout& layout : rules.layouts) {
    layouts.push_back(EncodeBase64(layout.Encode(), Base64::kStandard));
  }
  Json classes = Json::array();
  for (const BucketClass& buckets : rules.classes) classes.push_back(ToJson(buckets));
  Json json = {{"layouts_base64", std::move(layouts)},
               {"reading", rules.reading},
               {"buckets", std::move(classes)}};
  for (const BucketRules::InUse& each : rules.in_use) {
    json["in_use"].push_back(Json::array({each.serving, each.former}));
  }
  return json;
}

std::optional<BucketRules> BucketRulesFromJson(const Json& json) {
  try {
    BucketRules rules{.reading = json.at("reading").get<size_t>()};
    for (const Json& text : json.at("layouts_base64")) {
      auto layout = ring::Layout::Decode(
          DecodeBase64(text.get<std::string>(), Base64::kStandard).value_or(""));
      if (!layout) return std::nullopt;
      rules.layouts.push_back(*std::move(layout));
      if (rules.layouts.back().partition_bits() != rules.layouts.front().partition_bits()) {
        return std::nullopt;
      }
    }
    if (rules.reading >= rules.layouts.size()) return std::nullopt;
    for (const Json& each : json.value("in_use", Json::array())) {
      const BucketRules::InUse used{each.at(0).get<size_t>(), each.at(1).get<size_t>()};
      if (std::max(used.serving, used.former) >= rules.layouts.size()) return std::nullopt;
      rules.in_use.push_back(used);
    }
    if (!rules.in_use.empty() && rules.in_use.size() != rules.layouts.front().partition_count()) {
      return std::nullopt;
    }
    for (const Json& each : json.at("buckets")) {
      auto buckets = ReadBucketClass(each, rules.layouts);
      if (!buckets) return std::nullopt;
      rules.classes.push_back(*std::move(buckets));
    }
    return rules;
  } catch (const Json::exception&) {
    return std::nullopt;
  }
}

}  // namespace eddy::insight
