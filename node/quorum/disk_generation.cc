#include "node/quorum/disk_generation.h"

#include <algorithm>
#include <chrono>
#include <iterator>

namespace eddy::node {

DiskGeneration::DiskGeneration(const QuorumServices& services, NodeId self,
                               const std::map<ActorId, storage::Lease>& witnessed)
    : node_(services),
      has_restarted_(services.lease.lease().begin > 0),
      held_{.actor = {.high = self.high, .low = self.low}, .boot = services.lease.lease().boot} {
  const auto stored = witnessed.find(held_.actor);
  if (stored != witnessed.end()) held_.begin = held_.end = stored->second.end;
}

bool DiskGeneration::Awaits(PeerIndex member) const {
  const auto witness = witnesses_.find(member);
  return NeedsCheck() && (witness == witnesses_.end() || !witness->second.granted);
}

// Every member stores every step, so a large cluster takes fewer.
Duration DiskGeneration::Interval() const {
  constexpr std::chrono::milliseconds kIntervalMin{400};
  constexpr std::chrono::milliseconds kPerMember{50};
  return std::max<Duration>(kIntervalMin, kPerMember * std::ssize(node_.topology.others()));
}

void DiskGeneration::Announce(OpContext& context, PeerIndex to) {
  witnesses_[to].announce_at = context.now.monotonic + Interval();
  context.Send(to, wire::LeaseAnnouncement{.op = AnnouncementOp(),
                                           .actor = held_.actor,
                                           .begin = held_.begin,
                                           .end = held_.end,
                                           .boot = held_.boot});
}

bool DiskGeneration::Receive(OpContext& context, PeerIndex from, const wire::LeaseAnswer& answer) {
  if (answer.granted) {
    std::optional<uint64_t>& granted = witnesses_[from].granted;
    granted = std::max(granted.value_or(0), answer.witnessed_end);
    return false;
  }
  const bool was_known = is_unmarked();
  known_elsewhere_ = std::max(known_elsewhere_, answer.witnessed_end);
  if (was_known || !is_unmarked()) return false;
  context.counters.Add(Count::kOutdatedDisksFound);
  Step(context);
  return true;
}

void DiskGeneration::Step(OpContext& context) {
  if (is_writing_ || node_.operations.full()) return;
  is_writing_ = true;
  steps_due_ = std::max(steps_due_ - 1, 0);
  step_at_ = context.now.monotonic + Interval();
  storage::Lease next = held_;
  next.end = std::max(held_.end, known_elsewhere_) + 1;
  // The members accept such a generation, so it must not be stored without the marks of damage.
  if (is_unmarked()) next.begin = next.end;
  const uint64_t op = node_.operations.AddLeaseRow(next);
  context.effects.verbs.push_back(
      storage::StoreVerb{.id = op,
                         .key = storage::WitnessRowKey(next.actor),
                         .action = storage::PutMetaVerb{.value = storage::WitnessRowValue(next),
                                                        .damages_all = is_unmarked()}});
}

void DiskGeneration::Stored(OpContext& context, const storage::Lease& row, bool is_durable) {
  is_writing_ = false;
  if (!is_durable) return;
  held_ = row;
  if (is_unmarked()) step_at_ = context.now.monotonic;
  for (const PeerIndex member : node_.topology.others()) {
    if (context.peers.Reachable(member)) Announce(context, member);
  }
}

void DiskGeneration::Tick(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  const bool has_witnesses = !node_.topology.others().empty();
  if ((is_unmarked() || (has_witnesses && steps_due_ > 0)) && now >= step_at_) Step(context);
  for (const PeerIndex member : node_.topology.others()) {
    const Witness& witness = witnesses_[member];
    const bool is_due = witness.granted != held_.end && now >= witness.announce_at;
    if (is_due && context.peers.Reachable(member)) Announce(context, member);
  }
}

}  // namespace eddy::node
