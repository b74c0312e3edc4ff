#include "node/health_keeper.h"

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>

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

HealthKeeper::HealthKeeper(const Services& services, const Parts& parts, bool was_member)
    : node_(services),
      peers_(parts.peers),
      leadership_(parts.leadership),
      readiness_(parts.readiness),
      mender_(parts.mender),
      blocking_(parts.blocking),
      regions_(parts.regions),
      may_have_returned_(was_member) {}

void HealthKeeper::Receive(MonotonicTime now, PeerIndex from, const wire::LeaderNotice& notice) {
  const wire::Fitness before = leadership_.FitnessOf(from);
  leadership_.Receive(now, from, notice);
  MeasureLink(now, from, notice);
  JudgeRestart(now, notice);
  if (leadership_.FitnessOf(from) != before) blocking_.NoteNewLeaders();
}

void HealthKeeper::Receive(OpContext& context, PeerIndex from, const wire::FailureNotice& notice) {
  if (notice.kind == wire::FailureNotice::Kind::kPong) {
    links_.NotePong(context.now.monotonic, from, notice.node);
  } else if (notice.kind == wire::FailureNotice::Kind::kPing &&
             notice.op != wire::FailureNotice::kRoutinePing) {
    links_.NoteComplaint(context.now.monotonic, from);
  }
  hangs_.Receive(context, from, notice);
}

void HealthKeeper::Tick(OpContext& context) {
  TickHangs(context);
  TickHealth(context);
  const MonotonicTime now = context.now.monotonic;
  if (leadership_.AwaitsDisks(now, node_.topology.others())) context.excused.Note(ticked_at_, now);
  ticked_at_ = now;
}

void HealthKeeper::ReadBy(uint64_t layout) {
  layout_ = layout;
  UpdateStanding();
}

bool HealthKeeper::IsOverdue(PeerIndex peer) const {
  return hangs_.IsOverdue(peer) ||
         AnswersTooLate(leadership_, peer, node_.options.deadline_default);
}

void HealthKeeper::UpdateStanding() {
  Leadership::Standing standing{
      .fitness = node_.no_room ? wire::Fitness::kFull : wire::Fitness::kFit, .layout = layout_};
  if (std::string_view reason; readiness_.is_stopping() || !readiness_.Ready(&reason))
    standing.fitness = wire::Fitness::kAbsent;
  standing.candidacy = {.penalty = is_avoided_ ? wire::Penalty::kAvoided : health_.penalty(),
                        .store_failed = health_.store_failed(),
                        .moved_here = moved_here_};
  // The other penalties only guard against a second election, which such keys do not have.
  if (standing.candidacy.penalty >= wire::Penalty::kSlow) {
    standing.candidacy.eventual_penalty = standing.candidacy.penalty;
  }
  leadership_.Want(standing);
}

void HealthKeeper::FollowLeaderSettings() {
  const ring::Member* const self = node_.topology.newest().Find(peers_.IdOf(kSelf));
  if (self == nullptr) return UpdateStanding();
  const bool was_avoided = std::exchange(is_avoided_, node_.buckets.leaders().Avoids(self->name));
  moved_here_.clear();
  for (const auto& [database, name] : node_.buckets.leaders().moved) {
    if (!ring::NamesMember(name, self->name)) continue;
    moved_here_.push_back(ring::SlotOf(ring::TokenOf(database, "")));
  }
  // The operator wants this node to lead now, whatever has happened to it before.
  const uint64_t version = node_.buckets.leaders().version;
  const bool has_changed = std::exchange(leaders_version_, version) != version;
  if (has_changed && (was_avoided || !moved_here_.empty())) health_.Pardon();
  UpdateStanding();
}

void HealthKeeper::NoteMissedBy(MonotonicTime now, PeerIndex peer) {
  // After a stall, the news of all peers arrives within this time.
  constexpr Duration kCountsFor = std::chrono::milliseconds(500);
  // A peer that has just returned from a partition still hears that all others are dead.
  if (now < peers_.UpAt(peer).value_or(now) + Leadership::kHandoverMax) return;
  missed_until_[peer] = now + kCountsFor;
  JudgeReach(now);
  UpdateStanding();
}

void HealthKeeper::JudgeReach(MonotonicTime now) {
  std::erase_if(missed_until_, [&](const auto& each) { return now >= each.second; });
  if (!ready_at_) return;
  const std::span<const PeerIndex> others = node_.topology.neighbours().size() >= 2
                                                ? node_.topology.neighbours()
                                                : node_.topology.others();
  const auto lost = static_cast<size_t>(std::ranges::count_if(others, [&](PeerIndex peer) {
    return missed_until_.contains(peer) || (peers_.UpAt(peer) && !peers_.Reachable(peer));
  }));
  if (lost >= 2 && 2 * lost > others.size()) health_.Penalise(now, wire::Penalty::kCutOff);
}

void HealthKeeper::JudgeRestart(MonotonicTime now, const wire::LeaderNotice& notice) {
  const Duration uptime = now - first_tick_at_.value_or(now);
  if (!may_have_returned_ || uptime >= std::min(notice.times.ready_for, NodeHealth::kPenaltyMin)) {
    return;
  }
  may_have_returned_ = false;
  health_.Penalise(now, wire::Penalty::kRestarted);
  UpdateStanding();
}

