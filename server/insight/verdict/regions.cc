#include "server/insight/verdict/regions.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "ring/machine.h"
#include "server/insight/verdict/liveness.h"
#include "wire/status_layout.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

using ring::ShownRegionName;

// In the order of the layout, as far as a member has said that.
std::vector<std::string> RegionNamesOf(const std::vector<NodeView>& views) {
  std::vector<std::string> names;
  const auto add = [&](const std::string& name) {
    if (std::ranges::count(names, name) == 0 && !ViewsIn(views, name).empty())
      names.push_back(name);
  };
  for (const NodeView& view : views) {
    if (view.status) std::ranges::for_each(view.status->regions, add);
  }
  for (const NodeView& view : views) add(view.member.region);
  return names;
}

RegionView::Link DescribeLink(const std::vector<NodeView>& views, const std::string& from,
                              const std::string& to) {
  RegionView::Link link{.to = to, .is_cut = IsCut(views, from, to)};
  for (const NodeView& view : views) {
    if (!view.status) continue;
    for (const wire::RegionLink& said : view.status->links) {
      if (said.from != from || said.to != to) continue;
      if (said.lag_ms) link.lag_ms = std::min(*said.lag_ms, link.lag_ms.value_or(*said.lag_ms));
      link.outbox_bytes += said.outbox_bytes;
      link.has_gap |= said.has_gap;
    }
  }
  return link;
}

RegionView DescribeRegion(const std::vector<NodeView>& views, const std::string& name) {
  RegionView region{.name = name, .is_arbiter = true};
  std::vector<ring::Member> members;
  std::set<NodeId> answering;
  for (const NodeView& view : views) {
    region.is_replaced_as_home |=
        view.status && std::ranges::count(view.status->replaced_homes, name) > 0;
    if (view.member.region != name) continue;
    members.push_back({.id = view.member.id, .name = view.member.name});
    if (view.status) answering.insert(view.member.id);
    region.is_promoted |= IsPromoted(view);
    region.ready += view.ready() ? 1 : 0;
    region.is_arbiter &= view.member.weight == 0 && view.member.standing == wire::Standing::kMember;
  }
  region.members = members.size();
  region.answering = answering.size();
  region.can_vote = ring::IsMajorityOfMachines(members, answering);
  return region;
}

// nullopt: none of its members has listed its replicas. An arbiter has none, and nodes do not list
// them for each other.
std::optional<ring::Layout> LayoutOfRegion(const ring::Layout& layout,
                                           const std::vector<NodeView>& views,
                                           const std::string& region) {
  if (RegionOf(layout, views) == region) return layout;
  for (const NodeView& view : views) {
    if (!view.ready() || view.member.region != region) continue;
    auto own = wire::LayoutOf(*view.status);
    if (own && RegionOf(*own, views) == region) return *std::move(own);
  }
  return std::nullopt;
}

// What is wrong between the regions: parts of a headline, and advice.
void JudgeLinks(const std::vector<RegionView>& regions, std::vector<std::string>* faults,
                std::vector<std::string>* advice) {
  for (const RegionView& region : regions) {
    const std::string from = ShownRegionName(region.name);
    for (const RegionView::Link& link : region.links) {
      const std::string to = ShownRegionName(link.to);
      const bool both_are_up =
          region.ready > 0 && std::ranges::find(regions, link.to, &RegionView::name)->ready > 0;
      if (link.is_cut && region.name < link.to) {
        faults->push_back(fmt::format("{} and {} do not reach each other", from, to));
        advice->push_back(
            fmt::format("Check TCP and UDP on the peer port between {} and {}. Both accept writes, "
                        "and exchange them when the link is back.",
                        from, to));
      } else if (!link.is_cut && both_are_up &&
                 std::cmp_greater(link.lag_ms.value_or(0),
                                  std::chrono::milliseconds(kLagWarning).count())) {
        faults->push_back(fmt::format("{} is {} behind {}", to, SayLag(link.lag_ms), from));
      }
    }
  }
}

}  // namespace

bool IsPromoted(const NodeView& view) { return CounterOf(view, "now_promoted").value_or(0) > 0; }

