#include "node/quorum/get_op.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "model/record/forgotten_key.h"
#include "node/leader_hooks.h"
#include "node/quorum/drafts.h"
#include "storage/features/voted/intent.h"
#include "storage/features/voted/voted.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

GetOp::GetOp(Coordination&& coordination, wire::GetAction&& action)
    : coordination_(std::move(coordination)), action_(std::move(action)) {
  const Placement& placement = coordination_.placement;
  for (size_t place = 0; place < placement.readers; ++place) {
    candidates_.push_back(placement.replicas[place]);
  }
  if (coordination_.quorum.sloppy) {
    for (const PeerIndex peer : placement.stand_ins) candidates_.push_back(peer);
  }
  heirs_begin_ = candidates_.size();
  for (size_t place = placement.readers; place < placement.replicas.size(); ++place) {
    if (candidates_.size() < heirs_begin_ + kHeirsMax) {
      candidates_.push_back(placement.replicas[place]);
    }
  }
}

bool GetOp::Begin(OpContext& context) {
  if (!coordination_.origin.Is<ToEditQueue>()) context.counters.Add(Count::kGets);
  context.hedges.Earn();
  const size_t self = PlaceOf(kSelf);
  // What is held here is known before others are asked, and they need not send the same; but not
  // where this node's own store would keep the client waiting. A read that may need no value
  // prefers even a slow store, because without its digest the other replicas would send the value.
  const auto is_too_slow = [&] {
    return IsSlow(context, kSelf) && !action_.wants_outline && action_.known_versions.empty();
  };
  if (!NeedsOwn() && (!IsOwner(self) || context.peers.Silent(kSelf) || is_too_slow())) {
    return Progress(context);
  }
  Ask(context, self);
  if (coordination_.quorum.r == 1) TestOthers(context);
  return false;
}

bool GetOp::OnStore(OpContext& context, storage::StoreResult&& result) {
  const size_t self = PlaceOf(kSelf);
  if (result.stage == storage::Stage::kDurable) {
    // Our own share of writing back.
    if (repair_.AwaitsAck(self)) {
      WrittenBack(self, result.record.has_value(), result.record.value_or(""));
    }
    return Progress(context);
  }
  // The others may not have the edits that this node has just made, so they cannot replace it.
  if (NeedsOwn() && !result.record && result.record.error().code == Code::kBusy) {
    // The refusal may be of a repair that the answer did not have to wait for.
    if (phase_ != Phase::kAnswered) AnswerWith(context, std::move(result.record.error()));
    return true;
  }
  if (result.oversized_bytes > 0 && phase_ == Phase::kReading) {
    GiveUpOversized(context, result.oversized_bytes);
    return true;
  }
  met_overload_ |= IsOwner(self) && !result.record && result.record.error().code == Code::kBusy;
  // Edits run on the bytes, which this node's own store has checked: mostly nobody looks into them.
  const bool needs_decoding = !coordination_.origin.Is<ToEditQueue>();
  // An error here is never "not found": the others are asked instead.
  Answered(context, self,
           result.record && repair_.Take(self, std::move(*result.record), needs_decoding));
  if (result.record) said_ = repair_.last_digest();
  return Progress(context);
}

void GetOp::GiveUpOversized(OpContext& context, size_t bytes) {
  HandBackRead(context, coordination_, std::move(action_), bytes);
}

bool GetOp::OnReadReply(OpContext& context, PeerIndex from, wire::ReadReply&& reply) {
  repair_.Prefetch();
  const size_t place = PlaceOf(from);
  if (place == candidates_.size()) return false;
  if (!Is(place, State::kAsked)) return false;
  if (const size_t most = ReadBytesMax(); most > 0 && reply.record.size() > most) {
    context.peers.Answered(from);
    GiveUpOversized(context, reply.record.size());
    return true;
  }
  met_overload_ |= IsOwner(place) && reply.error && reply.error->code == Code::kBusy;
  // Before anything has been read there is nothing that it could be the same as.
  bool taken = !reply.error && (!reply.same || repair_.has_answers());
  if (taken && reply.same) {
    repair_.TakeSame(place, said_);
  } else if (taken) {
    taken = repair_.Take(place, std::move(reply.record));
  }
  Answered(context, place, taken);
  return Progress(context);
}