void HealthKeeper::MeasureLink(MonotonicTime now, PeerIndex peer,
                               const wire::LeaderNotice& notice) {
  if (const wire::MemberReport* const report = leadership_.ReportOf(peer)) {
    // The penalty of an avoided node does not show whether it is slow too.
    peers_.NoteLags(peer, report->candidacy.penalty >= wire::Penalty::kSlow);
  }
  const std::optional<NodeHealth::Peer> measured = leadership_.TimesOf(peer);
  if (measured && node_.topology.RegionOf(peer) == node_.topology.region()) {
    links_.NoteNotice(now, peer, notice.times, measured->round_trip);
  }
}

void HealthKeeper::FindLeaderless(MonotonicTime now) {
  constexpr Duration kPeriod = std::chrono::milliseconds(100);
  if (now < find_leaderless_at_ && leaderless_since_.empty()) return;
  find_leaderless_at_ = now + kPeriod;
  const auto before = std::exchange(leaderless_since_, {});
  const auto is_too_late = [&](PeerIndex peer) {
    return AnswersTooLate(leadership_, peer, node_.options.deadline_default);
  };
  if (!readiness_.has_started() ||
      (leadership_.is_intact() && std::ranges::none_of(node_.topology.others(), is_too_late)))
    return;
  for (const auto& [name, bucket] : node_.buckets.named()) {
    if (!bucket.log) continue;
    const auto placed = node_.router.PlaceNow({.bucket = name});
    const auto leader = placed ? leadership_.ElectedOf(placed->placement) : std::nullopt;
    if (leader && leadership_.ReportOf(*leader) != nullptr && !is_too_late(*leader)) continue;
    const auto known = before.find(name);
    leaderless_since_.emplace(name, known != before.end() ? known->second : now);
  }
}

bool HealthKeeper::LacksLeader(std::string_view database) const {
  const auto since = leaderless_since_.find(database);
  return since != leaderless_since_.end() &&
         ticked_at_ - since->second >= node_.options.deadline_default;
}

HealthFigures HealthKeeper::Figures() const {
  const auto lacks_leader = [&](const auto& each) { return LacksLeader(each.first); };
  return {.is_slow = health_.WasJustSlow(ticked_at_),
          .link_stalls = links_.stalls_seen(),
          .leaderless_databases =
              static_cast<size_t>(std::ranges::count_if(leaderless_since_, lacks_leader)),
          .damaged_partitions = mender_.partitions(),
          .damaged_ranges = mender_.ranges(),
          .has_outdated_disk = mender_.catches_up() || readiness_.has_missed_removal(),
          .has_missed_removal = readiness_.has_missed_removal(),
          .removal_round = readiness_.removal_round()};
}

void HealthKeeper::TickHealth(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  const Duration late_by = first_tick_at_ ? now - tick_due_at_ : Duration{};
  if (!first_tick_at_) first_tick_at_ = now;
  if (!ready_at_ && readiness_.has_started()) ready_at_ = now;

  const bool had_failed = health_.store_failed();
  health_.NoteOutdatedDisk(mender_.catches_up());
  links_.Tick(now, late_by, &context.effects.sends);
  health_.NoteLinksStall(links_.is_at_fault());
  std::vector<NodeHealth::Peer> neighbours;
  neighbours.reserve(node_.topology.neighbours().size());
  for (const PeerIndex peer : node_.topology.neighbours()) {
    std::optional<NodeHealth::Peer> measured = leadership_.TimesOf(peer);
    if (!measured) continue;
    // A slow relay would make both ends of its tunnel look as slow as itself.
    if (links_.IsRelayed(peer)) measured->round_trip = {};
    neighbours.push_back(*measured);
  }
  health_.Tick(now, late_by, neighbours);
  // The store may have missed the promises to other leaders.
  if (had_failed && !health_.store_failed()) node_.lease.EndRounds();
  JudgeReach(now);
  FindLeaderless(now);

  wire::NodeTimes times = health_.times();
  if (times.stalls) times.stalls->links = links_.stalled();
  times.ready_for = now - ready_at_.value_or(now);
  for (Duration* const time : {&times.ready_for, &times.sync, &times.round_trip}) {
    *time = std::min(*time, wire::kDeadlineMax);  // the longest that a message can carry
  }
  leadership_.Tell(times);
  if (leadership_.TakeChangeOfReports()) blocking_.NoteNewLeaders();
}

void HealthKeeper::TickHangs(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  NoticeStall(now);
  stalled_from_ = now + HangDetector::kHungAfter - 2 * kIdleTickPeriod;
  for (const PeerIndex peer : hangs_.Tick(context, node_.topology.neighbours())) {
    context.counters.Add(Count::kHungPeers);
    peers_.NoteHung(peer);
    peers_.NoteReplaced(peer, now);
    node_.operations.OnPeerDown(context, peer);
    blocking_.LeaderFailed(context, peer);
    regions_.PeerDown(context, peer);
  }
}

void HealthKeeper::Retake(MonotonicTime now) {
  stalled_from_ = MonotonicTime::max();
  leadership_.Retake(now);
}

}  // namespace eddy::node