bool SpansRegions(const std::vector<NodeView>& views) {
  return std::ranges::any_of(views, [&](const NodeView& view) {
    return view.member.region != views.front().member.region;
  });
}

std::vector<NodeView> ViewsIn(const std::vector<NodeView>& views, const std::string& region) {
  std::vector<NodeView> own;
  std::ranges::copy_if(views, std::back_inserter(own),
                       [&](const NodeView& view) { return view.member.region == region; });
  return own;
}

std::string RegionOf(const ring::Layout& layout, const std::vector<NodeView>& views) {
  for (const NodeView& view : views) {
    const ring::Member* const member = layout.Find(view.member.id);
    if (member != nullptr && member->weight > 0) return view.member.region;
  }
  return views.front().member.region;
}

bool IsCut(const std::vector<NodeView>& views, const std::string& from, const std::string& to) {
  bool has_pair = false;
  for (const NodeView& view : views) {
    if (!view.ready() || view.member.region != from || view.status->members.empty()) continue;
    for (const NodeView& other : views) {
      if (!other.ready() || other.member.region != to) continue;
      const auto& seen = view.status->members;
      const auto found = std::ranges::find(seen, other.member.id, &wire::MemberStatus::id);
      if (found == seen.end() || found->reachable) return false;
      has_pair = true;
    }
  }
  return has_pair;
}

std::vector<RegionView> DescribeRegions(const std::vector<NodeView>& views) {
  std::vector<RegionView> regions;
  for (const std::string& name : RegionNamesOf(views)) {
    regions.push_back(DescribeRegion(views, name));
  }
  for (RegionView& from : regions) {
    for (const RegionView& to : regions) {
      if (&from == &to || from.is_arbiter || to.is_arbiter) continue;
      from.links.push_back(DescribeLink(views, from.name, to.name));
    }
  }
  return regions;
}

bool CanDecide(const std::vector<RegionView>& regions) {
  const auto voting = static_cast<size_t>(std::ranges::count_if(regions, &RegionView::can_vote));
  return 2 * voting > regions.size() || (2 * voting == regions.size() && regions.front().can_vote);
}

std::string SayLag(std::optional<uint64_t> lag_ms) {
  if (!lag_ms) return "unknown";
  // Rounded up, because it is a bound.
  const uint64_t tenths = (*lag_ms + 99) / 100;
  return tenths < 100 ? fmt::format("{}.{} s", tenths / 10, tenths % 10)
                      : FormatSeconds((tenths + 9) / 10);
}

std::string SayLags(const std::vector<RegionView>& regions) {
  std::vector<std::string> parts;
  for (const RegionView& region : regions) {
    for (const RegionView::Link& link : region.links) {
      parts.push_back(fmt::format("{} to {} {}", ShownRegionName(region.name),
                                  ShownRegionName(link.to), SayLag(link.lag_ms)));
    }
  }
  return parts.empty() ? "none: only one region holds data"
                       : fmt::to_string(fmt::join(parts, ", "));
}

nlohmann::ordered_json ToJson(const std::vector<RegionView>& regions) {
  Json list = Json::array();
  for (const RegionView& region : regions) {
    Json links = Json::array();
    for (const RegionView::Link& link : region.links) {
      links.push_back({{"to", ShownRegionName(link.to)},
                       {"lag_ms", link.lag_ms ? Json(*link.lag_ms) : Json()},
                       {"outbox_bytes", link.outbox_bytes},
                       {"overflowed", link.has_gap},
                       {"cut", link.is_cut}});
    }
    list.push_back({{"name", ShownRegionName(region.name)},
                    {"members", region.members},
                    {"ready", region.ready},
                    {"arbiter", region.is_arbiter},
                    {"replaced_as_home", region.is_replaced_as_home},
                    {"promoted", region.is_promoted},
                    {"links", std::move(links)}});
  }
  return list;
}

