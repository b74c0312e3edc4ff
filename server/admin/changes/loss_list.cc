#include "server/admin/changes/loss_list.h"

#include <algorithm>
#include <span>
#include <vector>

#include <nlohmann/json.hpp>

#include "ring/machine.h"
#include "server/monitor/bucket_rules.h"

namespace eddy::server {

namespace {

struct QuorumInRegion {
  SloppyQuorum quorum;
  bool has_fallback_nodes = false;
};

// By region; empty for a bucket without sloppy quorums.
std::map<ring::RegionId, QuorumInRegion> SloppyQuorumsIn(const ring::Layout& layout,
                                                         const insight::BucketClass& buckets) {
  std::map<ring::RegionId, QuorumInRegion> quorums;
  if (!buckets.sloppy) return quorums;
  // Only cores make the partitions differ.
  const uint32_t partitions = ring::ShareMachines(layout.members()) ? layout.partition_count() : 1;
  for (const insight::ReplicaGroup& group : buckets.groups.front()) {
    SloppyQuorum weakest = SloppyQuorum::Of(layout, group, {});
    for (uint32_t i = 1; i < partitions; ++i)
      weakest = std::min(weakest, SloppyQuorum::Of(layout, group, {i}));
    std::set<std::string_view> machines;
    for (const ring::Member& member : layout.members()) {
      if (member.region == group.shares.front().region)
        machines.insert(ring::MachineOf(member.name));
    }
    quorums[weakest.region] = {weakest, machines.size() > group.shares.front().replicas};
  }
  return quorums;
}

// Each has the rules of one layout. Between different layouts, a move has copied every write that a
// replica holds, so only hints can have been left behind.
void AddWeakerQuorums(const insight::BucketRules& before, const insight::BucketRules& after,
                      std::set<LossList::FormerQuorum>* former) {
  const bool has_moved = before.layouts.front().version() != after.layouts.front().version();
  std::map<std::string_view, size_t> class_of;  // in `after`
  std::vector<std::map<ring::RegionId, QuorumInRegion>> quorums_of_class;
  for (const insight::BucketClass& buckets : after.classes) {
    if (buckets.linearizable) continue;
    for (const std::string& name : buckets.names) class_of[name] = quorums_of_class.size();
    quorums_of_class.push_back(SloppyQuorumsIn(after.layouts.front(), buckets));
  }
  for (const insight::BucketClass& buckets : before.classes) {
    for (const auto& [region, was] : SloppyQuorumsIn(before.layouts.front(), buckets)) {
      for (const std::string& name : buckets.names) {
        if (!class_of.contains(name)) continue;
        const auto& quorums = quorums_of_class[class_of[name]];
        const auto is = quorums.find(region);
        const bool is_raised =
            is != quorums.end() && (was.quorum.machines < is->second.quorum.machines ||
                                    (was.quorum.is_one_zone && !is->second.quorum.is_one_zone));
        if (was.has_fallback_nodes ? is_raised || is == quorums.end() : is_raised && !has_moved)
          former->insert({name, was.quorum});
      }
    }
  }
}

}  // namespace

SloppyQuorum SloppyQuorum::Of(const ring::Layout& layout, const insight::ReplicaGroup& group,
                              ring::PartitionId partition) {
  const ring::Layout::Region& region = *layout.FindRegion(group.shares.front().region);
  std::set<std::string_view> machines;
  for (const ring::MemberIndex index : group.ReplicasOf(layout, partition))
    machines.insert(ring::MachineOf(layout.member(index).name));
  const auto walk = region.Walk(partition);
  const auto is_in_first_zone = [&](ring::MemberIndex index) {
    return layout.member(index).zone == layout.member(walk.front()).zone;
  };
  // A move waits only for a majority, so a greater w may not outlast it.
  return {.region = region.id(),
          .machines = std::min(group.quorums[machines.size() - 1].w, machines.size() / 2 + 1),
          .is_one_zone = std::ranges::all_of(walk, is_in_first_zone)};
}

LossList LossList::Of(const cluster::Settings& settings) {
  const cluster::Settings::Value* const value = settings.Find(kSetting);
  if (value == nullptr) return {};
  try {
    const auto json = nlohmann::ordered_json::parse(value->text);
    LossList list{.verification = {.layout = json.at("verification").at("layout").get<uint64_t>(),
                                   .reports = json.at("verification").at("reports").get<size_t>()}};
    for (const auto& each : json.at("removed")) {
      list.removed.emplace(Machine{.name = each.at("machine").get<std::string>(),
                                   .region = {each.at("region").get<uint8_t>()},
                                   .zone = each.at("zone").get<std::string>()},
                           each.at("layout").get<uint64_t>());
    }
    for (const auto& each : json.at("former_quorums")) {
      list.former_quorums.insert({.bucket = each.at("bucket").get<std::string>(),
                                  .quorum = {.region = {each.at("region").get<uint8_t>()},
                                             .machines = each.at("machines").get<size_t>(),
                                             .is_one_zone = each.at("one_zone").get<bool>()}});
    }
    return list;
  } catch (const nlohmann::ordered_json::exception&) {
    return {};
  }
}

cluster::SettingsChange LossList::ChangeOf(const cluster::Settings& settings) const {
  const cluster::Settings::Value* const value = settings.Find(kSetting);
  cluster::SettingsChange change{.name = std::string(kSetting),
                                 .value = std::nullopt,
                                 .seen = value == nullptr ? 0 : value->version};
  if (empty()) return change;
  nlohmann::ordered_json json{
      {"removed", nlohmann::ordered_json::array()},
      {"former_quorums", nlohmann::ordered_json::array()},
      {"verification", {{"layout", verification.layout}, {"reports", verification.reports}}}};
  for (const auto& [machine, layout] : removed) {
    json["removed"].push_back({{"machine", machine.name},
                               {"region", machine.region.value},
                               {"zone", machine.zone},
                               {"layout", layout}});
  }
  for (const auto& [bucket, quorum] : former_quorums) {
    json["former_quorums"].push_back({{"bucket", bucket},
                                      {"region", quorum.region.value},
                                      {"machines", quorum.machines},
                                      {"one_zone", quorum.is_one_zone}});
  }
  change.value = json.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace);
  return change;
}

