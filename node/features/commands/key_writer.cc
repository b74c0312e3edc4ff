#include "node/features/commands/key_writer.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "model/tables/item_edit.h"
#include "model/types/string_notes.h"
#include "node/features/commands/delete_needs_primary.h"
#include "node/features/commands/tenure.h"
#include "node/features/commands/unseen_sets.h"
#include "node/features/leaders/full_replicas.h"
#include "node/features/leaders/receipts.h"
#include "node/features/log/database_logs.h"
#include "storage/features/voted/intent.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "wire/bodies/shared_request_id.h"

namespace eddy::node {

namespace {

storage::EditVerb::Request RequestOfCommand(const wire::CommandId& command) {
  return {.id = command.id,
          .sent_at = {},
          .done_below = command.done_below,
          .repeated = command.repeated,
          .is_command = true};
}

// Of an item command, also within a transaction's lock. Other edits write no item.
uint64_t KnownTableIdIn(const ParsedCommand& command) {
  const auto hold = storage::HoldIn(command.unpacked());
  return tables::HeaderIn(hold ? hold->unpacked.back() : command.packed()).known_id;
}

bool DeletesStringWithoutPrimary(const RecordChange& change) {
  if (!change.base.is_partial || !change.edit.added.empty() || change.edit.dropped.empty()) {
    return false;
  }
  const auto before = storage::DecodeOutline(change.base.record);
  return before && types::WinningString(*before) != nullptr;
}

}  // namespace

bool KeyWriter::VoteLacksRoom(const OpContext& context, const Coordination& coordination) const {
  return coordination.one_order && LacksRoom(context, coordination.placement) &&
         !node_.buckets.Find(coordination.bucket).is_cache();
}

void KeyWriter::Run(OpContext& context, EditQueue::Edit&& edit, OpenedKey* opened) {
  Operations& operations = node_.operations;
  Coordination& coordination = edit.coordination;
  // Only now that the key has its round: a backfill that begins later will list the key.
  if (IsOrderedBucket(coordination.bucket)) {
    Status current = node_.buckets.CheckTable(coordination.bucket, KnownTableIdIn(edit.words));
    if (!current) return edit.Answer(context, {.error = std::move(current.error())});
  }
  const bool lacks_room = VoteLacksRoom(context, coordination);
  if (lacks_room && edit.grows && storage::NeedsRoom(edit.words)) {
    return edit.Answer(context, {.error = ReplicasAreFull()});
  }
  const uint64_t dots = edit.dots > 0 ? edit.dots : storage::DotsForEdit(edit.words.unpacked());
  auto verb = VerbOf(context, coordination, std::move(edit.words), dots, opened);
  if (!verb) return edit.Answer(context, {.error = verb.error()});
  verb->seen = std::move(edit.seen);
  if (edit.is_blind) {
    context.counters.Add(Count::kBlindAdditions);
    verb->terms.is_blind = coordination.is_blind = true;
    verb->patch_bytes_min = SIZE_MAX;
  }
  if (coordination.one_order) verb->request = RequestOf(context.now, coordination);
  const uint64_t id = coordination.op = operations.NextId();
  node_.fences.Succeed(opened->op, id);
  operations.recent().Begin(coordination.origin.request, id,
                            {node_.lease.actor(), verb->terms.first_counter + dots - 1}, true);
  if (RecentWrite* const recent =
          edit.is_blind ? operations.recent().Find(coordination.origin.request) : nullptr) {
    recent->is_blind = true;
  }
  operations.BeginWrite(
      context, std::move(coordination),
      PutOp::Edit{*std::move(verb), (node_.no_room || lacks_room) && !edit.grows, edit.grows});
}

void KeyWriter::Store(OpContext& context, Coordination coordination,
                      std::vector<RecordChange> changes, bool grows,
                      std::span<const CommandReply> replies) {
  Operations& operations = node_.operations;
  if (operations.full()) {
    context.counters.Add(Count::kRefusedBusy);
    return AnswerError(context, coordination.origin, NothingWritten(TooManyOperations()), 0, 0);
  }
  if (std::ranges::any_of(changes, DeletesStringWithoutPrimary)) {
    return AnswerError(context, coordination.origin, DeleteNeedsPrimary(), 0, 0);
  }
  const bool lacks_room = VoteLacksRoom(context, coordination);
  if (lacks_room && grows) {
    return AnswerError(context, coordination.origin, ReplicasAreFull(), 0, 0);
  }
  std::ranges::sort(changes, {}, &RecordChange::key);
  coordination.key = changes.front().key;
  auto batch = std::make_unique<BatchWrite>();
  for (RecordChange& change : changes) {
    // In a linearizable bucket the last dot numbers the change, so each needs one.
    const uint64_t dots = std::max<uint64_t>(change.edit.added.size(), 1);
    auto verb = VerbOf(context, coordination, PackChunkEdit(change.edit), dots, &change.base);
    if (!verb) return AnswerError(context, coordination.origin, verb.error(), 0, 0);
    if (change.large != nullptr) change.large->Minted(storage::ChunkIn(change.key), verb->terms);
    if (coordination.one_order && !replies.empty()) {
      // In a linearizable bucket a run has one key and one request.
      verb->request = RequestOfCommand(replies.front().command);
      verb->request->reply = replies.front().reply.value_or("");
    }
    batch->Add(std::move(change.key), *std::move(verb));
  }
  std::string receipts;
  MonotonicTime since = MonotonicTime::max();
  for (const CommandReply& each : replies) {
    if (!coordination.one_order) AppendReceipt(&receipts, each.command, each.reply);
    since = std::min(since, each.since);
  }
  coordination.op = operations.NextId();
  operations.BeginWrite(context, std::move(coordination),
                        PutOp::Batch{std::move(batch), (node_.no_room || lacks_room) && !grows,
                                     std::move(receipts), grows, since});
}

void KeyWriter::Vote(OpContext& context, Coordination coordination, ParsedCommand words,
                     const EditQueue::Edit& first, OpenedKey* opened, bool grows) {
  Operations& operations = node_.operations;
  if (operations.full()) {
    context.counters.Add(Count::kRefusedBusy);
    return AnswerError(context, coordination.origin, NothingWritten(TooManyOperations()), 0, 0);
  }
  const bool lacks_room = VoteLacksRoom(context, coordination);
  if (lacks_room && grows && storage::NeedsRoom(words)) {
    return AnswerError(context, coordination.origin, ReplicasAreFull(), 0, 0);
  }
  const uint64_t dots = storage::DotsForEdit(words.unpacked());
  auto verb = VerbOf(context, coordination, std::move(words), dots, opened);
  if (!verb) return AnswerError(context, coordination.origin, verb.error(), 0, 0);
  if (coordination.shows_context) {
    verb->seen = first.seen;
    verb->request = RequestOf(context.now, first.coordination);
  }
  coordination.op = operations.NextId();
  operations.BeginWrite(context, std::move(coordination),
                        PutOp::Edit{*std::move(verb), (node_.no_room || lacks_room) && !grows});
}

Result<storage::EditVerb> KeyWriter::VerbOf(OpContext& context, const Coordination& coordination,
                                            ParsedCommand words, uint64_t dots, OpenedKey* opened) {
  ActorLease& lease = node_.lease;
  const auto first = lease.Mint(dots);
  if (!first) return Fail(Code::kBusy, "nothing written: this node is leasing counters; try again");
  const BucketProperties& bucket = node_.buckets.Find(coordination.bucket);
  if (bucket.log != coordination.logged && !node_.logs.IsConverting(coordination.bucket)) {
    return Fail(Code::kBusy, "nothing written: the database's consistency has changed; try again",
                Reason::kSuperseded);
  }
  storage::EditVerb verb{
      .words = std::move(words),
      .terms = {.author = {lease.actor(), lease.history()},
                .first_counter = *first,
                .dots = dots,
                .timestamp = context.clock.Tick(context.now.wall),
                .now = node_.logs.TimeFor(context, coordination),
                .ttl = bucket.ttl,
                .random = node_.random.Next(),
                .last_writer_wins = bucket.conflict == Conflict::kLastWriter,
                .keeps_siblings = KeepsSiblings(coordination.bucket, bucket),
                .writes_notes = !bucket.one_order(),
                .outranks_before = OutrankedBefore(node_.view, coordination.origin),
                .writes_receipts = true,
                .allows_notes = true,
                .is_upgraded = context.is_upgraded(),
                .tenure = TenureFor(node_, context, coordination, bucket),
                .marks_removals = coordination.logged},
      .patch_bytes_min = node_.options.patch_bytes_min};
  if (opened == nullptr) return verb;
  verb.round = opened->round;
  verb.remembered_since = opened->remembered_since;
  if (std::string news = opened->TakeNews(); !news.empty()) verb.others.push_back(std::move(news));
  return verb;
}

std::optional<storage::EditVerb::Request> KeyWriter::RequestOf(
    Now now, const Coordination& coordination) const {
  const Origin& origin = coordination.origin;
  if (origin.command) {
    storage::EditVerb::Request request = RequestOfCommand(origin.command);
    // Redis clients ignore the context of a reply.
    request.shows_key = coordination.shows_context && wire::IsShared(origin.command.id);
    return request;
  }
  if (origin.request.IsNone()) return std::nullopt;
  const Duration ago = now.monotonic - coordination.repeats_since.value_or(origin.since);
  // A client that has heard nothing for so long may have sent it to another node as well.
  const bool repeated = coordination.repeats_since || ago >= wire::kRepeatedAfter;
  return storage::EditVerb::Request{
      .id = origin.request,
      .sent_at = now.wall - std::chrono::ceil<WallTime::duration>(ago),
      .done_below = coordination.done_below,
      .repeated = repeated,
      .shows_key = coordination.shows_context};
}

}  // namespace eddy::node
