#include "server/insight/doctor/doctor_regions.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "server/insight/doctor/doctor_outages.h"
#include "server/insight/verdict/regions.h"

namespace eddy::insight {

namespace {

// By the name of each node that has asked this member, the region that it would add.
std::map<std::string, std::string> NewRegionsAskedOf(const std::vector<NodeFacts>& nodes,
                                                     const NodeFacts& member) {
  std::map<std::string, std::string> regions;
  if (!member.cluster || !member.cluster->contains("asker_regions")) return regions;
  for (const auto& [name, said] : member.cluster->at("asker_regions").items()) {
    const std::string region = said.get<std::string>();
    const auto is_there = [&](const NodeFacts& node) { return node.view.member.region == region; };
    if (std::ranges::none_of(nodes, is_there)) regions.emplace(name, region);
  }
  return regions;
}

void ExamineWaitingRegions(Diagnosis* diagnosis) {
  std::map<std::string, std::set<std::string>> waiting;
  for (const NodeFacts& node : diagnosis->nodes()) {
    for (const auto& [name, region] : NewRegionsAskedOf(diagnosis->nodes(), node)) {
      waiting[region].insert(name);
    }
  }
  for (const auto& [region, names] : waiting) {
    diagnosis->Warning(fmt::format("the new region {} waits to be added, with {}", region,
                                   Listed(std::vector<std::string>(names.begin(), names.end()))),
                       {"when all its nodes run: {}", Command("eddyctl region add {}", region)});
  }
}

void ExamineRegionLink(Diagnosis* diagnosis, const RegionView& region,
                       const RegionView::Link& link) {
  const std::string from = ring::ShownRegionName(region.name);
  const std::string to = ring::ShownRegionName(link.to);
  if (link.is_cut && link.to < region.name && IsLinkCut(diagnosis->nodes(), link.to, region.name)) {
    return;  // the other direction has the finding
  }
  if (link.is_cut) {
    return diagnosis->Problem(
        fmt::format("region {} does not reach {}, and the lag is {}", from, to,
                    SayLag(link.lag_ms)),
        "check TCP and UDP on the peer port between them; both regions accept writes, and "
        "exchange them when the link is back, but only one serves buckets with failover = vote");
  }
  if (link.has_gap) {
    return diagnosis->Warning(
        fmt::format("the outbox from {} to {} has overflowed, and the regions compare their data",
                    from, to),
        "start any node that is down, because the lag waits for the writes that it may hold; then "
        "this ends by itself; to bridge longer outages, raise outbox_bytes_max in [background]");
  }
  if (!link.lag_ms) {
    return diagnosis->Warning(
        fmt::format("the lag from {} to {} is unknown", from, to),
        {"start the nodes of {} that are down, or wait until {} is filled: {}", from, to,
         Command("eddyctl cluster wait")});
  }
  if (std::chrono::milliseconds(*link.lag_ms) <= kLagWarning) return;
  diagnosis->Warning(
      fmt::format("region {} is {} behind {}", to, SayLag(link.lag_ms), from),
      {"if the lag does not shrink, check the link's bandwidth, and the disks in {}", to});
}

Advice AdviceForSilentRegion(const std::vector<RegionView>& regions, const std::string& name,
                             bool is_lasting) {
  const Command remove("eddyctl region remove {} --lost", name);
  const char* const catches_up =
      "if the region or the link comes back, it catches up by itself, however long that takes";
  const auto heir = std::ranges::find_if(
      regions, [](const RegionView& region) { return region.can_vote && !region.is_arbiter; });
  if (CanDecide(regions) || heir == regions.end() || heir->is_promoted) {
    if (!is_lasting) return {"{}", catches_up};
    return {"{}; only if it is permanently lost, give it up: {}", catches_up, remove};
  }
  const char* const meanwhile =
      "if it is down or has no clients, let the buckets with failover=vote serve meanwhile";
  const Command promote("eddyctl region promote {}", ring::ShownRegionName(heir->name));
  if (!is_lasting) return {"{}; {}: {}", catches_up, meanwhile, promote};
  return {"{}; {}: {}; only if it is permanently lost, give it up: {}", catches_up, meanwhile,
          promote, remove};
}

}  // namespace

bool HasRegions(const std::vector<NodeFacts>& nodes) {
  return std::ranges::any_of(nodes, [&](const NodeFacts& node) {
    return node.view.member.region != nodes.front().view.member.region;
  });
}

bool ConcernsRegions(const std::vector<NodeFacts>& nodes) {
  return HasRegions(nodes) || std::ranges::any_of(nodes, [&](const NodeFacts& node) {
           return !NewRegionsAskedOf(nodes, node).empty();
         });
}

bool IsRegionSilent(const std::vector<NodeFacts>& nodes, const std::string& region) {
  const auto answers = [&](const NodeFacts& node) {
    return node.view.member.region == region && node.view.status;
  };
  if (!HasRegions(nodes) || std::ranges::any_of(nodes, answers)) return false;
  const std::vector<NodeView> views = ViewsOf(nodes);
  return std::ranges::none_of(views, [&](const NodeView& view) {
    return view.member.region == region && IsUp(view, views);
  });
}

bool IsLinkCut(const std::vector<NodeFacts>& nodes, const std::string& from,
               const std::string& to) {
  return IsCut(ViewsOf(nodes), from, to);
}

bool AsksForNewRegion(const std::vector<NodeFacts>& nodes, const NodeFacts& member,
                      const std::string& asker) {
  return NewRegionsAskedOf(nodes, member).contains(asker);
}

void ExamineRegions(Diagnosis* diagnosis, std::string& good) {
  const std::vector<RegionView> regions =
      DescribeRegions(AsMembersSeeThem(ViewsOf(diagnosis->nodes())));
  good = fmt::format("{} regions; lag: {}", regions.size(), SayLags(regions));
  ExamineWaitingRegions(diagnosis);
  for (const RegionView& region : regions) {
    const std::string name = ring::ShownRegionName(region.name);
    if (IsRegionSilent(diagnosis->nodes(), region.name)) {
      diagnosis->Problem(fmt::format("no node of region {} answers", name),
                         AdviceForSilentRegion(regions, name, IsOutageLasting(diagnosis->nodes())));
      continue;
    }
    for (const RegionView::Link& link : region.links) {
      if (!IsRegionSilent(diagnosis->nodes(), link.to)) ExamineRegionLink(diagnosis, region, link);
    }
  }
}

}  // namespace eddy::insight
