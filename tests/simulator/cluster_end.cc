// What must come right when faults have stopped: phase after phase, each in bounded time.
#include <algorithm>

#include <fmt/core.h>

#include "tests/simulator/cluster_world.h"
#include "tests/simulator/replica_changes.h"

namespace eddy::sim {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// How long the end may take once faults have stopped: for processes to start and find each other
// and for the last operations to end; for the hints to reach their owners; for each key to become
// equal; for that to be noticed; for the tombstones to go; and for what is left to end.
constexpr Duration kHealMax = seconds(90);
// How slow a node's network gets while it limps, how long the others have to find out, and how long
// clients are watched then.
constexpr Duration kLimpBy = milliseconds(75);
constexpr Duration kLimpUnknown = seconds(3);
constexpr Duration kLimpWatched = seconds(6);
constexpr Duration kDeliverMax = seconds(30);
constexpr Duration kConvergeMax = seconds(60);
constexpr Duration kProveMax = seconds(60);
constexpr Duration kReadBackMax = seconds(120);
constexpr Duration kReapMax = seconds(60);
constexpr Duration kDrainMax = seconds(10);
constexpr Duration kPhasePeriod = milliseconds(10);

}  // namespace

void Cluster::EnterPhase(Phase phase, Duration at_most) {
  for (const auto& node : nodes_) {
    if (!node->HintsAreCounted()) {
      checker_.Fail(fmt::format("{} keeps other hints than it counts", node->name()));
    }
    if (node->has_misjudged_disk()) {
      checker_.Fail(fmt::format("{} has taken its disk for an old snapshot", node->name()));
    }
    if (node->has_missed_removal() && std::ranges::none_of(nodes_, &SimNode::has_restored_disk)) {
      checker_.Fail(fmt::format("{} has missed a removal, although no disk is old", node->name()));
    }
    if (!node->ChunksAreSummarized()) {
      checker_.Fail(fmt::format("{} keeps a chunk without its summary", node->name()));
    }
  }
  phase_ = phase;
  phase_ends_by_ = world_.now + at_most;
}

void Cluster::StopClients() {
  workload_->Quiesce();
  if (redis_) redis_->Quiesce();
  if (tables_) tables_->Quiesce();
}

void Cluster::BeginLimp() {
  limping_ = NodeIndex{static_cast<uint8_t>(random_.Below(plan_.nodes))};
  limp_known_at_ = world_.now + kLimpUnknown;
  world_.trace.Tell(world_.now, "n{} limps", limping_->value);
  if (plan_.limp == Limp::kDisk) {
    nodes_[limping_->value]->SlowDisk(true);
  } else {
    network_->SlowNode(*limping_, kLimpBy);
  }
  workload_->Resume();
}

void Cluster::EndLimp() {
  if (plan_.limp == Limp::kDisk) {
    nodes_[limping_->value]->SlowDisk(false);
  } else {
    network_->RestoreNode(*limping_, kLimpBy);
  }
  limping_.reset();
  limped_ = true;
  workload_->Quiesce();
}

