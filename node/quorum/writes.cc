#include "node/quorum/writes.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "base/limits.h"
#include "base/text/words.h"
#include "model/types/chunks/chunked_fields.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/chunks/chunks.h"
#include "node/inbox.h"
#include "storage/features/log/clearings.h"
#include "storage/features/voted/chunk_log.h"
#include "storage/features/voted/voted.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "wire/bodies/shared_request_id.h"
#include "wire/conditional_put.h"
#include "wire/context_token.h"
#include "wire/expiry.h"

namespace eddy::node {

bool Writes::OnlyDeletes(const wire::ClientRequest& request) {
  if (const auto* restore = std::get_if<wire::RestoreAction>(&request.action)) {
    const auto record = storage::DecodeOutline(restore->record);
    return record && record->IsTombstone();
  }
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  if (edit == nullptr) return std::holds_alternative<wire::DeleteAction>(request.action);
  const std::string_view name = FirstWord(edit->words);
  return name == "DEL" || name == kDeleteSeenCommand || name == types::kTend ||
         name == kRestoredCommand;
}

bool Writes::Overwrites(const BucketProperties& bucket, const wire::ClientRequest& request) {
  if (bucket.conflict != Conflict::kLastWriter || bucket.one_order()) return false;
  if (const auto* put = std::get_if<wire::PutAction>(&request.action)) {
    return put->context.empty() || !wire::HasSeenWrites(put->context);
  }
  return DeletesAll(request);
}

void Writes::Begin(OpContext& context, const BucketProperties& bucket, Coordination&& coordination,
                   wire::ClientRequest&& request) {
  if (auto* put = std::get_if<wire::PutAction>(&request.action)) {
    BeginPut(context, bucket, std::move(coordination), std::move(*put));
  } else if (auto* restore = std::get_if<wire::RestoreAction>(&request.action)) {
    BeginRestore(context, std::move(coordination), std::move(*restore));
  } else {
    BeginDelete(context, std::move(coordination), std::get<wire::DeleteAction>(request.action));
  }
}

static std::string CommandOfPutWithMetadata(const wire::PutAction& put, bool is_logged) {
  const int64_t ms =
      put.expires_at == wire::kForEver ? -1 : put.expires_at.time_since_epoch().count();
  const std::string until = put.expires_at == lattice::Sibling::kNever ? "" : std::to_string(ms);
  const std::string ttl = fmt::format("!+{}", is_logged ? put.ttl.count() : 0);
  return PackWords(std::vector<std::string_view>{wire::kPutWithMetadata, put.value, until,
                                                 put.metadata.encoded(), ttl});
}

static std::string CommandOfPut(const wire::PutAction& put, bool is_logged) {
  if (!put.metadata.empty()) return CommandOfPutWithMetadata(put, is_logged);
  if (put.expires_at == lattice::Sibling::kNever) {
    return PackWords(std::vector<std::string_view>{"SET", put.value});
  }
  // SET would refuse a time that overflows.
  if (is_logged && put.ttl.count() > 0 && put.ttl.count() < INT64_MAX / 2) {
    const std::string ttl = std::to_string(put.ttl.count());
    return PackWords(std::vector<std::string_view>{"SET", put.value, "PX", ttl});
  }
  // EDDY.LOAD, since no option of SET says "for ever" where the bucket's values expire.
  const bool for_ever = put.expires_at == wire::kForEver;
  const std::string expires =
      std::to_string(for_ever ? -1 : put.expires_at.time_since_epoch().count());
  return PackWords(std::vector<std::string_view>{"EDDY.LOAD", "string", expires, put.value});
}

Result<Writes::Command> Writes::AsCommand(const Coordination& coordination,
                                          const wire::ClientRequest& request) const {
  std::string_view seen;
  std::string words;
  if (const auto* put = std::get_if<wire::PutAction>(&request.action)) {
    if (put->value.size() > node_.options.value_bytes_max)
      return std::unexpected(ValueTooLarge(*put));
    seen = put->context;
    words = CommandOfPut(*put, coordination.logged);
  } else if (const auto* restore = std::get_if<wire::RestoreAction>(&request.action)) {
    Result<Command> command = RestoreAsCommand(*restore);
    if (command && coordination.seen && (restore->chunk.empty() || coordination.one_order)) {
      // wire::RestoreCondition. What nodes write in the course of a restore is no change.
      command->seen =
          storage::WithReadMark(coordination.seen->context, storage::ReadMark::kNoValue);
      command->seen->Add({storage::kRestoreActor, 0, INT64_MAX});
    }
    return command;
  } else {
    seen = std::get<wire::DeleteAction>(request.action).context;
    words = PackWords(std::vector<std::string_view>{"DEL"});
  }
  if (seen.empty()) return Command{std::move(words)};
  auto decoded = DecodeSeen(coordination, seen);
  if (!decoded) return std::unexpected(decoded.error());
  return Command{std::move(words), *std::move(decoded)};
}

Result<Writes::Command> Writes::RestoreAsCommand(const wire::RestoreAction& action) const {
  if (const auto error = CannotRestore(action.record)) return std::unexpected(*error);
  const lattice::Record record = *storage::DecodeOutline(action.record);
  const auto has = [&](std::string_view field) {
    return std::ranges::count(record.siblings(), field, &lattice::Sibling::field) > 0;
  };
  // A backup has applied the log to the chunks.
  if (has(storage::kChunkLogField) || action.chunk.size() > kChunkNameBytesMax ||
      record.context().LastOf(storage::kRestoreActor).last > INT64_MAX) {
    return Fail(Code::kInvalidArgument, "nothing restored: the record is damaged");
  }
  const std::string restored = storage::GenerationOf(action.record) == 0
                                   ? action.record
                                   : storage::EncodeRecord(storage::WithoutGeneration(
                                         *storage::DecodeRecord(action.record)));
  const bool is_chunk = !action.chunk.empty();
  return Command{.words = PackWords(
                     std::vector<std::string_view>{storage::kJoinCommand, action.chunk, restored}),
                 .restores = true,
                 .has_chunks = is_chunk || has(types::kBookField)};
}

bool Writes::Repeat(OpContext& context, Coordination* retry, RecentWrite* recent) {
  const Coordination& coordination = *retry;
  if (recent->state == RecentWrite::State::kUnknown && coordination.linearizable()) {
    // The key itself says what has become of it.
    if (!retry->repeats_since && !coordination.origin.command) {
      retry->repeats_since = context.now.monotonic - wire::kDeadlineMax;
    }
    if (wire::IsShared(coordination.origin.command.id)) retry->origin.command.repeated = true;
    context.recent.Forget(coordination.origin.request);
    return false;
  }
  context.counters.Add(Count::kRetriesRecognised);
  switch (recent->state) {
    case RecentWrite::State::kUnderWay:
    case RecentWrite::State::kHandedOn:
      return false;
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
                               .seen = coordination.SeenWith(written),
                               .is_blind = recent->is_blind});
      break;
    }
    case RecentWrite::State::kUnknown: {
      if (recent->is_edit) {
        // What it has answered nobody knows any more.
        AnswerError(context, coordination.origin,
                    {Code::kUnknownOutcome,
                     "the command may have been run; read the key before you repeat it"},
                    0, 0);
        break;
      }
      const lattice::Dot dot = recent->dot;
      if (dot.counter == 0) {
        // Deleting again is deleting once: it takes no dot, so the retry may be a new operation.
        context.recent.Forget(coordination.origin.request);
        return false;
      }
      recent->state = RecentWrite::State::kUnderWay;
      PutOp* const before = node_.operations.FindWrite(recent->op);
      if (before != nullptr && before->AwaitsStore()) {
        before->Reopen(coordination);
        break;
      }
      recent->op = coordination.op;
      node_.operations.BeginWrite(context, Coordination(coordination), PutOp::Retry{dot});
      break;
    }
  }
  return true;
}

