#include "node/features/leaders/leadership.h"

#include <algorithm>
#include <forward_list>
#include <utility>

#include "base/hash.h"
#include "base/inline_vector.h"
#include "node/features/leaders/leader_choice.h"
#include "node/routing/excused_time.h"

namespace eddy::node {

namespace {

// A node that lacks more members than this is probably starting. Without the limit, the notices of
// 90 members that start together take gigabytes.
constexpr size_t kLacksOfStart = 16;
// After so long, a node that lacks many members is no longer starting, but cut off from them.
constexpr Duration kStartLasts = std::chrono::seconds(3);

constexpr Duration kNoticeRetryPeriod = std::chrono::milliseconds(100);

// After a failure the other replicas have taken over already, or the commands may never end.
bool IsPlannedChange(const wire::Candidacy& from, const wire::Candidacy& to) {
  return !to.store_failed &&
         (to.moved_here != from.moved_here || to.eventual_penalty > from.eventual_penalty ||
          (to.penalty > from.penalty && to.penalty >= wire::Penalty::kSlow));
}

bool MayGainKeys(const wire::Candidacy& from, const wire::Candidacy& to) {
  return to.penalty < from.penalty || to.moved_here != from.moved_here;
}

}  // namespace

// The reports of a key's replicas: their own, or else as another replica has passed them on.
class Leadership::KnownReports {
 public:
  KnownReports(const Leadership& leadership, const Placement& placement) {
    for (size_t place = 0; place < placement.readers; ++place) {
      reports_.push_back(Find(leadership, placement, placement.replicas[place]));
    }
  }
  KnownReports(const KnownReports&) = delete;
  KnownReports& operator=(const KnownReports&) = delete;

  std::span<const wire::MemberReport* const> all() const {
    return {reports_.begin(), reports_.size()};
  }

 private:
  const wire::MemberReport* Find(const Leadership& leadership, const Placement& placement,
                                 PeerIndex replica) {
    if (const auto* const own = leadership.ReportOf(replica)) return own;
    if (leadership.peers_.IsHung(replica) ||
        std::ranges::count(leadership.members_, replica) == 0) {
      return nullptr;
    }
    const NodeId id = leadership.peers_.IdOf(replica);
    bool is_reached = false;
    for (const PeerIndex other : placement.replicas) {
      const auto& heard = leadership.StateOf(other).heard;
      const wire::MemberReport* const witness = leadership.ReportOf(other);
      if (!heard || witness == nullptr || std::ranges::count(witness->lacks, id) > 0) continue;
      if (heard->clock == Duration{}) continue;  // it does not say what it lacks
      is_reached = true;
      const auto passed_on = std::ranges::find(heard->reports, id, &wire::MemberReport::node);
      if (passed_on != heard->reports.end()) return &*passed_on;
    }
    if (!is_reached) return nullptr;
    // Its report is on the way. Until then it may be the best replica of all.
    wire::MemberReport& assumed = assumed_.emplace_front();
    assumed.node = id;
    assumed.fitness = wire::Fitness::kFit;
    if (placement.log_slot) assumed.candidacy.moved_here.push_back(*placement.log_slot);
    return &assumed;
  }

