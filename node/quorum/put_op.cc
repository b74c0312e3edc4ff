#include "node/quorum/put_op.h"

#include <algorithm>
#include <array>
#include <bit>

#include <fmt/core.h>

#include "base/inline_vector.h"
#include "base/text/words.h"
#include "model/types/chunks/chunked_key.h"
#include "node/inbox.h"
#include "node/leader_hooks.h"
#include "node/quorum/drafts.h"
#include "node/quorum/write_context.h"
#include "storage/features/voted/voted.h"
#include "storage/identity.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "wire/context_token.h"

namespace eddy::node {

namespace {

constexpr std::string_view kDeleteCommand = "DEL";

// An avoided node may be healthy, and its penalty does not show whether it is slow too.
bool IsKnownToBeSlow(const OpContext& context, PeerIndex peer) {
  if (!context.peers.Lags(peer)) return false;
  return leaders::HasPenaltyForSlowness(context, peer) ||
         context.peers.TimeOf(peer, Work::kWrite).usual() >= context.options.hedge_max / 4;
}

// A delete without a context reads what it removes, so it needs the quorum of a read as well. Only
// a primary replica knows what the key holds.
void AlsoConsultReadQuorum(Coordination* write) {
  Quorum& quorum = write->quorum;
  quorum.w = std::max(quorum.w, quorum.r);
  quorum.pw = std::max({quorum.pw, quorum.pr, uint8_t{1}});
  for (Placement::WriteSet& set : write->placement.write_sets) {
    set.w = std::max(set.w, set.r);
    set.machines.w = std::max(set.machines.w, set.machines.r);
    set.machines.pw = std::max(set.machines.pw, set.machines.pr);
  }
}

}  // namespace

PutOp::PutOp(Coordination&& coordination)
    : coordination_(std::move(coordination)),
      own_place_(placement().PlaceOf(kSelf)),
      own_stands_in_(own_place_ == placement().replicas.size()),
      commands_since_(coordination_.origin.since) {
  if (own_stands_in_) own_place_ = 0;
}

storage::StoreVerb PutOp::Unpack(OpContext& context, Payload&& payload) {
  if (auto* const put = std::get_if<Put>(&payload)) {
    context.counters.Add(Count::kPuts);
    shown_context_ = std::move(put->shown_context);
    grows_ = true;
    if (!put->verb.seen) rounds_.Begin(put->verb.sibling.dot);
    return {.action = std::move(put->verb)};
  }
  if (auto* const removal = std::get_if<Delete>(&payload)) {
    context.counters.Add(Count::kDeletes);
    kind_ = Kind::kDelete;
    spares_chunks_ = removal->verb.seen && types::ChunkLevels(*removal->verb.seen) == 0;
    seen_token_ = std::move(removal->token);
    if (!removal->verb.seen && !coordination_.linearizable()) {
      rounds_.Begin(removal->newest);
      AlsoConsultReadQuorum(&coordination_);
    }
    return {.action = std::move(removal->verb)};
  }
  if (auto* const edit = std::get_if<Edit>(&payload)) {
    context.counters.Add(Count::kEdits);
    kind_ = Kind::kCommand;
    uses_reserve_ = edit->uses_reserve;
    grows_ = edit->grows;
    return {.action = std::move(edit->verb)};
  }
  if (auto* const batch = std::get_if<Batch>(&payload)) {
    context.counters.Add(Count::kEdits, batch->edits->size());
    kind_ = Kind::kCommand;
    uses_reserve_ = batch->uses_reserve;
    grows_ = batch->grows;
    batch_ = std::move(batch->edits);
    notes_.SetReceipts(std::move(batch->receipts));
    commands_since_ = std::min(commands_since_, batch->since);
    return {};
  }
  if (auto* const restore = std::get_if<Restore>(&payload)) {
    context.counters.Add(Count::kRestores);
    kind_ = Kind::kRestore;
    record_ = std::move(restore->record);
    return {.action = storage::JoinVerb{record_}};
  }
  if (const auto* const retry = std::get_if<Retry>(&payload)) {
    kind_ = Kind::kRetry;
    retried_ = retry->dot;
    return {.action = storage::ReadVerb{
                .hint_owners = context.HintOwners(placement(), coordination_.linearizable())}};
  }
  kind_ = Kind::kRelay;
  // Another region has acknowledged it, so refusing it here would only leave fewer copies.
  coordination_.placement.w_zones = std::min(placement().w_zones, uint8_t{1});
  const std::span records = std::get<Relay>(payload).records;
  if (records.size() == 1) {
    return {.action =
                storage::JoinVerb{.record = std::move(records[0].record), .shows_record = true}};
  }
  batch_ = std::make_unique<BatchWrite>();
  for (wire::KeyedRecord& each : records)
    batch_->AddJoin(std::move(each.key), std::move(each.record));
  return {};
}

bool PutOp::Begin(OpContext& context, Payload&& payload) {
  storage::StoreVerb verb = Unpack(context, std::move(payload));
  if (!CanSuffice(context)) return NotDone(context, TooFewReachable(context));
  if (grows_ && LacksRoom(context, verb)) return NotDone(context, ReplicasAreFull());
  if (placement().w_zones > 1 &&
      !SecondZone::CanReach(context.peers, placement(), fallback_nodes())) {
    return NotDone(context, {Code::kUnavailable,
                             "the bucket has w_zones = 2, and only one zone can be reached; "
                             "repair the link, start nodes in another zone, or set w_zones=1"});
  }
  begun_at_ = context.now.monotonic;
  verb.drafting = ChooseDrafting();
  if (verb.drafting != storage::Drafting::kNever) draft_ = Draft::kPossible;
  StoreHere(context, std::move(verb));
  // Only a restored record is known before the store has answered.
  if (kind_ != Kind::kRestore) return false;
  Replicate(context);
  return Progress(context);
}

void PutOp::Reopen(const Coordination& retry) {
  outcome_ = told_ = Outcome::kOpen;
  coordination_.origin = retry.origin;
  coordination_.deadline = retry.deadline;
}

bool PutOp::Suffices(PlaceMask owners, PlaceMask stand_ins) const {
  return placement().Suffices(owners, stand_ins, coordination_.quorum.pw);
}

PlaceMask PutOp::ReachableOwners(const OpContext& context) const {
  PlaceMask owners = 0;
  for (size_t place = 0; place < placement().replicas.size(); ++place) {
    if (context.peers.Reachable(placement().replicas[place])) owners |= PlaceBit(place);
  }
  return owners;
}

bool PutOp::CanSuffice(const OpContext& context) const {
  const PlaceMask owners = ReachableOwners(context);
  const bool reaches_all = owners == PlaceBit(placement().replicas.size()) - 1;
  if (reaches_all || !coordination_.quorum.sloppy)
    return Suffices(owners, own_stands_in_ ? PlaceBit(own_place_) : 0);
  const size_t fallbacks = FallbacksLeft(context) + (own_stands_in_ ? 1 : 0);
  return Suffices(owners, placement().PlacesOfStandIns(owners, fallbacks));
}

bool PutOp::LacksRoom(const OpContext& context, const storage::StoreVerb& verb) const {
  if (coordination_.linearizable() || coordination_.is_cache) return false;
  const auto has_room = [&](PeerIndex peer) {
    return peer == kSelf || (context.peers.Reachable(peer) && !leaders::IsFull(context, peer));
  };
  if (std::ranges::all_of(placement().replicas, has_room)) return false;
  PlaceMask owners = 0;
  for (size_t place = 0; place < placement().replicas.size(); ++place) {
    if (has_room(placement().replicas[place])) owners |= PlaceBit(place);
  }
  const auto others = std::ranges::count_if(
      fallback_nodes(), [&](PeerIndex peer) { return peer != kSelf && has_room(peer); });
  const PlaceMask stand_ins =
      placement().PlacesOfStandIns(owners, static_cast<size_t>(others) + (own_stands_in_ ? 1 : 0));
  return !Suffices(owners, stand_ins) && (batch_ || storage::NeedsRoom(verb));
}

Error PutOp::TooFewReachable(const OpContext& context) const {
  const PlaceMask reachable = ReachableOwners(context);
  // While data moves each layout has owners of its own, and needs enough of them.
  const auto reached = [&](const Placement::WriteSet& set) {
    return CountPlaces(set.places & reachable);
  };
  const Placement::WriteSet& fewest =
      *std::ranges::min_element(placement().write_sets, {}, reached);
  if (kind_ == Kind::kDelete && rounds_.in_first()) {
    return {
        Code::kUnavailable,
        fmt::format(
            "a delete without a context must ask {} replicas (the greater of r and w), {} of them "
            "primary, and {} of {} primary replicas can be reached{}; start the others, or "
            "delete with the context of {}",
            needed(), coordination_.quorum.pw, reached(fewest), CountPlaces(fewest.places),
            placement().MachinesNote(),
            reached(fewest) == 0 ? "an earlier read" : "a read with a smaller r, and a smaller w"),
        reached(fewest) == 0 ? Reason::kNoPrimary : Reason::kNone};
  }
  return {
      Code::kUnavailable,
      fmt::format("w = {} (pw = {}) replicas are needed; {} of {} primary replicas{} can "
                  "be reached{}{}; start the others or ask for a smaller w",
                  needed(), coordination_.quorum.pw, reached(fewest), CountPlaces(fewest.places),
                  placement().write_sets.size() > 1 ? " by one of the live layouts" : "",
                  placement().MachinesNote(),
                  coordination_.quorum.sloppy ? ", and too few fallback nodes"
                                              : " (fallback nodes are off)")};
}

storage::Drafting PutOp::ChooseDrafting() const {
  using enum storage::Drafting;
  const bool is_made_here =
      kind_ == Kind::kPut || kind_ == Kind::kDelete || kind_ == Kind::kCommand;
  if (!is_made_here || coordination_.one_order || placement().replicas.size() == 1) return kNever;
  if (notes_.HasReceipts(coordination_)) return kAlways;
  // A write with w = 1 must not depend on another node, so it waits for the key's drafts to end.
  return kind_ != Kind::kDelete && needed() > 1 ? kAfterDraft : kNever;
}

void PutOp::StoreDraft(OpContext& context) {
  draft_ = Draft::kBeingStored;
  storage::StoreVerb verb{
      .id = coordination_.op,
      .key = coordination_.key,
      .durability = coordination_.durability,
      .action = storage::JoinVerb{.record = record_, .of_draft = std::move(of_draft_)}};
  if (own_stands_in_) context.HintHere(placement().replicas[own_place_], &verb);
  Store(context, std::move(verb));
  for (size_t place = 0; place < placement().replicas.size(); ++place) {
    if ((hints_after_draft_ & PlaceBit(place)) != 0) KeepHint(context, place);
  }
  for (auto& [peer, write] : std::exchange(sends_after_draft_, {})) {
    context.Send(peer, std::move(write));
  }
}

void PutOp::AbandonDraft(OpContext& context) {
  EndDraft(context, /*is_lost=*/true);
  if (own_stands_in_) {
    fallbacks_.Settle(own_place_, false);
  } else {
    owners_.asked &= ~PlaceBit(own_place_);
  }
}

void PutOp::EndDraft(OpContext& context, bool is_lost) {
  if (std::exchange(draft_, Draft::kNone) == Draft::kNone) return;
  context.drafts.End(coordination_.op);
  for (size_t row = 0; is_lost && row < write().rows(); ++row) {
    context.drafts.NoteLost(write().key(row));
  }
}

void PutOp::StoreHere(OpContext& context, storage::StoreVerb&& verb) {
  if (placement().other_regions != 0 && kind_ != Kind::kRelay) {
    notes_.NoteInOutbox(context, write(), own_stands_in_);
  }
  verb.id = coordination_.op;
  verb.key = coordination_.key;
  verb.durability = coordination_.durability;
  if (own_stands_in_) {
    const PeerIndex owner = placement().replicas[own_place_];
    fallbacks_.Await(own_place_, kSelf);
    context.HintHere(owner, &verb);
  } else {
    owners_.asked |= PlaceBit(own_place_);
  }
  Store(context, std::move(verb));
}

void PutOp::Store(OpContext& context, storage::StoreVerb&& verb) {
  verb.uses_reserve = uses_reserve_;
  if (batch_) return batch_->AppendVerbs(verb, &context.effects.verbs);
  context.effects.verbs.push_back(std::move(verb));
}

bool PutOp::NotDone(OpContext& context, Error error) {
  if (error.code == Code::kUnknownOutcome) {
    outcome_ = Outcome::kUnknown;
  } else if (kind_ == Kind::kRetry) {
    outcome_ = Outcome::kUnknown;
    error.code = Code::kUnknownOutcome;
    error.text =
        "the write may be stored from before, and could not be completed now: " + error.text;
  } else {
    outcome_ = Outcome::kNotDone;
    error = NothingWritten(std::move(error));
  }
  AnswerAll(context, error);
  return true;
}

bool PutOp::OnStore(OpContext& context, storage::StoreResult&& result) {
  const auto settled = [&](bool acked) {
    return own_stands_in_ ? StandInSettled(context, own_place_, acked)
                          : OwnerSettled(context, own_place_, acked);
  };
  context.peers.Answered(kSelf);
  context.heard = {kSelf, begun_at_};
  if (AwaitsStore()) return OnStoreLate(context, result);
  if (draft_ == Draft::kBeingStored) {
    EndDraft(context, /*is_lost=*/!result.record);
    if (result.record) return Progress(context);
  } else if (result.is_draft) {
    if (std::exchange(draft_, Draft::kHeld) != Draft::kHeld) {
      commands_since_ = context.drafts.NoteMade(coordination_.op, commands_since_);
    }
    if (!batch_) of_draft_ = {result.patch, result.remembered_since};
  } else {
    EndDraft(context, /*is_lost=*/false);
  }
  // The first round may become durable after the second one has been applied.
  const bool is_applied = result.stage == storage::Stage::kApplied && result.record;
  if (!is_applied && std::exchange(own_first_round_open_, false)) return false;
  // The other rows of a draft that is being stored.
  if (is_applied && batch_ && replicated_) return false;
  if (second_zone_.awaits_own_hint()) {
    if (result.record && batch_ && !batch_->TakeResult(&result)) return false;
    second_zone_.Settle(kSelf, result.record.has_value());
    return Progress(context);
  }
  if (!result.record) {
    if (!replicated_) {
      Error error = std::move(result.record.error());
      const bool as_it_is = error.code == Code::kTooLarge || error.code == Code::kBusy ||
                            error.code == Code::kUnknownOutcome ||
                            (error.code == Code::kConflict && result.twin_of.IsNone());
      if (!as_it_is) error.code = Code::kUnavailable;
      if (kind_ == Kind::kPut && error.code == Code::kTooLarge) {
        context.effects.crowded.push_back({coordination_.bucket, coordination_.client_key});
      }
      return NotDone(context, std::move(error));
    }
    if (rounds_.EndRaising()) Replicate(context);
    notes_.StoreFailed(context);
    own_failure_ = fmt::format(" (this node: {})", result.record.error().text);
    return settled(false);
  }
  if (batch_ && !batch_->TakeResult(&result)) return false;
  if (result.stage == storage::Stage::kDurable) return settled(true);
  if (rounds_.EndRaising()) {
    record_ = *std::move(result.record);
    Replicate(context);
    return Progress(context);
  }
  // A command has waited for other replicas before, which says nothing about this node's store.
  const MonotonicTime asked_at = kind_ == Kind::kCommand ? begun_at_ : coordination_.origin.since;
  context.peers.Took(kSelf, Work::kWrite, context.now.monotonic - asked_at, context.now.monotonic);
  if (batch_) {
    Replicate(context);
    return Progress(context);
  }
  if (kind_ == Kind::kRetry) {
    const auto record = storage::DecodeRecord(*result.record);
    if (!record || !record->context().Covers(retried_)) {
      return NotDone(context, Error{Code::kUnavailable, "this replica did not keep it"});
    }
    // Nothing changes here, but the result says when what is stored is durable.
    storage::StoreVerb verb{.id = coordination_.op,
                            .key = coordination_.key,
                            .durability = coordination_.durability,
                            .action = storage::JoinVerb{*result.record}};
    if (own_stands_in_) context.HintHere(placement().replicas[own_place_], &verb);
    context.effects.verbs.push_back(std::move(verb));
  }
  record_ = *std::move(result.record);
  if (kind_ == Kind::kCommand) shown_context_ = std::move(result.reply);
  if (kind_ == Kind::kPut && shown_context_.size() > kShortTokenBytes) {
    shown_context_ = CompactWriteToken(std::move(shown_context_), record_, coordination_.bucket,
                                       coordination_.client_key);
  }
  if (coordination_.shows_context) {
    shown_context_ = wire::EncodeContextToken(*storage::MarkedContextOf(record_, context.now.wall),
                                              coordination_.bucket, coordination_.client_key);
  }
  // The command has found nothing, and left nothing: there is nothing that others could hold.
  if (record_.empty() && kind_ == Kind::kCommand) {
    EndDraft(context, /*is_lost=*/false);
    outcome_ = Outcome::kDone;
    AnswerAll(context, std::nullopt);
    return true;
  }
  // The store has left a collection to the key's leader (storage::DeleteVerb).
  if (kind_ == Kind::kDelete && !spares_chunks_ &&
      (storage::HasChunks(record_) || (rounds_.in_first() && storage::SiblingsIn(record_) > 0))) {
    // The leader may find nothing left to change in this record, and then sends it to nobody.
    for (const PeerIndex& peer : placement().replicas) {
      if (peer != kSelf && context.peers.Reachable(peer)) Ask(context, {&peer, 1}, record_, 0);
    }
    DeleteChunks(context);
    return true;
  }
  if (result.siblings >= kSiblingsMany) {
    context.counters.Add(Count::kCrowdedWrites);
    context.effects.crowded.push_back(
        {coordination_.bucket, coordination_.client_key, result.siblings});
  }
  Replicate(context, result.patch);
  return Progress(context);
}

void PutOp::DeleteChunks(OpContext& context) {
  // A delete makes no dot, and the command below repeats it.
  EndDraft(context, /*is_lost=*/false);
  const std::array<std::string_view, 2> if_seen = {kDeleteSeenCommand, seen_token_};
  const bool has_condition = !seen_token_.empty() && context.is_upgraded();
  context.inbox.large.push_back(
      {.coordination = coordination_,
       .words = has_condition ? PackWords(if_seen) : PackWords({&kDeleteCommand, 1})});
}

bool PutOp::OnStoreLate(OpContext& context, const storage::StoreResult& result) {
  EndDraft(context, /*is_lost=*/result.is_draft);
  // The retry is then a new write. To take it for this one would be wrong: what the row says to
  // have seen may cover the dot of a write that it has refused (model/record/record.h, History).
  if (!result.record && kind_ != Kind::kRetry) outcome_ = Outcome::kNotDone;
  return true;
}

void PutOp::Replicate(OpContext& context, std::string_view patch) {
  replicated_ = true;
  sent_at_ = context.now.monotonic;
  notes_.CompleteReceipts(write(), kind_ == Kind::kCommand ? std::string_view(shown_context_) : "");
  if (kind_ == Kind::kCommand) notes_.NotePatches(context, write(), patch, record_);
  InlineVector<PeerIndex, Placement::kPlacesMax> reachable;
  PlaceMask away = 0;
  for (size_t place = 0; place < placement().replicas.size(); ++place) {
    const PeerIndex owner = placement().replicas[place];
    if (owner == kSelf) continue;
    if (context.peers.Reachable(owner)) {
      owners_.asked |= PlaceBit(place);
      reachable.push_back(owner);
    } else {
      away |= PlaceBit(place);
    }
  }
  // While data moves, some owners have nothing to patch yet.
  const bool has_patch =
      batch_ ? batch_->SendsPatches() : !patch.empty() && patch.size() < record_.size();
  if (has_patch && placement().write_sets.size() == 1) {
    patched_ = owners_.asked;
    context.counters.Add(Count::kPatchesSent, reachable.size());
  }
  Ask(context, reachable, patched_ != 0 ? patch : record_, coordination_.op);
  for (size_t place = 0; place < placement().replicas.size(); ++place) {
    if ((away & PlaceBit(place)) != 0) WriteHint(context, place, true);
  }
}

void PutOp::Ask(OpContext& context, std::span<const PeerIndex> peers, std::string_view record,
                uint64_t op, NodeId hint_for) {
  wire::WriteRequest request{
      .op = op,
      .key = coordination_.key,
      .record = std::string(record),
      .durability = static_cast<uint8_t>(coordination_.durability),
      .budget = op == 0 ? context.options.deadline_max : context.Left(coordination_.deadline),
      .hint_for = hint_for,
      .uses_reserve = uses_reserve_,
      .overwrites = rounds_.in_first(),
      .epoch = placement().epoch};
  notes_.AttachTo(&request);
  const auto send = [&](wire::WriteRequest&& message) {
    if (draft_ == Draft::kHeld) return SendDraft(context, peers, std::move(message));
    context.SendAll(peers, std::move(message));
  };
  if (!batch_ || peers.empty()) return send(std::move(request));
  const bool patches =
      hint_for.IsNone() && (patched_ & PlaceBit(placement().PlaceOf(peers[0]))) != 0;
  for (wire::WriteRequest& each : batch_->MessagesTo(peers, request, patches)) {
    send(std::move(each));
  }
}

void PutOp::SendDraft(OpContext& context, std::span<const PeerIndex> peers,
                      wire::WriteRequest request) {
  InlineVector<PeerIndex, Placement::kPlacesMax> receivers;
  for (const PeerIndex peer : peers) {
    if (context.peers.UpAt(peer) > commands_since_) {
      sends_after_draft_.emplace_back(peer, request);
    } else {
      receivers.push_back(peer);
    }
  }
  if (receivers.empty()) return;
  // One confirmer is enough, because the reply of any other receiver shows the arrival too, only
  // later. A fallback node is always one, which tells it that its hint is a draft.
  if (!request.hint_for.IsNone() || (request.op != 0 && !std::exchange(has_confirmer_, true))) {
    const auto is_late = [&](PeerIndex peer) { return context.peers.IsAskedLast(peer); };
    request.confirmer = context.peers.IdOf(std::ranges::min(receivers, {}, is_late));
  }
  context.SendAll(receivers, std::move(request));
}

void PutOp::WriteHint(OpContext& context, size_t place, bool count) {
  const bool is_vote = coordination_.one_order;
  const PeerIndex owner = placement().replicas[place];
  // A place counts once, so a second fallback node there would be missing at another place.
  if (owner == kSelf || ((fallbacks_.asked() | fallbacks_.acked()) & PlaceBit(place)) != 0) return;
  // No other node can vote for a replica, so the leader keeps that hint.
  const std::optional<PeerIndex> peer =
      fallbacks_.Choose(place, is_vote ? Fallbacks::Nodes() : fallback_nodes(), context.peers);
  if (!peer) return;
  if (*peer != kSelf) {
    context.counters.Add(Count::kHintsSent);
    if (count) fallbacks_.Await(place, *peer);
    Ask(context, std::span(&*peer, 1), record_, count ? coordination_.op : 0,
        context.peers.IdOf(owner));
  } else if (draft_ == Draft::kHeld) {
    hints_after_draft_ |= PlaceBit(place);
  } else {
    KeepHint(context, place);
  }
}

void PutOp::KeepHint(OpContext& context, size_t place) {
  storage::StoreVerb verb{.id = kNobodyWaits,
                          .key = coordination_.key,
                          .durability = coordination_.durability,
                          .action = storage::JoinVerb{record_}};
  // Reads of the key would wait for the hint's sync.
  if (coordination_.one_order && verb.durability == storage::Durability::kSync) {
    verb.durability = storage::Durability::kOs;
  }
  if (!own_stands_in_) verb.hint_overflow = storage::HintOverflow::kNoteIfIncluded;
  context.HintHere(placement().replicas[place], &verb);
  Store(context, std::move(verb));
}

void PutOp::AskFallback(OpContext& context, PeerIndex node, size_t place) {
  const PeerIndex owner = placement().replicas[place];
  if (node != kSelf) {
    context.counters.Add(Count::kHintsSent);
    return Ask(context, std::span(&node, 1), record_, coordination_.op, context.peers.IdOf(owner));
  }
  storage::StoreVerb verb{.id = coordination_.op,
                          .key = coordination_.key,
                          .durability = coordination_.durability,
                          .action = storage::JoinVerb{record_}};
  context.HintHere(owner, &verb);
  Store(context, std::move(verb));
}

PlaceMask PutOp::LackingPlaces() const {
  const PlaceMask expected = fallbacks_.asked() | (patient_ ? owners_.asked : 0);
  return (PlaceBit(placement().replicas.size()) - 1) & ~(Acked() | expected);
}

void PutOp::ReuseFallbacks(OpContext& context) {
  while ((owners_.acked & fallbacks_.acked()) != 0 && LackingPlaces() != 0) {
    const auto spare = static_cast<size_t>(std::countr_zero(owners_.acked & fallbacks_.acked()));
    const auto place = static_cast<size_t>(std::countr_zero(LackingPlaces()));
    const PeerIndex node = fallbacks_.Release(spare);
    if (!context.peers.Reachable(node)) continue;
    if (node == kSelf) own_place_ = place;
    fallbacks_.Await(place, node);
    AskFallback(context, node, place);
  }
}

bool PutOp::OnWriteReply(OpContext& context, PeerIndex from, const wire::WriteReply& reply) {
  // A node that refuses a write may not have noted its receipts.
  if (draft_ == Draft::kHeld && !reply.error) StoreDraft(context);
  if (reply.is_arrival) return false;
  context.peers.Answered(from);
  context.heard = {from, sent_at_};
  if (rounds_.in_second() && reply.overwrites) return false;
  if (!reply.held.empty() && outcome_ == Outcome::kOpen) rounds_.NoteHeld(reply.held);
  const size_t place = placement().PlaceOf(from);
  if (!reply.error) {
    if (batch_ && !batch_->Acknowledged(from)) return false;
    const MonotonicTime now = context.now.monotonic;
    context.peers.Took(from, Work::kWrite, now - sent_at_, now);
  } else if (place < placement().replicas.size() && (patched_ & PlaceBit(place)) != 0) {
    patched_ &= ~PlaceBit(place);
    context.counters.Add(Count::kPatchesRefused);
    Ask(context, std::span(&from, 1), record_, coordination_.op);
    return false;
  }
  if (reply.error && place < placement().replicas.size()) {
    // In a linearizable bucket it means that another node has taken over.
    const bool is_overloaded = reply.error->code == Code::kBusy && !coordination_.one_order;
    if (is_overloaded && (patient_ || FallbacksLeft(context) == 0) && outcome_ == Outcome::kOpen &&
        (!batch_ || batch_->IsOneMessage())) {
      // The pause grows with the time that has passed.
      if (busy_ == 0)
        ask_again_at_ = context.now.monotonic + (context.now.monotonic - sent_at_) / 2;
      busy_ |= PlaceBit(place);
      return false;
    }
    refused_ |= PlaceBit(place);
    // A replica that follows another leader gets the key from that one. One that is full or damaged
    // would refuse the hint too, which would then keep tombstones from being removed.
    const bool wants_hint =
        reply.error->code == Code::kBusy && reply.error->reason != Reason::kSuperseded;
    if (coordination_.one_order && !wants_hint) fallbacks_.Forgo(place);
  }
  return PeerSettled(context, from, !reply.error);
}

bool PutOp::OnPeerDown(OpContext& context, PeerIndex peer) {
  return PeerSettled(context, peer, false);
}

bool PutOp::PeerSettled(OpContext& context, PeerIndex peer, bool acked) {
  const size_t place = placement().PlaceOf(peer);
  if (place != placement().replicas.size()) {
    return (owners_.asked & PlaceBit(place)) != 0 && OwnerSettled(context, place, acked);
  }
  if (second_zone_.Settle(peer, acked)) return Progress(context);
  const std::optional<size_t> held = fallbacks_.PlaceOf(peer);
  return held && StandInSettled(context, *held, acked);
}

bool PutOp::OwnerSettled(OpContext& context, size_t place, bool acked) {
  owners_.asked &= ~PlaceBit(place);
  if (acked) {
    owners_.acked |= PlaceBit(place);
    if (outcome_ == Outcome::kDone) NoteOwner(context.now.monotonic);
  } else {
    WriteHint(context, place, true);
  }
  return Progress(context);
}

bool PutOp::StandInSettled(OpContext& context, size_t place, bool acked) {
  const PeerIndex node = fallbacks_.Settle(place, acked);
  if (!acked && node != kSelf && (owners_.acked & PlaceBit(place)) == 0) {
    WriteHint(context, place, true);
  }
  return Progress(context);
}

void PutOp::AskBusyAgain(OpContext& context) {
  const PlaceMask again = std::exchange(busy_, 0) & owners_.asked;
  for (size_t place = 0; place < placement().replicas.size(); ++place) {
    if ((again & PlaceBit(place)) == 0) continue;
    Ask(context, std::span(&placement().replicas[place], 1), record_, coordination_.op);
  }
}

bool PutOp::HasQuorum() const {
  const PlaceMask held = fallbacks_.acked();
  if (!Suffices(owners_.acked, held)) return false;
  if (held == 0 || !patient_) return true;
  const auto is_found_by_reads = [&](PlaceMask owners, PlaceMask stand_ins) {
    stand_ins &= ~refused_;
    return Suffices(owners, stand_ins) && placement().IsWriteQuorum(owners | stand_ins);
  };
  return is_found_by_reads(owners_.acked, held) ||
         !is_found_by_reads(owners_.acked | owners_.asked, held | fallbacks_.asked());
}

bool PutOp::MayReachQuorum() const {
  const PlaceMask owners = owners_.acked | owners_.asked;
  if (owners == PlaceBit(placement().replicas.size()) - 1) return true;
  const PlaceMask held = fallbacks_.acked() | fallbacks_.asked();
  const auto reusable = static_cast<size_t>(CountPlaces(owners & held));
  return Suffices(owners, held | placement().PlacesOfStandIns(owners | held, reusable));
}

bool PutOp::OnTick(OpContext& context) {
  if (busy_ != 0 && context.now.monotonic >= ask_again_at_) AskBusyAgain(context);
  if (second_zone_.is_awaited() && Progress(context)) return true;
  if (!replicated_ && needed() == 1 && outcome_ == Outcome::kOpen) {
    context.drafts.Hurry(coordination_.key, context.now.monotonic, coordination_.origin.since,
                         coordination_.deadline);
  }
  const bool over = context.IsLate(coordination_) ||
                    (draft_ == Draft::kHeld && context.drafts.IsHurried(coordination_.op));
  const bool tired = replicated_ && patient_ && outcome_ == Outcome::kOpen &&
                     context.now.monotonic >= context.FallbackAt(sent_at_, coordination_.deadline);
  if (!over && !tired) return rounds_.guesses() && Progress(context);
  patient_ = false;
  // A hint that is kept here brings no quorum nearer, and most of those who are slow answer yet:
  // with large values under way it would double the work that they are slow with.
  const bool asks = over || FallbacksLeft(context) > 0;
  for (size_t place = 0; place < placement().replicas.size(); ++place) {
    const PeerIndex owner = placement().replicas[place];
    if ((owners_.asked & PlaceBit(place)) == 0 || owner == kSelf) continue;
    context.peers.LeftUnanswered(owner);
    if (asks) WriteHint(context, place, !over);
  }
  if (!over) return Progress(context);
  if (outcome_ == Outcome::kOpen) {
    if (!replicated_) context.peers.LeftUnanswered(kSelf);
    outcome_ = Outcome::kUnknown;
    AnswerAll(
        context,
        Error{Code::kUnknownOutcome,
              fmt::format("the deadline passed with {} of w = {} replicas durable{}; the write "
                          "may be stored: {}",
                          answered(), needed(),
                          second_zone_.is_awaited() ? ", all in one zone (w_zones = 2)"
                                                    : placement().MachinesNote(),
                          kReadOrRetry)});
  }
  if (!replicated_) return false;
  EndDraft(context, /*is_lost=*/true);
  TellStaleness(context);
  return true;
}

bool PutOp::Progress(OpContext& context) {
  // The next command on the key may rely on this node's store, so the answer waits for the draft.
  if (rounds_.raises() || draft_ == Draft::kBeingStored) return false;
  if (draft_ == Draft::kHeld && CountPlaces(owners_.asked) + CountPlaces(fallbacks_.asked()) == 1) {
    AbandonDraft(context);
  }
  // Most calls come before any answer.
  if (outcome_ == Outcome::kOpen && Acked() != 0 && HasQuorum()) {
    if (rounds_.has_reports()) {
      auto second = rounds_.Decide(FirstRound(), AwaitsOtherReplicas(context));
      if (second) return WriteAgain(context, *std::move(second));
      if (rounds_.guesses()) return false;
    }
    if (placement().w_zones == 0 || ReachSecondZone(context)) {
      outcome_ = Outcome::kDone;
      done_at_ = context.now.monotonic;
      known_.owners = static_cast<uint8_t>(placement().replicas.size());
      known_.have.fill(static_cast<uint8_t>(CountPlaces(owners_.acked)));
      AnswerAll(context, std::nullopt);
      TellOfLarge(context);
    }
  } else if (outcome_ == Outcome::kOpen && replicated_) {
    ReuseFallbacks(context);
    if (!MayReachQuorum()) {
      outcome_ = Outcome::kUnknown;
      AnswerAll(context,
                Error{Code::kUnknownOutcome,
                      fmt::format("{} of w = {} replicas are durable{}{} and no other can be "
                                  "reached; the write may be stored: {}",
                                  answered(), needed(), placement().MachinesNote(), own_failure_,
                                  kReadOrRetry)});
    }
  }
  if (outcome_ == Outcome::kOpen || (owners_.asked | fallbacks_.asked()) != 0) return false;
  TellStaleness(context);
  return true;
}

bool PutOp::ReachSecondZone(OpContext& context) {
  using Step = SecondZone::Decision::Kind;
  const SecondZone::Decision decision =
      second_zone_.Decide(context, coordination_, {.asked = owners_.asked, .acked = owners_.acked},
                          fallback_nodes(), &fallbacks_);
  if (decision.kind == Step::kAsk) {
    AskFallback(context, decision.node, decision.place);
  } else if (decision.kind == Step::kFail) {
    outcome_ = Outcome::kUnknown;
    AnswerAll(context, Error{Code::kUnknownOutcome,
                             fmt::format("the bucket has w_zones = 2, and no second zone has taken "
                                         "the write; it may be stored: {}",
                                         kReadOrRetry)});
  }
  return decision.kind == Step::kAcknowledge;
}

Overwrite PutOp::FirstRound() const {
  const PlaceMask answered = owners_.acked | (own_stands_in_ ? 0 : PlaceBit(own_place_));
  const auto replicas = static_cast<size_t>(CountPlaces(placement().write_sets[0].places));
  return {.written = record_,
          .newest = rounds_.newest(),
          .majority = replicas / 2 + 1,
          .unanswered = placement().replicas.size() - static_cast<size_t>(CountPlaces(answered))};
}

bool PutOp::AwaitsOtherReplicas(const OpContext& context) const {
  for (size_t place = 0; patient_ && place < placement().replicas.size(); ++place) {
    const PeerIndex owner = placement().replicas[place];
    const bool may_answer = context.peers.Reachable(owner) && !context.peers.Suspect(owner) &&
                            !IsKnownToBeSlow(context, owner);
    if ((owners_.asked & PlaceBit(place)) != 0 && owner != kSelf && may_answer) return true;
  }
  return false;
}

bool PutOp::WriteAgain(OpContext& context, SecondRound round) {
  if (kind_ == Kind::kDelete && storage::HasChunks(round.record)) {
    DeleteChunks(context);
    return true;
  }
  record_ = std::move(round.record);
  own_first_round_open_ =
      second_zone_.awaits_own_hint() ||
      ((own_stands_in_ ? fallbacks_.asked() : owners_.asked) & PlaceBit(own_place_)) != 0;
  if (own_stands_in_) own_place_ = 0;
  owners_ = {};
  fallbacks_ = {};
  second_zone_ = {};
  busy_ = refused_ = 0;
  patient_ = true;
  if (round.raised_to) {
    StoreHere(context,
              {.action = storage::JoinVerb{.record = record_,
                                           .shows_record = true,
                                           .raise = {rounds_.newest().counter, *round.raised_to}}});
    return false;
  }
  StoreHere(context, {.action = storage::JoinVerb{record_}});
  Replicate(context);
  return Progress(context);
}

void PutOp::NoteOwner(MonotonicTime now) {
  for (size_t i = 0; i < known_.have.size(); ++i) {
    if (now - done_at_ <= Staleness::kMoments[i]) ++known_.have[i];
  }
}

void PutOp::TellStaleness(OpContext& context) const {
  // While data moves, readers and owners are not the same; what is voted on is read otherwise.
  const bool counts = known_.owners != 0 && placement().write_sets.size() == 1 &&
                      !coordination_.one_order && kind_ != Kind::kRestore && kind_ != Kind::kRelay;
  if (counts) context.staleness.Wrote(coordination_.bucket, known_);
}

void PutOp::TellOfLarge(OpContext& context) const {
  if (kind_ == Kind::kCommand || kind_ == Kind::kDelete || kind_ == Kind::kRelay) return;
  const bool is_large =
      storage::HasChunks(record_) ||
      (kind_ == Kind::kRestore && storage::DecodeKey(coordination_.key)->IsChunk());
  if (!is_large) return;
  // A text may have taken the place of a collection, of which something lies beside it still.
  const std::string_view words = kind_ == Kind::kRestore ? kRestoredCommand : types::kTend;
  context.inbox.large.push_back(
      {.coordination = {.key = storage::KeyWithoutChunk(coordination_.key)},
       .words = PackWords({&words, 1})});
}

void PutOp::AnswerAll(OpContext& context, const std::optional<Error>& error) {
  if (error) return AnswerError(context, coordination_.origin, *error, needed(), answered());
  std::string seen;
  if (coordination_.seen) {
    const auto outline = storage::DecodeOutline(record_);
    if (outline) seen = coordination_.SeenWith(lattice::Seen::Of(*outline));
  }
  Answer(context, coordination_.origin,
         wire::ClientReply{.needed = needed(),
                           .answered = answered(),
                           .primaries = primaries(),
                           .context = shows_reply() ? std::string() : shown_context_,
                           .result = shows_reply() ? shown_context_ : std::string(),
                           .seen = std::move(seen),
                           .no_primary = owners_.acked == 0 && fallbacks_.acked() != 0,
                           .is_blind = coordination_.is_blind});
}

}  // namespace eddy::node