bool LossList::Concerns(ring::RegionId region) const {
  return std::ranges::any_of(removed,
                             [&](const auto& each) { return each.first.region == region; }) ||
         std::ranges::any_of(former_quorums, [&](const FormerQuorum& each) {
           return each.quorum.region == region;
         });
}

void LossList::AddLayouts(const ring::LayoutHistory& layouts, const node::BucketTable& table) {
  const std::span<const ring::Layout> live = layouts.live();
  if (live.size() == 1) return;
  const insight::BucketRules newest = BucketRulesIn(layouts.newest(), table);
  for (size_t i = 0; i + 1 < live.size(); ++i) {
    for (const ring::Member& member : live[i].members()) {
      if (live[i + 1].Find(member.id) != nullptr || layouts.HasDeparted(member.id)) continue;
      uint64_t& version = removed[{.name = std::string(ring::MachineOf(member.name)),
                                   .region = live[i].RegionOf(member).id(),
                                   .zone = member.zone}];
      version = std::max(version, live[i + 1].version());
    }
    AddWeakerQuorums(BucketRulesIn(live[i], table), newest, &former_quorums);
  }
}

void LossList::AddBucketChange(const ring::Layout& layout, const node::BucketTable& before,
                               const node::BucketTable& after) {
  AddWeakerQuorums(BucketRulesIn(layout, before), BucketRulesIn(layout, after), &former_quorums);
}

void LossList::KeepRegionsOf(const ring::Layout& layout) {
  const auto is_gone = [&](ring::RegionId region) { return layout.FindRegion(region) == nullptr; };
  std::erase_if(removed, [&](const auto& each) { return is_gone(each.first.region); });
  std::erase_if(former_quorums,
                [&](const FormerQuorum& each) { return is_gone(each.quorum.region); });
}

}  // namespace eddy::server
