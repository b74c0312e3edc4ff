#include "node/features/commands/chunks/voted_chunks.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "base/bytes.h"
#include "base/limits.h"
#include "base/text/words.h"
#include "model/types/chunks/chunked_fields.h"
#include "model/types/reply.h"
#include "storage/features/voted/chunk_log.h"
#include "storage/features/voted/intent.h"
#include "storage/features/voted/voted.h"
#include "storage/records/apply.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

using ChunkWork = EditQueue::ChunkWork;
using Flush = LargeKey::Flush;

// Of the commands that share a vote, besides the first.
constexpr size_t kVoteBytesMax = size_t{1} << 20;
// Every vote carries the whole log, so it is flushed at this many bytes for each element that the
// key's own record may have.
constexpr size_t kLogBytesPerElement = 24;
constexpr size_t kFlushedAtOnce = 256;  // chunks

bool Restores(const EditQueue::Edit& edit) {
  return edit.work == ChunkWork::kJoin || edit.work == ChunkWork::kRestore;
}

// It takes or returns a context, which has to be that of the record before or after the vote.
bool UsesContext(const EditQueue::Edit& edit) {
  return edit.look ? edit.look->words.empty() : edit.coordination.shows_context && !Restores(edit);
}

// What a transaction asks of the key, if the run is for that. Borrowed.
std::optional<storage::HoldWords> HoldOf(const Run& run) {
  const EditQueue::Edit& edit = run.requests.front().edit;
  if (edit.work != ChunkWork::kTransaction) return std::nullopt;
  return storage::HoldIn(edit.words.unpacked());
}

std::string NewChunksVersion(Random* random) {
  std::string version;
  while (version.size() < storage::kChunksVersionBytes) AppendU64(&version, random->Next());
  return version;
}

// Reading a collection may have taken most of the request's time.
Coordination WithNewDeadline(const OpContext& context, Coordination coordination) {
  const MonotonicTime now = context.now.monotonic;
  coordination.deadline = std::max(coordination.deadline, now + context.options.deadline_default);
  coordination.origin.since = now;
  return coordination;
}

// Gives a restored key a version, which no chunk index has, and this log.
void MarkRestored(const storage::ChunkLog& log, std::string version, Timestamp now,
                  lattice::Record* root) {
  if (types::ChunkLevels(root->context()) == 0) {
    root->Join(*lattice::Record::FromParts(types::ContextOfLevels(types::kChunkLevelsMax), {}));
  }
  std::vector<size_t> versions;
  for (size_t place = 0; place < root->siblings().size(); ++place) {
    if (types::IsOfBook(root->siblings()[place])) versions.push_back(place);
  }
  std::vector<lattice::Sibling> added;
  const auto add = [&](std::string_view field, std::string value) {
    const uint64_t last = root->context().LastOf(storage::kRestoreActor).last + added.size();
    added.push_back({.dot = {storage::kRestoreActor, last + 1},
                     .timestamp = now,
                     .value = std::move(value),
                     .field = std::string(field)});
  };
  // The backup may be of an eventually consistent bucket.
  add(types::kBookField, std::move(version) + types::kSeveralTypesMark);
  if (!log.empty()) add(storage::kChunkLogField, log.Encode());
  root->Edit({.actor = storage::kRestoreActor, .history = {}}, versions, std::move(added));
}

}  // namespace

bool VotedChunks::NeedsRun(const OpenedKey& opened, std::span<const EditQueue::Edit> edits) const {
  // The store locks a small key and releases any key by itself. All else waits for a locked one.
  const EditQueue::Edit& first = edits.front();
  if (!storage::HolderIn(opened.record).empty()) return false;
  if (first.intent != EditQueue::Intent::kNone) return first.work == ChunkWork::kTransaction;
  const auto needs_run = [](const EditQueue::Edit& edit) {
    return edit.look || edit.tends || edit.work == ChunkWork::kRestore ||
           edit.work == ChunkWork::kFlush;
  };
  if (std::ranges::any_of(edits, needs_run) || storage::HasVotedChunks(opened.record)) return true;
  const auto voted = storage::DecodeVoted(opened.record);
  return voted && chunks_.Outgrows(voted->record, edits);
}