  InlineVector<const wire::MemberReport*, Placement::kPlacesMax> reports_;
  std::forward_list<wire::MemberReport> assumed_;
};

const Leadership::PeerState& Leadership::StateOf(PeerIndex peer) const {
  static const PeerState kUnknown{};
  return peer.value < states_.size() ? states_[peer.value] : kUnknown;
}

Leadership::PeerState& Leadership::MutableStateOf(PeerIndex peer) {
  if (peer.value >= states_.size()) states_.resize(peer.value + size_t{1});
  return states_[peer.value];
}

// Gossip says that a node has left before it has handed over, and for a moment after its restart.
// A node that is only slow stays present, because nodes disagree about who is slow.
bool Leadership::IsPresent(PeerIndex peer) const {
  return peers_.Reachable(peer) || (Announces(peer) && peers_.ConnectedButLeft(peer));
}

wire::Fitness Leadership::FitnessOf(PeerIndex peer) const {
  if (peer == kSelf) return announced_.fitness;
  const PeerState& state = StateOf(peer);
  return state.heard ? state.heard->fitness : wire::Fitness::kAbsent;
}

uint64_t Leadership::LifeOf(PeerIndex peer) const {
  const auto& heard = StateOf(peer).heard;
  return heard && heard->fitness != wire::Fitness::kAbsent ? heard->life : 0;
}

const wire::MemberReport* Leadership::ReportOf(PeerIndex peer) const {
  if (peer == kSelf) return &report_;
  const auto& heard = StateOf(peer).heard;
  return heard && IsPresent(peer) ? &heard->reports.front() : nullptr;
}

bool Leadership::HasFailedStore(PeerIndex peer) const {
  const wire::MemberReport* const report = ReportOf(peer);
  return report != nullptr && report->candidacy.store_failed;
}

std::optional<NodeHealth::Peer> Leadership::TimesOf(PeerIndex member) const {
  const PeerState& state = StateOf(member);
  if (!state.heard || !IsPresent(member) || HasFailedStore(member)) return std::nullopt;
  return NodeHealth::Peer{.times = state.heard->times, .round_trip = state.round_trip};
}

bool Leadership::AwaitsDisks(MonotonicTime now, std::span<const PeerIndex> members) const {
  // Notices can queue behind large values, so one that is somewhat late still counts.
  constexpr Duration kNoticeLasts = 3 * kRefreshPeriod;
  const auto delays_writes = [](const wire::NodeTimes& times) {
    return times.sync_lags && times.sync < NodeHealth::kSyncSurelyHangsAfter;
  };
  return delays_writes(times_) || std::ranges::any_of(members, [&](PeerIndex member) {
           const PeerState& state = StateOf(member);
           return state.heard && delays_writes(state.heard->times) &&
                  now < state.heard_at + kNoticeLasts && IsPresent(member);
         });
}

std::optional<PeerIndex> Leadership::CandidateOf(const Placement& placement,
                                                 PlaceMask passed_over) const {
  PlaceMask linked = 0;
  std::optional<size_t> best;
  unsigned best_rank = 0;
  for (size_t place = 0; place < placement.readers; ++place) {
    const wire::MemberReport* const report = ReportOf(placement.replicas[place]);
    if (report == nullptr || (passed_over & PlaceBit(place)) != 0) continue;
    if (std::ranges::count(report->lacks, report_.node) == 0) linked |= PlaceBit(place);
    if (const unsigned rank = LeaderRank(*report, placement); !best || rank < best_rank) {
      best = place;
      best_rank = rank;
    }
  }
  if (!is_intact_) {
    const KnownReports reports(*this, placement);
    // Without a candidate, the best replica tries, and tells the client why it fails.
    if (const auto able = LeaderChoice(placement, reports.all(), passed_over).BestOf(linked))
      best = able;
  }
  return best ? std::optional(placement.replicas[*best]) : std::nullopt;
}

std::optional<PeerIndex> Leadership::ElectedOf(const Placement& placement) const {
  const KnownReports reports(*this, placement);
  const LeaderChoice choice(placement, reports.all(), 0);
  const std::optional<size_t> elected = choice.Elected();
  if (!elected) return std::nullopt;
  // An assumed report elects nobody, and this node may be the one that is cut off.
  PlaceMask heard = 0;
  for (size_t place = 0; place < placement.readers; ++place) {
    if (ReportOf(placement.replicas[place]) != nullptr) heard |= PlaceBit(place);
  }
  if (!choice.IsMajority(choice.VotersFor(*elected) & heard)) return std::nullopt;
  return placement.replicas[*elected];
}

bool Leadership::HasMajority(const Placement& placement, PlaceMask passed_over) const {
  const auto is_present = [&](PeerIndex replica) { return IsPresent(replica); };
  if (is_intact_ && std::ranges::all_of(placement.replicas, is_present)) return true;
  const size_t self = placement.PlaceOf(kSelf);
  if (self >= placement.readers || (passed_over & PlaceBit(self)) != 0) return true;
  PlaceMask present = 0;
  PlaceMask usable = 0;
  PlaceMask of_other_layout = 0;  // their choice is among other replicas
  for (size_t place = 0; place < placement.readers; ++place) {
    const PeerIndex replica = placement.replicas[place];
    if (IsPresent(replica)) present |= PlaceBit(place);
    if (!IsPresent(replica) || HasFailedStore(replica)) continue;
    usable |= PlaceBit(place);
    const auto& heard = StateOf(replica).heard;
    if (heard && heard->layout != announced_.layout) of_other_layout |= PlaceBit(place);
  }
  const KnownReports reports(*this, placement);
  const LeaderChoice choice(placement, reports.all(), passed_over);
  // The command fails at once, and asks for no promise.
  if (!choice.IsMajority(present)) return true;
  // There is no leader to depose, and none to wait for.
  if ((!choice.IsMajority(usable) || report_.fitness == wire::Fitness::kAbsent) &&
      !choice.Elected()) {
    return true;
  }
  return choice.IsMajority((choice.VotersFor(self) & usable) | of_other_layout);
}

std::optional<PeerIndex> Leadership::LeaderOf(const Placement& placement,
                                              PlaceMask passed_over) const {
  if (placement.linearizable) {
    if (const auto candidate = CandidateOf(placement, passed_over)) return candidate;
  }
  std::optional<PeerIndex> best;
  unsigned best_rank = 0;
  for (size_t place = 0; place < placement.readers; ++place) {
    const PeerIndex replica = placement.replicas[place];
    if ((passed_over & PlaceBit(place)) != 0 || !IsPresent(replica)) continue;
    const wire::MemberReport* const report = ReportOf(replica);
    const unsigned rank = EventualLeaderRank(
        FitnessOf(replica),
        report != nullptr ? report->candidacy.eventual_penalty : wire::Penalty::kNone);
    if (rank == 0) return replica;
    if (best && rank >= best_rank) continue;
    best = replica;
    best_rank = rank;
  }
  return best;
}

PlaceMask Leadership::GivenUp(const Placement& placement) const {
  PlaceMask places = 0;
  for (size_t place = 0; place < placement.readers; ++place) {
    const PeerIndex replica = placement.replicas[place];
    if (placement.linearizable ? peers_.IsHung(replica) : !IsPresent(replica))
      places |= PlaceBit(place);
  }
  return places;
}

bool Leadership::AwaitsAcknowledgement(PeerIndex peer) const {
  if (peer == kSelf || !IsPresent(peer)) return false;
  const auto& heard = StateOf(peer).heard;
  return !heard || heard->acknowledged != life_ + term_;
}

bool Leadership::MayLead(const Placement& placement, PlaceMask passed_over) const {
  if (wanted_.fitness != announced_.fitness || wanted_.layout != announced_.layout) return false;
  if (wanted_.candidacy.eventual_penalty != announced_.candidacy.eventual_penalty) return false;
  if (placement.linearizable &&
      (wanted_.candidacy != announced_.candidacy || !HasMajority(placement, passed_over))) {
    return false;
  }
  const bool has_switched = announced_.layout > taken_over_ && placement.switched_at > taken_over_;
  const bool awaits = takes_over_ || has_switched || (gains_votes_ && placement.linearizable);
  return !awaits || std::ranges::none_of(placement.replicas, [&](PeerIndex replica) {
    return AwaitsAcknowledgement(replica);
  });
}

uint64_t Leadership::Begin(MonotonicTime deadline, std::string_view database) {
  commands_.push_back(
      {.deadline = deadline, .database_hash = database.empty() ? 0 : Hash64(database)});
  return next_ticket() - 1;
}

bool Leadership::HaveEndedBefore(uint64_t ticket, std::string_view database) const {
  const uint64_t hash = Hash64(database);
  for (uint64_t earlier = first_ticket_; earlier < ticket; ++earlier) {
    const Command& command = commands_[earlier - first_ticket_];
    if (!command.ended && command.database_hash == hash) return false;
  }
  return true;
}

void Leadership::End(uint64_t ticket) {
  if (ticket < first_ticket_) return;
  commands_[ticket - first_ticket_].ended = true;
  for (; !commands_.empty() && commands_.front().ended; ++first_ticket_) commands_.pop_front();
}

void Leadership::Tell(const wire::NodeTimes& times) {
  const bool lagged = std::exchange(times_, times).sync_lags;
  if (lagged == times.sync_lags) return;
  for (PeerState& state : states_) state.sent_at.reset();
}

void Leadership::Receive(MonotonicTime now, PeerIndex from, const wire::LeaderNotice& notice) {
  PeerState& state = MutableStateOf(from);
  const bool same_life = state.heard && state.heard->life == notice.life;
  if (same_life && notice.op < state.heard->op) return;
  if (same_life && !notice.reports.empty() && notice.clock < state.heard->clock) return;
  if (!same_life || notice.op > state.heard->op) state.owed = Barrier{next_ticket()};
  state.wants_reply |= notice.wants_reply;
  const std::optional<wire::LeaderNotice> before = std::exchange(state.heard, notice);
  state.heard_at = now;
  if (notice.echo > Duration{}) {
    state.round_trip = std::max<Duration>(now.time_since_epoch() - notice.echo, Duration(1));
  }
  news_ = true;

  // The code below relies on a first report, and a notice comes from the network.
  std::vector<wire::MemberReport>& reports = state.heard->reports;
  if (reports.empty()) reports.push_back({.node = peers_.IdOf(from)});
  reports.front().fitness = notice.fitness;
  if (before && before->reports.front() == reports.front()) return;
  reports_changed_ = true;
  is_intact_ = false;
  // In a large ring, the next refresh passes on that a member has connected to one more.
  if (members_.size() > kLacksOfStart && before && before->fitness == notice.fitness &&
      before->reports.front().candidacy == reports.front().candidacy &&
      reports.front().lacks.size() < before->reports.front().lacks.size()) {
    return;
  }
  // The members that lack another one get its report through this node.
  for (PeerState& other : states_) {
    if (!other.heard) continue;
    const std::vector<NodeId>& lacks = other.heard->reports.front().lacks;
    const bool is_concerned =
        &other == &state ? !lacks.empty() : std::ranges::count(lacks, peers_.IdOf(from)) > 0;
    if (is_concerned && lacks.size() <= kLacksOfStart) other.sent_at.reset();
  }
}

void Leadership::Reset(PeerIndex peer) {
  MutableStateOf(peer) = {};
  is_intact_ = false;
  news_ = true;
}

bool Leadership::Passed(MonotonicTime now, Barrier* barrier) const {
  if (!barrier->until) barrier->until = now + kHandoverMax;
  return first_ticket_ >= barrier->ticket || now >= *barrier->until;
}

void Leadership::Announce(MonotonicTime now) {
  Standing next = wanted_;
  const bool is_planned = IsPlannedChange(announced_.candidacy, wanted_.candidacy);
  if (!resigning() && !is_planned) {
    resignation_.reset();
  } else {
    if (!resignation_) resignation_ = Barrier{next_ticket()};
    if (Passed(now, &*resignation_)) {
      resignation_.reset();
    } else {
      next.fitness = announced_.fitness;
      if (is_planned) next.candidacy = announced_.candidacy;
    }
  }
  if (next == announced_) return;
  takes_over_ |= next.fitness > announced_.fitness ||
                 next.candidacy.eventual_penalty < announced_.candidacy.eventual_penalty;
  gains_votes_ |= MayGainKeys(announced_.candidacy, next.candidacy);
  announced_ = next;
  is_unannounced_ = wanted_ != announced_;
  BeginTerm(now);
}

void Leadership::BeginTerm(MonotonicTime now) {
  ++term_;
  patient_until_ = now + kHandoverMax;
  for (PeerState& state : states_) state.sent_at.reset();
  news_ = true;
}

void Leadership::Retake(MonotonicTime now) {
  takes_over_ = true;
  BeginTerm(now);
}

void Leadership::UpdateReport(std::span<const PeerIndex> members) {
  members_.assign(members.begin(), members.end());
  wire::MemberReport report{
      .node = peers_.IdOf(kSelf), .fitness = announced_.fitness, .candidacy = announced_.candidacy};
  is_intact_ = !report.candidacy.store_failed;
  for (const PeerIndex member : members) {
    const wire::MemberReport* const theirs = ReportOf(member);
    if (theirs == nullptr) report.lacks.push_back(peers_.IdOf(member));
    is_intact_ &= theirs != nullptr && theirs->lacks.empty() && !theirs->candidacy.store_failed;
  }
  if (report == report_) return;
  // Each connection of a starting node changes its report. The next refresh tells of them.
  const bool is_starting =
      report.lacks.size() > kLacksOfStart && report.lacks.size() < report_.lacks.size();
  report_ = std::move(report);
  for (PeerState& state : states_) {
    if (!is_starting) state.sent_at.reset();
  }
  news_ = reports_changed_ = true;
}

void Leadership::AddReports(MonotonicTime now, PeerIndex to, wire::LeaderNotice* notice) const {
  notice->reports.push_back(report_);
  notice->times = times_;
  notice->clock = now.time_since_epoch();
  const PeerState& state = StateOf(to);
  if (!state.heard) return;
  if (state.heard->clock > Duration{}) notice->echo = state.heard->clock + (now - state.heard_at);
  std::vector<const wire::MemberReport*> passed_on;
  for (const NodeId lacked : state.heard->reports.front().lacks) {
    const std::optional<PeerIndex> peer = peers_.Find(lacked);
    if (!peer || *peer == kSelf) continue;
    const wire::MemberReport* const report = ReportOf(*peer);
    if (report == nullptr) continue;
    // All members would send it to all others, and its size grows with the ring too.
    const bool is_starting = report->lacks.size() > kLacksOfStart &&
                             now < peers_.UpAt(*peer).value_or(now) + kStartLasts;
    if (!is_starting) passed_on.push_back(report);
  }
  // The peer is starting, and will soon hear these members themselves.
  if (passed_on.size() > kLacksOfStart) return;
  for (const wire::MemberReport* const report : passed_on) notice->reports.push_back(*report);
}

void Leadership::Notify(MonotonicTime now, PeerIndex peer, std::vector<wire::Send>* sends) {
  PeerState& state = MutableStateOf(peer);
  // Until this node has the peer's layout, it begins commands on the keys that the peer takes over.
  if (state.owed && state.heard->layout > wanted_.layout) state.owed->ticket = UINT64_MAX;
  if (state.owed && state.owed->ticket == UINT64_MAX && state.heard->layout <= wanted_.layout) {
    state.owed->ticket = next_ticket();
  }
  if (state.owed && Passed(now, &*state.owed)) {
    state.owed.reset();
    state.acknowledged = state.heard->life + state.heard->op;
    state.wants_reply = true;
  }
  const bool awaits = AwaitsAcknowledgement(peer);
  const Duration period = awaits ? kNoticeRetryPeriod : kRefreshPeriod;
  const bool is_due = !state.sent_at || now >= *state.sent_at + period;
  if (!is_due && (!state.wants_reply || state.owed)) return;
  state.wants_reply = false;
  state.sent_at = now;
  wire::LeaderNotice notice{.op = term_,
                            .life = life_,
                            .fitness = announced_.fitness,
                            .layout = announced_.layout,
                            .acknowledged = state.acknowledged,
                            .wants_reply = awaits};
  AddReports(now, peer, &notice);
  sends->push_back({.to = peers_.IdOf(peer), .message = std::move(notice)});
}

bool Leadership::Advance(MonotonicTime now, std::span<const PeerIndex> members,
                         std::vector<wire::Send>* sends) {
  if (!commands_.empty() && now >= commands_.front().deadline) {
    const MonotonicTime past = AwaitsDisks(now, members) ? ExcusedTime::SurelyPast(now) : now;
    while (!commands_.empty() && past >= commands_.front().deadline) End(first_ticket_);
  }
  // A successor would make these commands wait for an election too, which a stop may not outlast.
  if (resignation_ && wanted_.fitness == wire::Fitness::kAbsent && AwaitsDisks(now, members)) {
    resignation_->until = now + kHandoverMax;
  }
  Announce(now);
  UpdateReport(members);
  bool owes = false;
  bool awaits = false;
  for (const PeerIndex member : members) {
    if (!peers_.Reachable(member) && !peers_.ConnectedButLeft(member)) continue;
    Notify(now, member, sends);
    owes |= StateOf(member).owed.has_value();
    awaits |= AwaitsAcknowledgement(member);
  }
  if (patient_until_ && (!awaits || now >= *patient_until_)) {
    patient_until_.reset();
    news_ |= std::exchange(takes_over_, false);
    news_ |= std::exchange(gains_votes_, false);
    news_ |= std::exchange(taken_over_, announced_.layout) != announced_.layout;
  }
  waits_ = owes || patient_until_.has_value();
  return std::exchange(news_, false);
}

}  // namespace eddy::node