Result<lattice::CausalContext> Writes::DecodeSeen(const Coordination& coordination,
                                                  std::string_view token) const {
  static_assert(wire::kNoValueMark.actor == storage::kReadMarkActor &&
                wire::kNoValueMark.last == static_cast<uint64_t>(storage::ReadMark::kNoValue));
  const auto decode =
      coordination.linearizable() ? wire::DecodeMarkedContextToken : wire::DecodeContextToken;
  auto seen = decode(token, coordination.bucket, coordination.client_key);
  if (seen && seen->LastOf(node_.lease.actor()).last > node_.lease.last_minted()) {
    return Fail(Code::kInvalidArgument,
                "nothing written: the context claims writes that were never made; read the key and "
                "use the context of that reply");
  }
  return seen;
}

Error Writes::ValueTooLarge(const wire::PutAction& put) const {
  return {Code::kTooLarge, fmt::format("nothing written: the value has {} bytes, the limit is {} "
                                       "(value_bytes_max)",
                                       put.value.size(), node_.options.value_bytes_max)};
}

void Writes::BeginPut(OpContext& context, const BucketProperties& bucket,
                      Coordination&& coordination, wire::PutAction&& action) {
  const Origin origin = coordination.origin;
  const auto refuse = [&](Error error) { AnswerError(context, origin, std::move(error), 0, 0); };
  if (action.value.size() > node_.options.value_bytes_max) return refuse(ValueTooLarge(action));
  std::optional<lattice::CausalContext> seen;
  if (action.context.empty()) {
    if (coordination.conflict == Conflict::kSiblings) seen.emplace();
  } else {
    auto decoded = DecodeSeen(coordination, action.context);
    if (!decoded) return refuse(decoded.error());
    // A mark alone has seen nothing, like no context at all.
    if (!decoded->empty() || coordination.conflict == Conflict::kSiblings)
      seen = std::move(*decoded);
  }
  const auto counter = node_.lease.Mint();
  if (!counter) {
    return refuse({Code::kBusy, "nothing written: this node is leasing counters; try again"});
  }
  WallTime expires_at = action.expires_at;
  if (const auto read = wire::BlindReadIn(action.context)) {
    const bool names_expiry = expires_at != lattice::Sibling::kNever && expires_at != *read;
    if (!names_expiry) action.metadata = action.metadata.WithBlindMark(true);
  }
  if (expires_at == wire::kForEver) {
    expires_at = lattice::Sibling::kNever;
  } else if (expires_at == lattice::Sibling::kNever && bucket.ttl.count() > 0) {
    expires_at = context.now.wall + bucket.ttl;
  }
  std::string shown;
  if (seen) {
    // What the writer has seen now: what it said, and its own write.
    after_put_ = *seen;
    after_put_.Add({node_.lease.actor(), *counter - 1, *counter});
    shown = wire::EncodeContextToken(after_put_, coordination.bucket, coordination.client_key);
  }
  const lattice::Dot dot{node_.lease.actor(), *counter};
  context.recent.Begin(origin.request, coordination.op, dot);
  // Made in its place, because each move of a sibling costs a put about one percent.
  PutOp::Put put{{std::move(seen),
                  {.dot = dot,
                   .timestamp = context.clock.Tick(context.now.wall),
                   .expires_at = expires_at,
                   .value = std::move(action.value),
                   .metadata = std::move(action.metadata)},
                  node_.lease.history(),
                  bucket.siblings_max,
                  coordination.ignores_metadata},
                 std::move(shown)};
  node_.operations.BeginWrite(context, std::move(coordination), std::move(put));
}