void GetOp::Answered(OpContext& context, size_t place, bool taken) {
  const PeerIndex peer = candidates_[place];
  context.peers.Answered(peer);
  context.heard = {peer, asked_at_[place]};
  Become(place, taken ? State::kAnswered : State::kFailed);
  if (!taken) return;
  const MonotonicTime now = context.now.monotonic;
  context.peers.Took(peer, Work::kRead, now - asked_at_[place], now);
}

bool GetOp::OnWriteReply(OpContext& context, PeerIndex from, const wire::WriteReply& reply) {
  const size_t place = PlaceOf(from);
  if (place == candidates_.size() || !repair_.AwaitsAck(place)) return false;
  met_overload_ |= IsOwner(place) && reply.error && reply.error->code == Code::kBusy;
  WrittenBack(place, !reply.error, reply.held);
  return Progress(context);
}

bool GetOp::OnPeerDown(OpContext& context, PeerIndex peer) {
  const size_t place = PlaceOf(peer);
  if (place == candidates_.size()) return false;
  if (Is(place, State::kAsked)) Become(place, State::kFailed);
  if (repair_.AwaitsAck(place)) WrittenBack(place, false);
  return Progress(context);
}

bool GetOp::OnTick(OpContext& context) {
  if (context.IsLate(coordination_)) {
    if (phase_ != Phase::kAnswered) {
      AnswerWith(context,
                 Error{Code::kTimeout,
                       phase_ == Phase::kReading
                           ? "the deadline passed before enough replicas answered; try again"
                           : "the replicas differ and the deadline passed before enough of them "
                             "were repaired; try again"});
    } else {
      TellStaleness(context);
    }
    return true;
  }
  if (phase_ == Phase::kAnswered) return false;
  if (coordination_.quorum.r == 1) {
    context.drafts.Hurry(coordination_.key, context.now.monotonic, coordination_.origin.since,
                         coordination_.deadline);
  }
  const bool heirs_late = phase_ == Phase::kWritingBack && !without_heirs_ && !NeedsHeirs() &&
                          context.now.monotonic >= heirs_until_;
  if (!hedge_at_) hedge_at_ = waits_since_ + HedgeAfter(context);
  // Where all take the same time, none of them is late.
  const bool late = context.now.monotonic > *hedge_at_;
  if (!heirs_late && !late) return false;
  without_heirs_ |= heirs_late;
  if (late) {
    hedge_at_ = context.now.monotonic + context.options.hedge_min;
    GiveUpWaiting(context);
  }
  return Progress(context);
}

void GetOp::GiveUpWaiting(OpContext& context) {
  if (phase_ == Phase::kWritingBack) {
    asks_all_heirs_ = true;
    // Another one may hold already what some replica takes so long to make durable.
    const FirstOfMerit owners = OwnersToAsk(context);
    if (const auto next = NextToAsk(context, owners, true)) Hedge(context, *next);
    return;
  }
  for (size_t place = 0; place < candidates_.size(); ++place) {
    if (!Is(place, State::kAsked) || (late_ & PlaceBit(place)) != 0) continue;
    late_ |= PlaceBit(place);
    context.peers.LeftUnanswered(candidates_[place]);
  }
}

void GetOp::WrittenBack(size_t place, bool done, std::string held) {
  repair_.EndRepair(place, done && phase_ != Phase::kAnswered ? std::move(held) : std::string());
  // One that cannot be written to is not asked to hold the join again.
  if (done) return;
  Become(place, State::kFailed);
  unrepaired_ |= PlaceBit(place);
}

PlaceMask GetOp::HoldersOfJoin() const {
  return PlacesIn(State::kAnswered) & repair_.holders() & (PlaceBit(heirs_begin_) - 1);
}

size_t GetOp::MachinesOfOwners(PlaceMask candidates) const {
  const Placement& placement = coordination_.placement;
  return static_cast<size_t>(placement.MachinesOf(candidates & placement.write_sets[0].places));
}

bool GetOp::MeetPrimaryQuorum(PlaceMask candidates) const {
  const Placement& placement = coordination_.placement;
  const uint8_t machines = placement.write_sets[0].machines.pr;
  return Count(candidates, placement.readers) >= coordination_.quorum.pr &&
         (machines == 0 || MachinesOfOwners(candidates) >= machines);
}

