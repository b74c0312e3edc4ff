// How a node coordinates writes: which of them it has done before, and how each kind begins.
#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/words.h"
#include "node/core.h"
#include "storage/record_codec.h"
#include "storage/voted.h"
#include "wire/context_token.h"
#include "wire/expiry.h"

namespace eddy::node {

namespace {

// Whether nothing can come of it that is not there yet.
bool Deletes(const wire::ClientRequest& request) {
  if (const auto* restore = std::get_if<wire::RestoreAction>(&request.action)) {
    const auto record = storage::DecodeOutline(restore->record);
    return record && record->IsTombstone();
  }
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  const auto words = edit == nullptr ? std::nullopt : UnpackWords(edit->words);
  return words ? words->front() == "DEL" || words->front() == types::kTend ||
                     words->front() == kRestoredCommand
               : std::holds_alternative<wire::DeleteAction>(request.action);
}

}  // namespace

bool Node::Core::OwnStoreIsSlow(MonotonicTime now, const Placement& placement) {
  const AnswerTime& own = peers.TimeOf(kSelf, Work::kWrite);
  // What is not even slow beside an answer in no time.
  if (own.usual() <= AnswerTime::SlowFrom({}, options_.slack) && !peers.Silent(kSelf)) return false;
  Duration quickest = Duration::max();
  for (size_t place = 0; place < placement.readers; ++place) {
    const PeerIndex peer = placement.replicas[place];
    const Duration usual = peers.TimeOf(peer, Work::kWrite).usual();
    if (peer == kSelf || usual == Duration{} || !peers.Reachable(peer) || peers.Silent(peer)) {
      continue;
    }
    quickest = std::min(quickest, usual);
  }
  if (quickest == Duration::max()) return false;
  if (own.usual() <= AnswerTime::SlowFrom(quickest, options_.slack) && !peers.Silent(kSelf))
    return false;
  return !peers.TakeTest(kSelf, Work::kWrite, now, std::chrono::seconds(1));
}

void Node::Core::CoordinateWrite(OpContext& context, const BucketProperties& bucket,
                                 Coordination&& coordination, wire::ClientRequest&& request) {
  if (bucket.closed && !Deletes(request)) {
    return AnswerError(context, coordination.origin,
                       {Code::kInvalidArgument,
                        fmt::format("nothing done: bucket {} is closed, or being dropped: it takes "
                                    "nothing but deletes",
                                    request.bucket)},
                       0, 0);
  }
  if (coordination.one_order && !std::holds_alternative<wire::EditAction>(request.action)) {
    CoordinateVoted(context, std::move(coordination), std::move(request));
  } else if (auto* put = std::get_if<wire::PutAction>(&request.action)) {
    BeginPut(context, bucket, std::move(coordination), std::move(*put));
  } else if (auto* restore = std::get_if<wire::RestoreAction>(&request.action)) {
    BeginRestore(context, std::move(coordination), std::move(*restore));
  } else if (auto* edit = std::get_if<wire::EditAction>(&request.action)) {
    CoordinateEdit(context, std::move(coordination), std::move(*edit));
  } else {
    BeginDelete(context, std::move(coordination), std::get<wire::DeleteAction>(request.action));
  }
}

bool Node::Core::RecogniseRetry(OpContext& context, Coordination* retry, RecentWrite* recent) {
  const Coordination& coordination = *retry;
  if (recent->state == RecentWrite::State::kUnknown && coordination.one_order) {
    // The key itself says what has become of it.
    if (!retry->repeats_since) retry->repeats_since = context.now.monotonic - wire::kDeadlineMax;
    recent_.Forget(coordination.origin.request);
    return false;
  }
  counters.Add(Count::kRetriesRecognised);
  switch (recent->state) {
    case RecentWrite::State::kHandedOn:
      return false;
    case RecentWrite::State::kUnderWay: {
      Operation& under_way = *operations_.Find(recent->op);
      if (auto* program = std::get_if<ProgramOp>(&under_way)) {
        program->AddOrigin(coordination.origin);
      } else if (auto* transaction = std::get_if<TransactionOp>(&under_way)) {
        transaction->AddOrigin(coordination.origin);
      } else {
        std::get<PutOp>(under_way).AddOrigin(coordination.origin);
      }
      break;
    }
    case RecentWrite::State::kDone: {
      // Whether an edit has used its last dot nobody knows any more, and a delete has none.
      lattice::Seen written;
      if (!recent->is_edit && recent->dot.counter != 0) {
        written.context.Add({recent->dot.actor, recent->dot.counter - 1, recent->dot.counter});
        written.there = written.context;
      }
      Answer(context, coordination.origin,
             wire::ClientReply{.needed = recent->needed,
                               .answered = recent->answered,
                               .primaries = recent->primaries,
                               .context = recent->is_edit ? std::string() : recent->context,
                               .result = recent->is_edit ? recent->context : std::string(),
                               .seen = coordination.SeenWith(written)});
      break;
    }
    case RecentWrite::State::kUnknown: {
      if (recent->is_edit) {
        // What it has answered nobody knows any more.
        AnswerError(context, coordination.origin,
                    {Code::kUnknownOutcome,
                     "the command may have been run; look at the key before you repeat it"},
                    0, 0);
        break;
      }
      const lattice::Dot dot = recent->dot;
      if (dot.counter == 0) {
        // Deleting again is deleting once: it takes no dot, so the retry may be a new operation.
        recent_.Forget(coordination.origin.request);
        return false;
      }
      recent->state = RecentWrite::State::kUnderWay;
      Operation* before = operations_.Find(recent->op);
      if (before != nullptr && std::get<PutOp>(*before).AwaitsStore()) {
        std::get<PutOp>(*before).Reopen(coordination);
        break;
      }
      recent->op = coordination.op;
      auto& made = Make<PutOp>(Coordination(coordination));
      Settle(made.id(), made, made.BeginAgain(context, dot));
      break;
    }
  }
  return true;
}

Result<lattice::CausalContext> Node::Core::DecodeSeen(const Coordination& coordination,
                                                      std::string_view token) const {
  static_assert(wire::kNoValueMark.actor == storage::kReadMarkActor &&
                wire::kNoValueMark.last == static_cast<uint64_t>(storage::ReadMark::kNoValue));
  const auto decode =
      coordination.one_order ? wire::DecodeMarkedContextToken : wire::DecodeContextToken;
  auto seen = decode(token, coordination.bucket, coordination.client_key);
  if (seen && seen->LastOf(lease.actor()).last > lease.last_minted()) {
    return Fail(Code::kInvalidArgument,
                "nothing written: the context claims writes that were never made; read the key and "
                "use the context of that reply");
  }
  return seen;
}

Error Node::Core::ValueTooLarge(const wire::PutAction& put) const {
  return {Code::kTooLarge, fmt::format("nothing written: the value has {} bytes, the limit is {} "
                                       "(value_bytes_max)",
                                       put.value.size(), options_.value_bytes_max)};
}

void Node::Core::BeginPut(OpContext& context, const BucketProperties& bucket,
                          Coordination&& coordination, wire::PutAction&& action) {
  const Origin origin = coordination.origin;
  const auto refuse = [&](Error error) { AnswerError(context, origin, std::move(error), 0, 0); };
  if (action.value.size() > options_.value_bytes_max) return refuse(ValueTooLarge(action));
  std::optional<lattice::CausalContext> seen;
  if (!action.context.empty() || coordination.conflict == Conflict::kSiblings) {
    auto decoded = DecodeSeen(coordination, action.context);
    if (!decoded) return refuse(decoded.error());
    // A mark alone has seen nothing, like no context at all.
    if (!decoded->empty() || coordination.conflict == Conflict::kSiblings)
      seen = std::move(*decoded);
  }
  const auto counter = lease.Mint();
  if (!counter) {
    return refuse({Code::kBusy, "nothing written: this node is leasing counters; try again"});
  }
  lattice::Sibling sibling{.dot = {lease.actor(), *counter},
                           .timestamp = clock_.Tick(context.now.wall),
                           .expires_at = action.expires_at,
                           .value = std::move(action.value)};
  if (sibling.expires_at == wire::kForEver) {
    sibling.expires_at = lattice::Sibling::kNever;
  } else if (sibling.expires_at == lattice::Sibling::kNever && bucket.ttl.count() > 0) {
    sibling.expires_at = context.now.wall + bucket.ttl;
  }
  std::string shown;
  if (seen) {
    // What the writer has seen now: what it said, and its own write.
    lattice::CausalContext after = *seen;
    after.Add({lease.actor(), *counter - 1, *counter});
    shown = wire::EncodeContextToken(after, coordination.bucket, coordination.client_key);
  }
  recent_.Begin(origin.request, coordination.op, sibling.dot);
  auto& made = Make<PutOp>(std::move(coordination));
  storage::PutVerb verb{std::move(seen), std::move(sibling), lease.history(), bucket.siblings_max};
  Settle(made.id(), made, made.BeginPut(context, std::move(verb), std::move(shown)));
}

void Node::Core::BeginDelete(OpContext& context, Coordination&& coordination,
                             const wire::DeleteAction& action) {
  storage::DeleteVerb verb;
  if (!action.context.empty()) {
    auto seen = DecodeSeen(coordination, action.context);
    if (!seen) return AnswerError(context, coordination.origin, seen.error(), 0, 0);
    verb.seen = std::move(*seen);
  }
  recent_.Begin(coordination.origin.request, coordination.op, {});
  auto& made = Make<PutOp>(std::move(coordination));
  Settle(made.id(), made, made.BeginDelete(context, std::move(verb)));
}

std::optional<Error> Node::Core::CannotRestore(std::string_view encoded) const {
  const auto record = storage::DecodeRecord(encoded);
  if (!record || record->empty()) {
    return Error{Code::kInvalidArgument, "nothing restored: the record is damaged"};
  }
  if (record->context().LastOf(lease.actor()).last > lease.last_minted()) {
    return Error{
        Code::kInvalidArgument,
        "nothing restored: the record holds writes of this node that it has not made yet, so its "
        "data directory is older than the backup; start the node with an empty directory and "
        "--replace its own name, and restore again"};
  }
  return std::nullopt;
}

void Node::Core::BeginRestore(OpContext& context, Coordination&& coordination,
                              wire::RestoreAction&& action) {
  if (const auto error = CannotRestore(action.record)) {
    return AnswerError(context, coordination.origin, *error, 0, 0);
  }
  if (!action.chunk.empty()) {
    coordination.key = storage::KeyOfChunk(coordination.key, action.chunk);
  }
  recent_.Begin(coordination.origin.request, coordination.op, {});
  auto& made = Make<PutOp>(std::move(coordination));
  Settle(made.id(), made, made.BeginRestore(context, std::move(action.record)));
}

void Node::Core::RememberCoordinator(ForwardOp& op) {
  if (const auto to = op.TakeNewCoordinator()) recent_.HandedOn(op.request(), *to);
}

void Node::Core::RememberOutcome(PutOp& op) {
  if (!op.TakeOutcomeNews()) return;
  // From now on every read finds it.
  if (!room_.empty() && op.outcome() != PutOp::Outcome::kNotDone) room_.Change(op.key());
  RecentWrite* recent = recent_.Find(op.request());
  if (recent == nullptr || recent->op != op.id()) return;
  const bool late = recent->state == RecentWrite::State::kUnknown;
  if (recent->state == RecentWrite::State::kDone) return;
  if (late && op.outcome() != PutOp::Outcome::kNotDone) return;
  switch (op.outcome()) {
    case PutOp::Outcome::kOpen:
      break;
    case PutOp::Outcome::kNotDone:
      recent_.Forget(op.request());
      break;
    case PutOp::Outcome::kUnknown:
      recent->state = RecentWrite::State::kUnknown;
      break;
    case PutOp::Outcome::kDone:
      *recent = RecentWrite{RecentWrite::State::kDone,
                            recent->op,
                            recent->dot,
                            op.needed(),
                            op.answered(),
                            op.primaries(),
                            op.shown_context(),
                            {},
                            op.shows_reply()};
  }
}

}  // namespace eddy::node
