#include "server/insight/verdict/safety.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string_view>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text/figures.h"
#include "ring/machine.h"
#include "server/insight/verdict/regions.h"

namespace eddy::insight {

namespace {

std::string ZoneOf(const ring::Member& member) {
  return member.zone.empty() ? fmt::format("without a zone: {}", ring::MachineOf(member.name))
                             : member.zone;
}

// How many of these groups, the largest first, may go so that `needed` are left.
uint32_t GroupsToSpare(const std::map<std::string, size_t>& groups, size_t needed) {
  std::vector<size_t> sizes;
  size_t left = 0;
  for (const auto& [name, size] : groups) {
    sizes.push_back(size);
    left += size;
  }
  std::ranges::sort(sizes, std::greater());
  uint32_t spare = 0;
  for (const size_t size : sizes) {
    if (left < needed + size) break;
    left -= size;
    ++spare;
  }
  return spare;
}

// While a link is broken, a machine that reaches all others directly must remain as its relay.
Tolerance ToleranceOfRelays(const std::vector<NodeView>& views) {
  std::set<std::string_view> ends;
  for (const NodeView& view : views) {
    if (CounterOf(view, "now_broken_links") > 0U) ends.insert(ring::MachineOf(view.member.name));
  }
  if (ends.empty()) return {.nodes = UINT32_MAX, .zones = UINT32_MAX};
  std::map<std::string, size_t> by_machine;
  std::map<std::string, size_t> by_zone;
  for (const NodeView& view : views) {
    const std::string machine(ring::MachineOf(view.member.name));
    if (!view.ready() || ends.contains(machine)) continue;
    by_machine[machine] = 1;
    by_zone[view.member.zone.empty() ? machine : view.member.zone] = 1;
  }
  // If only one end has reported the link, the other end is among these.
  const size_t needed = ends.size() == 1 ? 2 : 1;
  return {.nodes = GroupsToSpare(by_machine, needed), .zones = GroupsToSpare(by_zone, needed)};
}

std::string Plural(uint32_t count, std::string_view what) {
  return fmt::format("{} {}{}", count, what, count == 1 ? "" : "s");
}

// "any 1 node, or any 1 zone of 3": what may go. One node is within one zone, so of two zones that
// may go as many nodes may.
std::string SayTolerance(const Tolerance& tolerance, uint32_t zones, std::string_view more) {
  if (tolerance.nodes == 0) return fmt::format("no {}node", more);
  std::string text = fmt::format("any {}{}", more, Plural(tolerance.nodes, "node"));
  if (tolerance.zones > 0 && zones > 1) {
    text += fmt::format(", or any {} of {}", Plural(tolerance.zones, "zone"), zones);
  } else if (zones > 1) {
    text += ", but no whole zone";
  }
  return text;
}

std::string SayExcept(const std::string& buckets) {
  return buckets.empty() ? "" : ", except in " + buckets;
}

}  // namespace

void Tolerance::Lower(const Tolerance& other) {
  nodes = std::min(nodes, other.nodes);
  zones = std::min(zones, other.zones);
}

Tolerance ToleranceOf(const ring::Layout& layout, std::span<const ring::MemberIndex> list,
                      const std::set<NodeId>& alive, Needed needed) {
  if (needed.members == 0) return {.nodes = UINT32_MAX, .zones = UINT32_MAX};
  struct Alive {
    std::map<std::string, size_t> by_machine;
    std::map<std::string, size_t> by_zone;
  };
  Alive members;
  Alive machines;
  for (const ring::MemberIndex index : list) {
    const ring::Member& member = layout.member(index);
    if (!alive.contains(member.id)) continue;
    const std::string machine(ring::MachineOf(member.name));
    const std::string zone = member.region + "/" + ZoneOf(member);
    ++members.by_machine[machine];
    ++members.by_zone[zone];
    if (machines.by_machine.emplace(machine, 1).second) ++machines.by_zone[zone];
  }
  const auto spare = [&](const Alive& of, size_t least) {
    return Tolerance{.nodes = GroupsToSpare(of.by_machine, least),
                     .zones = GroupsToSpare(of.by_zone, least)};
  };
  Tolerance tolerance = spare(members, needed.members);
  tolerance.Lower(spare(machines, needed.machines));
  return tolerance;
}

Safety JudgeSafety(const ring::Layout& layout, const std::vector<NodeView>& views) {
  if (SpansRegions(views)) {
    const std::string region = RegionOf(layout, views);
    Safety safety = JudgeSafety(layout, ViewsIn(views, region));
    safety.region = ring::ShownRegionName(region);
    return safety;
  }
  Safety safety;
  // Reads and writes are served as far as each node reaches; kept is what is there, whoever reaches
  // it now.
  const std::set<std::set<NodeId>> reach = WritableWithinReach(views);
  std::set<NodeId> ready;
  std::set<std::string> zones;
  bool proven = !views.empty();
  for (const NodeView& view : views) {
    if (view.ready()) ready.insert(view.member.id);
    if (view.status && view.status->equal_seconds_ago) {
      safety.equal_seconds_ago =
          std::max(safety.equal_seconds_ago.value_or(0), *view.status->equal_seconds_ago);
    } else {
      proven = false;
      safety.unproven.push_back(view.member.name);
    }
  }
  // One that shares nothing has nothing to be proven.
  if (views.size() == 1 && views.front().ready())
    proven = true, safety.equal_seconds_ago = 0, safety.unproven.clear();
  if (!proven) safety.equal_seconds_ago.reset();
  for (const NodeView& view : views) zones.insert(view.member.zone);
  zones.erase("");
  safety.zones = static_cast<uint32_t>(zones.size());

  bool first = true;
  for (uint32_t i = 0; i < layout.partition_count(); i++) {
    const auto list = layout.PreferenceList(ring::PartitionId{i}, kReplicasDefault);
    std::set<std::string_view> machines;
    for (const ring::MemberIndex index : list)
      machines.insert(ring::MachineOf(layout.member(index).name));
    const auto tolerance = [&](const std::set<NodeId>& alive, size_t (*needed)(size_t)) {
      return ToleranceOf(layout, list, alive, {needed(list.size()), needed(machines.size())});
    };
    const auto majority = [](size_t all) { return all / 2 + 1; };
    const Tolerance serving = tolerance(*reach.begin(), majority);
    // The majority that stored a write may be without so many of those that are ready.
    const Tolerance kept = tolerance(ready, [](size_t all) { return all - all / 2; });
    const Tolerance kept_proven = tolerance(ready, [](size_t) { return size_t{1}; });
    if (first) safety.serving = serving, safety.kept = kept, safety.kept_proven = kept_proven;
    first = false;
    for (const std::set<NodeId>& reached : reach) {
      safety.serving.Lower(tolerance(reached, majority));
    }
    safety.kept.Lower(kept);
    safety.kept_proven.Lower(kept_proven);
  }
  safety.serving.Lower(ToleranceOfRelays(views));
  return safety;
}

std::string SayServing(const Safety& safety) {
  return safety.serving.nodes == 0
             ? "no further node can fail without making keys unavailable"
             : SayTolerance(safety.serving, safety.zones, "") +
                   " may fail, and all keys stay available" + SayExcept(safety.serving_except);
}

std::string SayKept(const Safety& safety) {
  std::string text = safety.kept.nodes == 0 ? "losing one more disk could lose acknowledged writes"
                                            : SayTolerance(safety.kept, safety.zones, "") +
                                                  " may be permanently lost without losing data";
  if (safety.kept.zones > 0 && safety.zones > 1) {
    text += ", except what a zone writes while it is cut off (w_zones=2 refuses that)";
  }
  if (safety.equal_seconds_ago && safety.kept_proven != safety.kept &&
      safety.kept_proven.nodes > 0) {
    text += fmt::format("; {} for data that is verified in sync",
                        SayTolerance(safety.kept_proven, safety.zones, ""));
  }
  return safety.kept_except.empty() ? text : text + "; fewer for " + safety.kept_except;
}

std::string SayProven(const Safety& safety) {
  if (safety.equal_seconds_ago) {
    return fmt::format("every partition was verified in sync on all its replicas{} at most {} ago",
                       safety.region.empty() ? "" : " in region " + safety.region,
                       FormatSeconds(*safety.equal_seconds_ago));
  }
  return fmt::format(
      "no check since the last start or membership change is known for {}: 'eddyctl repair "
      "status' shows more",
      fmt::join(safety.unproven, ", "));
}

std::string SayHints(const std::vector<HintsAt>& hints) {
  std::map<std::string, std::vector<std::string>> holders;  // by owner
  for (const HintsAt& at : hints) {
    for (const std::string& owner : at.owners) holders[owner].push_back(at.node);
  }
  if (holders.empty()) return "none";
  std::vector<std::string> parts;
  for (const auto& [owner, nodes] : holders) {
    parts.push_back(fmt::format("for {} at {}", owner, fmt::join(nodes, " and ")));
  }
  std::string text =
      fmt::format("{}; delivered when the node is reachable", fmt::join(parts, ", "));
  for (const HintsAt& at : hints) {
    if (at.dropped_for.empty()) continue;
    text +=
        fmt::format("; {} has dropped keys for {} (hint_bytes_max), which anti-entropy must find",
                    at.node, fmt::join(at.dropped_for, " and "));
  }
  return text;
}

}  // namespace eddy::insight