bool GetOp::SpanEnoughMachines(PlaceMask candidates) const {
  const size_t replicas = Count(candidates, heirs_begin_);
  const uint8_t machines = coordination_.placement.write_sets[0].machines.r;
  if (machines == 0) return true;
  // Each stand-in is on a machine of its own.
  const size_t stand_ins = replicas - Count(candidates, coordination_.placement.readers);
  return MachinesOfOwners(candidates) + stand_ins >= machines;
}

bool GetOp::StaysOwner(size_t place) const {
  const auto& write_sets = coordination_.placement.write_sets;
  return IsOwner(place) && std::ranges::all_of(write_sets, [&](const Placement::WriteSet& set) {
           return (set.places & PlaceBit(place)) != 0;
         });
}

bool GetOp::MayBeAsked(const OpContext& context, size_t place) const {
  return Is(place, State::kIdle) && context.peers.Reachable(candidates_[place]);
}

bool GetOp::IsQuick(const OpContext& context, PeerIndex peer) {
  return context.peers.TimeOf(peer, Work::kRead).usual() <= context.options.slack;
}

Duration GetOp::QuickestLeft(const OpContext& context) const {
  Duration quickest = Duration::max();
  for (size_t place = 0; IsOwner(place); ++place) {
    const PeerIndex peer = candidates_[place];
    if (!MayBeAsked(context, place) || context.peers.IsAskedLast(peer)) continue;
    quickest = std::min(quickest, context.peers.TimeOf(peer, Work::kRead).usual());
  }
  return quickest;
}

GetOp::Merit GetOp::MeritOf(const OpContext& context, size_t place) const {
  const PeerIndex peer = candidates_[place];
  // This node's own store may hang, but nobody can stand in for what it holds.
  if (context.peers.IsAskedLast(peer)) return peer == kSelf ? Merit::kSlow : Merit::kSilent;
  if (IsSlow(context, peer)) return Merit::kSlow;
  // Those would have to be brought level first, since they were away and wait for hints, or let the
  // key go as data moves.
  const bool level = StaysOwner(place) &&
                     (context.hints.empty() || !context.hints.MayHold(context.peers.IdOf(peer)));
  return level ? Merit::kLevel : Merit::kBehind;
}

GetOp::FirstOfMerit GetOp::OwnersToAsk(const OpContext& context) const {
  // A key that had to come from the disk keeps to its first replicas, so that fewer caches hold it.
  const MonotonicTime now = context.now.monotonic;
  const size_t self = PlaceOf(kSelf);
  const bool is_hot = IsOwner(self) && Is(self, State::kAnswered) && asked_at_[self] == now;
  // Among equally good replicas, a read prefers one that other reads have asked in the same turn.
  const auto shares_packet = [&](size_t place) {
    return is_hot && context.peers.HasReadAt(candidates_[place], now);
  };
  // A penalty outlasts its cause, so of two replicas that are both asked last one may be quick.
  const auto outruns = [&](size_t lagging, size_t other) {
    const Duration usual = context.peers.TimeOf(candidates_[other], Work::kRead).usual();
    return context.peers.ReadsBestDespiteLag(candidates_[lagging], usual);
  };
  FirstOfMerit owners;
  for (size_t place = 0; IsOwner(place); ++place) {
    if (!MayBeAsked(context, place)) continue;
    const PeerIndex peer = candidates_[place];
    const bool lags = context.peers.Lags(peer);
    if (lags && context.peers.ReadsBestDespiteLag(peer, QuickestLeft(context))) return {place};
    auto& first = owners[static_cast<size_t>(MeritOf(context, place))];
    const bool first_lags = first && context.peers.Lags(candidates_[*first]);
    if (!first) {
      first = place;
    } else if (lags) {
      if (outruns(place, *first)) first = place;
    } else if (first_lags ? !outruns(*first, place)
                          : shares_packet(place) && !shares_packet(*first)) {
      first = place;
    }
  }
  return owners;
}

std::optional<size_t> GetOp::StandInToAsk(const OpContext& context, bool silent) const {
  for (size_t place = coordination_.placement.readers; place < heirs_begin_; ++place) {
    if (MayBeAsked(context, place) && context.peers.Silent(candidates_[place]) == silent) {
      return place;
    }
  }
  return std::nullopt;
}

