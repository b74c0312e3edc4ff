#include "server/admin/changes/change_judge.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/text/figures.h"
#include "ring/machine.h"
#include "server/admin/changes/new_losses.h"
#include "server/admin/changes/region_checks.h"
#include "server/admin/changes/replica_moves.h"
#include "server/config/cluster_buckets.h"
#include "server/monitor/bucket_rules.h"

namespace eddy::server {

namespace {

using ring::LayoutChange;
using Kind = LayoutChange::Kind;

constexpr const char* kAwaitsMajority = "a majority of the members";
constexpr const char* kAwaitsMove = "the end of the change in progress";
constexpr const char* kWouldStopService = ", because requests would fail otherwise";

bool AddsNode(const LayoutChange& change) {
  return change.kind == Kind::kJoin || change.kind == Kind::kReplace ||
         change.kind == Kind::kTakeOver;
}

// Empty if none of them is a member.
std::string SayMachines(const ring::Layout& layout, const std::set<NodeId>& ids) {
  std::set<std::string> names;
  for (const ring::Member& member : layout.members()) {
    if (ids.contains(member.id)) names.emplace(ring::MachineOf(member.name));
  }
  return names.empty() ? "" : Listed(std::vector(names.begin(), names.end()));
}

insight::BucketRules RulesOf(const ring::LayoutHistory& layouts, const node::BucketTable& buckets) {
  return *BucketRulesOf(&layouts, buckets, BucketNaming::kShown);
}

}  // namespace

MemberFaults MemberFaults::Of(const cluster::Cluster& cluster, const node::Node& node,
                              std::span<const LayoutChange> changes) {
  const auto gossip_of = [&](NodeId id) {
    return cluster.swim() == nullptr ? nullptr : cluster.swim()->Find(id);
  };
  MemberFaults faults;
  for (const ring::Member& member : cluster.layouts()->newest().members()) {
    if (!node.Reachable(member.id)) {
      faults.down.insert(member.id);
      const gossip::MemberState* const known = gossip_of(member.id);
      if (known != nullptr && known->IsHere()) faults.unconfirmed.insert(member.id);
    } else if (node.IsFull(member.id)) {
      faults.full.insert(member.id);
    } else if (node.CandidacyOf(member.id).store_failed) {
      faults.failed.insert(member.id);
    }
  }
  for (const LayoutChange& change : changes) {
    if (!AddsNode(change) || node.Reachable(change.member.id)) continue;
    // A new node need not be connected to every member yet.
    const gossip::MemberState* const known = gossip_of(change.member.id);
    if (known != nullptr && !known->IsHere()) faults.down.insert(change.member.id);
  }
  return faults;
}

ChangeJudge::ChangeJudge(const cluster::Cluster& cluster, const node::Node& node,
                         std::span<const LayoutChange> changes)
    : cluster_(cluster),
      buckets_(node.buckets()),
      layouts_(*cluster.layouts()),
      newest_(layouts_.newest()),
      faults_(MemberFaults::Of(cluster, node, changes)) {}

// --- Verdicts

bool ChangeJudge::HasMajorityIn(const ring::Layout& layout) const {
  std::set<NodeId> voters;
  for (const ring::Member& member : layout.members()) {
    if (Answers(member.id)) voters.insert(member.id);
  }
  return layout.IsMajority(voters);
}

std::vector<insight::NodeView> ChangeJudge::ViewsOf(const ring::Layout& layout) const {
  std::vector<insight::NodeView> views;
  for (const ring::Member& member : layout.members()) {
    views.push_back({.member = {.id = member.id,
                                .name = member.name,
                                .zone = member.zone,
                                .weight = member.weight,
                                .region = member.region},
                     .status = wire::NodeStatus{
                         .ready = !faults_.failed.contains(member.id),
                         .counters = {{"now_out_of_room", faults_.full.count(member.id)}}}});
    if (!Answers(member.id)) views.back().status = Fail(Code::kUnavailable, "it is down");
  }
  return views;
}

bool ChangeJudge::IsWorse(const insight::BucketRules& rules,
                          const insight::BucketRules& before) const {
  const std::vector<insight::NodeView> views = ViewsOf(rules.layouts.back());
  const std::vector<insight::NodeView> views_before = ViewsOf(before.layouts.back());
  for (const insight::BucketClass& buckets : rules.classes) {
    const auto services = insight::ServiceOf(rules, buckets, views);
    const auto fails = [](const insight::PartitionService& each) { return each.IsWorseThan({}); };
    if (std::ranges::none_of(services, fails)) continue;
    std::set<const insight::BucketClass*> compared;
    for (const std::string& name : buckets.names) {
      const insight::BucketClass* const was = insight::FindClass(before, name);
      if (!compared.insert(was).second) continue;
      const auto former = insight::ServiceOf(before, *was, views_before);
      for (size_t i = 0; i < std::min(services.size(), former.size()); ++i) {
        if (services[i].IsWorseThan(former[i])) return true;
      }
    }
  }
  return false;
}

std::optional<insight::BucketRules> ChangeJudge::RulesDuringMove(
    const ring::Layout& next, const node::BucketTable& buckets) const {
  ring::LayoutHistory both = layouts_;
  if (both.Add(next)) return RulesOf(both, buckets);
  return std::nullopt;
}

std::optional<insight::BucketRules> ChangeJudge::FindOutage(
    const ring::Layout& next, const node::BucketTable& buckets) const {
  const insight::BucketRules now = BucketRulesIn(newest_, buckets_);
  if (auto during = RulesDuringMove(next, buckets);
      during && IsWorse(*during, RulesOf(layouts_, buckets_))) {
    return during;
  }
  insight::BucketRules after = BucketRulesIn(next, buckets);
  return IsWorse(after, now) ? std::optional(std::move(after)) : std::nullopt;
}

insight::Health ChangeJudge::VerdictBy(const insight::BucketRules& rules) const {
  const ring::Layout& read = rules.layouts[rules.reading];
  std::vector<insight::NodeView> views = ViewsOf(rules.layouts.back());
  std::erase_if(views, [&](const insight::NodeView& view) {
    return rules.layouts.size() == 1 && read.Find(view.member.id)->leaving;
  });
  return insight::JudgeCluster(read.has_regions() ? read.Only(read.first_region().id()) : read,
                               views, rules)
      .health;
}

std::optional<ring::BucketLosses> ChangeJudge::LossesWith(const ring::Layout& next) const {
  ring::LayoutHistory layouts = layouts_;
  if (!layouts.Add(next)) return std::nullopt;
  const auto lost = WithNewLosses(layouts, buckets_, LostBucketsOf(cluster_.settings()),
                                  LossList::Of(cluster_.settings()));
  return lost ? std::optional(lost->losses) : std::nullopt;
}

bool ChangeJudge::LosesData(std::span<const LayoutChange> changes) const {
  const auto plan = cluster_.PlanOnly(changes);
  return plan && LossesWith(plan->layout);
}

std::optional<insight::Health> ChangeJudge::VerdictOf(std::span<const LayoutChange> changes) const {
  std::vector<LayoutChange> made;
  for (const LayoutChange& change : changes) made.push_back(Softened(change));
  const auto plan = cluster_.PlanOnly(made);
  if (!plan) return std::nullopt;
  node::BucketTable buckets = buckets_;
  auto losses = LossesWith(plan->layout);
  if (!losses) return VerdictOfLayout(plan->layout, buckets);
  buckets.SetLost(*std::move(losses));
  return VerdictBy(BucketRulesIn(plan->layout, buckets));
}

insight::Health ChangeJudge::VerdictOfLayout(const ring::Layout& next,
                                             const node::BucketTable& buckets) const {
  std::optional<insight::BucketRules> rules = FindOutage(next, buckets);
  // The move cannot end while a member that leaves is down.
  const auto holds_up = [&](const ring::Member& each) { return each.leaving && !Answers(each.id); };
  if (!rules && std::ranges::any_of(next.members(), holds_up))
    rules = RulesDuringMove(next, buckets);
  return VerdictBy(rules ? *rules : BucketRulesIn(next, buckets));
}

std::optional<insight::Health> ChangeJudge::VerdictOfMove(const node::BucketTable& buckets) const {
  const auto plan = cluster_.PlanOnly({});
  if (!plan) return std::nullopt;
  return VerdictOfLayout(plan->layout, buckets);
}

// --- Obstacles

std::string ChangeJudge::SayRepairs() const {
  std::vector<std::string> repairs;
  if (const auto names = SayMachines(newest_, faults_.down); !names.empty())
    repairs.push_back(names + " to come back");
  if (!faults_.failed.empty())
    repairs.push_back("a working disk on " + SayMachines(newest_, faults_.failed));
  if (!faults_.full.empty())
    repairs.push_back("disk space on " + SayMachines(newest_, faults_.full));
  return repairs.empty() ? "more nodes or smaller quorums" : Listed(repairs);
}

std::string ChangeJudge::ObstacleToMove(const node::BucketTable& buckets) const {
  if (!HasMajority()) return kAwaitsMajority;
  if (!cluster_.MayMoveData()) return kAwaitsMove;
  if (faults_ == MemberFaults()) return {};
  // It could not end, and would keep every other bucket from changing for as long.
  for (const ring::Layout::Region& region : newest_.regions()) {
    const auto is_up = [&](const ring::Member& each) {
      return each.region == region.name() && Answers(each.id);
    };
    if (std::ranges::any_of(newest_.members(), is_up)) continue;
    return fmt::format("region {} to come back, because its data cannot move without it",
                       ring::ShownRegionName(region.name()));
  }
  const auto plan = cluster_.PlanOnly({});
  return plan && FindOutage(plan->layout, buckets) ? SayRepairs() + kWouldStopService : "";
}

LayoutChange ChangeJudge::Softened(const LayoutChange& change) const {
  if (!change.is_forced() || !Answers(change.id)) return change;
  if (change.id == cluster_.id() && cluster_.has_asked_to_go()) return change;
  // Such a member may be the reason why no data moves, and the other replicas have its writes.
  const bool is_stuck = faults_.failed.contains(change.id) ||
                        (faults_.full.contains(change.id) && layouts_.live().size() > 1);
  const bool is_only_fault = faults_.down.size() + faults_.failed.size() + faults_.full.size() == 1;
  if (is_stuck && is_only_fault && !LosesData({&change, 1})) return change;
  LayoutChange softened = change;
  softened.kind = change.kind == Kind::kRemove ? Kind::kLeave : Kind::kTakeOver;
  return softened;
}

std::string ChangeJudge::ObstacleToOne(const LayoutChange& change) const {
  if (!HasMajority()) return kAwaitsMajority;
  if (AddsNode(change) && !Answers(change.member.id)) return change.member.name + " to come back";
  const ring::Member* const member = newest_.Find(change.id);
  if (member == nullptr) return {};
  if (change.kind == Kind::kTakeOver && member->name == change.member.name) {
    return fmt::format("the old {} to stop, because it still answers", member->name);
  }
  if ((change.kind == Kind::kLeave || change.kind == Kind::kTakeOver) && member->leaving) {
    return fmt::format("{} to hand over its data", member->name);
  }
  return {};
}

// Members that are down serve nothing, so their removal does not wait for the sake of service.
std::string ChangeJudge::ObstacleToRemovals(std::span<const LayoutChange> changes) const {
  if (layouts_.IsFull()) return kAwaitsMove;
  const auto plan = cluster_.PlanOnly(changes);
  if (!plan) return {};
  const std::string left_down = SayMachines(plan->layout, faults_.down);
  if (!HasMajorityIn(plan->layout))
    return left_down + " to come back, because no majority would be left";
  const auto may_be_up = [&](const LayoutChange& each) {
    return faults_.unconfirmed.contains(each.id);
  };
  if (std::ranges::any_of(changes, may_be_up) && LossesWith(plan->layout)) {
    return "the other members to confirm the failure, because data may be lost";
  }
  return {};
}

bool ChangeJudge::FillsFullDisk(const ring::Layout& next) const {
  if (faults_.full.empty()) return false;
  for (const auto& move : MovesOf(newest_, buckets_.defaults(), next, buckets_.defaults())) {
    const auto is_receiver = [&](NodeId id) { return move.at("to") == newest_.Find(id)->name; };
    if (std::ranges::any_of(faults_.full, is_receiver)) return true;
  }
  return false;
}

std::string ChangeJudge::ObstacleToPlanned(std::span<const LayoutChange> changes) const {
  if (!cluster_.MayChangeMembers()) return kAwaitsMove;
  const bool shrinks = std::ranges::count(changes, Kind::kLeave, &LayoutChange::kind) > 0;
  if (faults_ == MemberFaults() && !shrinks) return {};
  const auto plan = cluster_.PlanOnly(changes);
  if (!plan) return "the other waiting changes, without which it is not possible";
  if (shrinks && !CheckRegionsOfLayout(newest_, plan->layout, buckets_)) {
    return "the buckets that need its region to move elsewhere";
  }
  if (FindOutage(plan->layout, buckets_)) return SayRepairs() + kWouldStopService;
  // A new node is the way out of a full disk.
  if (std::ranges::none_of(changes, AddsNode) && FillsFullDisk(plan->layout)) {
    return fmt::format("disk space on {}, or for a new node", SayMachines(newest_, faults_.full));
  }
  return {};
}

cluster::Permission ChangeJudge::Judge(std::span<const LayoutChange> changes) const {
  struct Order {
    std::string text;
    LayoutChange made;
    std::string obstacle;
  };
  std::vector<Order> orders;
  for (const LayoutChange& change : changes) {
    const LayoutChange made = Softened(change);
    orders.push_back({Describe(newest_, change), made, ObstacleToOne(made)});
  }
  const auto is_any = [](const LayoutChange&) { return true; };
  const auto is_forced = [](const LayoutChange& each) { return each.is_forced(); };
  const auto is_join = [](const LayoutChange& each) { return each.kind == Kind::kJoin; };
  const auto is_other = [&](const LayoutChange& each) {
    return !is_forced(each) && !is_join(each);
  };
  const auto open = [&](const auto& is_chosen) {
    std::vector<LayoutChange> chosen;
    for (const Order& order : orders) {
      if (order.obstacle.empty() && is_chosen(order.made)) chosen.push_back(order.made);
    }
    return chosen;
  };
  const auto hold = [&](const auto& is_chosen, const std::string& obstacle) {
    for (Order& order : orders) {
      if (order.obstacle.empty() && is_chosen(order.made)) order.obstacle = obstacle;
    }
  };
  // A change that waits must not hold up the removal or the new node that it may be waiting for.
  if (!open(is_forced).empty()) hold(is_forced, ObstacleToRemovals(open(is_forced)));
  if (!open(is_other).empty()) hold(is_other, ObstacleToPlanned(open(is_any)));
  if (open(is_other).empty() && !open(is_join).empty())
    hold(is_join, ObstacleToPlanned(open(is_any)));

  cluster::Permission permission{.layout = newest_.version(), .changes = open(is_any)};
  for (const Order& order : orders) {
    if (!order.obstacle.empty())
      permission.waiting.push_back(order.text + ": waits for " + order.obstacle);
  }
  return permission;
}

}  // namespace eddy::server