size_t VotedChunks::CountSharingVote(std::span<const EditQueue::Edit> edits) {
  const EditQueue::Edit& first = edits.front();
  std::set<RequestId> commands = {first.coordination.origin.command.id};
  auto end = std::next(edits.begin());
  for (size_t bytes = 0; end != edits.end() && !UsesContext(first); ++end) {
    // A command and its resend may arrive together. The second must find the outcome of the first.
    const wire::CommandId& command = end->coordination.origin.command;
    if (command && !commands.insert(command.id).second) break;
    bytes += end->words.size();
    if (bytes > kVoteBytesMax || UsesContext(*end) || Restores(*end) != Restores(first)) break;
  }
  return static_cast<size_t>(end - edits.begin());
}

void VotedChunks::Admit(OpContext& context, Run& run) {
  const Run::Key& key = run.keys().front();
  if (const auto hold = HoldOf(run)) {
    const bool has_changed = hold->version != storage::VersionAt(key.opened.record);
    run.outcome.taken_back = has_changed || hold->mode == storage::HoldWords::Mode::kTrial;
    if (has_changed) types::ReplyWriter(&run.requests.front().reply.emplace().result).Null();
    return;
  }
  const storage::Voted voted = *storage::DecodeVoted(key.opened.record);
  for (Run::Request& request : run.requests) {
    const EditQueue::Edit& edit = request.edit;
    if (edit.work != ChunkWork::kNone || (edit.tends && key.large->version.empty())) {
      request.reply.emplace();
    }
    // The store itself recognises the retry of a write that returns a context.
    if (request.reply || edit.look || UsesContext(edit)) continue;
    const auto retry = writer_.RequestOf(context.now, edit.coordination);
    wire::ClientReply reply;
    const Result<bool> was_done =
        retry ? storage::WasDone(*retry, voted, context.now.wall, &reply.result) : false;
    if (!was_done) reply.error = was_done.error();
    request.was_done = was_done.value_or(true);
    if (request.was_done) request.reply = std::move(reply);
  }
}

void VotedChunks::Write(OpContext& context, Run& run) {
  Run::Key& key = run.keys().front();
  LargeKey& large = *key.large;
  const Run::Request& first = run.requests.front();
  const Origin origin = run.For(key).origin;
  auto hold = HoldOf(run);
  if (first.edit.work == ChunkWork::kFlush) {
    if (!IsFlushDue(large)) return Answer(context, origin, {});
    large.flush = Flush::kStoring;
    return Vote(context, run, types::PackChunkEdit({}));
  }
  // A transaction checks the key's version again, so what it was told needs no vote.
  if (hold && (run.outcome.taken_back || first.reply->error)) return Answer(context, origin, {});

  const Result<std::string> words =
      Restores(first.edit) ? LogRestored(context, run) : LogChanges(context, run);
  if (!words) return AnswerError(context, origin, NothingWritten(words.error()), 0, 0);
  if (!hold) return Vote(context, run, *words, OutcomesAfter(context, run));
  hold->words = *words;
  hold->mode = storage::HoldWords::Mode::kRecord;
  Vote(context, run, storage::PackHold(*hold));
}

Result<std::string> VotedChunks::LogChanges(OpContext& context, Run& run) {
  LargeKey& large = *run.keys().front().large;
  types::ChunkEdit root;
  if (run.outcome.taken_back) return types::PackChunkEdit(root);
  large.written = true;
  if (!large.chunked->changed()) return types::PackChunkEdit(root);

  // If the vote fails, the key keeps its old version, and the index is built again.
  large.book->Rename(NewChunksVersion(&node_.random));
  bool logs = !large.tombstones.empty();
  for (auto& [chunk, tombstone] : large.tombstones) {
    // Nobody adds to a number concurrently here, so the marks of removed totals are not needed.
    const auto ended = lattice::Record::FromParts(storage::DecodeOutline(tombstone)->context(), {});
    large.log.Add(chunk, *ended);
    large.records[chunk] = storage::EncodeRecord(*ended);
  }
  for (types::ChunkedKey::Edit& edit : large.chunked->Edits()) {
    logs |= !edit.chunk.empty();
    if (edit.chunk.empty()) {
      root = std::move(edit.edit);
    } else if (Status ok = LogEdit(context, &large, edit); !ok) {
      return std::unexpected(ok.error());
    }
  }
  const bool has_version =
      std::ranges::count(root.added, types::kBookField, &types::ChunkEdit::Added::field) > 0;
  large.version = has_version ? large.book->id() : std::string();
  if (logs) {
    if (large.log.dot()) root.dropped.push_back(*large.log.dot());
    root.added.push_back(
        {.field = std::string(storage::kChunkLogField), .value = large.log.Encode()});
  }
  return types::PackChunkEdit(root);
}