std::optional<size_t> GetOp::NextToAsk(const OpContext& context, const FirstOfMerit& owners,
                                       bool owners_only) const {
  for (const std::optional<size_t> place : owners) {
    if (place) return place;
  }
  // Some owner answers, or may yet. A stand-in that holds nothing would only dilute the quorum.
  PlaceMask hoped_for = 0;
  for (size_t place = 0; IsOwner(place); ++place) {
    if (Is(place, State::kAsked) && !IsGivenUp(context, place)) hoped_for |= PlaceBit(place);
  }
  // Another core of a machine that has answered is no reason to wait.
  const PlaceMask answered = PlacesIn(State::kAnswered);
  // An overloaded replica still takes writes, so its fallback node would lack them.
  const bool stand_ins = !owners_only && !met_overload_ &&
                         MachinesOfOwners(answered | hoped_for) == MachinesOfOwners(answered);
  if (!stand_ins) return std::nullopt;
  const auto place = StandInToAsk(context, false);
  return place ? place : StandInToAsk(context, true);
}

bool GetOp::IsGivenUp(const OpContext& context, size_t place) const {
  const PeerIndex peer = candidates_[place];
  if (peer == kSelf) return false;
  return !context.peers.Reachable(peer) ||
         context.now.monotonic >= context.FallbackAt(asked_at_[place], coordination_.deadline);
}

bool GetOp::SufficeWithFallbacks(const OpContext& context) const {
  if (met_overload_ || OwnersOf(State::kAsked) == 0) return false;
  PlaceMask possible = PlacesIn(State::kAnswered) | PlacesIn(State::kAsked);
  for (size_t place = coordination_.placement.readers; place < heirs_begin_; ++place) {
    if (MayBeAsked(context, place)) possible |= PlaceBit(place);
  }
  return Suffice(possible);
}

bool GetOp::AskEnough(OpContext& context) {
  bool asked = false;
  while (!Suffice(CountedOn())) {
    const bool owners_only = !SufficeAsOwners(CountedOn());
    const FirstOfMerit to_ask = OwnersToAsk(context);
    const auto next = NextToAsk(context, to_ask, owners_only);
    // Whoever is late may answer yet.
    const bool enough = Suffice(PlacesIn(State::kAnswered) | PlacesIn(State::kAsked));
    if (!next) return enough || SufficeWithFallbacks(context);
    if (enough) {
      if (!Hedge(context, *next)) return true;
      continue;
    }
    Ask(context, *next);
    asked = true;
  }
  if (asked) TestOthers(context);
  return true;
}

bool GetOp::Hedge(OpContext& context, size_t place) {
  // Who has said nothing at all for so long is not busy but gone: that is no matter of load.
  const auto gone = [&](size_t other) {
    return Is(other, State::kAsked) &&
           context.now.monotonic >= asked_at_[other] + context.options.hedge_max &&
           context.peers.TimeOf(candidates_[other], Work::kRead).last_at() < asked_at_[other];
  };
  // A replica whose disk hangs still answers other reads from memory, so it never counts as gone.
  // A read that has waited for half of its time therefore does not depend on the budget.
  const MonotonicTime now = context.now.monotonic;
  bool may = context.hedges.Take() ||
             now - waits_since_ >=
                 std::max<Duration>(coordination_.deadline - now, 2 * context.options.hedge_max);
  for (size_t other = 0; !may && other < heirs_begin_; ++other) may = gone(other);
  if (!may) {
    context.counters.Add(Count::kHedgesRefused);
    return false;
  }
  context.counters.Add(Count::kHedges);
  Ask(context, place);
  return true;
}

void GetOp::TestOthers(OpContext& context) {
  constexpr Duration kPeriod = std::chrono::milliseconds(100);
  PlaceMask slow = 0;
  bool has_silent = false;
  for (size_t place = 0; IsOwner(place); ++place) {
    if (!IsQuick(context, candidates_[place])) slow |= PlaceBit(place);
    if (context.peers.Silent(candidates_[place])) has_silent = true;
  }
  if (slow == 0 && !has_silent) return;
  const bool could_be_quicker = (slow & PlacesIn(State::kAsked)) != 0;
  for (size_t place = 0; IsOwner(place); ++place) {
    const PeerIndex peer = candidates_[place];
    if (!MayBeAsked(context, place)) continue;
    if (!could_be_quicker && IsQuick(context, peer) && !context.peers.Silent(peer)) continue;
    if (!context.peers.TakeTest(peer, Work::kRead, context.now.monotonic, kPeriod) ||
        !context.hedges.Take()) {
      continue;
    }
    const auto waiting = std::pair(waits_since_, hedge_at_);
    Ask(context, place);
    late_ |= PlaceBit(place);
    std::tie(waits_since_, hedge_at_) = waiting;
  }
}

