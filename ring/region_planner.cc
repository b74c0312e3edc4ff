#include "ring/region_planner.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

namespace eddy::ring {

namespace {

// The name that a region of the previous layout has now; nullopt: it is gone.
std::optional<std::string> NameNow(const PlanRequest& request, const Layout::Region& region) {
  for (const Member& member : request.members) {
    const Member* const before = request.previous->Find(member.id);
    if (before != nullptr && before->region == region.name()) return member.region;
  }
  // All its members may have been replaced.
  const bool has_newcomers = std::ranges::any_of(request.members, [&](const Member& member) {
    return member.region == region.name() && request.previous->Find(member.id) == nullptr;
  });
  return has_newcomers ? std::optional(region.name()) : std::nullopt;
}

// Without their owners.
Result<std::vector<RegionParts>> RegionsOf(const PlanRequest& request) {
  std::vector<RegionParts> regions;
  std::set<std::string> added;
  for (const Member& member : request.members) added.insert(member.region);
  RegionMask taken = 0;
  if (request.previous != nullptr) {
    for (const Layout::Region& region : request.previous->regions()) {
      taken |= RegionBit(region.id());
      const std::optional<std::string> name = NameNow(request, region);
      if (name && added.erase(*name) > 0) regions.push_back({.id = region.id(), .name = *name});
    }
  }
  std::vector<std::string> in_order(added.begin(), added.end());
  std::ranges::stable_partition(
      in_order, [&](const std::string& name) { return name == request.first_region; });
  RegionId id;
  for (std::string& name : in_order) {
    while (id.value < kRegionsMax && HasRegion(taken, id)) ++id.value;
    if (id.value == kRegionsMax) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("a cluster has at most {} regions", kRegionsMax));
    }
    taken |= RegionBit(id);
    regions.push_back({.id = id, .name = std::move(name)});
  }
  return regions;
}

// The region's part of the previous layout; nullopt: it held no data there.
std::optional<Layout> PreviousOf(const PlanRequest& request, RegionId id) {
  const Layout* const previous = request.previous;
  const Layout::Region* const region = previous == nullptr ? nullptr : previous->FindRegion(id);
  if (region == nullptr || !region->holds_data()) return std::nullopt;
  if (!previous->has_regions()) return *previous;
  const LayoutParts& parts = previous->parts();
  return *Layout::Make(
      PartsOfRegion(parts, *std::ranges::find(parts.regions, id, &RegionParts::id)));
}

}  // namespace

bool NeedsRegions(const PlanRequest& request) {
  return (request.previous != nullptr && request.previous->has_regions()) ||
         std::ranges::any_of(request.members,
                             [](const Member& member) { return !member.region.empty(); });
}

Result<Plan> PlanRegions(const PlanRequest& request) {
  auto regions = RegionsOf(request);
  if (!regions) return std::unexpected(regions.error());
  LayoutParts parts{.version = request.previous != nullptr ? request.previous->version() + 1 : 1,
                    .origin = request.previous != nullptr ? request.previous->origin() : Digest(),
                    .partition_bits = request.partition_bits,
                    .members = request.members,
                    .owners = {}};
  std::vector<std::string> warnings;
  for (RegionParts& region : *regions) {
    std::vector<Member> members = PartsOfRegion(parts, region).members;
    if (std::ranges::all_of(members, [](const Member& member) { return member.weight == 0; })) {
      continue;
    }
    const std::optional<Layout> previous = PreviousOf(request, region.id);
    const auto plan = PlanLayout({.members = std::move(members),
                                  .partition_bits = request.partition_bits,
                                  .n = request.n,
                                  .previous = previous ? &*previous : nullptr,
                                  .successions = request.successions});
    if (!plan) return std::unexpected(plan.error());
    region.owners = plan->layout.parts().owners;
    for (const std::string& warning : plan->warnings) {
      warnings.push_back(fmt::format("region {}: {}", ShownRegionName(region.name), warning));
    }
  }
  const RegionParts& first = regions->front();
  if (regions->size() == 1 && first.id == RegionId() && first.name.empty()) {
    parts.owners = first.owners;
  } else {
    parts.regions = *std::move(regions);
  }
  auto layout = Layout::Make(std::move(parts));
  if (!layout) return std::unexpected(layout.error());
  return Plan{.layout = *std::move(layout), .warnings = std::move(warnings)};
}

}  // namespace eddy::ring