Status VotedChunks::LogEdit(OpContext& context, LargeKey* large,
                            const types::ChunkedKey::Edit& edit) {
  const uint64_t dots = std::max<uint64_t>(edit.edit.added.size(), 1);
  const auto first = node_.lease.Mint(dots);
  if (!first) return Fail(Code::kBusy, "this node is leasing counters; try again");
  // The leader has seen every earlier change of the chunk, so its history has no gap.
  const types::EditTerms terms{.author = {.actor = node_.lease.actor(), .history = {}},
                               .first_counter = *first,
                               .dots = dots,
                               .timestamp = context.clock.Tick(context.now.wall),
                               .now = context.now.wall};
  const lattice::Record before = *storage::DecodeRecord(large->records[edit.chunk]);
  lattice::Excerpt after(before);
  const std::string words = types::PackChunkEdit(edit.edit);
  types::EditChunk(*UnpackWords(words), terms, &after);
  size_t bytes = 0;
  for (const lattice::Sibling& sibling : after.record().siblings())
    bytes += types::BytesOf(sibling);
  if (bytes > kWrittenRecordBytesMax && !edit.edit.added.empty()) {
    return Fail(Code::kTooLarge,
                fmt::format("a chunk of the collection would have {} bytes, and may have {}: store "
                            "large values under keys of their own",
                            bytes, kWrittenRecordBytesMax));
  }
  large->log.AddDifference(edit.chunk, before, after.record());
  if (before.empty() && !edit.edit.dropped.empty()) {
    // The chunk came with a page of a scan, which is not kept.
    lattice::CausalContext dropped;
    for (const lattice::Dot& dot : edit.edit.dropped) {
      dropped.Add({dot.actor, dot.counter - 1, dot.counter});
    }
    large->log.Add(edit.chunk, *lattice::Record::FromParts(std::move(dropped), {}));
  }
  large->chunked->Minted(edit.chunk, terms);
  return {};
}

Result<std::string> VotedChunks::LogRestored(OpContext& context, Run& run) {
  const Run::Key& key = run.keys().front();
  LargeKey& large = *key.large;
  lattice::Record root = *storage::DecodeRecord(key.opened.record);
  if (const auto log = storage::ChunkLog::TakeFrom(&root); !log)
    return std::unexpected(log.error());
  bool is_large = !large.version.empty() || !large.log.empty();
  for (Run::Request& request : run.requests) {
    if (const auto& seen = request.edit.seen;
        seen &&
        !storage::IsAsRead(*seen, storage::EncodeRecord(root), context.now.wall).value_or(false)) {
      request.reply = {.error =
                           Error{Code::kConflict, "nothing restored: the key has another value"}};
      continue;
    }
    const auto words = request.edit.words.unpacked();
    const std::string chunk(words[1]);
    lattice::Record restored = *storage::DecodeRecord(words.back());
    if (chunk.empty()) {
      root.Join(restored);
      is_large |= request.edit.work == ChunkWork::kRestore && !root.siblings().empty();
      continue;
    }
    // The chunks of a key that was deleted, or is a string now, stay empty.
    const auto has_field = [](const lattice::Sibling& sibling) { return !sibling.field.empty(); };
    is_large |= !restored.siblings().empty() && std::ranges::any_of(root.siblings(), has_field);
    if (is_large) large.log.Add(chunk, std::move(restored));
  }
  if (is_large) {
    large.version = NewChunksVersion(&node_.random);
    MarkRestored(large.log, large.version, context.clock.Tick(context.now.wall), &root);
  }
  run.outcome.grows = true;
  const std::string encoded = storage::EncodeRecord(root);
  return PackWords(std::vector<std::string_view>{storage::kJoinCommand, encoded});
}