size_t GetOp::CandidateOf(size_t place) const {
  const size_t readers = coordination_.placement.readers;
  return place < readers ? place : heirs_begin_ + (place - readers);
}

PlaceMask GetOp::HoldingPlaces() const {
  PlaceMask places = 0;
  for (size_t place = 0; place < coordination_.placement.replicas.size(); ++place) {
    const size_t candidate = CandidateOf(place);
    if (candidate >= candidates_.size()) break;
    if (Is(candidate, State::kAnswered) && repair_.HoldsJoin(candidate)) {
      places |= PlaceBit(place);
    }
  }
  return places;
}

GetOp::Session GetOp::AskForSession(OpContext& context) {
  const bool looks =
      coordination_.seen && !coordination_.one_order && !coordination_.origin.Is<ToEditQueue>();
  if (!looks || coordination_.seen->IsIn(repair_.join())) return Session::kShown;
  const size_t owners = coordination_.placement.readers;
  if (const auto holders = lattice::HoldersOfForgottenKey(*coordination_.seen);
      holders && *holders + OwnersOf(State::kAnswered) > owners &&
      lattice::WithoutForgottenMark(*coordination_.seen).IsIn(repair_.join())) {
    return Session::kShown;
  }
  const auto ask = [&](size_t from, size_t until) {
    bool awaits = false;
    for (size_t place = from; place < until; ++place) {
      if (MayBeAsked(context, place)) Ask(context, place);
      awaits |= Is(place, State::kAsked);
    }
    return awaits;
  };
  // The former owners, which the session may have read, are among the heirs.
  const size_t all = coordination_.placement.has_former ? candidates_.size() : heirs_begin_;
  if (ask(0, owners) || ask(owners, all)) return Session::kAwaited;
  if (CountOf(State::kAnswered, all) != all) return Session::kBehind;
  if (std::exchange(asked_owners_again_, true)) return Session::kShown;
  for (size_t place = 0; place < owners; ++place) Ask(context, place);
  return Session::kAwaited;
}

GetOp::Heirs GetOp::AskHeirs(OpContext& context) {
  const Placement& placement = coordination_.placement;
  if (without_heirs_ || placement.write_sets.size() == 1) return Heirs::kHold;
  bool hold = true;
  bool lack = false;
  const PlaceMask holding = HoldingPlaces();
  for (size_t newer = 1; newer < placement.write_sets.size(); ++newer) {
    const Placement::WriteSet& set = placement.write_sets[newer];
    // Who reads one replica by either list promises nothing to whoever reads next.
    if (set.r == 1 && coordination_.quorum.r == 1 && !coordination_.one_order) continue;
    const auto suffice = [&](PlaceMask places) { return placement.IsReadQuorumOf(set, places); };
    PlaceMask sure = holding & set.places;
    if (suffice(sure)) continue;
    // Those that may come to hold it; then those that have not been asked: who has owned it before
    // most likely holds it, while an heir may still have to be given it.
    std::vector<size_t> idle;
    for (size_t i = 0; i < placement.replicas.size(); ++i) {
      if ((set.places & ~holding & PlaceBit(i)) == 0) continue;
      const size_t candidate = CandidateOf(i);
      if (candidate >= candidates_.size()) continue;
      const bool answered = Is(candidate, State::kAnswered);
      if (Is(candidate, State::kAsked) || answered || repair_.AwaitsAck(candidate)) {
        sure |= PlaceBit(i);
        hold = false;
      } else if (MayBeAsked(context, candidate)) {
        idle.push_back(i);
      }
    }
    for (const size_t place : idle) {
      if (suffice(sure) && !asks_all_heirs_) break;
      Ask(context, CandidateOf(place));
      sure |= PlaceBit(place);
      hold = false;
    }
    lack |= !suffice(sure);
  }
  if (lack && NeedsHeirs()) return Heirs::kLack;
  return hold ? Heirs::kHold : Heirs::kAwaited;
}

PeerIndex GetOp::OwnerBehind() const {
  // Not one of those that have answered: it will hold the join itself, so a hint for it adds none.
  for (size_t place = 0; IsOwner(place); ++place) {
    if (!Is(place, State::kAnswered)) return candidates_[place];
  }
  return candidates_[0];
}