void Cluster::CheckLimp() {
  const Workload::Waits& waits = workload_->waits();
  world_.trace.Tell(world_.now, "{} of {} requests waited long", waits.long_ones, waits.requests);
  // Now and then somebody has to find out whether it is well again.
  if (waits.long_ones <= 5 + waits.requests / 10) return;
  checker_.Fail(fmt::format(
      "n{} is slow, and {} of {} requests waited more than {} ms that could do without it",
      limping_->value, waits.long_ones, waits.requests, Workload::kLong.count() / 1'000));
}

void Cluster::BeginReadingBack() {
  redis_ || tables_ ? EnterPhase(Phase::kReadingBack, kReadBackMax) : BeginReaping();
}

// A row of a linearizable bucket stays until every clock has passed the number of its last round,
// which is a time: so clocks that were wrong are set by now.
void Cluster::BeginReaping() {
  for (const auto& node : nodes_) node->SetSkew({});
  // A tombstone that a fast clock has dated begins to age only at that time.
  EnterPhase(Phase::kReaping, kReapMax + plan_.clock_skew_max);
}

void Cluster::OnPhase() {
  BearAgain();
  // A change that some had agreed to when its proposer died may be found and made long after.
  const ring::Layout* newest = NewestLayout();
  if (phase_ > Phase::kHealing && newest != nullptr && newest->version() != healed_as_) {
    world_.trace.Tell(world_.now, "the layout changes once more");
    if (limping_) EndLimp();
    EnterPhase(Phase::kHealing, kHealMax);
  }
  if (phase_ > Phase::kHealing && transactions_.NeedsLastAgain()) ReadAfterTransactions();
  switch (phase_) {
    case Phase::kBreaking:
      LetIn(false);
      CommitStaged();
      ChangeSettings();
      ChangeReplicas();
      CancelChange();
      CheckReplicaCounts();
      if (redis_ && HasFormed(!plan_.focus.empty())) redis_->Begin();
      AskEdits();
      AskRegisters();
      AskSessions();
      AskTransactions();
      if (rewinds_) rewinds_->Step();
      if (world_.now < VirtualTime(length_)) {
        return world_.Schedule(kWatchPeriod,
                               Event{.kind = Event::Kind::kPhase, .node = {}, .peer = {}});
      }
      if (plan_.connections) redis_->Check();
      if (rewinds_ || plan_.connections) return EnterPhase(Phase::kOver, Duration{});
      world_.trace.Tell(world_.now, "faults stop");
      faults_->Heal();
      if (availability_) availability_->Heal();
      for (const auto& node : nodes_) node->FailTableRequests(false);
      if (!plan_.converges_under_writes) StopClients();
      // The upgrade ends.
      if (plan_.MixesVersions() && nodes_[0]->running() && nodes_[0]->life() == 1) {
        TakeDown(NodeIndex{0}, Fault::kKill);
      }
      for (uint8_t i = 0; i < plan_.nodes; ++i) ScheduleStart(NodeIndex{i}, Duration{});
      converged_at_ = world_.now;
      EnterPhase(plan_.converges_under_writes ? Phase::kCatchingUp : Phase::kHealing, kHealMax);
      break;
    case Phase::kCatchingUp:
      LetIn(true);
      if (!AllProvenEqual()) break;
      world_.trace.Tell(world_.now, "all replicas are verified, and the clients stop");
      StopClients();
      EnterPhase(Phase::kHealing, kHealMax);
      break;
    case Phase::kHealing:
      LetIn(true);
      CountWhileHintsTravel();
      if (plan_.admission) backlog_.Observe(world_.now, redis_->unanswered());
      if (!Healed()) break;
      healed_as_ = NewestLayout()->version();
      if (plan_.limp != Limp::kNone && !limped_) {
        // While a replica is under repair, a read quorum may need the slow node.
        if (std::ranges::any_of(nodes_, &SimNode::IsUnderRepair)) break;
        BeginLimp();
        EnterPhase(Phase::kLimping, kLimpUnknown + kLimpWatched + seconds(1));
        break;
      }
      EnterPhase(Phase::kDelivering, kDeliverMax);
      if (plan_.transactions) ReadAfterTransactions();
      break;
    case Phase::kLimping:
      if (world_.now >= limp_known_at_ && !workload_->counts_waits()) {
        // Where its disk is slow it can ask others, too.
        workload_->CountWaits(plan_.limp == Limp::kDisk ? std::nullopt : limping_);
      }
      if (world_.now < limp_known_at_ + kLimpWatched) break;
      CheckLimp();
      EndLimp();
      EnterPhase(Phase::kHealing, kHealMax);
      break;
    case Phase::kDelivering:
      CountWhileHintsTravel();
      if (!Delivered()) break;
      checker_.HintsDelivered();
      for (SimKey& key : keys_) PutOnRing(&key, *NewestLayout());
      checker_.ReplicasSettled(
          BucketsOf(buckets_, nodes_.front()->settings()).Find(kMovingBucket).n);
      workload_->ForgetFinalRead();
      converging_ = {};
      converged_unread_ = false;
      EnterPhase(Phase::kConverging, kConvergeMax);
      break;
    case Phase::kConverging:
      ConvergeNext();
      break;
    case Phase::kProving:
      if (AllProvenEqual()) BeginReadingBack();
      break;
    case Phase::kReadingBack:
      if (redis_ ? redis_->Finish() : tables_->Finish()) BeginReaping();
      break;
    case Phase::kReaping:
      if (AllReaped()) EnterPhase(Phase::kDraining, kDrainMax);
      break;
    case Phase::kDraining:
      if (!Drained() || (tables_ && !tables_->CheckDroppedRows()) || AskForCount()) break;
      CheckEdits();
      CheckRegisters();
      CheckTransactions();
      EnterPhase(Phase::kOver, Duration{});
      break;
    case Phase::kOver:
      break;
  }
  if (phase_ == Phase::kOver) return;
  if (world_.now > phase_ends_by_ && !(AwaitsOnlyBacklog() && backlog_.IsShrinking(world_.now))) {
    return OnPhaseOverdue();
  }
  world_.Schedule(kPhasePeriod, Event{.kind = Event::Kind::kPhase, .node = {}, .peer = {}});
}

void Cluster::OnPhaseOverdue() {
  TellDifferences();
  if (AwaitsOnlyBacklog()) {
    return checker_.Fail(
        fmt::format("faults have stopped, and a backlog of {} Redis commands has stopped shrinking",
                    redis_->unanswered()));
  }
  static constexpr std::array<std::string_view, 10> kUnfinished = {
      "",
      "the replicas did not catch up while clients wrote",
      "the cluster did not heal",
      "a node limped too long",
      "hints were left undelivered",
      "the replicas did not converge",
      "equal replicas were not found equal",
      "the clients could not read their keys",
      "tombstones were left behind",
      "operations were left in flight, or the rows of an expired stream on a disk"};
  checker_.Fail(
      fmt::format("faults have stopped, and {}", kUnfinished[static_cast<size_t>(phase_)]));
}

// No hint is left, and no operation that could make another one.
bool Cluster::Delivered() const {
  return std::ranges::all_of(nodes_, [](const auto& node) {
    return node->operations_in_flight() == 0 && !node->HoldsHints();
  });
}

bool Cluster::Healed() const { return HealedButForRedisClients() && (!redis_ || redis_->idle()); }

bool Cluster::AwaitsOnlyBacklog() const {
  return phase_ == Phase::kHealing && plan_.admission && HealedButForRedisClients();
}

bool Cluster::HealedButForRedisClients() const {
  const ring::Layout* newest = NewestLayout();
  const bool all_ready = std::ranges::all_of(nodes_, [&](const auto& node) {
    return node->ready() && !node->stopping() && node->Settled() &&
           node->layouts()->newest() == *newest;
  });
  const bool all_staged = std::ranges::all_of(
      nodes_, [&](const auto& node) { return node->staged() == nodes_.front()->staged(); });
  const uint64_t settings = nodes_.front()->running() ? nodes_.front()->settings().version() : 0;
  const bool all_set = std::ranges::all_of(nodes_, [&](const auto& node) {
    return node->running() && node->settings().version() == settings && newest != nullptr &&
           node->settings().replicas_since() <= newest->version();
  });
  return all_ready && all_staged && all_set && KnowEachOther() && workload_->idle() &&
         (!tables_ || tables_->idle()) && newest->members().size() == plan_.nodes &&
         std::ranges::none_of(newest->members(), &ring::Member::leaving);
}

void Cluster::ConvergeNext() {
  if (plan_.converge_unread && !converged_unread_) {
    for (uint32_t key = 0; key < keys_.size(); ++key) {
      if (!IsEverywhere(KeyIndex{key})) return;
    }
    converged_unread_ = true;
    world_.trace.Tell(world_.now, "all replicas are equal, unread");
  }
  // Many keys need no reading: a few are dealt with at each step.
  while (!workload_->FinalReadUnderWay() && phase_ == Phase::kConverging) {
    if (converging_.value == keys_.size()) {
      converged_at_ = world_.now;
      const bool compares = plan_.node.anti_entropy_period > Duration{};
      return compares ? EnterPhase(Phase::kProving, kProveMax) : BeginReaping();
    }
    if (workload_->FinalReadDone() && Converged(converging_)) {
      ++converging_.value;
      workload_->ForgetFinalRead();
      continue;
    }
    const NodeIndex node{static_cast<uint8_t>(random_.Below(plan_.nodes))};
    workload_->FinalRead(converging_, node, checker_.ReplicasOf(converging_));
  }
}

void Cluster::TellDifferences() {
  if (!world_.trace.told()) return;
  for (const auto& node : nodes_) {
    for (const auto& [owner, usage] : node->Hints()) {
      world_.trace.Tell(world_.now, "{} keeps {} hints for {}", node->name(), usage.rows,
                        owner.ToHex());
    }
    if (node->operations_in_flight() == 0) continue;
    world_.trace.Tell(world_.now, "{} has {} operations in flight", node->name(),
                      node->operations_in_flight());
  }
  for (uint32_t key = 0; key < keys_.size(); ++key) {
    if (IsEverywhere(KeyIndex{key})) continue;
    world_.trace.Tell(world_.now, "{}/{} differs:", plan_.buckets[keys_[key].bucket].name,
                      keys_[key].key);
    for (const auto& node : nodes_) {
      world_.trace.Tell(world_.now, "  at {}: {}", node->name(),
                        DescribeRecord(node->RecordOf(keys_[key].encoded)));
    }
  }
}

bool Cluster::IsEverywhere(KeyIndex key) {
  const SimKey& named = keys_[key.value];
  const std::string record = nodes_[named.walk[0].value]->RecordOf(named.encoded);
  for (uint32_t place = 1; place < named.walk.size(); ++place) {
    const bool owner = place < checker_.ReplicasOf(key);
    const std::string theirs = nodes_[named.walk[place].value]->RecordOf(named.encoded);
    if (theirs != (owner ? record : std::string())) return false;
  }
  return true;
}

bool Cluster::Converged(KeyIndex key) {
  if (!IsEverywhere(key)) return false;
  const SimKey& named = keys_[key.value];
  checker_.CheckFinal(key, nodes_[named.walk[0].value]->RecordOf(named.encoded));
  return true;
}

// Nothing has changed since all was equal, so the trees must say so too.
bool Cluster::AllProvenEqual() const {
  return std::ranges::all_of(nodes_, [&](const auto& node) {
    const auto since = node->EqualSince();
    return since && *since >= converged_at_;
  });
}

bool Cluster::AllReaped() const {
  // Replicas become equal when somebody compares or reads them, and nobody reads the keys of judges
  // at the end.
  const bool compares = plan_.node.anti_entropy_period > Duration{};
  const bool are_equal = compares || !(plan_.registers || plan_.sessions || plan_.transactions);
  return plan_.node.reap_after == Duration{} || !are_equal ||
         std::ranges::none_of(nodes_, [](const auto& node) { return node->HoldsTombstones(); });
}

bool Cluster::Drained() const {
  return std::ranges::all_of(nodes_,
                             [](const auto& node) { return node->operations_in_flight() == 0; });
}

}  // namespace eddy::sim
