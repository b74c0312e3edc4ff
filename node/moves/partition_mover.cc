#include "node/moves/partition_mover.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "node/features/leaders/write_router.h"
#include "storage/records/key.h"

namespace eddy::node {

namespace {

constexpr Duration kMoveReviewPeriod = std::chrono::milliseconds(20);
// A review visits every moving partition, so many of them are reviewed less often.
constexpr Duration kReviewPausePerMove = std::chrono::microseconds(40);
// Each decision makes all members write to all others, and may redirect
// clients. So steps are collected for a while, and longer in a large ring.
constexpr Duration kStepsPauseMin = std::chrono::seconds(1);
constexpr Duration kStepsPausePerMember = std::chrono::milliseconds(20);
// All members find the same steps. Each leaves them to those before it for so long.
constexpr Duration kProposerTurn = std::chrono::seconds(1);

}  // namespace

void PartitionMover::Follow(MonotonicTime now) {
  if (std::exchange(epoch_, table().epoch()) != table().epoch()) {
    epoch_seen_at_ = now;
    ready_since_.reset();
  }
  if (std::exchange(target_, topology().newest().version()) != topology().newest().version()) {
    target_seen_at_ = now;
    copied_.clear();
  }
  review_at_ = now;
  moves_.clear();
  awaits_regions_ = EpochFence::AwaitsRegions::kNo;
  const std::vector<ReplicaCount> counts = parts_.node.buckets.ReplicaCounts();
  for (uint32_t partition = 0; partition < table().states().size(); ++partition) {
    const ring::PartitionState& state = table().Of({partition});
    if (state.serving == target_) copied_.erase(partition);
    if (topology().IsSettled({partition})) continue;
    Move& move = moves_[partition];
    move.has_switched = state.former != 0;
    const Topology::Between layouts{.from = move.has_switched ? state.former : state.serving,
                                    .to = move.has_switched ? state.serving : target_};
    for (const ReplicaCount n : counts) {
      move.changes_regions |= topology().ChangesRegions(layouts, n);
      topology().AddChanges(layouts, {partition}, n, &move.changes);
    }
    awaits_regions_ = std::max(awaits_regions_, AwaitsRegionsFor(partition, move));
  }
}

EpochFence::AwaitsRegions PartitionMover::AwaitsRegionsFor(uint32_t partition,
                                                           const Move& move) const {
  using enum EpochFence::AwaitsRegions;
  auto awaits = move.changes_regions ? kForGaps : kNo;
  for (const ReplicaChange& change : move.changes) {
    if (change.Keeps(kSelf) || std::ranges::count(change.from, kSelf) == 0) continue;
    // Otherwise a replica that stays has a note of each write too.
    const auto kept =
        std::ranges::count_if(change.from, [&](PeerIndex each) { return change.Keeps(each); });
    if (2 * kept < std::ssize(change.from) &&
        !topology().FarOwners({partition}, change.n).empty()) {
      return kForAll;
    }
    awaits = kForGaps;
  }
  return awaits;
}

void PartitionMover::Tick(OpContext& context, cluster::Report* report) {
  const MonotonicTime now = context.now.monotonic;
  fence_.Tick(now, awaits_regions_, [&](ring::Epoch epoch) {
    return std::ranges::all_of(topology().others(), [&](PeerIndex member) {
      return notices_.Of(member).drained >= epoch || !context.peers.Reachable(member);
    });
  });
  if (moves_.empty()) report->steps = {};
  if (moves_.empty() || now < review_at_) return;
  review_at_ = now + std::max(kMoveReviewPeriod, kReviewPausePerMove * std::ssize(moves_));
  ReviewCopies(context);
  notices_.Tell(context, {.drained = fence_.drained(),
                          .fenced = fence_.fenced(),
                          .target = target_,
                          .copied = {copied_.begin(), copied_.end()}});
  ring::PartitionSteps steps = ReadySteps();
  if (!steps.empty() && !ready_since_) ready_since_ = now;
  if (!steps.empty() && !IsTimeToPropose(context, steps)) steps = {};
  report->decision = steps.empty() ? 0 : parts_.node.view.next_decision;
  report->steps = std::move(steps);
}

// --- This node's copies

void PartitionMover::ReviewCopies(OpContext& context) {
  // A removal that an earlier target has begun would take away a record that was found here.
  if (parts_.background.handover().removing()) return;
  const ring::Epoch needed = table().target_epoch();
  parts_.background.anti_entropy().BeginFill(
      context.now.monotonic, [&](PeerIndex source) { return IsFenced(source, needed); });
  // The target must be on this disk, or a restart would hand the copies back.
  if (fence_.fenced() < needed || !parts_.leases.confirmed() || awaits_sync_) return;
  std::vector<uint32_t> complete;
  for (const auto& [number, move] : moves_) {
    const uint32_t partition = number;
    if (move.has_switched || copied_.contains(partition)) continue;
    bool must_copy = false;
    const bool has_copied = std::ranges::all_of(move.changes, [&](const ReplicaChange& change) {
      must_copy |= change.MustCopy(kSelf);
      return !change.MustCopy(kSelf) || HasCopied(context, partition, change.n);
    });
    if (must_copy && has_copied) complete.push_back(partition);
  }
  if (!complete.empty()) NoteCopiedOnceDurable(context, std::move(complete));
}

// A comparison also counts the records that hints and repairs have brought, before their sync.
void PartitionMover::NoteCopiedOnceDurable(OpContext& context, std::vector<uint32_t> partitions) {
  Errands& errands = parts_.background.errands();
  if (errands.full()) return;
  awaits_sync_ = true;
  // The copies hold votes, which a snapshot from before them lacks.
  parts_.leases.NoteVote();
  // An empty join changes nothing, and is durable when all earlier writes are.
  storage::StoreVerb barrier{
      .id = 0,
      .key =
          storage::EncodeKey({.token = ring::TokenOf("-", "-").value, .bucket = "-", .key = "-"}),
      .durability = storage::Durability::kSync,
      .action = storage::JoinVerb{},
      .background = true};
  errands.Ask(
      context, std::move(barrier),
      [this, target = target_, failures = store_failures_, partitions = std::move(partitions)](
          OpContext& /*context*/, const storage::StoreResult& result) {
        awaits_sync_ = false;
        if (result.record && target == target_ && failures == store_failures_) {
          copied_.insert(partitions.begin(), partitions.end());
        }
      },
      Errands::Lasts::kForAny);
}

// A tree counts a record before the engine has accepted it.
void PartitionMover::NoteStoreFailure() {
  ++store_failures_;
  parts_.background.anti_entropy().ForgetFills(
      [this](uint32_t partition) { return !copied_.contains(partition); });
}

bool PartitionMover::IsWorthWaitingFor(const OpContext& context, PeerIndex source) const {
  return context.peers.Reachable(source) && !context.router.leadership().HasFailedStore(source) &&
         (IsFenced(source, table().target_epoch()) ||
          context.now.monotonic < target_seen_at_ + 2 * fence_.patience());
}

// An absent replica may have the last copy of what a damaged one has lost.
bool PartitionMover::NeedsAllSources(uint32_t partition, ReplicaCount n) const {
  return std::ranges::any_of(
      parts_.background.anti_entropy().TasksOf(partition, n),
      [](const AntiEntropy::Task& task) { return task.is_filled() && task.has_damaged_source(); });
}

bool PartitionMover::HasCopied(const OpContext& context, uint32_t partition, ReplicaCount n) const {
  const AntiEntropy& anti_entropy = parts_.background.anti_entropy();
  std::vector<PeerIndex> given = {kSelf};
  bool lacks_one = false;
  for (const AntiEntropy::Task& task : anti_entropy.TasksOf(partition, n)) {
    if (!task.source) continue;
    if (task.is_filled()) {
      given.push_back(task.peer);
    } else if (IsWorthWaitingFor(context, task.peer)) {
      return false;
    } else {
      lacks_one = true;
    }
  }
  if (lacks_one && NeedsAllSources(partition, n)) return false;
  return IsCovered(topology().CopyOf({partition}, n),
                   [&](PeerIndex source) { return std::ranges::count(given, source) > 0; });
}

// --- The steps of all

bool PartitionMover::IsReady(uint32_t partition, const Move& move) const {
  const ring::Epoch epoch = EpochToFence(partition, move);
  const auto is_fenced = [&](PeerIndex replica) { return IsFenced(replica, epoch); };
  const auto is_ready = [&](const ReplicaChange& change) {
    if (move.has_switched || change.to.empty()) return IsCovered(change, is_fenced);
    return std::ranges::all_of(change.to, [&](PeerIndex replica) {
      return !change.MustCopy(replica) || notices_.HasCopied(replica, partition);
    });
  };
  // Requests of the step before have then ended wherever this node can see it.
  return (move.changes.empty() || fence_.floor() >= epoch) &&
         std::ranges::all_of(move.changes, is_ready);
}

ring::PartitionSteps PartitionMover::ReadySteps() const {
  ring::PartitionSteps steps;
  bool holds_switches = false;
  bool holds_releases = false;
  bool switches_regions = false;
  bool any_switched = false;
  for (const auto& [partition, move] : moves_) {
    any_switched |= move.has_switched;
    switches_regions |= move.changes_regions && !move.has_switched;
    if (!IsReady(partition, move)) {
      (move.has_switched ? holds_releases : holds_switches) |= move.changes_regions;
    } else if (move.has_switched) {
      steps.released.push_back(partition);
    } else {
      (move.changes.empty() ? steps.unchanged : steps.switched).push_back(partition);
    }
  }
  if (holds_releases) steps.released.clear();
  if (holds_switches || (switches_regions && any_switched)) steps.unchanged = steps.switched = {};
  return steps;
}

bool PartitionMover::IsTimeToPropose(const OpContext& context,
                                     const ring::PartitionSteps& steps) const {
  const std::span<const PeerIndex> others = topology().others();
  const bool are_all =
      steps.unchanged.size() + steps.switched.size() + steps.released.size() == moves_.size();
  const Duration pause = std::max(kStepsPauseMin, kStepsPausePerMember * std::ssize(others));
  const auto before = std::ranges::count_if(others, [&](PeerIndex member) {
    return context.peers.Reachable(member) &&
           context.peers.IdOf(member) < context.peers.IdOf(kSelf);
  });
  const MonotonicTime due =
      are_all ? *ready_since_ : std::max(*ready_since_, epoch_seen_at_ + pause);
  return context.now.monotonic >= due + before * kProposerTurn;
}

bool PartitionMover::HasGivenUpAll() const {
  return parts_.background.anti_entropy().partitions().empty() &&
         (topology().settled() || fence_.fenced() >= table().target_epoch());
}

// An old replica is not fenced while another region lacks its writes (EpochFence::AwaitsRegions).
// Its notice does not say so, but no other cause lasts that long.
std::vector<PeerIndex> PartitionMover::AwaitedInOtherRegions(const Peers& peers, uint32_t partition,
                                                             const Move& move) const {
  std::vector<PeerIndex> awaited;
  if (review_at_ < epoch_seen_at_ + 2 * fence_.patience()) return awaited;
  const auto may_go_on = [&](PeerIndex replica) {
    return !peers.Reachable(replica) || IsFenced(replica, EpochToFence(partition, move));
  };
  for (const ReplicaChange& change : move.changes) {
    if (IsCovered(change, may_go_on)) continue;
    const ring::RegionId own = topology().RegionOf(change.from.front());
    for (const PeerIndex owner : topology().AllOwners({partition}, change.n)) {
      const bool is_absent = topology().IsMember(owner) && !peers.Reachable(owner);
      if (is_absent && topology().RegionOf(owner) != own) awaited.push_back(owner);
    }
  }
  return awaited;
}

NodeMoves PartitionMover::Describe(const Peers& peers) const {
  NodeMoves described;
  for (const ring::PartitionState& state : table().states()) {
    if (state.serving == target_ && state.epoch > table().moving_since()) ++described.switched;
  }
  const auto is_up = [&](PeerIndex peer) { return peers.Reachable(peer); };
  for (const auto& [partition, move] : moves_) {
    if (move.changes.empty()) continue;
    MovingPartition& moving = described.partitions.emplace_back(
        MovingPartition{.partition = partition, .has_switched = move.has_switched});
    for (const ReplicaChange& change : move.changes) {
      for (const PeerIndex replica : change.to) {
        if (move.has_switched || !change.MustCopy(replica)) continue;
        if (notices_.HasCopied(replica, partition)) continue;
        moving.copying.insert(peers.IdOf(replica));
        if (!is_up(replica)) moving.absent.insert(peers.IdOf(replica));
      }
      for (const PeerIndex replica : change.from) {
        if (is_up(replica) || !topology().IsMember(replica)) continue;
        if (IsCovered(change, is_up) && !NeedsAllSources(partition, change.n)) continue;
        moving.absent.insert(peers.IdOf(replica));
      }
    }
    for (const PeerIndex owner : AwaitedInOtherRegions(peers, partition, move)) {
      moving.absent.insert(peers.IdOf(owner));
    }
  }
  for (const ring::Member& member : topology().newest().members()) {
    if (notices_.Of(*peers.Find(member.id)).drained >= table().target_epoch()) {
      described.use_target.insert(member.id);
    }
  }
  return described;
}

}  // namespace eddy::node