Health JudgeRegions(const ring::Layout& layout, const std::vector<NodeView>& views) {
  const std::vector<RegionView> regions = DescribeRegions(views);
  Health health{.verdict = Verdict::kSafe, .failures_tolerated = UINT32_MAX};
  std::vector<std::string> faults;
  std::vector<std::string> serving;
  std::vector<std::string> states;    // of the regions in which something has failed
  std::vector<std::string> verdicts;  // of the regions that are not safe by themselves
  for (const RegionView& region : regions) {
    const std::string name = ShownRegionName(region.name);
    if (region.ready == 0) {
      faults.push_back(fmt::format("region {} is {}", name,
                                   region.answering == 0 ? "down or cut off" : "not ready"));
      health.advice.push_back(fmt::format(
          "Region {} catches up by itself when it is back. 'eddyctl doctor' says what to do if it "
          "is permanently lost.",
          name));
      continue;
    }
    const std::vector<NodeView> members = ViewsIn(views, region.name);
    const auto own = LayoutOfRegion(layout, views, region.name);
    const Health part = own ? Judge(*own, members) : JudgeNodes(members);
    health.verdict = std::max(health.verdict, part.verdict);
    for (const std::string& advice : part.advice) {
      if (std::ranges::count(health.advice, advice) == 0) health.advice.push_back(advice);
    }
    if (!own && region.ready < region.members) {
      faults.push_back(
          fmt::format("{} of {} members in {} are ready", region.ready, region.members, name));
    } else if (!own && part.verdict != Verdict::kSafe) {
      states.push_back(fmt::format("in region {}, {}", name, part.state));
      verdicts.push_back(fmt::format("In region {}, {}.", name, part.state));
    }
    if (!own) continue;
    health.failures_tolerated = std::min(health.failures_tolerated, part.failures_tolerated);
    health.partitions_impaired = std::max(health.partitions_impaired, part.partitions_impaired);
    if (part.verdict != Verdict::kSafe && !part.headline.starts_with("WORKING"))
      states.push_back(fmt::format("in region {}, {}", name, part.state));
    if (part.verdict != Verdict::kImpaired) serving.push_back(name);
    if (part.verdict != Verdict::kSafe)
      verdicts.push_back(fmt::format("Region {} is {}", name, part.headline));
  }
  JudgeLinks(regions, &faults, &health.advice);
  if (!faults.empty()) health.verdict = std::max(health.verdict, Verdict::kDegraded);
  if (health.failures_tolerated == UINT32_MAX) {
    health = {.advice = std::move(health.advice), .partitions_impaired = layout.partition_count()};
  }
  states.insert(states.begin(), faults.begin(), faults.end());
  health.state = states.empty() ? fmt::format("all {} nodes in {} regions are ready",
                                              CountNodes(views), regions.size())
                                : fmt::to_string(fmt::join(states, "; "));
  if (health.verdict == Verdict::kSafe) {
    health.headline = fmt::format(
        "SAFE: all {} nodes in {} regions are ready. All keys are readable and writable. They stay "
        "available if any {} node{} in each region fail{}.",
        CountNodes(views), regions.size(), health.failures_tolerated,
        health.failures_tolerated == 1 ? "" : "s", health.failures_tolerated == 1 ? "s" : "");
    return health;
  }
  if (!faults.empty() && !serving.empty()) {
    verdicts.insert(verdicts.begin(),
                    fmt::format("Eventually consistent buckets are readable and writable in {}.",
                                Listed(serving)));
  }
  if (!faults.empty())
    verdicts.insert(verdicts.begin(), fmt::format("{}.", fmt::join(faults, ", and ")));
  health.headline =
      fmt::format("{}: {}", health.verdict == Verdict::kImpaired ? "NOT SAFE" : "DEGRADED",
                  fmt::join(verdicts, " "));
  return health;
}

std::optional<std::string> WhyBehind(const wire::NodeStatus& status,
                                     std::chrono::milliseconds most) {
  const auto self = std::ranges::find(status.members, status.node, &wire::MemberStatus::id);
  for (const wire::RegionLink& link : status.links) {
    if (self == status.members.end() || link.to != self->region) continue;
    if (link.lag_ms && std::cmp_less_equal(*link.lag_ms, most.count())) continue;
    return fmt::format("the lag from region {} is {}", ShownRegionName(link.from),
                       SayLag(link.lag_ms));
  }
  return std::nullopt;
}

}  // namespace eddy::insight
