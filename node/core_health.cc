// How a node judges its own health, and what it tells the leadership about it.
#include <algorithm>
#include <chrono>
#include <span>
#include <utility>
#include <vector>

#include "node/core.h"
#include "ring/leader_settings.h"
#include "ring/token.h"

namespace eddy::node {

void Node::Core::UpdateStanding() {
  Leadership::Standing standing{.fitness = no_room ? wire::Fitness::kFull : wire::Fitness::kFit,
                                .layout = reading_};
  if (std::string_view reason; stops_ || !Ready(&reason)) standing.fitness = wire::Fitness::kAbsent;
  standing.candidacy = {.penalty = is_avoided_ ? wire::Penalty::kAvoided : health.penalty(),
                        .store_failed = health.store_failed(),
                        .moved_here = moved_here_};
  router.leadership().Want(standing);
}

void Node::Core::FollowLeaderSettings() {
  const ring::Member* const self = topology.newest().Find(id());
  if (self == nullptr) return UpdateStanding();
  const bool was_avoided = std::exchange(is_avoided_, buckets.leaders().Avoids(self->name));
  moved_here_.clear();
  for (const auto& [database, name] : buckets.leaders().moved) {
    if (!ring::NamesMember(name, self->name)) continue;
    moved_here_.push_back(ring::SlotOf(ring::TokenOf(database, "")));
  }
  // The operator wants this node to lead now, whatever has happened to it before.
  const uint64_t version = buckets.leaders().version;
  const bool has_changed = std::exchange(leaders_version_, version) != version;
  if (has_changed && (was_avoided || !moved_here_.empty())) health.Pardon();
  UpdateStanding();
}

void Node::Core::NoteMissedBy(MonotonicTime now, PeerIndex peer) {
  // After a stall, the news of all peers arrives within this time.
  constexpr Duration kCountsFor = std::chrono::milliseconds(500);
  // A peer that has just returned from a partition still hears that all others are dead.
  if (now < peers.UpAt(peer).value_or(now) + Leadership::kHandoverMax) return;
  missed_until_[peer] = now + kCountsFor;
  JudgeReach(now);
  UpdateStanding();
}

void Node::Core::JudgeReach(MonotonicTime now) {
  std::erase_if(missed_until_, [&](const auto& each) { return now >= each.second; });
  if (!ready_at_) return;
  const std::span<const PeerIndex> others =
      topology.neighbours().size() >= 2 ? topology.neighbours() : topology.others();
  const auto lost = static_cast<size_t>(std::ranges::count_if(others, [&](PeerIndex peer) {
    return missed_until_.contains(peer) || (peers.UpAt(peer) && !peers.Reachable(peer));
  }));
  if (lost >= 2 && 2 * lost > others.size()) health.Penalise(now, wire::Penalty::kCutOff);
}

void Node::Core::JudgeRestart(MonotonicTime now, const wire::LeaderNotice& notice) {
  const Duration uptime = now - first_tick_at_.value_or(now);
  if (!may_have_returned_ || uptime >= std::min(notice.times.ready_for, NodeHealth::kPenaltyMin)) {
    return;
  }
  may_have_returned_ = false;
  health.Penalise(now, wire::Penalty::kRestarted);
  UpdateStanding();
}

void Node::Core::TickHealth(MonotonicTime now) {
  Leadership& leadership = router.leadership();
  const Duration late_by = first_tick_at_ ? now - tick_due_at_ : Duration{};
  if (!first_tick_at_) first_tick_at_ = now;
  if (!ready_at_ && started_) ready_at_ = now;

  const bool had_failed = health.store_failed();
  health.NoteOutdatedDisk(background.mender().catches_up());
  health.Tick(now, late_by, leadership.TimesOf(topology.neighbours()));
  // The store may have missed the promises to other leaders.
  if (had_failed && !health.store_failed()) lease.EndRounds();
  JudgeReach(now);

  wire::NodeTimes times = health.times();
  times.ready_for = now - ready_at_.value_or(now);
  for (Duration* const time : {&times.ready_for, &times.sync, &times.round_trip}) {
    *time = std::min(*time, wire::kDeadlineMax);  // the longest that a message can carry
  }
  leadership.Tell(times);
  if (leadership.TakeChangeOfReports()) commands_.blocking().NoteNewLeaders();
}

}  // namespace eddy::node