void GetOp::Ask(OpContext& context, size_t place) {
  Become(place, State::kAsked);
  asked_at_[place] = context.now.monotonic;
  WaitFromNow(context);
  if (candidates_[place] == kSelf) {
    context.effects.verbs.push_back(storage::StoreVerb{
        .id = coordination_.op,
        .key = coordination_.key,
        .durability = coordination_.durability,
        .action = storage::ReadVerb{.hint_owners = context.HintOwners(coordination_.placement,
                                                                      coordination_.linearizable()),
                                    .bytes_max = ReadBytesMax()}});
    return;
  }
  std::optional<Digest> have;
  const size_t self = PlaceOf(kSelf);
  if (self < candidates_.size() && Is(self, State::kAnswered)) have = said_;
  context.peers.NoteRead(candidates_[place], context.now.monotonic);
  context.Send(candidates_[place], wire::ReadRequest{.op = coordination_.op,
                                                     .key = coordination_.key,
                                                     .have = have,
                                                     .budget = context.Left(coordination_.deadline),
                                                     .epoch = coordination_.placement.epoch});
}

Duration GetOp::HedgeAfter(const OpContext& context) const {
  // As long as one that could be asked instead takes for all but its slowest reads.
  Duration after = context.options.hedge_max;
  for (size_t place = 0; IsOwner(place); ++place) {
    if (!MayBeAsked(context, place) || context.peers.Silent(candidates_[place])) continue;
    after = std::min(after, context.peers.TimeOf(candidates_[place], Work::kRead).slow());
  }
  return std::max(after, context.options.hedge_min);
}

void GetOp::RepairAllBehind(OpContext& context, bool wait) {
  if ((PlacesIn(State::kAnswered) & repair_.needing_repair()) == 0) return;
  for (size_t place = 0; place < candidates_.size(); ++place) {
    if (Is(place, State::kAnswered) && repair_.NeedsRepair(place)) Repair(context, place, wait);
  }
}

void GetOp::Repair(OpContext& context, size_t place, bool wait) {
  context.counters.Add(Count::kReadRepairs);
  wire::WriteRequest write = repair_.BeginRepair(place, coordination_, wait);
  write.uses_reserve = uses_reserve_ && wait;
  if (candidates_[place] == kSelf) {
    storage::StoreVerb verb{.id = write.op,
                            .key = std::move(write.key),
                            .durability = coordination_.durability,
                            .action = storage::JoinVerb{std::move(write.record), write.overwrites},
                            .uses_reserve = write.uses_reserve};
    if (IsStandIn(place)) context.HintHere(OwnerBehind(), &verb);
    context.effects.verbs.push_back(std::move(verb));
    return;
  }
  write.budget = context.options.deadline_max;
  if (IsStandIn(place)) write.hint_for = context.peers.IdOf(OwnerBehind());
  context.Send(candidates_[place], std::move(write));
}

bool GetOp::RepairFromReserve(OpContext& context) {
  if (!(coordination_.logged || coordination_.serves_delete) || uses_reserve_) return false;
  for (size_t place = 0; place < candidates_.size(); ++place) {
    const PeerIndex peer = candidates_[place];
    if ((unrepaired_ & PlaceBit(place)) == 0 || !context.peers.Reachable(peer) ||
        !leaders::IsFull(context, peer)) {
      continue;
    }
    uses_reserve_ = true;
    phase_ = Phase::kWritingBack;
    Become(place, State::kAnswered);
    Repair(context, place, true);
  }
  return uses_reserve_;
}

bool GetOp::ServesAddition() const {
  if (!coordination_.quorum.sloppy || coordination_.linearizable()) return false;
  const auto* const queue = std::get_if<ToEditQueue>(&coordination_.origin.to);
  if (queue != nullptr) return queue->run == 0;
  return action_.for_update && coordination_.conflict != Conflict::kLastWriter;
}

bool GetOp::LowerToWriteQuorum() {
  Quorum& quorum = coordination_.quorum;
  if (quorum.r <= quorum.w || coordination_.asked.r || !ServesAddition()) return false;
  full_quorum_ = std::exchange(quorum.r, quorum.w);
  auto& machines = coordination_.placement.write_sets[0].machines;
  machines.r = std::min(machines.r, machines.w);
  return true;
}

