#include "tests/simulator/operator/operator_checks.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "server/config/cluster_buckets.h"
#include "server/insight/verdict/cluster_verdict.h"
#include "tests/simulator/operator/sim_admin.h"

namespace eddy::sim {

namespace {

// As if the operator could not dial this member.
void HideMember(size_t index, PlantedBug bug, std::vector<insight::NodeFacts>* facts) {
  insight::NodeFacts& hidden = (*facts)[index];
  hidden.view.status = Fail(Code::kUnavailable, "no route to host");
  hidden.cluster.reset();
  if (bug != PlantedBug::kSilenceIsDeath) return;
  for (insight::NodeFacts& node : *facts) {
    if (!node.view.status) continue;
    for (wire::MemberStatus& member : node.view.status->members)
      member.reachable &= member.id != hidden.view.member.id;
  }
}

// Whether every live layout has a majority of well replicas, and the same other ones. If the lists
// differ in length, those that stay may have to copy too.
bool IsFreeToMove(const ring::LayoutHistory& layouts, ring::PartitionId partition,
                  node::ReplicaCount n, const std::set<NodeId>& well) {
  std::set<std::set<NodeId>> impaired_by_list;
  std::set<size_t> lengths;
  for (const ring::Layout& layout : layouts.live()) {
    for (const uint8_t count : {n.before(), n.now()}) {
      const auto replicas = layout.PreferenceList(partition, count);
      std::set<NodeId> impaired;
      for (const ring::MemberIndex replica : replicas) {
        if (!well.contains(layout.member(replica).id)) impaired.insert(layout.member(replica).id);
      }
      if (2 * impaired.size() >= replicas.size()) return false;
      impaired_by_list.insert(std::move(impaired));
      lengths.insert(replicas.size());
    }
  }
  return impaired_by_list.size() == 1 && (lengths.size() == 1 || impaired_by_list.contains({}));
}

}  // namespace

OperatorChecks::OperatorChecks(OperatedCluster* cluster) : cluster_(*cluster), keys_(cluster) {
  cluster_.Observe({.layout = std::bind_front(&OperatorChecks::NoteLayout, this),
                    .settings = std::bind_front(&OperatorChecks::NoteSettings, this),
                    .reaped = std::bind_front(&OperatedKeys::NoteReaped, &keys_)});
}

void OperatorChecks::NoteWeakQuorums(const ring::Layout& layout) {
  for (const ring::Layout::Region& region : layout.regions()) {
    std::set<std::string> zones;
    for (const ring::MemberIndex index : region.Walk({})) zones.insert(layout.member(index).zone);
    has_had_one_copy_ |= region.Walk({}).size() < 2;
    has_had_one_zone_ |= zones.size() < 2;
  }
}

void OperatorChecks::NoteLayout(const ring::Layout& before, const ring::Layout& after) {
  NoteWeakQuorums(before);
  NoteWeakQuorums(after);
  for (auto& [id, each] : accepted_) {
    each.is_done |= each.order.change && HasBegun(after, *each.order.change);
    each.is_done |= each.order.reversal == after.digest();
  }
  // A forced layout can take the version of one that only the lost members knew, and had marked.
  if (after.version() <= marked_layout_) marked_layout_ = 0;
  // Likewise, only lost members may have known of a removal.
  std::erase_if(departed_, [&](const auto& each) { return each.second > before.version(); });
  for (const ring::Member& member : after.members()) {
    if (before.Find(member.id) == nullptr && departed_.contains(member.id))
      cluster_.Wrong(fmt::format("departed: {} had left, and was admitted again", member.name));
  }
  // The only member of the first of two regions decides alone, also while it can reach nobody.
  const SimNode* const isolated = cluster_.isolated();
  const bool is_decided_apart = isolated != nullptr && before.IsMajority({isolated->id()});
  for (const ring::Member& member : before.members()) {
    if (after.Find(member.id) != nullptr) continue;
    departed_[member.id] = after.version();
    const SimNode& node = cluster_.NodeOf(member.id);
    const bool answers = node.running() && isolated != &node && !is_decided_apart &&
                         cluster_.calm_for() >= kNoticeMax;
    if (member.leaving && answers && !node.disk_full()) continue;
    ++forced_removals_;
    removed_zones_.insert(member.region + "/" + member.zone);
    if (answers && !node.disk_full() && !node.waits()) {
      cluster_.Wrong(
          fmt::format("handover: {} answers, and was removed with its data", member.name));
    }
    if (after.FindRegion(member.region) != nullptr) continue;
    // Eventual buckets are copied between regions in the background.
    keys_.Excuse(&OperatedKeys::Key::IsEventual);
  }
}

void OperatorChecks::NoteSettings(const cluster::Settings& settings) {
  for (auto& [id, each] : accepted_)
    each.is_done |= each.order.buckets && settings.HasMade(each.order.buckets->order.id);
  if (const auto zones = server::LostZonesOf(settings);
      !zones.empty() && zones.back().layout > noted_layout_) {
    noted_layout_ = zones.back().layout;
    if (forced_removals_ == 0) cluster_.Wrong("marks: a zone is noted, and no member was given up");
    keys_.Excuse(&OperatedKeys::Key::is_in_one_zone);
  }
  if (const auto* const carts = settings.Find(server::SettingOfBucket("carts")))
    has_had_one_copy_ |= OperatedCluster::Json::parse(carts->text).value("n", 0) == 1;
  const insight::LostBuckets lost = server::LostBucketsOf(settings);
  if (lost.layout == std::exchange(marked_layout_, lost.layout)) return;
  if (forced_removals_ == 0)
    cluster_.Wrong("marks: a loss is marked, although no member was given up");
  const bool is_one_failure =
      forced_removals_ == 1 || (removed_zones_.size() == 1 && !has_had_one_zone_);
  if (is_one_failure && !has_had_one_copy_ && lost.Contains("carts"))
    cluster_.Wrong("marks: the loss of one machine or zone has marked a bucket with w = 2");
  const auto is_marked = [&](const OperatedKeys::Key& key) {
    return lost.Of(key.bucket).Contains(ring::TokenOf(key.bucket, key.name));
  };
  if (keys_.Excuse(is_marked) > 0) cluster_.Count("writes_marked_lost");
}

void OperatorChecks::NoteAcceptedOrders(const SimNode& asked) {
  constexpr std::chrono::milliseconds kStoredWithin{30};
  const bool is_heard = cluster_.calm_for() >= kNoticeMax && cluster_.isolated() != &asked;
  std::set<NodeId> witnesses;
  for (const SimNode* node : cluster_.Members()) {
    const bool hears = node == &asked || (is_heard && cluster_.isolated() != node);
    if (hears && !node->disk_full()) witnesses.insert(node->id());
  }
  bool is_news = false;
  for (const auto& [id, order] : asked.admin().cluster().book().orders()) {
    if (order.taker != asked.id() || accepted_.contains(id)) continue;
    // The node may be behind.
    const bool is_done = order.change
                             ? HasBegun(cluster_.newest(), *order.change) ||
                                   HasBegun(asked.layouts()->newest(), *order.change)
                             : order.reversal && cluster_.newest().version() > order.layout;
    accepted_.emplace(id, Accepted{.order = order, .witnesses = witnesses, .is_done = is_done});
    cluster_.Count("orders_accepted");
    is_news = true;
  }
  if (is_news) cluster_.Pass(kStoredWithin);
}

void OperatorChecks::CheckOrders() {
  for (const auto& [id, each] : accepted_) {
    // A cancellation that another layout has overtaken cannot be told from one that has ended.
    const bool is_overtaken =
        each.order.reversal && cluster_.newest().version() > each.order.layout;
    if (each.is_done || is_overtaken) continue;
    const std::string ended = each.order.text + std::string(cluster::kOrderEnded);
    const auto reports_end = [&](const cluster::LayoutNote& note) {
      return !note.changes.empty() && note.changes.front().starts_with(ended);
    };
    for (const SimNode* node : cluster_.Members()) {
      if (!each.witnesses.contains(node->id())) continue;
      if (std::ranges::any_of(node->admin().cluster().log().notes(), reports_end)) continue;
      return cluster_.Wrong(fmt::format("orders: '{}' was accepted, and {} has forgotten it",
                                        each.order.text, node->name()));
    }
  }
}

std::optional<std::string> OperatorChecks::CommonState() const {
  std::set<std::string> states;
  for (const SimNode* node : cluster_.Members()) {
    if (!node->ready()) return std::nullopt;
    states.insert(OperatedCluster::StateOf(*node));
  }
  // A node that has just been admitted is not among those until the layout has reached it.
  for (const SimNode* node : cluster_.All()) {
    const bool hears = node->running() && node != cluster_.isolated();
    const bool is_admitted = cluster_.newest().Find(node->id()) != nullptr;
    if (hears && is_admitted && node->layouts() == nullptr) return std::nullopt;
  }
  return states.size() == 1 ? std::optional(*states.begin()) : std::nullopt;
}

std::optional<OperatorChecks::Services> OperatorChecks::Predict() {
  if (!CommonState() || cluster_.calm_for() < kNoticeMax) return std::nullopt;
  SimNode* const asked = cluster_.Members().front();
  const insight::BucketRules rules = asked->admin().Rules();
  const std::vector<insight::NodeView> views = insight::ViewsOf(cluster_.Gather(asked));
  Services services;
  for (const char* bucket : kOperatedBuckets)
    services[bucket] = ServiceOf(rules, *FindClass(rules, bucket), views);
  return services;
}

void OperatorChecks::CheckServiceKept(const Services& before, uint64_t removals_before) {
  const auto after = Predict();
  if (!after || forced_removals_ != removals_before || cluster_.isolated() != nullptr) return;
  for (const auto& [bucket, services] : *after) {
    for (size_t i = 0; i < services.size(); ++i) {
      if (!services[i].IsWorseThan(before.at(bucket)[i])) continue;
      cluster_.Wrong(
          fmt::format("service: a change has stopped requests to {} ({})", bucket, *CommonState()));
    }
  }
}

std::optional<uint32_t> OperatorChecks::FindFreePartition() const {
  std::set<NodeId> well;
  const SimNode* witness = nullptr;
  for (const SimNode* node : cluster_.Members()) {
    if (node->disk_full()) continue;
    well.insert(node->id());
    witness = node;
  }
  if (witness == nullptr || cluster_.isolated() != nullptr) return std::nullopt;
  const ring::LayoutHistory& layouts = *witness->layouts();
  const auto can_decide = [&](const ring::Layout& layout) { return layout.IsMajority(well); };
  // The partitions of regions may have to move together.
  if (layouts.has_regions() || !std::ranges::all_of(layouts.live(), can_decide))
    return std::nullopt;
  for (ring::PartitionId partition; partition.value < layouts.newest().partition_count();
       ++partition.value) {
    const ring::PartitionState& state = layouts.table().Of(partition);
    if (state.serving == layouts.newest().version() && state.former == 0) continue;
    const auto is_free = [&](node::ReplicaCount n) {
      return IsFreeToMove(layouts, partition, n, well);
    };
    if (std::ranges::all_of(witness->buckets().ReplicaCounts(), is_free)) return partition.value;
  }
  return std::nullopt;
}

void OperatorChecks::CheckMovesGoOn() {
  constexpr std::chrono::seconds kMovesMax{30};
  if (cluster_.PassUntil(kMovesMax, [&] { return !FindFreePartition(); }) || cluster_.is_broken())
    return;
  cluster_.Wrong(fmt::format("moves: partition {} waits for members that it does not need ({})",
                             *FindFreePartition(),
                             OperatedCluster::StateOf(*cluster_.Members().front())));
}

void OperatorChecks::CheckVerdict() {
  using insight::Service;
  const std::optional<std::string> state = CommonState();
  // The leaders follow a new layout within this time.
  cluster_.Pass(std::chrono::seconds(1));
  const auto predicted = Predict();
  if (!predicted) return;
  for (const auto& [bucket, services] : *predicted) {
    const auto partition = static_cast<uint32_t>(cluster_.random().Below(services.size()));
    std::vector<OperatedCluster::Request> requests;
    for (SimNode* node : cluster_.Members()) {
      for (const bool reads : {false, true}) {
        requests.emplace_back(
            node,
            keys_.NewWrite(bucket, services.size() > 1 ? std::optional(partition) : std::nullopt));
        if (reads) requests.back().second.action = wire::GetAction{};
      }
    }
    const std::vector<wire::ClientReply> replies = keys_.Send(requests);
    if (!state || state != CommonState()) return;
    for (const bool reads : {false, true}) {
      std::string error;
      for (size_t i = reads ? 1 : 0; i < replies.size(); i += 2) {
        if (replies[i].error) error = requests[i].first->name() + ": " + replies[i].error->text;
      }
      const Service service = reads ? services[partition].reads : services[partition].writes;
      // A read that needs fallback nodes has no guarantee either way.
      if ((reads && service == Service::kFallback) ||
          (service == Service::kRefused) != error.empty())
        continue;
      cluster_.Wrong(fmt::format("verdict: it is wrong about {} of {} in partition {} ({}): {}",
                                 reads ? "reads" : "writes", bucket, partition, *state,
                                 error.empty() ? "all succeed" : error));
    }
  }
  cluster_.Count("verdicts_checked");
}

std::vector<insight::Finding> OperatorChecks::CheckAdvice(SimNode* asked) {
  std::vector<insight::NodeFacts> facts = cluster_.Gather(asked);
  const bool may_hide = cluster_.isolated() == nullptr && cluster_.calm_for() >= kNoticeMax;
  for (size_t i = 0; may_hide && i < facts.size(); ++i) {
    if (facts[i].view.member.id != asked->id() && cluster_.random().Chance(1, 6))
      HideMember(i, cluster_.bug(), &facts);
  }
  const insight::BucketRules rules = asked->admin().Rules();
  std::vector<insight::Finding> findings = insight::Diagnose(facts, "", rules);
  std::string problem;
  for (const insight::Finding& finding : findings) {
    if (finding.weight == insight::Weight::kProblem) problem = finding.text;
    if (finding.advice.contains("--yes"))
      cluster_.Wrong("advice: it skips the question: " + finding.advice);
    if (!finding.advice.contains("--lost") && !finding.advice.contains("--replace")) continue;
    for (const SimNode* node : cluster_.Members()) {
      if (finding.advice.contains(node->name())) {
        cluster_.Wrong(
            fmt::format("advice: it gives up {}, which runs: {}", node->name(), finding.advice));
      }
    }
  }
  const insight::Health health =
      JudgeCluster(asked->admin().layout(), insight::ViewsOf(facts), rules).health;
  const bool has_problem = !problem.empty();
  if (health.verdict == (has_problem ? insight::Verdict::kSafe : insight::Verdict::kImpaired) &&
      may_hide && Predict()) {
    cluster_.Wrong(fmt::format("advice: doctor finds {}, and status says {}",
                               has_problem ? "that " + problem : "no problem", health.headline));
  }
  return findings;
}

}  // namespace eddy::sim