void Writes::BeginDelete(OpContext& context, Coordination&& coordination,
                         const wire::DeleteAction& action) {
  storage::DeleteVerb verb;
  if (!action.context.empty()) {
    auto seen = DecodeSeen(coordination, action.context);
    if (!seen) return AnswerError(context, coordination.origin, seen.error(), 0, 0);
    verb.seen = std::move(*seen);
  }
  context.recent.Begin(coordination.origin.request, coordination.op, {});
  const lattice::Dot newest{node_.lease.actor(), node_.lease.last_minted()};
  node_.operations.BeginWrite(context, std::move(coordination),
                              PutOp::Delete{std::move(verb), newest, action.context});
}

std::optional<Error> Writes::CannotRestore(std::string_view encoded) const {
  const auto record = storage::DecodeRecord(encoded);
  if (!record || record->empty()) {
    return Error{Code::kInvalidArgument, "nothing restored: the record is damaged"};
  }
  if (record->context().LastOf(node_.lease.actor()).last > node_.lease.last_minted()) {
    return Error{
        Code::kInvalidArgument,
        "nothing restored: the record holds writes of this node that it has not made yet, so its "
        "data directory is older than the backup; start the node with an empty directory and "
        "--replace its own name, and restore again"};
  }
  return std::nullopt;
}

void Writes::BeginRestore(OpContext& context, Coordination&& coordination,
                          wire::RestoreAction&& action) {
  if (const auto error = CannotRestore(action.record)) {
    return AnswerError(context, coordination.origin, *error, 0, 0);
  }
  if (!action.chunk.empty()) {
    coordination.key = storage::KeyOfChunk(coordination.key, action.chunk);
  }
  context.recent.Begin(coordination.origin.request, coordination.op, {});
  node_.operations.BeginWrite(context, std::move(coordination),
                              PutOp::Restore{std::move(action.record)});
}

}  // namespace eddy::node
