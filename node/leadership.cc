#include "node/leadership.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"

namespace eddy::node {

namespace {

constexpr Duration kNoticeRetryPeriod = std::chrono::milliseconds(100);
// Corrects a peer that has taken a late notice of an earlier life for the current one.
constexpr Duration kNoticeRefreshPeriod = std::chrono::seconds(1);

}  // namespace

const Leadership::PeerState& Leadership::StateOf(PeerIndex peer) const {
  static constexpr PeerState kUnknown{};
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

std::optional<PeerIndex> Leadership::LeaderOf(const Placement& placement,
                                              PlaceMask passed_over) const {
  std::optional<PeerIndex> best;
  for (size_t place = 0; place < placement.readers; ++place) {
    const PeerIndex replica = placement.replicas[place];
    if ((passed_over & PlaceBit(place)) != 0 || !IsPresent(replica)) continue;
    if (FitnessOf(replica) == wire::Fitness::kFit) return replica;
    if (!best || FitnessOf(replica) > FitnessOf(*best)) best = replica;
  }
  return best;
}

PlaceMask Leadership::Unreachable(const Placement& placement) const {
  PlaceMask places = 0;
  for (size_t place = 0; place < placement.readers; ++place) {
    if (!IsPresent(placement.replicas[place])) places |= PlaceBit(place);
  }
  return places;
}

bool Leadership::AwaitsAcknowledgement(PeerIndex peer) const {
  if (peer == kSelf || !IsPresent(peer)) return false;
  const auto& heard = StateOf(peer).heard;
  return !heard || heard->acknowledged != life_ + term_;
}

bool Leadership::MayLead(const Placement& placement) const {
  if (wanted_ != announced_) return false;
  return !takes_over_ || std::ranges::none_of(placement.replicas, [&](PeerIndex replica) {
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

void Leadership::Receive(PeerIndex from, const wire::LeaderNotice& notice) {
  PeerState& state = MutableStateOf(from);
  const bool same_life = state.heard && state.heard->life == notice.life;
  if (same_life && notice.op < state.heard->op) return;
  if (!same_life || notice.op > state.heard->op) state.owed = Barrier{next_ticket()};
  state.wants_reply |= notice.wants_reply;
  state.heard = notice;
  news_ = true;
}

void Leadership::Reset(PeerIndex peer) {
  MutableStateOf(peer) = {};
  news_ = true;
}

bool Leadership::Passed(MonotonicTime now, Barrier* barrier) const {
  if (!barrier->until) barrier->until = now + kHandoverMax;
  return first_ticket_ >= barrier->ticket || now >= *barrier->until;
}

void Leadership::Announce(MonotonicTime now) {
  Standing next = wanted_;
  if (!resigning()) {
    resignation_.reset();
  } else {
    if (!resignation_) resignation_ = Barrier{next_ticket()};
    if (!Passed(now, &*resignation_)) next.fitness = announced_.fitness;
  }
  if (next == announced_) return;
  takes_over_ |= next.fitness > announced_.fitness || next.layout != announced_.layout;
  if (next.fitness != announced_.fitness) resignation_.reset();
  announced_ = next;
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

void Leadership::Notify(MonotonicTime now, PeerIndex peer, std::vector<wire::Send>* sends) {
  PeerState& state = MutableStateOf(peer);
  if (state.owed && Passed(now, &*state.owed)) {
    state.owed.reset();
    state.acknowledged = state.heard->life + state.heard->op;
    state.wants_reply = true;
  }
  const bool awaits = AwaitsAcknowledgement(peer);
  const Duration period = awaits ? kNoticeRetryPeriod : kNoticeRefreshPeriod;
  const bool is_due = !state.sent_at || now >= *state.sent_at + period;
  if (!is_due && (!state.wants_reply || state.owed)) return;
  state.wants_reply = false;
  state.sent_at = now;
  sends->push_back({.to = peers_.IdOf(peer),
                    .message = wire::LeaderNotice{.op = term_,
                                                  .life = life_,
                                                  .fitness = announced_.fitness,
                                                  .layout = announced_.layout,
                                                  .acknowledged = state.acknowledged,
                                                  .wants_reply = awaits}});
}

bool Leadership::Advance(MonotonicTime now, std::span<const PeerIndex> members,
                         std::vector<wire::Send>* sends) {
  while (!commands_.empty() && now >= commands_.front().deadline) End(first_ticket_);
  Announce(now);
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
  }
  waits_ = owes || patient_until_.has_value();
  return std::exchange(news_, false);
}

}  // namespace eddy::node
