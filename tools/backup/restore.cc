#include "tools/backup/restore.h"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/ordered_bucket.h"
#include "base/words.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/chunks/chunks.h"
#include "model/types/collection.h"
#include "model/types/reply.h"
#include "storage/key.h"
#include "storage/record_codec.h"
#include "storage/voted/chunk_log.h"
#include "tools/backup/export/shown_values.h"
#include "tools/backup/record_parts.h"
#include "tools/backup/returned_record.h"
#include "wire/context_token.h"

namespace eddy::tools {

namespace {

using lattice::Record;
using lattice::Sibling;
using types::Type;

uint64_t BytesInWindow(const Record& record) {
  uint64_t bytes = 0;
  for (const Sibling& sibling : record.siblings()) {
    bytes += sizeof(Sibling) + sibling.field.size() + sibling.value.size();
  }
  return bytes;
}

bool HasSeenAllOf(const lattice::CausalContext& context, const Record& record) {
  return std::ranges::all_of(record.siblings(),
                             [&](const Sibling& sibling) { return context.Covers(sibling.dot); });
}

// Whether anything but a restore has written to a key of a linearizable bucket since the backup.
bool IsChangedSince(lattice::CausalContext backup, const lattice::CausalContext& there) {
  backup.Add({storage::kRestoreActor, 0, UINT64_MAX});
  return !backup.Covers(there);
}

Type TypeShown(const Record& record, WallTime now) {
  if (types::HasParts(record)) return types::Elements(record, now).type();
  return types::WinningString(record) == nullptr ? Type::kNone : Type::kString;
}

// Whether the cluster has a string that was written after the backup's, and independently of it. A
// join would not always keep it, because a value from SET NX or a script ranks below a plain SET.
bool IsLaterString(const Record& there, const Record& backup) {
  const Sibling* const present = types::WinningString(there);
  const Sibling* const saved = types::WinningString(backup);
  return present != nullptr && saved != nullptr && present->timestamp > saved->timestamp &&
         !there.context().Covers(saved->dot) && !backup.context().Covers(present->dot);
}

// What the record shows, as siblings that do not refer to each other's dots and so can be renamed.
std::vector<Sibling> StandaloneSiblings(const Record& record, bool last_writer_wins, WallTime now) {
  return types::HasParts(record) ? SettledSiblings(record, now)
                                 : types::WithNotesApplied(record, last_writer_wins).siblings();
}

// What the cluster holds of a key that is not large, as far as the reply shows it.
Result<Record> RecordInReply(const wire::ClientReply& reply, lattice::CausalContext context) {
  if (!reply.result.empty()) return storage::DecodeRecord(reply.result);
  std::vector<Sibling> shown;
  for (const wire::ShownSibling& sibling : reply.siblings) {
    shown.push_back({.dot = sibling.dot,
                     .timestamp = sibling.timestamp,
                     .expires_at = sibling.expires_at,
                     .value = sibling.value});
  }
  auto there = Record::FromParts(std::move(context), std::move(shown));
  if (!there) return Fail(Code::kCorruption, "the node returned an invalid record");
  return *std::move(there);
}

// In the order in which Restore::SendParts takes them.
std::vector<std::string> PartsToSend(const Record& record, size_t bytes_max) {
  std::vector<std::string> parts = PartsOf(record, bytes_max);
  std::ranges::reverse(parts);
  return parts;
}

}  // namespace

Restore::Restore(RestoreOptions options, Submit submit, Failed failed)
    : options_(std::move(options)),
      submit_(std::move(submit)),
      failed_(std::move(failed)),
      window_(options_.window, ByteWindow::kWrittenBytesMax) {}

std::optional<Record> Restore::LivePartOf(const Work& work) const {
  const WallTime now = Now();
  const Record& record = work.record;
  if (types::HasParts(record)) {
    const bool lives = TypeShown(record, now) != Type::kNone ||
                       (work.chunks_follow && types::ChunkedKey::ShowsChunks(record, now));
    return lives ? std::optional(record) : std::nullopt;
  }
  const bool one_won = options_.buckets_then.LastWriterWins(work.bucket);
  const Record values = types::WithNotesApplied(record, one_won);
  std::vector<Sibling> live;
  if (one_won) {
    // What it won over is not seen again, not even when the winner has expired.
    const Sibling* const winner = values.LastWriter(now);
    if (winner == nullptr) return std::nullopt;
    if (options_.buckets_now.LastWriterWins(work.bucket)) return record;
    live.push_back(*winner);
  } else {
    std::ranges::copy_if(values.siblings(), std::back_inserter(live),
                         [&](const Sibling& sibling) { return !sibling.ExpiredAt(now); });
    if (!live.empty() && !std::ranges::all_of(record.siblings(), types::IsString)) return record;
  }
  if (live.empty()) return std::nullopt;
  return Record::FromParts(record.context(), std::move(live), record.marks());
}

void Restore::Take(BackupRecord record) {
  CHECK(Ready());
  const auto named = storage::DecodeKey(record.key);
  CHECK(named.has_value());
  const bool is_chunk = named->IsChunk();
  WorkPointer work = std::move(current_);
  if (!work || !is_chunk) {
    work = std::make_shared<Work>(Work{.key = storage::KeyWithoutChunk(record.key),
                                       .bucket = std::string(named->bucket),
                                       .client_key = std::string(named->key)});
    // A chunk whose key's own record is in no copy is kept, in case the cluster has that record.
    if (is_chunk) work->chunks = Chunks::kSent;
  }
  work->chunks_follow = record.chunks_follow;
  current_ = record.chunks_follow ? work : nullptr;
  if (is_chunk) return TakeChunk(work, std::move(record));
  TakeOwnRecord(work, std::move(record.record));
}

uint64_t Restore::Open(Work* work, const Record& record) {
  const uint64_t bytes = BytesInWindow(record);
  ++work->open;
  ++records_under_way_;
  window_.Add(bytes);
  return bytes;
}

void Restore::TakeOwnRecord(const WorkPointer& work, Record record) {
  work->bytes = Open(work.get(), record);
  work->record = std::move(record);
  if (work->record.IsTombstone()) return Write(work, &RestoreCounts::tombstones);
  if (IsOrderedBucket(work->bucket)) return Write(work, &RestoreCounts::items);
  auto live = LivePartOf(*work);
  if (!live) return Skip(work, &RestoreCounts::expired);
  work->record = *std::move(live);
  const Type type = TypeShown(work->record, Now());
  work->has_elements = type != Type::kNone;
  work->large = work->chunks_follow && type != Type::kString;
  if (options_.lost.Refuses(work->bucket, work->client_key))
    return Write(work, &RestoreCounts::back);
  Look(work, work->large);
}

void Restore::TakeChunk(const WorkPointer& work, BackupRecord chunk) {
  Open(work.get(), chunk.record);
  const types::Contents contents = types::ContentsOf(chunk.record.siblings(), Now());
  work->has_elements = work->has_elements || contents.counts.any();
  work->chunks_written_at = std::max(work->chunks_written_at, contents.written_at);
  if (work->chunks == Chunks::kUndecided) return work->waiting.push_back(std::move(chunk));
  SendChunk(work, std::move(chunk));
}

void Restore::Look(const WorkPointer& work, bool outline) {
  const wire::GetAction get{.values = !outline, .record = !outline};
  Ask(*work, get, [this, work, outline](const wire::ClientReply& reply) {
    if (reply.error && reply.error->code == Code::kTooLarge && !outline) return Look(work, true);
    if (reply.error) return Refuse(work, *reply.error);
    auto context = wire::DecodeContextToken(reply.context, work->bucket, work->client_key);
    if (!context) return Refuse(work, context.error());
    const bool shows_text = !reply.siblings.empty() && !reply.siblings.front().left_out_bytes;
    const bool is_large = types::ChunkLevels(*context) > 0 && !shows_text &&
                          !options_.buckets_now.Linearizable(work->bucket);
    if (!outline && !is_large) {
      const auto there = RecordInReply(reply, *std::move(context));
      return there ? Compare(work, *there) : Refuse(work, there.error());
    }
    if (reply.siblings.empty()) return CompareAbsent(work, *context);
    if (!work->record.context().Covers(*context)) {
      work->written_there = reply.siblings.front().timestamp;
    }
    ComparePresent(work, *context);
  });
}

void Restore::Compare(const WorkPointer& work, const Record& there) {
  const WallTime now = Now();
  const Type type_there = TypeShown(there, now);
  const bool merges = type_there == TypeShown(work->record, now) &&
                      !options_.buckets_now.Linearizable(work->bucket);
  const auto holds = [&](const Sibling& sibling) {
    return std::ranges::binary_search(there.siblings(), sibling.dot, {}, &Sibling::dot);
  };
  const bool same =
      type_there != Type::kNone && std::ranges::any_of(work->record.siblings(), holds);
  if (type_there != Type::kNone && !merges && !HasSeenAllOf(work->record.context(), there)) {
    return Skip(work, same ? &RestoreCounts::there : &RestoreCounts::newer);
  }
  if (options_.buckets_now.LastWriterWins(work->bucket) && IsLaterString(there, work->record)) {
    return Skip(work, &RestoreCounts::newer);
  }
  Record joined = there;
  joined.Join(work->record);
  // Each part counts for itself.
  const bool one_wins =
      options_.buckets_now.LastWriterWins(work->bucket) && !types::HasParts(joined);
  const Sibling* const winner = one_wins ? types::WinningString(joined) : nullptr;
  const bool more = std::ranges::any_of(joined.siblings(), [&](const Sibling& sibling) {
    return !holds(sibling) && (!one_wins || &sibling == winner);
  });
  Outcome outcome = more   ? &RestoreCounts::back
                    : same ? &RestoreCounts::there
                           : &RestoreCounts::newer;
  if (TypeShown(joined, now) == Type::kNone) {
    outcome = options_.over_deletes ? &RestoreCounts::back : &RestoreCounts::deleted;
    if (options_.over_deletes) {
      // As writes that have seen the delete.
      work->record =
          ReturnedRecord(joined.context(), StandaloneSiblings(work->record, one_wins, now), now);
    }
  }
  there.Includes(work->record) ? Skip(work, outcome) : Write(work, outcome);
}

void Restore::CompareAbsent(const WorkPointer& work, const lattice::CausalContext& there) {
  if (there.empty()) return Write(work, &RestoreCounts::back);
  if (options_.over_deletes) return Undelete(work, there);
  if (HasSeenAllOf(there, work->record) && TypeShown(work->record, Now()) != Type::kNone) {
    return Skip(work, &RestoreCounts::deleted);
  }
  // Some of it may have been deleted; or an interrupted restore stored none of its chunks yet.
  work->read_back = true;
  Write(work, &RestoreCounts::back);
}

void Restore::ComparePresent(const WorkPointer& work, const lattice::CausalContext& there) {
  const uint64_t undelete = UndeletesIn(there);
  const bool was_undeleted = undelete > UndeletesIn(work->record.context()) &&
                             HasSeenAllOf(there, UndeletedRecord(work->record, undelete));
  const Outcome outcome =
      HasSeenAllOf(there, work->record) ? &RestoreCounts::there : &RestoreCounts::back;
  // Its chunks are sent in case some were lost, which a closed bucket would refuse.
  if (outcome == &RestoreCounts::there && options_.buckets_now.Closed(work->bucket)) {
    work->written_there.reset();
    return Skip(work, outcome);
  }
  if (options_.buckets_now.Linearizable(work->bucket) &&
      !(was_undeleted && options_.over_deletes)) {
    // Two states of a linearizable key are never merged.
    work->written_there.reset();
    if (IsChangedSince(work->record.context(), there)) return Skip(work, &RestoreCounts::newer);
  }
  if (!work->written_there) return Write(work, outcome);
  const wire::GetAction type{.words = PackWords(std::vector<std::string_view>{"TYPE"})};
  Ask(*work, type, [=, this](const wire::ClientReply& reply) {
    if (reply.error) return Refuse(work, *reply.error);
    const auto name = types::ReplyReader(reply.result).Next();
    const Type ours = TypeShown(work->record, Now());
    const Type theirs = name ? types::TypeNamed(name->text) : Type::kNone;
    if (ours == Type::kNone ? theirs == Type::kString : theirs != ours) {
      return Skip(work, &RestoreCounts::newer);
    }
    if (!was_undeleted || !options_.over_deletes) return Write(work, outcome);
    // That may have been interrupted.
    work->outcome = outcome;
    work->undelete = undelete;
    Decide(work, Chunks::kSent);
  });
}

void Restore::Undelete(const WorkPointer& work, const lattice::CausalContext& there) {
  work->undelete = std::max(UndeletesIn(there), UndeletesIn(work->record.context())) + 1;
  const WallTime now = Now();
  if (TypeShown(work->record, now) == Type::kString) {
    // It has replaced a large collection.
    lattice::CausalContext seen = work->record.context();
    seen.Join(there);
    const bool one_wins = options_.buckets_now.LastWriterWins(work->bucket);
    work->record = ReturnedRecord(seen, StandaloneSiblings(work->record, one_wins, now), now);
  }
  work->record = UndeletedRecord(work->record, work->undelete);
  work->record.Delete(there);
  Ask(*work, wire::GetAction{.record = true}, [this, work](const wire::ClientReply& reply) {
    if (reply.error && reply.error->code != Code::kTooLarge) return Refuse(work, *reply.error);
    if (!reply.siblings.empty()) return Skip(work, &RestoreCounts::newer);
    if (!reply.error && storage::SiblingsIn(reply.result) == 0) {
      return Write(work, &RestoreCounts::back);
    }
    // The key has expired. Its chunks keep their elements, which must not show again.
    Ask(*work, wire::DeleteAction{.context = reply.context},
        [this, work](const wire::ClientReply& deleted) {
          deleted.error ? Refuse(work, *deleted.error) : Write(work, &RestoreCounts::back);
        });
  });
}

void Restore::Write(const WorkPointer& work, Outcome outcome) {
  work->outcome = outcome;
  SendParts(work, {}, PartsToSend(work->record, options_.part_bytes_max),
            [this, work] { Decide(work, Chunks::kSent); });
}

void Restore::Skip(const WorkPointer& work, Outcome outcome) {
  work->outcome = outcome;
  Decide(work, Chunks::kSkipped);
}

void Restore::Refuse(const WorkPointer& work, Error error) {
  work->error = std::move(error);
  Decide(work, Chunks::kSkipped);
}

void Restore::Decide(const WorkPointer& work, Chunks chunks) {
  work->chunks = chunks;
  work->record = {};
  for (BackupRecord& chunk : std::exchange(work->waiting, {})) SendChunk(work, std::move(chunk));
  Close(work, work->bytes);
}

void Restore::SendChunk(const WorkPointer& work, BackupRecord chunk) {
  const uint64_t bytes = BytesInWindow(chunk.record);
  if (work->chunks == Chunks::kSkipped) return Close(work, bytes);
  if (work->undelete > 0) chunk.record = UndeletedRecord(chunk.record, work->undelete);
  SendParts(work, std::string(storage::ChunkIn(chunk.key)),
            PartsToSend(chunk.record, options_.part_bytes_max),
            [this, work, bytes] { Close(work, bytes); });
}

void Restore::SendParts(const WorkPointer& work, std::string chunk, std::vector<std::string> parts,
                        Then then) {
  if (parts.empty() || work->error) return then();
  wire::RestoreAction action{.record = std::move(parts.back()), .chunk = chunk};
  parts.pop_back();
  Ask(*work, std::move(action),
      [this, work, name = std::move(chunk), rest = std::move(parts),
       next = std::move(then)](const wire::ClientReply& reply) mutable {
        if (reply.error) work->error = reply.error;
        SendParts(work, std::move(name), std::move(rest), std::move(next));
      });
}

void Restore::Close(const WorkPointer& work, uint64_t bytes) {
  const bool is_last = work->open == 1 && !work->chunks_follow;
  if (is_last && !work->error && std::exchange(work->read_back, false)) {
    return Ask(*work, wire::GetAction{.values = false},
               [this, work, bytes](const wire::ClientReply& reply) {
                 work->error = reply.error;
                 if (reply.siblings.empty()) work->outcome = &RestoreCounts::deleted;
                 Close(work, bytes);
               });
  }
  --work->open;
  --records_under_way_;
  window_.Remove(bytes);
  // Also before the key is counted, since the restore may be interrupted before that.
  if (work->error && (!first_failed_ || work->key < *first_failed_)) first_failed_ = work->key;
  if (is_last) Count(*work);
}

void Restore::Count(const Work& work) {
  if (work.error) {
    ++counts_.failed;
    // A record that is wrong in itself says nothing about the cluster.
    const Code code = work.error->code;
    const bool refused = code == Code::kInvalidArgument || code == Code::kTooLarge;
    counts_.refused += refused ? 1 : 0;
    failures_in_row_ = refused ? 0 : failures_in_row_ + 1;
    return failed_(work.key, *work.error);
  }
  if (work.outcome == &RestoreCounts::expired || (work.large && !work.has_elements)) {
    ++counts_.expired;
    return;
  }
  failures_in_row_ = 0;
  if (work.outcome == nullptr) return;
  // A collection that replaced the backup's has newer chunks, or none.
  const bool replaced =
      work.outcome == &RestoreCounts::there && work.written_there &&
      (*work.written_there > work.chunks_written_at ||
       (*work.written_there == Timestamp() && work.chunks_written_at != Timestamp()));
  ++counts_.restored;
  ++(counts_.*(replaced ? &RestoreCounts::newer : work.outcome));
}

void Restore::Ask(const Work& work, decltype(wire::ClientRequest::action) action, Done done) {
  wire::ClientRequest request;
  request.bucket = work.bucket;
  request.key = work.client_key;
  request.quorum = options_.quorum;
  request.deadline = options_.deadline;
  request.action = std::move(action);
  submit_(std::move(request), std::move(done));
}

}  // namespace eddy::tools
