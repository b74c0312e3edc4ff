#include "server/insight/verdict/health.h"

#include <algorithm>
#include <cstdlib>
#include <set>
#include <span>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text/figures.h"
#include "ring/machine.h"
#include "server/insight/verdict/broken_links.h"
#include "server/insight/verdict/liveness.h"
#include "server/insight/verdict/missing_trees.h"
#include "server/insight/verdict/regions.h"
#include "server/insight/verdict/safety.h"

namespace eddy::insight {

namespace {

std::vector<std::string> NamesOf(const std::vector<NodeView>& views, auto&& chosen) {
  std::vector<std::string> names;
  for (const NodeView& view : views) {
    if (chosen(view)) names.push_back(view.member.name);
  }
  return names;
}

std::string Plural(size_t count, std::string_view one, std::string_view several) {
  return fmt::format("{} {}", count, count == 1 ? one : several);
}

// Whether a member that answered says that it reaches the other; who says nothing says yes.
bool SaysItReaches(const NodeView& view, NodeId other) {
  const auto& members = view.status->members;
  const auto found = std::ranges::find(members, other, &wire::MemberStatus::id);
  return found == members.end() || found->reachable;
}

void AdviseOnReach(const std::vector<NodeView>& views, Health* health) {
  if (WithinReach(views).size() < 2) return;
  health->advice.emplace_back(
      "Check TCP and UDP on the peer port between the nodes that do not reach each other. Their "
      "writes reach the other side when the network recovers.");
}

void Advise(const std::vector<NodeView>& views, Health* health) {
  AdviseOnReach(views, health);
  std::set<uint64_t> layouts;
  for (const NodeView& view : views) {
    if (IsOutOfSpace(view)) {
      health->advice.push_back(fmt::format(
          "{} has {} % of its disk free and accepts only deletes. Free disk space, or add nodes.",
          view.member.name, CounterOf(view, "now_disk_free_percent").value_or(0)));
    }
    if (CounterOf(view, "now_unverified_after_full_disk") > 0U) {
      health->advice.push_back(fmt::format(
          "{} may lack writes that it refused while its disk was full, even if no node has hints "
          "for it. Anti-entropy repairs them {}.",
          view.member.name,
          IsOutOfSpace(view) ? "once it has space"
                             : "soon, or now with 'eddyctl repair --all --wait'"));
    }
    if (const auto wrong = DescribeWrongClock(view)) {
      health->advice.push_back(fmt::format(
          "The clock of {}, so it uses their time. Set its clock and check NTP.", *wrong));
    }
    if (CounterOf(view, "now_founded_apart").value_or(0) > 0) {
      health->advice.push_back(
          fmt::format("{} is in contact with a separately bootstrapped cluster of the same name; "
                      "the two do not share data. 'eddyctl doctor' says what to do.",
                      view.member.name));
    }
    if (CounterOf(view, "now_outdated_disk") > CounterOf(view, "now_missed_removal").value_or(0)) {
      health->advice.push_back(
          fmt::format("{} runs on an old snapshot of its disk. It neither votes nor serves reads "
                      "until it has caught up, which needs all other replicas to be up.",
                      view.member.name));
    } else if (const uint64_t damaged = CounterOf(view, "now_damaged_partitions").value_or(0);
               damaged > 0) {
      health->advice.push_back(
          fmt::format("{} has corrupt records in {}. It does not serve them until it has repaired "
                      "them, which needs all other replicas to be up. Check its disk.",
                      view.member.name, Plural(damaged, "partition", "partitions")));
    }
    if (const auto trees = FindMissingTrees(view)) {
      health->advice.push_back(fmt::format("{}: {}.", trees->text, trees->advice));
    }
    if (IsAddressTaken(view)) {
      health->advice.push_back(
          fmt::format("{}: another node answers at its address, as after a lost disk. 'eddyctl "
                      "doctor' says how to let that node take over.",
                      view.member.name));
    } else if (!view.status) {
      health->advice.push_back(
          fmt::format("{}: {}. If it is down, restart it; it catches up by itself.",
                      view.member.name, view.status.error().text));
    } else if (!view.ready()) {
      health->advice.push_back(
          fmt::format("{} is not ready: {}.", view.member.name, view.status->reason));
    } else {
      layouts.insert(view.status->layout_version);
    }
  }
  const auto open = NamesOf(views, [](const NodeView& view) {
    return CounterOf(view, "now_open_to_clients").value_or(0) > 0;
  });
  if (!open.empty()) {
    health->advice.push_back(
        fmt::format("Anyone who can reach {} may read and change everything: 'eddyctl doctor' says "
                    "how to require a login.",
                    fmt::join(open, ", ")));
  }
  const auto open_to_peers = NamesOf(views, [](const NodeView& view) {
    return CounterOf(view, "now_open_to_peers").value_or(0) > 0 &&
           CounterOf(view, "now_open_to_clients").value_or(0) == 0;
  });
  if (!open_to_peers.empty()) {
    health->advice.push_back(
        fmt::format("Anyone who can reach the peer port of {} can act as a node and change "
                    "everything: 'eddyctl doctor' says how to secure it.",
                    fmt::join(open_to_peers, ", ")));
  }
  if (layouts.size() > 1) {
    health->advice.push_back(
        fmt::format("The nodes use different layout versions ({}). Wait a moment and check again.",
                    fmt::join(layouts, ", ")));
  }
}

// A quorum needs a majority of the replicas and of the machines that they run on.
bool HasQuorum(const ring::Layout& layout, std::span<const ring::MemberIndex> replicas,
               const std::set<NodeId>& reached) {
  std::set<std::string_view> machines;
  std::set<std::string_view> machines_reached;
  size_t replicas_reached = 0;
  for (const ring::MemberIndex index : replicas) {
    const ring::Member& member = layout.member(index);
    machines.insert(ring::MachineOf(member.name));
    if (!reached.contains(member.id)) continue;
    machines_reached.insert(ring::MachineOf(member.name));
    ++replicas_reached;
  }
  return 2 * replicas_reached > replicas.size() && 2 * machines_reached.size() > machines.size();
}

// "n3 is not ready", "n1 and n2 are not ready".
std::string NodesThat(const std::vector<std::string>& names, std::string_view state) {
  return fmt::format("{} {} {}", Listed(names), names.size() == 1 ? "is" : "are", state);
}

std::string SayAllAreReady(const std::vector<NodeView>& views) {
  const size_t nodes = CountNodes(views);
  return nodes == 1 ? "the only node is ready" : fmt::format("all {} nodes are ready", nodes);
}

// Requires a node that is not ready or out of disk space, or a cut network.
std::string SayWhatFailed(const std::vector<NodeView>& views, bool cut) {
  const auto down = NamesOf(views, [](const NodeView& view) { return !view.status; });
  const auto unready =
      NamesOf(views, [](const NodeView& view) { return view.status && !view.ready(); });
  std::vector<std::string> parts;
  if (!down.empty()) parts.push_back(NodesThat(down, "down or cut off"));
  if (!unready.empty()) parts.push_back(NodesThat(unready, "not ready"));
  const auto full = NamesOf(views, IsOutOfSpace);
  if (!full.empty()) parts.push_back(NodesThat(full, "out of disk space"));
  if (parts.empty()) return fmt::format("{}, but {}", SayAllAreReady(views), SayBrokenLinks(views));
  if (cut) parts.push_back(SayBrokenLinks(views));
  return fmt::format("{}", fmt::join(parts, ", and "));
}

// What is wrong with the nodes, whichever partitions they hold.
struct Faults {
  std::string state;  // names the worst fault
  std::vector<std::string> advice = {};
  bool has_failure = false;  // other than corruption and its repair
  bool has_corruption = false;
  bool has_slow_node = false;
};

Faults FindFaults(const std::vector<NodeView>& views, bool cut) {
  Faults faults{.state = SayAllAreReady(views)};
  const auto rebuilding =
      NamesOf(views, [](const NodeView& view) { return FindMissingTrees(view).has_value(); });
  if (!rebuilding.empty()) faults.state = NodesThat(rebuilding, "rebuilding Merkle trees");
  const auto slow =
      NamesOf(views, [](const NodeView& view) { return CounterOf(view, "now_node_slow") > 0U; });
  if (!slow.empty()) {
    faults.state = NodesThat(slow, "much slower than the other nodes");
    faults.advice.push_back(
        fmt::format("Check the disk and CPU of {}, and the network for delay and packet loss.",
                    fmt::join(slow, ", ")));
  }
  const auto relayed =
      NamesOf(views, [](const NodeView& view) { return CounterOf(view, "now_broken_links") > 0U; });
  if (!relayed.empty()) {
    faults.state = NodesThat(relayed, "using a relay because of a broken link");
    faults.advice.emplace_back(
        "Repair the network before you stop a node: 'eddyctl doctor' names the broken links and "
        "their relays.");
  }
  const auto damaged = NamesOf(
      views, [](const NodeView& view) { return CounterOf(view, "now_damaged_partitions") > 0; });
  if (!damaged.empty())
    faults.state = NodesThat(damaged, "repairing corrupt records from the other replicas");
  const bool has_outage = cut || !std::ranges::all_of(views, &NodeView::ready) ||
                          std::ranges::any_of(views, IsOutOfSpace);
  if (has_outage) faults.state = SayWhatFailed(views, cut);
  faults.has_corruption = !damaged.empty();
  faults.has_slow_node = !slow.empty();
  faults.has_failure =
      has_outage || !relayed.empty() || !slow.empty() || (!rebuilding.empty() && damaged.empty());
  return faults;
}

}  // namespace

std::optional<uint64_t> CounterOf(const NodeView& view, std::string_view name) {
  if (!view.status) return std::nullopt;
  const auto& counters = view.status->counters;
  const auto found = std::ranges::find(counters, name, &wire::Counter::name);
  return found == counters.end() ? std::nullopt : std::optional(found->value);
}

bool IsOutOfSpace(const NodeView& view) { return CounterOf(view, "now_out_of_room") > 0U; }

std::optional<std::string> DescribeWrongClock(const NodeView& view) {
  if (!view.status || view.status->clock_error_ms == 0) return std::nullopt;
  const int64_t error_ms = view.status->clock_error_ms;
  return fmt::format("{} is {} {} the other nodes", view.member.name,
                     FormatSeconds(static_cast<uint64_t>(std::abs(error_ms) + 500) / 1000),
                     error_ms > 0 ? "ahead of" : "behind");
}

// Two releases call themselves 0.1.0. Only the second one has users, and reports on its ports.
std::string ReleaseOf(const NodeView& view) {
  const std::string& software = view.status->software;
  const bool is_first = software == "eddyd 0.1.0" && !CounterOf(view, "now_open_to_clients");
  return is_first ? software + " (first release)" : software;
}

std::string_view VerdictName(Verdict verdict) {
  switch (verdict) {
    case Verdict::kSafe:
      return "safe";
    case Verdict::kDegraded:
      return "degraded";
    case Verdict::kImpaired:
      return "impaired";
  }
  return "";
}

bool IsLoneAndNotReady(const std::vector<NodeView>& views) {
  return views.size() == 1 && views.front().status && !views.front().ready();
}

std::set<NodeId> ReachedBy(const NodeView& view, const std::vector<NodeView>& views) {
  std::set<NodeId> reached = {view.member.id};
  for (const NodeView& other : views) {
    if (other.ready() && SaysItReaches(view, other.member.id) &&
        SaysItReaches(other, view.member.id)) {
      reached.insert(other.member.id);
    }
  }
  return reached;
}

std::set<std::set<NodeId>> WithinReach(const std::vector<NodeView>& views) {
  std::set<std::set<NodeId>> reach;
  for (const NodeView& view : views) {
    if (view.ready()) reach.insert(ReachedBy(view, views));
  }
  if (reach.empty()) reach.insert(std::set<NodeId>());
  return reach;
}

std::set<std::set<NodeId>> WritableWithinReach(const std::vector<NodeView>& views) {
  std::set<std::set<NodeId>> writable;
  for (std::set<NodeId> reached : WithinReach(views)) {
    for (const NodeView& view : views) {
      if (IsOutOfSpace(view)) reached.erase(view.member.id);
    }
    writable.insert(std::move(reached));
  }
  return writable;
}

std::vector<NodeView> SeenBy(const wire::NodeStatus& status, const ring::Layout& layout) {
  std::vector<NodeView> views;
  for (const wire::MemberStatus& member : status.members) {
    if (layout.Find(member.id) == nullptr && member.standing != wire::Standing::kJoining) continue;
    NodeView view{.member = member, .status = status};
    if (!member.reachable) {
      view.status = Fail(Code::kUnavailable, fmt::format("{} does not reach it", status.name));
    } else if (member.id != status.node) {
      view.status = wire::NodeStatus{.ready = true, .layout_version = status.layout_version};
    }
    views.push_back(std::move(view));
  }
  return views;
}

Health JudgeNodes(const std::vector<NodeView>& views) {
  const Faults faults = FindFaults(views, WithinReach(views).size() > 1);
  Health health{
      .verdict = faults.has_failure || faults.has_corruption ? Verdict::kDegraded : Verdict::kSafe,
      .headline = {},
      .state = faults.state,
      .advice = faults.advice};
  Advise(views, &health);
  return health;
}

Health Judge(const ring::Layout& layout, const std::vector<NodeView>& views) {
  if (SpansRegions(views)) return JudgeRegions(layout, views);
  const std::set<std::set<NodeId>> reach = WithinReach(views);
  const bool cut = reach.size() > 1;
  const std::set<std::set<NodeId>> writable = WritableWithinReach(views);
  Health health;
  size_t replicas = 0;
  uint32_t unreadable = 0;
  for (uint32_t i = 0; i < layout.partition_count(); i++) {
    const auto list = layout.PreferenceList(ring::PartitionId{i}, kReplicasDefault);
    replicas = list.size();
    const auto has_quorum = [&](const std::set<NodeId>& reached) {
      return HasQuorum(layout, list, reached);
    };
    if (!std::ranges::all_of(reach, has_quorum)) unreadable++;
    if (!std::ranges::all_of(writable, has_quorum)) health.partitions_impaired++;
  }
  const size_t majority = replicas / 2 + 1;
  health.failures_tolerated = JudgeSafety(layout, views).serving.nodes;

  const std::string margin = health.failures_tolerated == 0
                                 ? "One more failure would make some keys unavailable."
                                 : fmt::format("They stay available if any {} fail{}.",
                                               Plural(health.failures_tolerated, "node", "nodes"),
                                               health.failures_tolerated == 1 ? "s" : "");
  health.verdict = Verdict::kDegraded;
  if (health.partitions_impaired > 0) health.verdict = Verdict::kImpaired;
  const Faults faults = FindFaults(views, cut);
  health.state = faults.state;
  health.advice = faults.advice;
  const auto leaderless = NamesOf(views, [](const NodeView& view) {
    return view.ready() && CounterOf(view, "now_leaderless_databases") > 0U;
  });
  if (IsLoneAndNotReady(views)) {
    health.headline = fmt::format("NOT SAFE: {}, and knows no other member. It serves no requests.",
                                  health.state);
  } else if (health.partitions_impaired > unreadable) {
    const bool none_writable = writable == std::set<std::set<NodeId>>{std::set<NodeId>()};
    health.headline = fmt::format(
        "NOT SAFE: {}. {}{}", health.state,
        none_writable
            ? "No node accepts writes other than deletes."
            : fmt::format("{} of {} partitions have fewer than {} of {} replicas that accept "
                          "writes, so quorum writes of their keys can fail.",
                          health.partitions_impaired, layout.partition_count(), majority, replicas),
        unreadable == 0 ? "" : fmt::format(" Quorum reads can fail in {} partitions.", unreadable));
  } else if (unreadable > 0) {
    health.headline = fmt::format(
        "NOT SAFE: {}. {} of {} partitions have fewer than {} of {} replicas{}, so quorum reads "
        "and writes of their keys can fail.",
        health.state, health.partitions_impaired, layout.partition_count(), majority, replicas,
        cut ? " within reach of some node" : "");
  } else if ((cut || faults.has_slow_node) && !leaderless.empty()) {
    health.verdict = Verdict::kImpaired;
    health.headline = fmt::format("NOT SAFE: {}. {}, so its commands fail there.", health.state,
                                  NodesThat(leaderless, "cut off from the leader of a database"));
  } else if (faults.has_failure) {
    health.headline =
        fmt::format("DEGRADED: {}. All keys are readable and writable. {}", health.state, margin);
  } else if (faults.has_corruption) {
    health.headline = fmt::format("DEGRADED: {}. All nodes are ready.", health.state);
  } else if (health.failures_tolerated == 0) {
    health.headline =
        fmt::format("WORKING, with nothing to spare: {}. One failure would make keys unavailable.",
                    health.state);
    health.advice.emplace_back(
        "Use at least three machines, so that each key has replicas on three of them.");
  } else {
    health.verdict = Verdict::kSafe;
    health.headline = fmt::format("SAFE: {}. All keys are readable and writable. {}",
                                  SayAllAreReady(views), margin);
  }
  Advise(views, &health);
  return health;
}

}  // namespace eddy::insight
