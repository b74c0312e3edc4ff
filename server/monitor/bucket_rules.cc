#include "server/monitor/bucket_rules.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "server/config/cluster_buckets.h"
#include "server/insight/verdict/health.h"

namespace eddy::server {

namespace {

// The regions that store the bucket with their numbers of replicas, the preferred one first.
std::vector<insight::ReplicaGroup::Share> SharesOfBucket(const ring::Layout& layout,
                                                         const node::BucketProperties& bucket) {
  std::vector<insight::ReplicaGroup::Share> shares;
  for (const ring::Layout::Region& region : layout.regions()) {
    const size_t replicas = ReplicasIn(layout, region, bucket);
    if (replicas > 0) shares.push_back({.region = region.name(), .replicas = replicas});
  }
  std::ranges::stable_sort(shares, {}, [&](const insight::ReplicaGroup::Share& share) {
    const auto names_it = [&](const node::RegionShare& each) { return each.Names(share.region); };
    return std::pair(!bucket.IsHome(share.region), std::ranges::find_if(bucket.regions, names_it));
  });
  return shares;
}

// False if the bucket asks for a quorum that these replicas can never give.
bool ResolveGroup(const ring::Layout& layout, node::BucketProperties bucket, bool is_former,
                  insight::ReplicaGroup* group) {
  size_t wanted = 0;
  size_t existing = 0;
  for (insight::ReplicaGroup::Share& share : group->shares) {
    wanted += share.replicas;
    share.replicas = layout.FindRegion(share.region)->PreferenceList({}, share.replicas).size();
    existing += share.replicas;
  }
  bucket.n = static_cast<uint8_t>(wanted);
  bucket.n_before = bucket.n;
  for (size_t members = 1; members <= existing; ++members) {
    const auto quorum = is_former ? node::ResolveQuorumBefore(bucket, {}, members)
                                  : node::ResolveQuorum(bucket, {}, members);
    if (!quorum) return false;
    group->quorums.push_back({.r = quorum->r, .w = quorum->w, .pr = quorum->pr, .pw = quorum->pw});
  }
  return true;
}

std::vector<insight::ReplicaGroup> GroupsOfBucket(const ring::Layout& layout,
                                                  const node::BucketTable& table,
                                                  const node::BucketProperties& now) {
  const node::BucketProperties bucket = PropertiesIn(layout, table, now);
  std::vector<insight::ReplicaGroup> groups;
  for (insight::ReplicaGroup::Share& share : SharesOfBucket(layout, bucket)) {
    if (groups.empty() || !bucket.one_order()) groups.emplace_back();
    groups.back().shares.push_back(std::move(share));
  }
  const bool is_former = table.CountsBefore(layout.version());
  for (insight::ReplicaGroup& group : groups) {
    if (!ResolveGroup(layout, bucket, is_former, &group)) return {};
  }
  return groups;
}

insight::BucketClass ClassOfBucket(const std::vector<ring::Layout>& layouts,
                                   const node::BucketTable& table, const std::string& name) {
  const node::BucketProperties& bucket = PropertiesNamed(table, name);
  insight::BucketClass rules{.n = bucket.n,
                             .linearizable = bucket.one_order(),
                             .has_log = bucket.log,
                             .names_regions = !bucket.regions.empty(),
                             .sloppy = bucket.sloppy && !bucket.one_order(),
                             .has_home = node::BucketTable::HasHome(name, bucket),
                             .closed = bucket.closed,
                             .w_regions = bucket.w_regions,
                             .w_zones = bucket.w_zones,
                             .partition = insight::OnlyPartitionOf(layouts.back(), name)};
  if (const ring::BucketLoss* const loss = table.LossOf(name)) rules.loss = *loss;
  rules.needs_vote = rules.has_home && bucket.failover == node::Failover::kVote &&
                     layouts.back().regions().size() > 1;
  rules.is_standard = bucket.n == insight::kReplicasDefault && bucket.regions.empty() &&
                      !bucket.r && !bucket.w && bucket.pr == 0 && bucket.pw == 0 &&
                      bucket.w_regions == 1 && bucket.w_zones == 1 && !rules.linearizable &&
                      !rules.closed && !rules.needs_vote && rules.loss.empty();
  for (const ring::Layout& layout : layouts) {
    rules.groups.push_back(GroupsOfBucket(layout, table, bucket));
    const node::BucketProperties then = PropertiesIn(layout, table, bucket);
    rules.is_standard &= then.n == bucket.n && then.regions.empty();
  }
  return rules;
}

insight::BucketRules WithBucketClasses(insight::BucketRules rules, const node::BucketTable& table,
                                       BucketNaming naming, const node::Node* router) {
  std::map<insight::BucketClass, size_t> class_index;  // by its rules, without names
  for (const std::string& name : DistinctBuckets(table)) {
    insight::BucketClass own = ClassOfBucket(rules.layouts, table, name);
    const auto leaders = own.has_log && router != nullptr ? router->LeadersOf(name) : std::nullopt;
    const ring::Layout& read =
        rules.layouts[rules.ReadBy(own.partition.value_or(ring::PartitionId{}))];
    const ring::Member* const member = leaders ? read.Find(leaders->elected) : nullptr;
    if (member != nullptr) own.leader = member->name;
    const auto [known, is_new] = class_index.emplace(own, rules.classes.size());
    if (is_new) rules.classes.push_back(std::move(own));
    insight::BucketClass& buckets = rules.classes[known->second];
    ++buckets.count;
    if (naming == BucketNaming::kShown) buckets.names.push_back(name);
  }
  return rules;
}

}  // namespace

BucketNaming BucketNamingOf(const nlohmann::ordered_json& arguments) {
  const auto names = arguments.find("bucket_names");
  return names != arguments.end() && *names == false ? BucketNaming::kHidden : BucketNaming::kShown;
}

std::optional<insight::BucketRules> BucketRulesOf(const ring::LayoutHistory* layouts,
                                                  const node::BucketTable& table,
                                                  BucketNaming naming, const node::Node* router) {
  if (layouts == nullptr) return std::nullopt;
  insight::BucketRules rules;
  rules.layouts.assign(layouts->live().begin(), layouts->live().end());
  if (rules.layouts.size() > 1) {
    const uint64_t oldest = layouts->oldest().version();
    rules.reading = layouts->table().OldestServing() - oldest;
    for (const ring::PartitionState& state : layouts->table().states()) {
      rules.in_use.push_back(
          {.serving = state.serving - oldest,
           .former = (state.former != 0 ? state.former : state.serving) - oldest});
    }
  }
  return WithBucketClasses(std::move(rules), table, naming, router);
}

insight::BucketRules BucketRulesIn(const ring::Layout& layout, const node::BucketTable& table) {
  return WithBucketClasses({.layouts = {layout}}, table, BucketNaming::kShown, nullptr);
}

}  // namespace eddy::server
