#include "node/features/log/log_writer.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/limits.h"
#include "base/text/words.h"
#include "model/types/chunks/chunked_key.h"
#include "node/features/leaders/full_replicas.h"
#include "node/features/leaders/write_router.h"
#include "node/features/log/database_logs.h"
#include "node/quorum/shown_record.h"
#include "storage/features/voted/intent.h"
#include "storage/features/voted/outcomes.h"
#include "storage/features/voted/voted.h"
#include "storage/records/apply.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "wire/context_token.h"
#include "wire/restore_request.h"

namespace eddy::node {

namespace {

using Effect = LogReply::Effect;

// The log's row holds the changes of a run whole, and nodes send it in one message.
constexpr size_t kRunBytesMax = kRecordBytesMax;

size_t BytesAddedBy(std::span<const RecordChange> changes) {
  size_t bytes = 0;
  for (const RecordChange& change : changes) {
    bytes += change.key.size();
    for (const auto& added : change.edit.added) bytes += added.field.size() + added.value.size();
  }
  return bytes;
}

// Nothing but a flush deletes a key under the lease of a restore.
bool WasFlushedDuringRestore(std::string_view encoded, WallTime now) {
  if (!storage::HasChunks(encoded) || storage::SiblingsIn(encoded) > 0) return false;
  const auto record = storage::DecodeOutline(encoded);
  return record && wire::IsBeingRestored(record->context(), now);
}

// Requires a sound record.
std::string TombstoneOfRestoredKey(std::string_view encoded) {
  lattice::Record record = *storage::DecodeRecord(encoded);
  record.Delete(lattice::CausalContext(record.context()));
  return storage::EncodeRecord(record);
}

storage::Clearing ClearingOfAllChunks(const std::string& key) {
  return {.first = storage::KeyOfChunk(key, std::string(1, '\0')),
          .last = storage::KeyBehindChunks(key)};
}

bool IsReplacingRestore(const EditQueue::Edit& edit) {
  return edit.work == EditQueue::ChunkWork::kJoin && edit.seen &&
         edit.seen->Covers(wire::kRestoreReplaces);
}

// Its tombstone, if all that the record holds has expired.
Result<std::string> WithoutExpired(const std::string& encoded, WallTime now) {
  auto record = storage::DecodeRecord(encoded);
  if (!record) return std::unexpected(record.error());
  if (types::Elements(*record, now).type() != types::Type::kNone ||
      types::ChunkedKey::ShowsChunks(*record, now)) {
    return encoded;
  }
  record->Delete(lattice::CausalContext(record->context()));
  return storage::EncodeRecord(*record);
}

// The end of a term sends back the requests in its entries, but not those that wait for a key.
bool AnswerIfOvertaking(OpContext& context, const EditQueue::Edit& edit) {
  if (!context.router.WouldOvertake(edit.coordination.origin)) return false;
  edit.Answer(context, {.error = NothingWritten(LeaderOfLogIsChanging())});
  return true;
}

// False: the run has none.
bool AddClearings(OpContext& context, const Run& run, DatabaseLog& log, LogEntry& entry) {
  bool has_any = run.outcome.flushes;
  if (run.outcome.flushes) log.Clear(context, entry, {});
  for (const Run::Key& key : run.keys()) {
    if (!key.large || !key.large->clearing) continue;
    log.Clear(context, entry, *key.large->clearing);
    has_any = true;
  }
  return has_any;
}

Result<std::string> ApplyInMemory(storage::EditVerb edit, std::string_view record,
                                  std::string* reply) {
  storage::StoreVerb verb{.action = std::move(edit)};
  storage::Applied applied;
  auto result = storage::Apply(&verb, record, /*remembered_since=*/0, {}, &applied);
  *reply = std::move(applied.reply);
  return result;
}

}  // namespace

std::optional<LogWriter::Request> LogWriter::RequestOf(const OpContext& context,
                                                       const EditQueue::Edit& edit,
                                                       bool is_program) const {
  // A blocked client keeps its request id for all its tries.
  if (edit.look || (is_program && !edit.coordination.origin.command)) return std::nullopt;
  return writer_.RequestOf(context.now, edit.coordination);
}

bool LogWriter::Record(OpContext& context, const EditQueue::Edit& edit, const Done& done,
                       LogEntry* entry) {
  const std::optional<Request> request = RequestOf(context, edit, done.is_program);
  if (!request) return false;
  // The first try of a resent request could still have an effect.
  const bool needs_sync = done.has_effect || request->repeated;
  // The next leader would run it again, after the commands behind it.
  const bool keeps_place =
      done.is_pipelined && done.reply.size() <= storage::Outcomes::kCommandReplyBytesMax;
  if (!needs_sync && !keeps_place && !done.publishes) return false;
  entry->has_outcomes |= needs_sync;
  node_.logs.Of(edit.coordination.bucket).AddOutcome(*request, done.reply, context.now.wall, entry);
  return true;
}

bool LogWriter::AddEvents(const OpContext& context, const EditQueue::Edit& edit,
                          std::string_view reply, LogEntry* entry) {
  const KeyEvents* const events = node_.logs.key_events();
  const Coordination& asked = edit.coordination;
  if (events == nullptr || edit.look || edit.work != EditQueue::ChunkWork::kNone ||
      node_.logs.LoggedEventsOf(asked.bucket) != LoggedEvents::kAll) {
    return false;
  }
  std::vector<wire::Publication> published = events->OfCommand(
      {asked.bucket, asked.client_key},
      {.words = edit.words.unpacked(), .reply = reply, .is_plain = asked.shows_context});
  if (published.empty()) return false;
  node_.logs.Of(asked.bucket).AddMessages(std::move(published), context.now.wall, entry);
  return true;
}

bool LogWriter::AddMessages(const OpContext& context, node::Run& run, LogEntry* entry) {
  if (run.stage != node::Run::Stage::kWriting) return false;
  bool has_messages = false;
  for (node::Run::Request& each : run.requests) {
    if (!each.reply || each.reply->error) continue;
    if (run.kind == node::Run::Kind::kCommands) {
      has_messages |= AddEvents(context, each.edit, each.reply->result, entry);
    } else if (!each.output.published.empty()) {
      has_messages = true;
      node_.logs.Of(run.coordination().bucket)
          .AddMessages(std::exchange(each.output.published, {}), context.now.wall, entry);
    }
  }
  return has_messages;
}

bool LogWriter::AnswerIfDone(OpContext& context, const EditQueue::Edit& edit, bool is_program,
                             std::span<const EditQueue::Edit* const> resent) {
  const std::optional<Request> request = RequestOf(context, edit, is_program);
  if (!request) return false;
  const Coordination& coordination = edit.coordination;
  // Of two tries that have waited together, the sender waits only for the last.
  const auto last = std::ranges::find(resent, request->id, [](const EditQueue::Edit* other) {
    return other->coordination.origin.command.id;
  });
  if (last != resent.end() && *last != &edit) {
    edit.Answer(context, {.error = Error{Code::kUnknownOutcome, "a later try has replaced it"}});
    return true;
  }
  DatabaseLog& log = node_.logs.Of(coordination.bucket);
  auto done = log.outcomes().ReplyTo(*request, context.now.wall);
  if (done && !*done) return false;
  wire::ClientReply reply;
  if (done) {
    context.counters.Add(Count::kRepliesRecovered);
    if (**done == storage::LogOutcomes::kInRecord) {
      log.AnswerFromRecord(context, request->id, coordination);
      return true;
    }
    (coordination.shows_context ? reply.context : reply.result) = **std::move(done);
  } else {
    reply.error = done.error();
  }
  log.OpenEntry().replies.push_back(
      {coordination.origin, std::move(reply), coordination.deadline, Effect::kInEarlierEntry});
  return true;
}

bool LogWriter::MayReplace(const EditQueue::Edit& edit, const OpenedKey& opened,
                           WallTime now) const {
  const auto stored = storage::DecodeOutline(opened.record);
  const auto restored = storage::DecodeOutline(edit.words.unpacked().back());
  if (!stored || !restored || !node_.MayClear(edit.coordination) ||
      node_.logs.Of(edit.coordination.bucket).clearings().is_full()) {
    return false;
  }
  // If another restore has made the same writes, the key's tombstone would delete them.
  const auto is_known = [&](const lattice::Sibling& sibling) {
    return stored->context().Covers(sibling.dot);
  };
  return !wire::IsBeingRestored(stored->context(), now) &&
         std::ranges::none_of(restored->siblings(), is_known);
}

bool LogWriter::AnswerIfChanged(OpContext& context, const EditQueue::Edit& edit,
                                const OpenedKey& opened) {
  if (!edit.seen) return false;
  const WallTime now = node_.logs.TimeFor(context, edit.coordination);
  const Result<bool> as_read = IsReplacingRestore(edit)
                                   ? Result<bool>(MayReplace(edit, opened, now))
                                   : storage::IsAsRead(*edit.seen, opened.record, now);
  if (as_read && *as_read) return false;
  const Error changed{Code::kConflict,
                      "nothing written: the key has changed since it was read: read it again, and "
                      "write with the context of that reply"};
  const Coordination& coordination = edit.coordination;
  node_.logs.Of(coordination.bucket)
      .OpenEntry()
      .replies.push_back({coordination.origin,
                          {.error = as_read ? changed : as_read.error()},
                          coordination.deadline});
  return true;
}

void LogWriter::Screen(OpContext& context, const OpenedKey& opened,
                       std::span<EditQueue::Edit> edits) {
  std::vector<const EditQueue::Edit*> resent;
  for (const EditQueue::Edit& edit : edits) {
    if (edit.coordination.origin.command.repeated) resent.insert(resent.begin(), &edit);
  }
  for (EditQueue::Edit& edit : edits) {
    edit.is_answered = AnswerIfOvertaking(context, edit) ||
                       AnswerIfDone(context, edit, false, resent) ||
                       AnswerIfChanged(context, edit, opened);
  }
}

bool LogWriter::Screen(OpContext& context, node::Run& run) {
  std::vector<const EditQueue::Edit*> resent;
  for (const node::Run::Request& request : run.requests) {
    if (request.edit.coordination.origin.command.repeated) {
      resent.insert(resent.begin(), &request.edit);
    }
  }
  for (node::Run::Request& request : run.requests) {
    request.edit.is_answered = AnswerIfDone(context, request.edit, true, resent);
    if (!request.edit.is_answered) continue;
    if (request.may_wait()) room_.Leave(request.id(), false);
    node_.operations.recent().Forget(request.id());
  }
  return std::erase_if(run.requests, [](const auto& each) { return each.edit.is_answered; }) > 0;
}

bool LogWriter::IsFull(const OpContext& context, const Coordination& coordination) const {
  return node_.no_room || LacksRoom(context, coordination.placement);
}

std::optional<Error> LogWriter::WhyRefused(OpContext& context, const Coordination& coordination,
                                           uint64_t term, bool grows) {
  if (!node_.logs.IsCurrent(coordination.key, term)) return NothingWritten(LeaderOfLogIsChanging());
  if (node_.logs.Of(coordination.bucket).replies_waiting() >= node_.options.operations_max) {
    context.counters.Add(Count::kRefusedBusy);
    return NothingWritten(TooManyOperations());
  }
  if (grows && IsFull(context, coordination) &&
      !node_.buckets.Find(coordination.bucket).is_cache()) {
    return Error{Code::kUnavailable,
                 "nothing written: the disks of the database's replicas are full: delete keys, "
                 "free some disk space, or add nodes",
                 Reason::kDiskFull};
  }
  return std::nullopt;
}

void LogWriter::Look(OpContext& context, DatabaseLog& log, const EditQueue::Edit& edit,
                     const OpenedKey& opened) {
  const Coordination& coordination = edit.coordination;
  const Origin& origin = coordination.origin;
  if (origin.has_client() && origin.read_bytes_max > 0 &&
      opened.record.size() > origin.read_bytes_max) {
    return HandBackRead(context, coordination, *edit.look, opened.record.size());
  }
  const auto record = storage::DecodeRecord(opened.record);
  if (!record) return edit.Answer(context, {.error = record.error()});
  context.counters.Add(Count::kGets);
  LogReply waiting{origin, {}, coordination.deadline};
  OpContext at_log_time = context;
  at_log_time.now.wall = log.TimeAt(context.now.wall);
  ShowRecord(at_log_time, {coordination, *edit.look, opened.record, *record}, &waiting.reply);
  if (IsOversizedRead(origin, waiting.reply.result.size())) {
    return HandBackRead(context, coordination, *edit.look, waiting.reply.result.size());
  }
  expiry_.AfterRead(context, log, opened.record);
  log.OpenEntry().replies.push_back(std::move(waiting));
}

void LogWriter::Run(OpContext& context, EditQueue::Edit&& edit, OpenedKey* opened) {
  const Coordination& coordination = edit.coordination;
  if (auto refused = WhyRefused(context, coordination, opened->term, !edit.look && edit.grows)) {
    return edit.Answer(context, {.error = std::move(refused)});
  }
  DatabaseLog& log = node_.logs.Of(coordination.bucket);
  if (edit.work != EditQueue::ChunkWork::kJoin) expiry_.BeforeCommand(context, log, opened);
  if (edit.look) return Look(context, log, edit, *opened);
  context.counters.Add(Count::kEdits);
  wire::ClientReply reply;
  Result<std::string> record;
  if (edit.work == EditQueue::ChunkWork::kExpire) {
    record = WithoutExpired(opened->record, context.now.wall);
  } else {
    const uint64_t dots = edit.dots > 0 ? edit.dots : storage::DotsForEdit(edit.words.unpacked());
    // Its events need the words again.
    ParsedCommand words = node_.logs.key_events() == nullptr
                              ? std::move(edit.words)
                              : ParsedCommand(std::string(edit.words.packed()));
    auto verb = writer_.VerbOf(context, coordination, std::move(words), dots);
    if (!verb) return edit.Answer(context, {.error = verb.error()});
    if (coordination.new_round) verb->terms.new_round = log.NextLockNumber(context);
    record =
        IsReplacingRestore(edit)
            ? ApplyInMemory(*std::move(verb), TombstoneOfRestoredKey(opened->record), &reply.result)
            : ApplyInMemory(*std::move(verb), opened->record, &reply.result);
  }
  if (!record) return edit.Answer(context, {.error = NothingWritten(record.error())});

  const bool has_changed = *record != opened->record;
  if (!has_changed) expiry_.AfterRead(context, log, *record);
  LogEntry& entry = log.OpenEntry();
  if (has_changed) {
    if (edit.work == EditQueue::ChunkWork::kJoin && node_.MayClear(coordination) &&
        WasFlushedDuringRestore(opened->record, log.TimeAt(context.now.wall))) {
      // The restore goes on sending chunks, which would show as a part of the collection. So every
      // renewal of its lease, and the release, deletes the key again.
      record = TombstoneOfRestoredKey(*record);
      log.Clear(context, entry, ClearingOfAllChunks(opened->key));
    } else if (IsReplacingRestore(edit) && storage::HasChunks(opened->record)) {
      log.Clear(context, entry, ClearingOfAllChunks(opened->key));
    }
    record = log.Change(context.now.wall, entry, opened->key, std::move(opened->record),
                        std::move(*record));
  }
  // The events follow the invalidation of their key.
  const bool has_effect = AddEvents(context, edit, reply.result, &entry) || has_changed;
  if (coordination.shows_context) {
    reply.result.clear();
    reply.context =
        wire::EncodeContextToken(*storage::MarkedContextOf(*record, log.TimeAt(context.now.wall)),
                                 coordination.bucket, coordination.client_key);
  }
  if (coordination.seen) {
    reply.seen = coordination.SeenWith(lattice::Seen::Of(*storage::DecodeOutline(*record)));
  }
  const bool is_recorded =
      Record(context, edit,
             {.reply = coordination.shows_context ? reply.context : reply.result,
              .has_effect = has_effect,
              .is_pipelined = coordination.origin.position.lane != 0},
             &entry);
  entry.replies.push_back({coordination.origin, std::move(reply), coordination.deadline,
                           has_effect || is_recorded ? Effect::kInThisEntry : Effect::kNone});
  if (!has_changed) return;
  entry.grows |= edit.grows;
  opened->record = *std::move(record);
  expiry_.NoteWrite(opened->key, opened->record);
  room_.Change(opened->key);
}

Result<std::string> LogWriter::Make(OpContext& context, const Coordination& write,
                                    RecordChange* change) {
  const uint64_t dots = std::max<uint64_t>(change->edit.added.size(), 1);
  auto verb = writer_.VerbOf(context, write, {}, dots);
  if (!verb) return std::unexpected(verb.error());
  if (change->large != nullptr) change->large->Minted(storage::ChunkIn(change->key), verb->terms);
  // The run has not read every chunk that it writes, and may hold a tombstone in its place.
  std::string& before = change->base.record;
  const std::string* const unapplied = node_.logs.Unapplied(change->key);
  if (change->is_cleared || (unapplied != nullptr && *unapplied != before)) {
    verb->others.push_back(std::exchange(before, unapplied != nullptr ? *unapplied : ""));
  }
  return storage::ApplyChunkEdit(&change->edit, &*verb, before);
}

void LogWriter::Store(OpContext& context, node::Run& run, const Coordination& write,
                      std::vector<RecordChange> changes, LogExpiry::Found found) {
  const auto refuse = [&](Error error) {
    AnswerError(context, write.origin, NothingWritten(std::move(error)), 0, 0);
  };
  if (auto refused =
          WhyRefused(context, write, run.term(), run.outcome.grows && !changes.empty())) {
    return refuse(*std::move(refused));
  }
  if (BytesAddedBy(changes) > kRunBytesMax) {
    return refuse({Code::kTooLarge,
                   fmt::format("a command, transaction or script adds at most {} MiB to this "
                               "database; write less at a time",
                               kRunBytesMax >> 20)});
  }
  DatabaseLog& log = node_.logs.Of(write.bucket);
  // Nothing enters the log until all records are made, because any of them may be refused.
  std::vector<std::string> records;
  records.reserve(changes.size());
  for (RecordChange& change : changes) {
    Result<std::string> record =
        change.made ? *std::move(change.made) : Make(context, write, &change);
    if (!record) return refuse(record.error());
    records.push_back(*std::move(record));
  }
  context.counters.Add(Count::kEdits, changes.size());
  LogEntry& entry = log.OpenEntry();
  bool has_changed = AddClearings(context, run, log, entry);
  // A program that was taken back may come again with them.
  if (!run.outcome.taken_back) {
    for (const uint64_t listing : run.listings) log.listings().End(listing);
  }
  for (size_t i = 0; i < changes.size(); ++i) {
    if (records[i] == changes[i].base.record) continue;
    has_changed = true;
    expiry_.NoteWrite(changes[i].key, records[i]);
    log.Change(context.now.wall, entry, std::move(changes[i].key),
               std::move(changes[i].base.record), std::move(records[i]));
  }
  const bool is_program = run.kind == node::Run::Kind::kProgram;
  entry.grows |= has_changed && run.outcome.grows;
  if (run.stage == node::Run::Stage::kWriting) {
    expiry_.AfterRun(context, run, std::move(found), &entry);
  }
  // A push and a pop leave no change, and neither may run again.
  const bool has_effect = has_changed || run.outcome.grows;
  const bool publishes = AddMessages(context, run, &entry);
  bool is_recorded = publishes;
  for (const node::Run::Request& each : run.requests) {
    if (!each.reply || each.reply->error || run.stage != node::Run::Stage::kWriting) continue;
    const Coordination& asked = each.edit.coordination;
    is_recorded |= Record(context, each.edit,
                          {.reply = asked.shows_context ? std::string_view() : each.reply->result,
                           .has_effect = has_effect,
                           .publishes = publishes,
                           .is_pipelined = asked.origin.position.lane != 0 || each.output.id != 0,
                           .is_program = is_program},
                          &entry);
    if (each.output.id != 0) log.programs().Add(each.program_id());
  }
  // Like a single command, the run waits for a large vote unless a client has set a deadline.
  Origin origin = write.origin;
  origin.patient = std::ranges::all_of(run.requests, [](const node::Run::Request& each) {
    return each.edit.coordination.origin.patient ||
           each.edit.coordination.origin.forwarder() != nullptr;
  });
  entry.replies.push_back({origin,
                           {},
                           write.deadline,
                           has_effect || is_recorded ? Effect::kInThisEntry : Effect::kNone});
}

}  // namespace eddy::node