// After kUnavailable the client's node would choose a second leader for the key.
bool GetOp::AnswerIfOverloaded(OpContext& context) {
  if (!met_overload_) return false;
  AnswerWith(context, {Code::kBusy, "the key's other replicas are overloaded; slow down"});
  return true;
}

bool GetOp::Progress(OpContext& context) {
  if (phase_ == Phase::kReading) {
    if (!AskEnough(context)) {
      if (RepairFromReserve(context)) return false;
      if (AnswerIfOverloaded(context)) return true;
      if (LowerToWriteQuorum()) return Progress(context);
      AnswerWith(context, TooFewReachable());
      return true;
    }
    if (!Suffice(PlacesIn(State::kAnswered))) return false;
    if (NeedsOwn() && Is(PlaceOf(kSelf), State::kAsked)) return false;
    const Session session = AskForSession(context);
    if (session == Session::kAwaited) return false;
    if (session == Session::kBehind) {
      AnswerWith(context,
                 Error{Code::kUnavailable,
                       fmt::format("this session {} more of the key than the {} replicas that "
                                   "answer; start the others, or read it in another session",
                                   lattice::HoldersOfForgottenKey(*coordination_.seen)
                                       ? "has outgrown its token, and may have seen"
                                       : "has seen",
                                   CountOf(State::kAnswered))});
      return true;
    }
    if (Count(HoldersOfJoin(), heirs_begin_) < CountOf(State::kAnswered))
      context.counters.Add(Count::kReadsDiverged);
    phase_ = Phase::kWritingBack;
    heirs_until_ = context.now.monotonic + context.options.hedge_max;
    WaitFromNow(context);
  }
  if (phase_ == Phase::kWritingBack) {
    // A reply that arrives while the join is written back can still change it.
    if (coordination_.one_order) {
      const bool settled = storage::IsSettled(*storage::DecodeVoted(repair_.encoded()));
      const bool held = !storage::HolderIn(repair_.encoded()).empty();
      if (held && !settled && LooksAtOnce()) {
        // No vote settles it before its holder ends, who may wait for whoever asks here. To name a
        // holder shows nothing, and costs at worst another try.
        AnswerJoin(context);
        return true;
      }
      if (!settled || (held && !LooksAtOnce())) return AskAgain(context);
    }
    const Heirs heirs = AskHeirs(context);
    const bool held = Suffice(HoldersOfJoin());
    // What one order has shown must stay, and here it would go when the heirs take over.
    if (heirs == Heirs::kLack && coordination_.one_order) return AskAgain(context);
    if (heirs == Heirs::kLack) {
      if (AnswerIfOverloaded(context)) return true;
      AnswerWith(context,
                 Error{Code::kUnavailable,
                       "the key is moving, and a strict read needs r of its old and of its "
                       "new replicas; start the others, or read with sloppy=true and pr=0"});
      return true;
    }
    if (held && heirs == Heirs::kAwaited) {
      RepairAllBehind(context, true);
      return false;
    }
    // Never so where the first answer is enough: that is the join.
    if (!held) {
      RepairAllBehind(context, true);
      // One of them may have failed since it answered: another one is asked in its place.
      if (Suffice(PlacesIn(State::kAnswered))) return false;
      phase_ = Phase::kReading;
      if (AskEnough(context) || RepairFromReserve(context)) return false;
      if (coordination_.one_order) return AskAgain(context);
      if (AnswerIfOverloaded(context)) return true;
      AnswerWith(context, Error{Code::kUnavailable,
                                "the replicas differ, and too few of them could be repaired to "
                                "show what they hold; try again, or read with r=1 if their "
                                "disks are full"});
      return true;
    }
    AnswerJoin(context, IsPartial() ? WhyUnknown() : std::nullopt);
    phase_ = Phase::kAnswered;
  }
  RepairAllBehind(context, false);
  if (CountOf(State::kAsked, candidates_.size()) != 0 || repair_.AwaitsAnyAck()) {
    return false;
  }
  TellStaleness(context);
  return true;
}

void GetOp::TellStaleness(OpContext& context) const {
  const bool counts = !coordination_.one_order && coordination_.placement.write_sets.size() == 1 &&
                      OwnersOf(State::kAnswered) > 1;
  if (counts) context.staleness.Compared(coordination_.bucket, repair_.StalenessOfFirst());
}

}  // namespace eddy::node
