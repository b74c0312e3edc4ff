#include "tests/simulator/cluster.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "base/check.h"
#include "node/cluster/decided.h"
#include "ring/layout.h"
#include "ring/token.h"
#include "storage/features/transaction_buckets.h"
#include "storage/records/key.h"
#include "tests/simulator/availability/cart_world.h"
#include "tests/simulator/cluster_world.h"
#include "tests/simulator/operator/operator_world.h"
#include "tests/simulator/regions/region_world.h"
#include "tests/simulator/replica_changes.h"

namespace eddy::sim {

namespace {

using std::chrono::milliseconds;

std::vector<SimKey> MakeKeys(const Plan& plan, const ring::Layout& layout) {
  std::vector<SimKey> keys;
  for (uint32_t bucket = 0; bucket < plan.buckets.size(); ++bucket) {
    for (uint32_t i = 0; i < plan.workload.keys_per_bucket; ++i) {
      SimKey key;
      key.bucket = bucket;
      key.key = fmt::format("k{}", i);
      const std::string& name = plan.buckets[bucket].name;
      const ring::Token token = ring::TokenOf(name, key.key);
      key.encoded = storage::EncodeKey({token.value, name, key.key});
      Cluster::PutOnRing(&key, layout);
      keys.push_back(std::move(key));
    }
  }
  return keys;
}

// The gate and the marker have nothing to do in other runs, and would only cost time.
Plan WithAdmin(Plan plan) {
  plan.has_admin = plan.MembersChange() || plan.replicas_change;
  return plan;
}

// Of buckets that the checker does not know.
bool IsOfAnotherBucket(std::string_view key) {
  const std::string_view bucket = storage::DecodeKey(key)->bucket;
  return storage::HoldsTransactions(bucket) || bucket == kSessionBucket || IsOfRowBucket(key) ||
         IsOrderedBucket(bucket) || bucket.starts_with(node::BucketTable::kRedisBucket);
}

}  // namespace

void Cluster::PutOnRing(SimKey* key, const ring::Layout& layout) {
  key->walk.clear();
  const ring::Token token{storage::TokenOfKey(key->encoded)};
  for (const ring::MemberIndex member : layout.Walk(layout.PartitionOf(token))) {
    key->walk.push_back(Machines::IndexOf(layout.member(member).id));
  }
}

Cluster::Cluster(const RunOptions& options)
    : Machines(WithAdmin(DrawPlan(options.plan)), options.bug, options.listener),
      length_(options.length),
      keys_(MakeKeys(plan_, layout_)),
      checker_(&world_, plan_, keys_),
      refusals_(&world_, &plan_, std::bind_front(&Checker::Fail, &checker_)),
      edits_(plan_),
      registers_(plan_),
      claims_(plan_),
      sessions_(plan_),
      transactions_(plan_),
      locks_(edits_.bucket()) {
  checker_.SetRottenNow([this](KeyIndex key) {
    uint64_t copies = 0;
    for (const auto& node : nodes_) copies += node->RottenCopies(keys_[key.value].encoded);
    return copies;
  });
  if (!plan_.machine_of.empty() || plan_.zones > 1) {
    checker_.SetCopiesNow(
        [this](KeyIndex key, std::span<const lattice::Dot> dots) { return CopiesOf(key, dots); });
  }
  checker_.SetLayouts({.oldest_in_use = std::bind_front(&Cluster::OldestLayoutInUse, this),
                       .has_moved_since = std::bind_front(&Cluster::HasMovedSince, this),
                       .first_place = std::bind_front(&Cluster::FirstPlaceOf, this)});
  workload_ = std::make_unique<Workload>(&world_, plan_, keys_, &checker_, this, random_.Fork());
  faults_ = std::make_unique<Faults>(&world_, plan_, this, random_.Fork());
  const auto fail = [this](std::string what) {
    if (ChecksFrontEnds()) checker_.Fail(std::move(what));
  };
  if (plan_.tables) {
    tables_ =
        std::make_unique<TableClients>(TableClients::Setting{.world = &world_,
                                                             .plan = &plan_,
                                                             .nodes = &nodes_,
                                                             .fail = fail,
                                                             .black_out = [this] { BlackOut(); }},
                                       random_.Fork());
  }
  if (plan_.lasting) {
    const auto send = [this](const Probe& probe) {
      tables_ ? tables_->Send(probe) : redis_->Send(probe);
    };
    availability_.emplace(Availability::Setting{.world = &world_,
                                                .plan = &plan_,
                                                .layout = &layout_,
                                                .nodes = &nodes_,
                                                .network = network_.get(),
                                                .bug = bug_,
                                                .send = send,
                                                .fail = fail});
  }
  if (plan_.rewinds) {
    rewinds_ = std::make_unique<RewindJudge>(RewindJudge::Setting{.world = &world_,
                                                                  .plan = &plan_,
                                                                  .nodes = &nodes_,
                                                                  .transactions = &transactions_,
                                                                  .bug = bug_,
                                                                  .fail = fail});
    checker_.ReportWritesTo(std::bind_front(&RewindJudge::Acknowledged, rewinds_.get()));
  }
  if (!plan_.redis) return;
  redis_ = std::make_unique<RedisWorkload>(
      RedisWorkload::Setting{.world = &world_, .plan = &plan_, .nodes = &nodes_, .fail = fail},
      random_.Fork());
}

Report Cluster::Run() {
  world_.trace.Tell(world_.now, "{}", DescribePlan(plan_));
  for (uint8_t i = 0; i < plan_.nodes; ++i) {
    const int64_t skew_most = plan_.clock_skew_max.count();
    nodes_[i]->SetSkew(milliseconds(
        static_cast<int64_t>(random_.Below(static_cast<uint64_t>(2 * skew_most + 1))) - skew_most));
    if (plan_.drift_ppm_max > 0) {
      nodes_[i]->SetDrift(static_cast<int64_t>(random_.Below(2 * plan_.drift_ppm_max + 1)) -
                          plan_.drift_ppm_max);
    }
    const Duration most = i < plan_.founders ? milliseconds(100) : length_ / 2;
    ScheduleStart(NodeIndex{i}, Duration(random_.Below(static_cast<uint64_t>(most.count()))));
  }
  workload_->Begin();
  faults_->Begin();
  world_.Schedule(kWatchPeriod, Event{.kind = Event::Kind::kPhase, .node = {}, .peer = {}});

  while (phase_ != Phase::kOver && checker_.violation().empty()) {
    Event event{};
    if (TakeEvent(&event)) Dispatch(event);
    ++events_;
  }

  Report report;
  report.seed = plan_.seed;
  report.violation = checker_.violation();
  report.trace_hash = world_.trace.hash();
  report.simulated = world_.now.time_since_epoch();
  report.nodes = plan_.nodes;
  report.events = events_;
  report.messages = network_->delivered();
  report.operations = workload_->operations();
  report.done = workload_->done();
  report.not_done = workload_->not_done();
  report.unknown = workload_->unknown();
  report.replies_checked = checker_.checked();
  report.faults = faults_->counts();
  if (tables_) world_.rules.ChecksData("tables, rows and their indexes", ChecksFrontEnds());
  if (rewinds_) world_.rules.ChecksData("restores to a point in time", ChecksFrontEnds());
  if (redis_) redis_->CountCheckers(ChecksFrontEnds());
  if (redis_) report.counters = redis_->Counters();
  if (tables_) report.counters = tables_->Counters();
  if (rewinds_) report.counters.merge(rewinds_->Counters());
  report.counters["refusals_checked"] = refusals_.refusals_checked();
  report.counters.merge(world_.rules.Counters());
  if (availability_) report.counters.merge(availability_->Counters());
  for (const auto& node : nodes_) {
    for (const wire::Counter& counter : node->Counters()) {
      report.counters[counter.name] += counter.value;
    }
    // Requests are still running, and must end before their clients do.
    if ((rewinds_ || plan_.connections) && node->running()) node->Kill();
  }
  return report;
}

void Cluster::Dispatch(const Event& event) {
  if (DispatchToMachines(event)) return;
  switch (event.kind) {
    case Event::Kind::kStart:
      return Start(event.node);
    case Event::Kind::kSubmit:
    case Event::Kind::kClient:
    case Event::Kind::kPatience:
      return workload_->OnEvent(event);
    case Event::Kind::kLockWritten:
      return ClaimLock(event.argument);
    case Event::Kind::kRedisStep:
    case Event::Kind::kRedisReplied:
      return redis_->OnEvent(event);
    case Event::Kind::kTableCall:
    case Event::Kind::kTableStep:
      return tables_->calls().OnEvent(event);
    case Event::Kind::kFaultBegins:
    case Event::Kind::kFaultEnds:
      return faults_->OnEvent(event);
    case Event::Kind::kAvailability:
      return availability_->Tick();
    case Event::Kind::kPhase:
      return OnPhase();
    default:
      CHECK(false);
  }
}

// --- Between the parts

void Cluster::Deliver(NodeIndex to, NodeIndex from, wire::PeerMessage&& message) {
  refusals_.Delivered(to, from, message);
  Machines::Deliver(to, from, std::move(message));
}

void Cluster::PeerDown(NodeIndex at, NodeIndex peer, bool closed) {
  refusals_.PeerDown(at, peer);
  if (availability_ && closed) availability_->NoteClosed(at, peer);
  Machines::PeerDown(at, peer, closed);
}

void Cluster::Answered(NodeIndex at, uint64_t ticket, wire::ClientReply reply) {
  world_.trace.Mix(reply);
  if (rewinds_ && Ledger::IsMine(ticket)) return rewinds_->Answered(at, ticket, reply);
  if (TransactionJudge::IsMine(ticket)) {
    std::string wrong = transactions_.Answered(ticket, reply, world_.now);
    if (!wrong.empty()) checker_.Fail(std::move(wrong));
    return;
  }
  if (RegisterJudge::IsMine(ticket)) {
    if (world_.trace.told()) {
      world_.trace.Tell(world_.now, "n{} answers #{}: {}", at.value, ticket, Describe(reply));
    }
    std::string wrong = registers_.Answered(ticket, reply, world_.now);
    if (!wrong.empty()) checker_.Fail(std::move(wrong));
    return;
  }
  if (ClaimJudge::IsMine(ticket)) {
    std::string wrong = claims_.Answered(ticket, reply);
    if (!wrong.empty()) checker_.Fail(std::move(wrong));
    return;
  }
  if (SessionJudge::IsMine(ticket)) {
    std::string wrong = sessions_.Answered(ticket, reply, &world_.rules);
    if (!wrong.empty()) checker_.Fail(std::move(wrong));
    return;
  }
  if (EditJudge::IsMine(ticket)) return EditAnswered(ticket, reply);
  if (LockJudge::IsMine(ticket)) {
    if (!locks_.Answered(ticket, reply)) return;
    return world_.Schedule(
        {}, Event{.kind = Event::Kind::kLockWritten, .node = {}, .peer = {}, .argument = ticket});
  }
  refusals_.Answered(at, reply);
  workload_->Answered(at, ticket, std::move(reply));
}

void Cluster::Applied(NodeIndex at, const AppliedWrite& write) {
  if (world_.trace.told()) {
    world_.trace.Tell(world_.now, "n{} applies {}: {}", at.value,
                      write.sibling != nullptr ? Describe(write.sibling->dot) : "a delete",
                      DescribeRecord(write.record));
  }
  // The others' chunks are emptied by deletes.
  if (edits_.Names(storage::KeyWithoutChunk(write.key))) return;
  if (locks_.Names(write.key) || IsOfAnotherBucket(write.key)) return;
  if (rewinds_) rewinds_->Applied(at, write);
  if (At(at).Settled()) refusals_.Applied(at, write);
  checker_.Applied(at, nodes_[at.value]->life(), write);
}

void Cluster::Reaped(NodeIndex at, std::string_view key, std::string_view tombstone) {
  if (world_.trace.told()) {
    world_.trace.Tell(world_.now, "n{} drops {}, {}", at.value, storage::DecodeKey(key)->key,
                      DescribeRecord(tombstone));
  }
  const std::string own = storage::KeyWithoutChunk(key);
  const bool judged = edits_.Names(own) || locks_.Names(key) || registers_.Names(key) ||
                      ClaimJudge::Names(key) || transactions_.Names(key) || IsOfAnotherBucket(key);
  if (!judged) {
    if (rewinds_) rewinds_->Reaped(key, tombstone);
    checker_.Reaped(key, tombstone);
  }
}

uint64_t Cluster::OldestLayoutInUse() const {
  uint64_t oldest = layouts_.empty() ? 0 : layouts_.rbegin()->first;
  for (const auto& node : nodes_) {
    if (node->routing()) oldest = std::min(oldest, node->routing()->oldest().version());
  }
  return oldest;
}

bool Cluster::HasMovedSince(KeyIndex key, uint64_t version) const {
  const SimKey& named = keys_[key.value];
  const BucketPlan& bucket = plan_.buckets[named.bucket];
  const uint8_t n = bucket.moves ? plan_.ReplicasMost() : bucket.properties.n;
  const ring::Token token{storage::TokenOfKey(named.encoded)};
  std::set<std::vector<NodeId>> lists;
  for (auto each = layouts_.lower_bound(version); each != layouts_.end(); ++each) {
    const ring::Layout& layout = each->second;
    std::vector<NodeId> list;
    for (const ring::MemberIndex replica : layout.PreferenceList(layout.PartitionOf(token), n)) {
      list.push_back(layout.member(replica).id);
    }
    lists.insert(std::move(list));
  }
  return lists.size() > 1;
}

size_t Cluster::FirstPlaceOf(KeyIndex key, NodeIndex node) const {
  if (layouts_.empty()) return 0;
  SimKey named = keys_[key.value];
  size_t first = kNodesMax;
  for (auto each = layouts_.lower_bound(OldestLayoutInUse()); each != layouts_.end(); ++each) {
    PutOnRing(&named, each->second);
    const auto place = std::ranges::find(named.walk, node);
    if (place != named.walk.end())
      first = std::min(first, static_cast<size_t>(place - named.walk.begin()));
  }
  return first;
}

void Cluster::Learnt(NodeIndex at, const ring::LayoutHistory& layouts) {
  refusals_.LayoutsChanged(at);
  uint64_t& newest_before = newest_known_[at.value];
  if (newest_before < layouts.newest().version()) checker_.HistoryMayBegin();
  newest_before = layouts.newest().version();
  if (!origin_) origin_ = layouts.origin();
  if (*origin_ != layouts.origin()) {
    return checker_.Fail(fmt::format("n{} belongs to a second cluster", at.value));
  }
  CheckVotes(at);
  for (const ring::Layout& layout : layouts.live()) {
    const auto [known, fresh] = layouts_.emplace(layout.version(), layout);
    if (known->second.digest() != layout.digest()) {
      checker_.Fail(
          fmt::format("n{} knows another layout {} than others", at.value, layout.version()));
    }
    if (!fresh) continue;
    for (const ring::Member& member : layout.members()) {
      const SimNode& node = *nodes_[IndexOf(member.id).value];
      if (node.id() != member.id || !node.waits() || called_.contains(member.id)) continue;
      checker_.Fail(fmt::format("{} waits, and was let in by no order", member.name));
    }
    const auto before = layouts_.find(layout.version() - 1);
    if (before == layouts_.end()) continue;
    CheckSuccession(before->second, layout);
    for (const ring::Member& member : layout.members()) {
      const auto had_it = [&](const auto& each) { return each.second.Find(member.id) != nullptr; };
      if (!had_it(*before) && std::any_of(layouts_.begin(), before, had_it)) {
        checker_.Fail(fmt::format("{} had left, and was admitted again", member.name));
      }
    }
  }
  if (world_.trace.told()) {
    world_.trace.Tell(world_.now, "n{} knows {}", at.value, Describe(layouts));
  }
}

void Cluster::Learnt(NodeIndex at, const cluster::Settings& settings) {
  world_.trace.Tell(world_.now, "n{} knows settings {}", at.value, settings.version());
  CheckVotes(at);
  if (std::string wrong = settings_.Learnt(settings); !wrong.empty()) {
    checker_.Fail(fmt::format("n{}: {}", at.value, wrong));
  }
}

void Cluster::ChangeSettings() {
  if (!plan_.settings_change || !random_.Chance(1, 3)) return;
  SimNode* asked = DrawOrderTaker();
  if (asked == nullptr) return;
  auto order = settings_.Draw(asked->settings(), kWallAtStart, &random_);
  world_.trace.Tell(world_.now, "{} is to change the settings: {}", asked->name(), order.id);
  static_cast<void>(asked->Order(std::move(order)));
}

void Cluster::ChangeReplicas() {
  if (!plan_.replicas_change || !random_.Chance(1, 6)) return;
  SimNode* asked = DrawOrderTaker();
  if (asked == nullptr) return;
  auto order = settings_.OrderOf(DrawReplicaChange(plan_, buckets_, asked->settings(), &random_),
                                 kWallAtStart);
  world_.trace.Tell(world_.now, "{} is to make it {} replicas ({} before)", asked->name(),
                    *order.changes[0].value, *order.changes[1].value);
  static_cast<void>(asked->Order(std::move(order)));
}

void Cluster::CancelChange() {
  // A node whose join is cancelled loses its disk, and its history with it.
  if (plan_.rewinds) return;
  SimNode& asked = *nodes_[cancel_random_.Below(plan_.nodes)];
  if (!asked.ready() || asked.stopping() || asked.layouts() == nullptr) return;
  if (plan_.replicas_change && asked.MayCancelMove() && cancel_random_.Chance(1, 8)) {
    world_.trace.Tell(world_.now, "{} is to cancel the change of n", asked.name());
    static_cast<void>(
        asked.Order(settings_.OrderOf(CancelReplicaChange(asked.settings()), kWallAtStart)));
  }
  if (!plan_.MembersChange() || !plan_.focus.empty() || !cancel_random_.Chance(1, 24)) return;
  // Enough must stay, and Leave counts a cancellation as one member that goes.
  const std::span<const ring::Layout> live = asked.layouts()->live();
  const std::vector<ring::Member>& before = live[std::max<size_t>(live.size(), 2) - 2].members();
  if (std::ranges::count(before, false, &ring::Member::leaving) < 3 ||
      asked.layouts()->newest().members().size() > before.size() + 1 ||
      std::ranges::any_of(nodes_, [](const auto& each) { return each->orders() > 0; })) {
    return;
  }
  if (asked.Cancel()) world_.trace.Tell(world_.now, "{} is to cancel the change", asked.name());
}

void Cluster::CheckReplicaCounts() {
  if (!plan_.replicas_change) return;
  for (const auto& each : nodes_) {
    if (!each->ready() || each->layouts() == nullptr) continue;
    const node::BucketTable& table = each->buckets_in_force();
    const node::ReplicaCount n = table.Find(kMovingBucket).replicas();
    // Its newest settings may still be on their way from the cluster to the node.
    if (table.replicas_since() != each->settings().replicas_since() ||
        n.now() != BucketsOf(buckets_, each->settings(), false).Find(kMovingBucket).n) {
      continue;
    }
    // An older layout may be live only because this node has not heard of its end.
    const uint64_t from = each->settings().replicas_from();
    const uint64_t first_changed = from != 0 ? from : table.replicas_since();
    for (const ring::Layout& layout : each->layouts()->live()) {
      if (layout.version() + 1 < first_changed) continue;
      const uint8_t count = table.CountsBefore(layout.version()) ? n.before() : n.now();
      const uint8_t known = replicas_by_layout_.emplace(layout.version(), count).first->second;
      if (count == known) continue;
      return checker_.Fail(fmt::format("{} counts {} replicas in layout {}, which had {}",
                                       each->name(), count, layout.version(), known));
    }
  }
}

// Where one node was told to take over from another one, with its weight and zone, and nothing else
// has changed, the one owns what the other did, and nothing else has moved.
void Cluster::CheckSuccession(const ring::Layout& before, const ring::Layout& after) {
  const ring::Member* went = nullptr;
  const ring::Member* came = nullptr;
  for (const ring::Member& member : before.members()) {
    const ring::Member* now = after.Find(member.id);
    if (now != nullptr && now->weight == member.weight && now->zone == member.zone) continue;
    if (went != nullptr || (now != nullptr && now->weight != 0)) return;
    went = &member;
  }
  for (const ring::Member& member : after.members()) {
    if (before.Find(member.id) != nullptr) continue;
    if (came != nullptr) return;
    came = &member;
  }
  if (went == nullptr || came == nullptr) return;
  const auto told = successors_.find(went->id);
  const bool lost = IndexOf(went->id) == IndexOf(came->id);  // and its machine came back
  if (!lost && (told == successors_.end() || told->second != came->id)) return;
  if (went->weight != came->weight || went->zone != came->zone) return;
  for (uint32_t i = 0; i < before.partition_count(); ++i) {
    const ring::PartitionId partition{i};
    const NodeId owned = before.member(before.OwnerOf(partition)).id;
    const NodeId owns = after.member(after.OwnerOf(partition)).id;
    if (owns == (owned == went->id ? came->id : owned)) continue;
    return checker_.Fail(
        fmt::format("{} came for {}, and partition {} went elsewhere", came->name, went->name, i));
  }
}

bool Cluster::Submit(NodeIndex node, uint64_t ticket, wire::ClientRequest request) {
  SimNode& target = *nodes_[node.value];
  if (!target.running() || target.stopping()) return false;
  refusals_.Submitted(request);
  target.Submit(ticket, std::move(request));
  return true;
}

std::optional<VirtualTime> Cluster::AwakeSince(NodeIndex node) const {
  const SimNode& target = *nodes_[node.value];
  if (target.paused(world_.now)) return std::nullopt;
  return target.paused_until();
}

VirtualTime Cluster::AwaitsDisksUntil(NodeIndex node) const {
  return nodes_[node.value]->awaits_disks_until();
}

// --- Processes

void Cluster::Start(NodeIndex node) {
  SimNode& target = *nodes_[node.value];
  if (target.running()) return;
  checker_.HistoryMayBegin();
  if (!target.Start()) return ScheduleStart(node, milliseconds(300));
  if (plan_.mixed) {
    network_->SetVersion(node, random_.Chance(1, 2) ? Version::kNext : Version::kThis);
  }
  world_.trace.Tell(world_.now, "n{} starts", node.value);
  network_->ProcessUp(node);
}

void Cluster::TakeDown(NodeIndex node, Fault how) {
  SimNode& target = *nodes_[node.value];
  world_.trace.Tell(world_.now, "n{} goes down: {}", node.value,
                    kFaultNames[static_cast<size_t>(how)]);
  switch (how) {
    case Fault::kCleanStop:
      return target.BeginStop();
    case Fault::kKill:
      target.Kill();
      checker_.ProcessLost(node);
      return ProcessGone(node, false);
    case Fault::kPowerLoss:
      target.PowerLoss();
      checker_.PowerLost(node);
      return ProcessGone(node, true);
    case Fault::kWipe:
      target.PowerLoss();
      checker_.DiskLost(node);
      edits_.NoteLostDisk();
      sessions_.NoteLostDisk();
      ProcessGone(node, true);
      return target.Rebirth(true);
    case Fault::kRollback:
      checker_.DiskLost(node);
      if (target.running()) TakeDown(node, Fault::kKill);
      return;
    default:
      CHECK(false);
  }
}

void Cluster::BlackOut() {
  if (phase_ != Phase::kBreaking) return;
  for (NodeIndex node; node.value < plan_.nodes; ++node.value) {
    if (!At(node).running()) continue;
    TakeDown(node, Fault::kPowerLoss);
    ScheduleStart(node, milliseconds(random_.Below(100)));
  }
}

void Cluster::Stopped(NodeIndex at, bool clean) {
  world_.trace.Tell(world_.now, "n{} has stopped{}", at.value, clean ? "" : ", but not in order");
  if (!clean) checker_.ProcessLost(at);
  ProcessGone(at, false);
  const auto least = static_cast<uint64_t>(plan_.faults.lasts.least.count());
  ScheduleStart(at, Duration(random_.Between(least, 4 * least)));
}

void Cluster::ProcessGone(NodeIndex node, bool abrupt) {
  refusals_.ProcessGone(node);
  network_->ProcessDown(node, abrupt);
  workload_->ProcessGone(node, nodes_[node.value]->life());
}

bool Cluster::Healthy() const {
  const ring::Layout* newest = NewestLayout();
  const auto is_well = [&](const auto& node) {
    return node->ready() && !node->stopping() && !node->paused(world_.now) && node->Settled() &&
           node->layouts()->newest().version() == newest->version() && !node->HoldsHints();
  };
  return std::ranges::all_of(nodes_, is_well) && newest->members().size() == plan_.nodes &&
         KnowEachOther();
}

// Not while the place of one that was lost is empty still.
bool Cluster::MayLose(NodeIndex lost) const {
  const ring::Layout* newest = NewestLayout();
  if (newest == nullptr || newest->members().size() < 3) return false;
  std::set<NodeId> cores;
  for (uint32_t i = 0; i < plan_.nodes; ++i) {
    if (plan_.MachineOf(i) != plan_.MachineOf(lost.value)) continue;
    // Whoever is about to be let in would be a member that is gone, which nobody has reckoned with.
    if (newest->Find(nodes_[i]->id()) == nullptr) return false;
    if (!nodes_[i]->running() || nodes_[i]->stopping()) return false;
    cores.insert(nodes_[i]->id());
  }
  // Nor while only few know of the newest layout, or where too many would be live at once.
  std::set<NodeId> knowing;
  for (const ring::Member& member : newest->members()) {
    const SimNode& node = *nodes_[IndexOf(member.id).value];
    if (node.id() != member.id) return false;
    const ring::LayoutHistory* layouts = node.layouts();
    if (layouts == nullptr || layouts->newest().version() != newest->version()) continue;
    if (layouts->live().size() > 2) return false;
    knowing.insert(member.id);
  }
  // A leaving member may go at any moment. One of two machines is then no majority, and only an
  // operator's force-layout would help.
  std::set<uint32_t> staying;
  for (const ring::Member& member : newest->members()) {
    if (!member.leaving) staying.insert(plan_.MachineOf(IndexOf(member.id).value));
  }
  if (staying.size() < 3 && std::ranges::any_of(newest->members(), &ring::Member::leaving)) {
    return false;
  }
  // Without the lost one, the machines that know must be a majority still.
  for (const NodeId core : cores) knowing.erase(core);
  return cluster::Decided{.newest = *newest}.IsQuorum(knowing);
}

bool Cluster::Leave(NodeIndex node) {
  const ring::Layout* newest = NewestLayout();
  SimNode& target = *nodes_[node.value];
  if (newest == nullptr || newest->Find(target.id()) == nullptr || !target.running()) return false;
  const auto staying = std::ranges::count_if(
      newest->members(), [](const ring::Member& member) { return !member.leaving; });
  // One that is ordered and not yet decided counts as well.
  size_t ordered = 0;
  for (const auto& other : nodes_) ordered += other->orders();
  if (static_cast<size_t>(staying) <= 3 + ordered) return false;
  SimNode* asked = DrawOrderTaker();
  if (asked == nullptr) return false;
  successors_.erase(target.id());
  told_to_leave_.insert(target.id());
  return Tell(asked, {.kind = ring::LayoutChange::Kind::kLeave, .id = target.id(), .member = {}});
}

SimNode* Cluster::DrawOrderTaker() {
  for (uint32_t tries = 0; tries < plan_.nodes; ++tries) {
    SimNode& asked = *nodes_[random_.Below(plan_.nodes)];
    if (asked.ready() && !asked.stopping()) return &asked;
  }
  return nullptr;
}

bool Cluster::Replace(NodeIndex node) {
  const ring::Layout* newest = NewestLayout();
  const SimNode& target = *nodes_[node.value];
  const ring::Member* old = newest == nullptr ? nullptr : newest->Find(target.id());
  if (old == nullptr || old->leaving || !target.running()) return false;
  const auto spare = std::ranges::find_if(nodes_, [&](const auto& each) { return IsSpare(*each); });
  if (spare == nodes_.end()) return false;
  SimNode* asked = DrawOrderTaker();
  if (asked == nullptr) return false;
  called_.insert((*spare)->id());
  // An earlier order to leave may still be decided, together with a plain join of the spare.
  if (!told_to_leave_.contains(target.id())) successors_[target.id()] = (*spare)->id();
  return Tell(asked, {.kind = ring::LayoutChange::Kind::kTakeOver,
                      .id = target.id(),
                      .member = (*spare)->member()});
}

bool Cluster::Tell(SimNode* asked, const ring::LayoutChange& change) {
  return random_.Chance(1, 2) ? asked->Order(change).has_value() : asked->Stage(change);
}

void Cluster::CommitStaged() {
  using Kind = ring::LayoutChange::Kind;
  if (!plan_.MembersChange() || !random_.Chance(1, 8)) return;
  SimNode* asked = DrawOrderTaker();
  const std::vector<ring::LayoutChange> staged =
      asked == nullptr ? std::vector<ring::LayoutChange>() : asked->staged();
  if (staged.empty()) return;
  // Enough must stay, as where they leave at once.
  const auto staying = std::ranges::count_if(
      NewestLayout()->members(), [](const ring::Member& member) { return !member.leaving; });
  size_t going =
      static_cast<size_t>(std::ranges::count(staged, Kind::kLeave, &ring::LayoutChange::kind));
  for (const auto& other : nodes_) going += other->orders();
  if (random_.Chance(1, 8) || static_cast<size_t>(staying) < 3 + going) return asked->ClearStage();
  for (const ring::LayoutChange& change : staged) {
    if (change.kind == Kind::kLeave) continue;
    called_.insert(change.member.id);
    if (change.kind != Kind::kJoin) continue;
    std::erase_if(successors_, [&](const auto& pair) { return pair.second == change.id; });
  }
  static_cast<void>(asked->Commit());
}

void Cluster::LetIn(bool all) {
  if (plan_.joining == Plan::Joining::kFreely) return;
  for (const auto& node : nodes_) {
    if (!IsSpare(*node) || !(all || random_.Chance(1, 16))) continue;
    SimNode* asked = DrawOrderTaker();
    if (asked == nullptr) return;
    called_.insert(node->id());
    std::erase_if(successors_, [&](const auto& pair) { return pair.second == node->id(); });
    static_cast<void>(asked->Order(
        {.kind = ring::LayoutChange::Kind::kJoin, .id = node->id(), .member = node->member()}));
  }
}

void Cluster::BearAgain() {
  for (uint8_t i = 0; i < plan_.nodes; ++i) {
    SimNode& node = *nodes_[i];
    const ring::LayoutHistory* layouts = node.layouts();
    if (layouts == nullptr || layouts->newest().Find(node.id()) != nullptr) continue;
    // It is patient: of two members, one could not find out by itself that the other has gone.
    const bool known = std::ranges::any_of(nodes_, [&](const auto& other) {
      return other->layouts() != nullptr && other->id() != node.id() &&
             other->layouts()->newest().Find(node.id()) == nullptr &&
             other->layouts()->newest().Find(other->id()) != nullptr;
    });
    if (!known) continue;
    world_.trace.Tell(world_.now, "n{} is out, and becomes another node", i);
    node.Kill();
    ProcessGone(NodeIndex{i}, false);
    node.Rebirth(false);
    ScheduleStart(NodeIndex{i}, Duration(random_.Below(2'000'000)));
  }
}

void Cluster::FailStore(NodeIndex node) {
  world_.trace.Tell(world_.now, "n{}'s disk will fail", node.value);
  checker_.HistoryMayBegin();
  nodes_[node.value]->FailNextCalls();
}

bool Cluster::Rot(NodeIndex node) {
  // Where there is one replica only, nobody could mend it.
  const auto key = nodes_[node.value]->RotOne([&](const std::string& encoded) {
    const auto named = std::ranges::find(keys_, encoded, &SimKey::encoded);
    return named != keys_.end() &&
           checker_.ReplicasOf(KeyIndex{static_cast<uint32_t>(named - keys_.begin())}) > 1;
  });
  if (!key) return false;
  const auto named = storage::DecodeKey(*key);
  world_.trace.Tell(world_.now, "n{}'s record of {}/{} becomes corrupt", node.value, named->bucket,
                    named->key);
  checker_.RecordLost(*key);
  return true;
}

Report RunWorld(const RunOptions& options) {
  if (options.plan.carts) return RunCartWorld(options);
  if (options.plan.has_operator) return RunOperatorWorld(options);
  return options.plan.regions ? RunRegionWorld(options) : Cluster(options).Run();
}

}  // namespace eddy::sim
