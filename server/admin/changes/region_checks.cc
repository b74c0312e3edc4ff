#include "server/admin/changes/region_checks.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include <fmt/core.h>
#include <fmt/ranges.h>

#include "base/text/figures.h"
#include "base/text/text.h"
#include "ring/machine.h"
#include "server/config/cluster_buckets.h"
#include "server/insight/verdict/region_risks.h"
#include "server/monitor/bucket_rules.h"

namespace eddy::server {

namespace {

using node::BucketProperties;
using ring::ShownRegionName;
using ring::StoredRegionName;

std::unexpected<Error> RefuseChange(const std::string& why) {
  return Fail(Code::kInvalidArgument, "nothing was changed: " + why);
}

std::unexpected<Error> RefuseUnknownRegion(const ring::Layout& layout, const std::string& region) {
  std::vector<std::string> names;
  for (const auto& each : layout.regions()) names.push_back(ShownRegionName(each.name()));
  return RefuseChange(fmt::format(
      "the cluster has no region {}, only {}; 'eddyctl region add' adds one, and 'eddyctl region "
      "rename' names one",
      Quoted(region), Listed(names)));
}

size_t HoldersIn(const ring::Layout& layout, const ring::Layout::Region& region) {
  return static_cast<size_t>(std::ranges::count_if(layout.members(), [&](const auto& member) {
    return member.region == region.name() && member.weight > 0;
  }));
}

size_t CountRegionsOf(const ring::Layout& layout, const BucketProperties& bucket) {
  return static_cast<size_t>(std::ranges::count_if(layout.regions(), [&](const auto& region) {
    return ReplicasIn(layout, region, bucket) > 0;
  }));
}

// By name; the defaults have the empty one.
std::map<std::string, const BucketProperties*> AllBucketsOf(const node::BucketTable& table) {
  std::map<std::string, const BucketProperties*> buckets = {{"", &table.defaults()}};
  for (const auto& [name, bucket] : table.named()) buckets.emplace(name, &bucket);
  return buckets;
}

std::string SayBucket(const std::string& name) {
  return name.empty() ? "bucket_defaults" : "bucket " + Quoted(name);
}

// As layouts store them.
std::vector<std::string> RegionsNamedBy(const BucketProperties& bucket) {
  std::vector<std::string> names;
  for (const node::RegionShare& share : bucket.regions) names.push_back(share.region);
  if (!bucket.home.empty() && bucket.home != BucketProperties::kNoHome) {
    names.push_back(StoredRegionName(bucket.home));
  }
  return names;
}

Status CheckRegionsOfBucket(const ring::Layout& layout, const std::string& name,
                            const BucketProperties& bucket,
                            const std::optional<node::RegionRename>& rename) {
  for (const std::string& named : RegionsNamedBy(bucket)) {
    if (rename && named == rename->from) return RefuseDuringRename(*rename);
    const ring::Layout::Region* region = layout.FindRegion(named);
    if (region == nullptr && rename && named == rename->to)
      region = layout.FindRegion(rename->from);
    if (region == nullptr) return RefuseUnknownRegion(layout, ShownRegionName(named));
    const size_t holders = HoldersIn(layout, *region);
    if (holders == 0) {
      return RefuseChange(fmt::format(
          "region {} holds no data, because it is an arbiter or is leaving: name another region",
          ShownRegionName(named)));
    }
    const size_t replicas = ReplicasIn(layout, *region, bucket);
    if (bucket.regions.empty() || replicas <= holders) continue;
    return RefuseChange(
        fmt::format("{0} asks for {1} replicas in region {2}, which has members for {3}: add nodes "
                    "there, or write {2}:{3} in regions",
                    SayBucket(name), replicas, ShownRegionName(named), holders));
  }
  if (bucket.w_regions <= CountRegionsOf(layout, bucket)) return {};
  return RefuseChange(
      fmt::format("{} has w_regions = {}, but is stored in {}: lower it, or add a region first",
                  SayBucket(name), bucket.w_regions, CountRegionsOf(layout, bucket)));
}

// Whether the bucket could take a write with w_zones = 2 in some region.
bool SpansTwoZones(const ring::Layout& layout, const BucketProperties& bucket) {
  return std::ranges::any_of(layout.regions(), [&](const ring::Layout::Region& region) {
    // A walk begins with members of different zones.
    const auto walk = region.Walk(ring::PartitionId{0});
    return ReplicasIn(layout, region, bucket) > 1 && walk.size() > 1 &&
           layout.member(walk[0]).zone != layout.member(walk[1]).zone;
  });
}

Status CheckNewRegion(const ring::Layout& before, const ring::Layout& after,
                      const ring::Layout::Region& region, const node::BucketTable& buckets) {
  if (const auto& rename = buckets.rename();
      rename && (region.name() == rename->from || region.name() == rename->to)) {
    return RefuseDuringRename(*rename);
  }
  const size_t needed =
      std::min<size_t>(buckets.defaults().n, HoldersIn(before, before.first_region()));
  const size_t holders = HoldersIn(after, region);
  if (holders == 0 || holders >= needed) return {};
  return RefuseChange(fmt::format(
      "region {} would have {} of the {} members that its replicas need: start all its nodes first "
      "('eddyctl region list' shows those that wait), or set weight = 0 on one for an arbiter",
      ShownRegionName(region.name()), holders, needed));
}

// For a region that keeps members, but none with a weight. A bucket cannot be moved away from a
// lost member, so one of the others has to take its place.
std::string AdviseOnEmptiedRegion(const ring::Layout& before, const ring::Layout& after,
                                  const std::string& region) {
  const auto is_given_up = [&](const ring::Member& member) {
    return member.region == region && member.weight > 0 && after.Find(member.id) == nullptr;
  };
  const auto lost = std::ranges::find_if(before.members(), is_given_up);
  const auto remaining = std::ranges::find(after.members(), region, &ring::Member::region);
  if (lost == before.members().end() || remaining == after.members().end()) {
    return "move it first with 'eddyctl bucket set NAME regions=OTHER', or drop it";
  }
  return fmt::format(
      "first keep {0} for it with 'eddyctl cluster set-weight {0} {1}' and 'eddyctl cluster "
      "commit', or start a replacement with --replace {2}; without a majority, stop {0} and name "
      "it "
      "as lost too",
      ring::MachineOf(remaining->name), lost->weight, ring::MachineOf(lost->name));
}

Status CheckFormerRegion(const ring::Layout& before, const ring::Layout& after,
                         const ring::Layout::Region& region, const node::BucketTable& buckets) {
  const ring::Layout::Region* const now = after.FindRegion(region.id());
  if (const auto& rename = buckets.rename();
      rename && now != nullptr && now->name() != region.name() && region.name() != rename->from) {
    const auto is_involved = [&](const std::string& name) {
      return name == rename->from || name == rename->to;
    };
    if (is_involved(region.name()) || is_involved(now->name())) return RefuseDuringRename(*rename);
  }
  const bool is_emptied = region.holds_data() && (now == nullptr || !now->holds_data());
  const std::string shown = ShownRegionName(region.name());
  for (const auto& [name, bucket] : AllBucketsOf(buckets)) {
    if (!is_emptied || ReplicasIn(before, region, *bucket) == 0) continue;
    if (now != nullptr && CountRegionsOf(after, *bucket) == 0) {
      return RefuseChange(fmt::format("{} is stored only in region {}: {}", SayBucket(name), shown,
                                      AdviseOnEmptiedRegion(before, after, region.name())));
    }
    // A region that is lost has to go, whatever the buckets need.
    if (now != nullptr && CountRegionsOf(after, *bucket) < bucket->w_regions) {
      return RefuseChange(fmt::format(
          "{} has w_regions = {}, which it could not meet without region {}: lower it first with "
          "'eddyctl bucket set'",
          SayBucket(name), bucket->w_regions, shown));
    }
  }
  return {};
}

}  // namespace

RegionChanges JoinsOfRegion(const ring::Layout& layout, std::span<const ring::Member> waiting,
                            const std::string& region) {
  if (layout.FindRegion(StoredRegionName(region)) != nullptr) {
    return RefuseChange(fmt::format(
        "the cluster has region {} already, and further nodes join it like any others", region));
  }
  std::vector<ring::LayoutChange> changes;
  for (const ring::Member& member : waiting) {
    if (ring::RegionToJoin(layout, member) != StoredRegionName(region)) continue;
    changes.push_back({.kind = ring::LayoutChange::Kind::kJoin, .id = member.id, .member = member});
  }
  if (!changes.empty()) return changes;
  return RefuseChange(fmt::format(
      "no node of region {} has asked to join: start its nodes with that name after --region, and "
      "with the seeds of this cluster",
      Quoted(region)));
}

RegionChanges DeparturesOfRegion(const ring::Layout& layout, const std::string& region,
                                 ring::LayoutChange::Kind kind) {
  const ring::Layout::Region* const found = layout.FindRegion(StoredRegionName(region));
  if (found == nullptr) return RefuseUnknownRegion(layout, region);
  std::vector<ring::LayoutChange> changes;
  bool others_hold_data = false;
  for (const ring::Member& member : layout.members()) {
    if (member.region == found->name()) {
      changes.push_back({.kind = kind, .id = member.id, .member = {}});
    } else {
      others_hold_data |= member.weight > 0;
    }
  }
  if (others_hold_data) return changes;
  return RefuseChange(fmt::format(
      "{} is the only region that holds data: add another one first with 'eddyctl region add'",
      region));
}

RegionChanges RenameOfRegion(const ring::Layout& layout, const std::string& region,
                             const std::string& to) {
  const auto member =
      std::ranges::find(layout.members(), StoredRegionName(region), &ring::Member::region);
  if (member == layout.members().end()) return RefuseUnknownRegion(layout, region);
  ring::Member renamed = *member;
  renamed.region = StoredRegionName(to);
  if (to.empty() || to == BucketProperties::kNoHome || !ring::CheckMember(renamed)) {
    return RefuseChange(fmt::format(
        "a region's name has 1 to {} letters, digits, '_', '.' and '-', and is not 'none'",
        ring::kMemberNameBytesMax));
  }
  return std::vector<ring::LayoutChange>{{.kind = ring::LayoutChange::Kind::kRenameRegion,
                                          .id = member->id,
                                          .member = {.region = renamed.region}}};
}

std::unexpected<Error> RefuseDuringRename(const node::RegionRename& rename) {
  return RefuseChange(fmt::format(
      "region {0} is being renamed to {1}. Finish that first: 'eddyctl region rename {0} {1}'",
      ShownRegionName(rename.from), ShownRegionName(rename.to)));
}

std::vector<std::string> BucketsToRename(const ring::Layout& before, const ring::Layout& after,
                                         const node::BucketTable& buckets) {
  const auto is_renamed = [&](const std::string& named) {
    const ring::Layout::Region* region = before.FindRegion(named);
    if (const auto& rename = buckets.rename(); region == nullptr && rename && named == rename->to) {
      region = before.FindRegion(rename->from);
    }
    const ring::Layout::Region* const now =
        region != nullptr ? after.FindRegion(region->id()) : nullptr;
    return now != nullptr && now->name() != region->name() && now->name() != named;
  };
  std::vector<std::string> names;
  for (const auto& [name, bucket] : AllBucketsOf(buckets)) {
    if (std::ranges::any_of(RegionsNamedBy(*bucket), is_renamed)) names.push_back(name);
  }
  return names;
}

Status CheckRegionsOfBuckets(const ring::Layout& layout, const node::BucketTable& before,
                             const node::BucketTable& after) {
  for (const auto& [name, bucket] : AllBucketsOf(after)) {
    const BucketProperties& was = FormerPropertiesOf(before, after, name);
    if (bucket->w_zones > was.w_zones && !SpansTwoZones(layout, *bucket)) {
      return RefuseChange(
          fmt::format("{} would refuse every write with w_zones = 2, because its replicas are in "
                      "one zone: first add nodes with another --zone",
                      SayBucket(name)));
    }
    // A database that gives up its log names the region where it already is, however small.
    const bool stays = bucket->gives_up_log && was.regions.empty() && bucket->regions.size() == 1 &&
                       ReplicasIn(layout, layout.first_region(), *bucket) == size_t{was.n};
    const bool is_same = (stays || was.regions == bucket->regions) && was.n == bucket->n &&
                         was.home == bucket->home && was.w_regions == bucket->w_regions;
    if (is_same) continue;
    if (Status ok = CheckRegionsOfBucket(layout, name, *bucket, after.rename()); !ok) return ok;
  }
  return {};
}

Status CheckRegionsOfLayout(const ring::Layout& before, const ring::Layout& after,
                            const node::BucketTable& buckets) {
  for (const ring::Layout::Region& region : before.regions()) {
    if (Status ok = CheckFormerRegion(before, after, region, buckets); !ok) return ok;
  }
  for (const ring::Layout::Region& region : after.regions()) {
    if (before.FindRegion(region.id()) != nullptr) continue;
    if (Status ok = CheckNewRegion(before, after, region, buckets); !ok) return ok;
  }
  return {};
}

std::string SayMoveOfFirstRegion(const ring::Layout& before, const ring::Layout& after,
                                 const node::BucketTable& buckets) {
  const ring::RegionId first = before.first_region().id();
  if (first == after.first_region().id() || after.FindRegion(first) == nullptr) return "";
  const insight::BucketRules rules = BucketRulesIn(before, buckets);
  insight::BucketNames moved;
  for (const insight::BucketClass& each : rules.classes) {
    if (each.linearizable && !each.names_regions) moved.Add(each);
  }
  if (moved.count == 0) return "";
  return insight::AsSentence(fmt::format("{} will move to region {}", moved.Say(),
                                         ShownRegionName(after.first_region().name())));
}

void WarnOfRegions(const ring::Layout& before, const ring::Layout& after,
                   const node::BucketTable& buckets, std::vector<std::string>* warnings) {
  for (const ring::Layout::Region& region : before.regions()) {
    if (after.FindRegion(region.id()) != nullptr) continue;
    std::ranges::copy(insight::WarnOfRegionLoss(BucketRulesIn(before, buckets), region.name()),
                      std::back_inserter(*warnings));
  }
  if (after.regions().size() <= before.regions().size()) return;
  if (const auto risk = insight::FindRegionRisk(BucketRulesIn(after, buckets))) {
    warnings->push_back(
        fmt::format("{} Afterwards, {}.", insight::AsSentence(risk->text), risk->advice.text()));
  }
  if (after.regions().size() == 2) {
    warnings->push_back(fmt::format(
        "With two regions, members and settings can change only while {} is up. A third region "
        "lifts that, and may be one node with weight = 0.",
        ShownRegionName(after.regions().front().name())));
  }
  const BucketProperties& redis = buckets.Find(node::BucketTable::kRedisBucket);
  if (CountRegionsOf(before, redis) == 1 && CountRegionsOf(after, redis) > 1 &&
      !node::BucketTable::HasHome(node::BucketTable::kRedisBucket, redis)) {
    warnings->emplace_back(
        "Each region will run the commands of Redis database 0 for its own clients, so two regions "
        "can pop the same element or take the same lock, and XREADGROUP is refused. If it holds "
        "queues or locks, set a home first: 'eddyctl bucket set redis home=REGION'.");
  }
}

}  // namespace eddy::server
