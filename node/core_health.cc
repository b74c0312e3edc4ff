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

namespace {

// Messages still arrive, but no answer in time. The penalty shows that this lasts.
bool AnswersTooLate(const Leadership& leadership, PeerIndex peer, Duration deadline) {
  const std::optional<NodeHealth::Peer> measured = leadership.TimesOf(peer);
  const auto is_slow = [&](PeerIndex end) {
    return leadership.ReportOf(end)->candidacy.penalty >= wire::Penalty::kSlow;
  };
  return measured && measured->round_trip >= deadline && (is_slow(kSelf) || is_slow(peer));
}

}  // namespace

void Node::NoteCpuTime(Duration used) { core_->health.NoteCpuTime(used); }

bool Node::IsOverdue(NodeId member) const {
  const auto peer = core_->peers.Find(member);
  return peer &&
         (core_->hangs.IsOverdue(*peer) ||
          AnswersTooLate(core_->router.leadership(), *peer, core_->options().deadline_default));
}

void Node::Core::UpdateStanding() {
  Leadership::Standing standing{.fitness = no_room ? wire::Fitness::kFull : wire::Fitness::kFit,
                                .layout = reading_};
  if (std::string_view reason; stops_ || !Ready(&reason)) standing.fitness = wire::Fitness::kAbsent;
  standing.candidacy = {.penalty = is_avoided_ ? wire::Penalty::kAvoided : health.penalty(),
                        .store_failed = health.store_failed(),
                        .moved_here = moved_here_};
  // The other penalties only guard against a second election, which such keys do not have.
  constexpr uint32_t kEventualPenaltyFormat = 19;
  if (standing.candidacy.penalty >= wire::Penalty::kSlow &&
      view_.common_format >= kEventualPenaltyFormat) {
    standing.candidacy.eventual_penalty = standing.candidacy.penalty;
  }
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

void Node::Core::MeasureLink(MonotonicTime now, PeerIndex peer, const wire::LeaderNotice& notice) {
  const Leadership& leadership = router.leadership();
  if (const wire::MemberReport* const report = leadership.ReportOf(peer)) {
    // The penalty of an avoided node does not show whether it is slow too.
    peers.NoteLags(peer, report->candidacy.penalty >= wire::Penalty::kSlow);
  }
  const std::optional<NodeHealth::Peer> measured = leadership.TimesOf(peer);
  if (measured && topology.RegionOf(peer) == topology.region()) {
    links.NoteNotice(now, peer, notice.times, measured->round_trip);
  }
}

void Node::Core::FindLeaderless(MonotonicTime now) {
  constexpr Duration kPeriod = std::chrono::milliseconds(100);
  if (now < find_leaderless_at_ && leaderless_since_.empty()) return;
  find_leaderless_at_ = now + kPeriod;
  const auto before = std::exchange(leaderless_since_, {});
  const auto is_too_late = [&](PeerIndex peer) {
    return AnswersTooLate(router.leadership(), peer, options_.deadline_default);
  };
  if (!started_ ||
      (router.leadership().is_intact() && std::ranges::none_of(topology.others(), is_too_late)))
    return;
  for (const auto& [name, bucket] : buckets.named()) {
    if (!bucket.log) continue;
    const auto placed = PlaceNow({.bucket = name});
    const auto leader = placed ? router.leadership().ElectedOf(placed->placement) : std::nullopt;
    if (leader && router.leadership().ReportOf(*leader) != nullptr && !is_too_late(*leader))
      continue;
    const auto known = before.find(name);
    leaderless_since_.emplace(name, known != before.end() ? known->second : now);
  }
}

bool Node::Core::LacksLeader(std::string_view database) const {
  const auto since = leaderless_since_.find(database);
  return since != leaderless_since_.end() &&
         ticked_at_ - since->second >= options_.deadline_default;
}

Node::HealthFigures Node::Core::Figures() const {
  const auto lacks_leader = [&](const auto& each) { return LacksLeader(each.first); };
  return {.is_slow = health.WasJustSlow(ticked_at_),
          .link_stalls = links.stalls_seen(),
          .leaderless_databases =
              static_cast<size_t>(std::ranges::count_if(leaderless_since_, lacks_leader))};
}

void Node::Core::TickHealth(MonotonicTime now) {
  Leadership& leadership = router.leadership();
  const Duration late_by = first_tick_at_ ? now - tick_due_at_ : Duration{};
  if (!first_tick_at_) first_tick_at_ = now;
  if (!ready_at_ && started_) ready_at_ = now;

  const bool had_failed = health.store_failed();
  health.NoteOutdatedDisk(background.mender().catches_up());
  links.Tick(now, late_by, &effects.sends);
  health.NoteLinksStall(links.is_at_fault());
  std::vector<NodeHealth::Peer> neighbours;
  neighbours.reserve(topology.neighbours().size());
  for (const PeerIndex peer : topology.neighbours()) {
    std::optional<NodeHealth::Peer> measured = leadership.TimesOf(peer);
    if (!measured) continue;
    // A slow relay would make both ends of its tunnel look as slow as itself.
    if (links.IsRelayed(peer)) measured->round_trip = {};
    neighbours.push_back(*measured);
  }
  health.Tick(now, late_by, neighbours);
  // The store may have missed the promises to other leaders.
  if (had_failed && !health.store_failed()) lease.EndRounds();
  JudgeReach(now);
  FindLeaderless(now);

  wire::NodeTimes times = health.times();
  if (times.stalls) times.stalls->links = links.stalled();
  times.ready_for = now - ready_at_.value_or(now);
  for (Duration* const time : {&times.ready_for, &times.sync, &times.round_trip}) {
    *time = std::min(*time, wire::kDeadlineMax);  // the longest that a message can carry
  }
  leadership.Tell(times);
  if (leadership.TakeChangeOfReports()) commands_.blocking().NoteNewLeaders();
}

}  // namespace eddy::node