std::string VotedChunks::OutcomesAfter(OpContext& context, const Run& run) const {
  const Run::Key& key = run.keys().front();
  const bool has_changed = key.large->chunked->changed() && !run.outcome.taken_back;
  storage::Voted voted = *storage::DecodeVoted(key.opened.record);
  std::string outcomes;
  for (const Run::Request& request : run.requests) {
    const EditQueue::Edit& edit = request.edit;
    if (!request.reply || request.reply->error || edit.look || UsesContext(edit)) continue;
    // A resent command is recorded even if it changes nothing, or its first try could still do so.
    const wire::CommandId& command = edit.coordination.origin.command;
    const bool is_recorded =
        command.repeated || (has_changed && (run.kind != Run::Kind::kProgram || command));
    const auto done = writer_.RequestOf(context.now, edit.coordination);
    if (!done || !is_recorded || request.was_done) continue;
    outcomes = storage::NoteOutcome(*done, voted, {}, request.reply->result, context.now.wall);
    voted.outcomes = outcomes;
  }
  return outcomes;
}

void VotedChunks::Vote(OpContext& context, Run& run, std::string_view words,
                       std::string_view outcomes) {
  Run::Key& key = run.keys().front();
  const EditQueue::Edit& first = run.requests.front().edit;
  Coordination vote = WithNewDeadline(context, run.For(key));
  vote.shows_context = !first.look && UsesContext(first);
  node_.fences.Succeed(run.id(), node_.operations.NextId());
  writer_.Vote(context, std::move(vote),
               storage::PackVote({.base = storage::DigestOfVotedRecord(key.opened.record),
                                  .outcomes = outcomes,
                                  .words = words}),
               first, &key.opened, run.outcome.grows);
}

bool VotedChunks::Continue(OpContext& context, Run& run, const wire::ClientReply& written) {
  Run::Key& key = run.keys().front();
  LargeKey& large = *key.large;
  large.vote_failed = written.error.has_value();
  if (large.flush != Flush::kNone) {
    if (written.error || large.flush == Flush::kRemoving) return false;
    key.opened.led = true;
    if (StoreEntries(context, run)) return true;
    large.flush = Flush::kRemoving;
    Vote(context, run, types::PackChunkEdit({.dropped = {*large.log.dot()}, .added = {}}));
    return true;
  }
  for (Run::Request& request : run.requests) {
    if (!request.reply || request.reply->error) continue;
    if (request.edit.look && written.error) {
      request.reply = {.error = Error{Code::kUnavailable,
                                      "a majority of the replicas did not confirm the read; try "
                                      "again, or run 'eddyctl status'"}};
    } else if (!request.edit.look && UsesContext(request.edit)) {
      request.reply = {.context = written.context};
    } else if (request.edit.work == ChunkWork::kTransaction && !run.outcome.taken_back) {
      request.reply = {.result = written.result};
    }
  }
  return false;
}

bool VotedChunks::StoreEntries(OpContext& context, Run& run) {
  const Run::Key& key = run.keys().front();
  LargeKey& large = *key.large;
  const storage::ChunkLog::Entries& entries = large.log.entries();
  std::vector<RecordChange> changes;
  for (auto entry = entries.upper_bound(large.last_flushed);
       entry != entries.end() && changes.size() < kFlushedAtOnce; ++entry) {
    large.last_flushed = entry->first;
    // The store joins the base of an edit to what it holds.
    changes.push_back({.key = storage::KeyOfChunk(key.key, entry->first),
                       .edit = {},
                       .base = {.key = {}, .record = entry->second}});
  }
  if (changes.empty()) return false;
  node_.fences.Succeed(run.id(), node_.operations.NextId());
  writer_.Store(context, WithNewDeadline(context, run.For(key)), std::move(changes), false);
  return true;
}

bool VotedChunks::IsFlushDue(const LargeKey& large) const {
  // Without a version the log holds only removals, and the key is a small one once they are stored.
  return !large.log.empty() &&
         (large.version.empty() ||
          large.log.bytes() > kLogBytesPerElement * node_.options.chunks.elements);
}

std::optional<EditQueue::Edit> VotedChunks::FlushAfter(OpContext& context, const Run& run) const {
  if (!Serves(run) || run.requests.empty()) return std::nullopt;
  const Run::Key& key = run.keys().front();
  const LargeKey& large = *key.large;
  if (large.vote_failed || !IsFlushDue(large)) return std::nullopt;
  if (run.requests.front().edit.work == ChunkWork::kFlush) return std::nullopt;
  Coordination flush = WithNewDeadline(context, run.For(key));
  flush.origin.to = ToNobody{};
  flush.shows_context = flush.new_round = false;
  return EditQueue::Edit{.coordination = std::move(flush),
                         .words = {},
                         .alone = true,
                         .grows = false,
                         .work = ChunkWork::kFlush};
}

}  // namespace eddy::node
