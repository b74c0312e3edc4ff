#include "tools/backup/restore.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/hash.h"
#include "base/ordered_bucket.h"
#include "base/words.h"
#include "model/tables/item_edit.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/chunks/chunks.h"
#include "model/types/collection.h"
#include "model/types/reply.h"
#include "ring/token.h"
#include "storage/key.h"
#include "storage/record_codec.h"
#include "tools/backup/record_parts.h"
#include "tools/backup/restored_item.h"
#include "tools/backup/returned_record.h"
#include "wire/context_token.h"
#include "wire/restore_request.h"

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

// The number of the undelete that has brought `saved` back; 0: none has.
uint64_t UndeleteOf(const Record& saved, const lattice::CausalContext& there) {
  const uint64_t undelete = UndeletesIn(there);
  const bool is_of_saved = undelete > UndeletesIn(saved.context()) &&
                           HasSeenAllOf(there, UndeletedRecord(saved, undelete));
  return is_of_saved ? undelete : 0;
}

// Whether a restore has stopped since the backup.
bool IsLeftByRestore(const Record& saved, const lattice::CausalContext& there) {
  return IsRestoreUnfinished(there) &&
         wire::RestoreLeaseEnd(there) > wire::RestoreLeaseEnd(saved.context());
}

Error WrittenDuringRestore() {
  return {Code::kConflict,
          "a client wrote to the key while it was being restored: stop that client, and restore "
          "again with --overwrite"};
}

Error BucketIsClosed() {
  return {Code::kInvalidArgument, "its bucket is closed: set closed=false first"};
}

Error RestoreWasCutShort() {
  return {Code::kTimeout,
          "an unfinished restore of the key cannot be continued: restore again in two minutes, "
          "when its remains have expired"};
}

Error MayBeDeletedSinceRestore() {
  return {Code::kConflict,
          "an earlier restore left the key unfinished, and a client may have created and deleted "
          "it since: to restore it anyway, pass --over-deletes"};
}

Error IncompleteInBackup() {
  return {Code::kInvalidArgument,
          "the key is incomplete in this backup, which was made during an unfinished restore of "
          "it: restore it from another backup with --backup"};
}

Error DeletedAndNotWritten(const Error& cause, const std::string& command) {
  constexpr std::string_view kNothingWritten = "nothing written: ";
  const size_t begin = cause.text.starts_with(kNothingWritten) ? kNothingWritten.size() : 0;
  return {cause.code, "the key was deleted, and the backup's value could not be written: " +
                          cause.text.substr(begin) + ". To get that value back: " + command};
}

// Another key with the same replicas.
std::string ProbeKeyFor(std::string_view bucket, std::string_view key) {
  const auto slot = ring::SlotOf(ring::TokenOf(bucket, key));
  for (uint64_t number = 0;; ++number) {
    std::string probe = "eddy-restore-probe-" + std::to_string(number);
    if (probe != key && ring::SlotOf(ring::TokenOf(bucket, probe)) == slot) return probe;
  }
}

// A value, which needs disk space, and its delete, in the order in which Restore::SendParts takes
// them. The value has expired, so that no client reads it.
std::vector<std::string> ProbeWrites(WallTime now) {
  const Sibling expired{.dot = {}, .timestamp = {}, .expires_at = now - std::chrono::minutes(1)};
  const Record value = ReturnedRecord({}, {expired}, now);
  return {storage::EncodeRecord(*Record::FromParts(value.context(), {})),
          storage::EncodeRecord(value)};
}

// What the cluster holds of a key, as far as the reply shows it.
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

// The bucket whose mark of loss covers this one.
std::string_view MarkedBucketOf(std::string_view bucket) {
  const auto table = OrderedBucket::Parse(bucket);
  return table ? ListedParent(table->parent) : bucket;
}

// Whether the key takes only the requests of a restore, and so holds nothing that a client wrote.
bool IsRefusedAsLost(const insight::LostBuckets& lost, std::string_view bucket,
                     std::string_view key) {
  const ring::BucketLoss* const loss = ring::FindLoss(lost.losses, bucket);
  return loss != nullptr && loss->Refuses(ring::TokenOf(bucket, key));
}

}  // namespace

Restore::Restore(RestoreOptions options, Submit submit, Failed failed)
    : options_(std::move(options)),
      submit_(std::move(submit)),
      failed_(std::move(failed)),
      window_(options_.window, ByteWindow::kWrittenBytesMax) {}

std::optional<Record> Restore::LivePartOf(const Work& work, WallTime now) const {
  const Record& record = work.record;
  if (types::HasParts(record)) {
    const bool lives = TypeShown(record, now) != Type::kNone ||
                       (work.chunks_follow && types::ChunkedKey::ShowsChunks(record, now));
    return lives ? std::optional(record) : std::nullopt;
  }
  const bool one_won = work.rules.is_item || options_.buckets_then.LastWriterWins(work.bucket);
  const Record values = types::WithNotesApplied(record, one_won);
  std::vector<Sibling> live;
  if (one_won) {
    // What it won over is not seen again, not even when the winner has expired.
    const Sibling* const winner = values.LastWriter(now);
    if (winner == nullptr) return std::nullopt;
    if (work.rules.last_writer_wins) return record;
    live.push_back(*winner);
  } else {
    std::ranges::copy_if(values.siblings(), std::back_inserter(live),
                         [&](const Sibling& sibling) { return !sibling.ExpiredAt(now); });
    if (!live.empty() && !std::ranges::all_of(record.siblings(), types::IsString)) return record;
  }
  if (live.empty()) return std::nullopt;
  return Record::FromParts(record.context(), std::move(live), record.marks());
}

Restore::WorkPointer Restore::Begin(const std::string& key) {
  const storage::RecordKey named = *storage::DecodeKey(key);
  auto work = std::make_shared<Work>(
      Work{.key = key, .bucket = std::string(named.bucket), .client_key = std::string(named.key)});
  if (options_.bucket_for) work->bucket = options_.bucket_for(named.bucket);
  work->rules = RulesOf(work->bucket);
  work->taken_at = Now();
  open_tokens_.insert(named.token);
  return work;
}

void Restore::Take(BackupRecord record) {
  CHECK(Ready());
  const auto named = storage::DecodeKey(record.key);
  CHECK(named.has_value());
  const bool is_chunk = named->IsChunk();
  WorkPointer work = std::move(current_);
  if (!work || !is_chunk) {
    work = Begin(storage::KeyWithoutChunk(record.key));
    // A chunk whose key's own record is in no copy is kept, in case the cluster has that record.
    // A linearizable key could be another one by now.
    if (is_chunk)
      work->chunks =
          work->rules.linearizable || options_.dry_run || options_.is_copy || options_.exact
              ? Chunks::kSkipped
              : Chunks::kSent;
  }
  work->chunks_follow = record.chunks_follow;
  current_ = record.chunks_follow ? work : nullptr;
  if (is_chunk) return TakeChunk(work, std::move(record));
  TakeOwnRecord(work, std::move(record.record));
}

void Restore::TakeAbsent(const std::string& key) {
  CHECK(Ready() && (options_.exact || options_.dry_run));
  const WorkPointer work = Begin(key);
  work->bytes = Open(work.get(), work->record);
  Remove(work);
}

bool Restore::IsWithinCollection() const {
  return current_ && !current_->error && current_->chunks != Chunks::kSkipped && !options_.dry_run;
}

std::optional<uint64_t> Restore::FirstUnfinishedToken() const {
  std::optional<uint64_t> first;
  if (!open_tokens_.empty()) first = *open_tokens_.begin();
  if (first_failed_)
    first = std::min(first.value_or(UINT64_MAX), storage::TokenOfKey(*first_failed_));
  return first;
}

void Restore::ShiftExpiry(Work* work) const {
  const Type type = TypeShown(work->record, *options_.moment);
  const bool may_have_expiring_fields =
      work->chunks_follow && (type == Type::kHash || type == Type::kNone);
  if (!may_have_expiring_fields && !HasExpiry(work->record)) return;
  work->shift = std::max(work->taken_at, *options_.moment) - *options_.moment;
  work->record = WithLaterExpiries(work->record, *work->shift);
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
  work->is_tombstone = work->record.IsTombstone();
  if (work->is_tombstone) {
    if (options_.exact || options_.dry_run) return Remove(work);
    if (options_.is_copy) return Skip(work, std::nullopt);
    return options_.imported_tables.contains(work->bucket) ? Look(work) : Write(work, std::nullopt);
  }
  if (HoldsLease(work->record)) {
    // A failure in the dry run would keep an overwrite from all other keys.
    return options_.dry_run && !options_.exact ? Skip(work, std::nullopt)
                                               : Refuse(work, IncompleteInBackup());
  }
  auto live = LivePartOf(*work, work->taken_at);
  // In a table, only the marks of absent items expire.
  if (options_.moment && !work->rules.is_item) {
    work->has_expired_since = !live && LivePartOf(*work, *options_.moment);
    if (options_.shift_expiry) ShiftExpiry(work.get());
    if (work->shift) live = LivePartOf(*work, work->taken_at);
  }
  work->is_expired = !live && !work->rules.is_item;
  if (!live) return options_.exact ? Remove(work) : Skip(work, std::nullopt);
  work->record = *std::move(live);
  const Type type = TypeShown(work->record, work->taken_at);
  work->has_elements = type != Type::kNone;
  work->large = work->chunks_follow && type != Type::kString;
  work->saved.Add(work->record.siblings(), work->taken_at);
  if (work->large) work->expires_at = types::Elements(work->record, work->taken_at).expires_at();
  Look(work);
}

void Restore::TakeChunk(const WorkPointer& work, BackupRecord chunk) {
  Open(work.get(), chunk.record);
  if (work->shift) chunk.record = WithLaterExpiries(chunk.record, *work->shift);
  const types::Contents contents = types::ContentsOf(chunk.record.siblings(), Now());
  work->has_elements = work->has_elements || contents.counts.any();
  work->saved.Add(chunk.record.siblings(), work->taken_at);
  if (work->chunks == Chunks::kUndecided) return work->waiting.push_back(std::move(chunk));
  SendChunk(work, std::move(chunk));
}

KeyRules Restore::RulesOf(std::string_view bucket) const {
  const BucketSettings& buckets = options_.buckets_now;
  const auto table = OrderedBucket::Parse(bucket);
  if (table) bucket = table->parent;
  return {.linearizable = bucket.empty() || buckets.Linearizable(bucket) || buckets.HasLog(bucket),
          .last_writer_wins = table || buckets.LastWriterWins(bucket),
          .is_item = table.has_value()};
}

bool Restore::RefusesClients(const Work& work) const {
  return work.rules.is_item || IsRefusedAsLost(options_.lost, work.bucket, work.client_key);
}

bool Restore::IsExposedInParts(const Work& work) const {
  return work.large && work.rules.linearizable && !RefusesClients(work);
}

bool Restore::NeedsLease(const Work& work) const {
  // A live key must not expire if the restore stops. A lease that exists has to be released.
  return IsExposedInParts(work) && !work.before && (!options_.has_old_members || work.is_resumed);
}

bool Restore::MayLackData(const Work& work, const Found& found) const {
  const ring::BucketLoss* const loss =
      ring::FindLoss(options_.lost.losses, MarkedBucketOf(work.bucket));
  if (loss == nullptr || !loss->Contains(ring::TokenOf(work.bucket, work.client_key))) {
    return false;
  }
  // It may have lost chunks, or a client has found it absent and created it again.
  return found.is_large || (work.rules.linearizable && !HasSeenAllOf(found.context, work.record));
}

std::string Restore::WordsOfRead(const Work& work, std::string_view command) const {
  std::vector<std::string_view> words;
  if (RefusesClients(work)) words.push_back(wire::kRestoreRead);
  if (!command.empty()) words.push_back(command);
  return words.empty() ? "" : PackWords(words);
}

void Restore::Read(const WorkPointer& work, Detail detail, TakeFound take) {
  // More would hold up the clients of the key leader.
  constexpr uint32_t kCheapBytesMax = 8 << 20;
  const bool outline = detail != Detail::kWhole;
  // A key under a lease shows its outline only to a read of all siblings.
  const wire::GetAction get{.all_siblings = outline && work->rules.linearizable,
                            .values = !outline,
                            .words = WordsOfRead(*work, ""),
                            .record = !outline};
  Ask(*work, get,
      [this, work, detail, outline,
       then = std::move(take)](const wire::ClientReply& reply) mutable {
        if (reply.error && reply.error->code == Code::kTooLarge && !outline) {
          return Read(work, Detail::kOutline, std::move(then));
        }
        if (reply.error && reply.error->code == Code::kBusy && !outline &&
            work->rules.linearizable && options_.overwrite) {
          // An unfinished restore may have left a lease.
          return Read(work, Detail::kOutline,
                      [this, busy = *reply.error,
                       next = std::move(then)](const Result<Found>& found) mutable {
                        next(found && wire::IsBeingRestored(found->context, Now())
                                 ? found
                                 : std::unexpected(busy));
                      });
        }
        if (reply.error) return then(std::unexpected(*reply.error));
        const auto context =
            wire::DecodeContextToken(reply.context, work->bucket, work->client_key);
        if (!context) return then(std::unexpected(context.error()));
        const bool needs_value = detail == Detail::kSummary &&
                                 !wire::IsBeingRestored(*context, Now()) && !reply.siblings.empty();
        if (needs_value && reply.siblings.front().left_out_bytes.value_or(0) <= kCheapBytesMax) {
          return Read(work, Detail::kWhole, std::move(then));
        }
        const bool shows_text = !reply.siblings.empty() && !reply.siblings.front().left_out_bytes;
        Found found{.context = *context,
                    .is_large = types::ChunkLevels(*context) > 0 && !shows_text,
                    .siblings = reply.siblings.size()};
        if (needs_value && found.is_large) {
          found.value.emplace();
          return ReadPages(work, 1, std::move(found), std::move(then));
        }
        if (!outline) {
          auto record = RecordInReply(reply, *context);
          if (!record) return then(std::unexpected(record.error()));
          found.record = *std::move(record);
        }
        if (!reply.siblings.empty()) {
          found.value = outline ? ValueSummary::Unknown()
                                : ValueSummary(found.record->siblings(), work->taken_at);
        }
        then(std::move(found));
      });
}

void Restore::ReadPages(const WorkPointer& work, uint64_t first, Found found, TakeFound take) {
  const wire::GetAction get{.only = lattice::Dot{wire::kChunkPageActor, first},
                            .words = WordsOfRead(*work, ""),
                            .record = true};
  Ask(*work, get,
      [this, work, first, sum = std::move(found),
       then = std::move(take)](const wire::ClientReply& reply) mutable {
        if (reply.error && reply.error->code != Code::kTooLarge)
          return then(std::unexpected(*reply.error));
        const lattice::Dot next =
            reply.siblings.empty() ? lattice::Dot() : reply.siblings.front().dot;
        const bool is_page = next.actor == wire::kChunkPageActor;
        std::vector<std::string_view> records;
        if (is_page) {
          records = UnpackWords(reply.result).value_or(records);
        } else if (first == 1 && !reply.result.empty()) {
          records.emplace_back(reply.result);
        } else {
          sum.value = ValueSummary::Unknown();
        }
        for (const std::string_view encoded : records) {
          const auto record = storage::DecodeRecord(encoded);
          if (!record) return then(std::unexpected(record.error()));
          sum.value->Add(record->siblings(), work->taken_at);
        }
        if (!is_page || next.counter == wire::kNoMoreChunks) return then(sum);
        ReadPages(work, next.counter, std::move(sum), std::move(then));
      });
}

bool Restore::StaysDeleted(const Work& work, const lattice::CausalContext& there) const {
  // Nodes delete what has expired, and nothing tells that from a client's delete.
  return !options_.over_deletes && !options_.is_copy && !work.has_expired_since &&
         HasSeenAnyOf(there, work.record) && !IsLeftByRestore(work.record, there);
}

bool Restore::MayClear(const Work& work) const {
  return options_.overwrite && (options_.exact || !RefusesClients(work));
}

void Restore::Hold(const WorkPointer& work, Then then) {
  if (options_.holder == nullptr) return then();
  options_.holder->Hold({work->bucket, work->client_key}, [this, work, next = std::move(then)](
                                                              const Status& held) mutable {
    if (held) return next();
    Refuse(work,
           {Code::kUnavailable,
            "the key is unchanged, because the cluster could not lock it: " + held.error().text});
  });
}

void Restore::EndLease(const WorkPointer& work, const lattice::CausalContext& there, Then then) {
  if (std::exchange(work->has_ended_lease, true)) return Refuse(work, WrittenDuringRestore());
  Hold(work, [this, work, end = storage::EncodeRecord(EndOfLease(there)),
              next = std::move(then)]() mutable {
    SendParts(work, {}, {end}, [this, work, last = std::move(next)]() mutable {
      work->error ? Decide(work, Chunks::kSkipped) : last();
    });
  });
}

void Restore::Remove(const WorkPointer& work) {
  const Detail detail = work->rules.is_item ? Detail::kWhole : Detail::kOutline;
  Read(work, detail, [this, work](const Result<Found>& found) {
    if (!found) return Refuse(work, found.error());
    work->is_later =
        found->record ? !tables::ItemIn(*found->record).empty() : found->value.has_value();
    if (options_.dry_run) return Skip(work, std::nullopt);
    if (work->rules.linearizable && wire::IsBeingRestored(found->context, Now())) {
      return EndLease(work, found->context, [this, work] { Remove(work); });
    }
    if (!work->is_later) return Skip(work, std::nullopt);
    if (found->record) return PutItem(work, "", *found->record);
    const auto done = [this, work](const wire::ClientReply& reply) {
      reply.error ? Refuse(work, *reply.error) : Skip(work, std::nullopt);
    };
    if (found->is_large || work->rules.linearizable) {
      return Ask(*work, wire::EditAction{PackWords(std::vector<std::string_view>{"DEL"})}, done);
    }
    Ask(*work,
        wire::DeleteAction{
            wire::EncodeContextToken(found->context, work->bucket, work->client_key)},
        done);
  });
}

void Restore::CompareItem(const WorkPointer& work, Record there) {
  StripStreamEvents(&there);
  UseOriginalDot(work->record, &there);
  const std::string live = tables::ItemIn(there);
  std::string saved = tables::ItemIn(work->record);
  if (saved.empty()) {
    const bool is_earlier = !live.empty() && HasSeenAllOf(work->record.context(), there);
    return is_earlier && !options_.dry_run ? PutItem(work, "", there) : Skip(work, std::nullopt);
  }
  if (live == saved) return Skip(work, KeyOutcome::kEqual);
  const KeyOutcome outcome = options_.overwrite && !live.empty()
                                 ? KeyOutcome::kNewer
                                 : DecideRestore(work->record, there, work->rules, Now()).outcome;
  const bool writes = outcome == KeyOutcome::kRestored || options_.overwrite ||
                      (outcome == KeyOutcome::kDeleted && options_.over_deletes);
  if (!writes || options_.dry_run) return Skip(work, outcome);
  work->outcome = KeyOutcome::kRestored;
  PutItem(work, std::move(saved), there);
}

void Restore::PutItem(const WorkPointer& work, std::string item, const Record& there) {
  wire::PutAction put{.value = std::move(item), .context = {}};
  const bool is_forced = work->outcome ? options_.overwrite : options_.exact;
  if (!is_forced) AppendU64(&put.context, Hash64(tables::ItemIn(there)));
  std::vector<std::string> origin;
  if (work->outcome && !HasSeenAllOf(there.context(), work->record)) {
    origin.push_back(storage::EncodeRecord(OriginOfItem(work->record)));
  }
  Ask(*work, std::move(put), [this, work, origin](const wire::ClientReply& reply) {
    if (reply.error) return Refuse(work, *reply.error);
    if (reply.result == wire::kItemChanged) {
      return Skip(work, work->outcome ? std::optional(KeyOutcome::kNewer) : std::nullopt);
    }
    SendParts(work, {}, origin, [this, work] { Decide(work, Chunks::kSkipped); });
  });
}

void Restore::Look(const WorkPointer& work) {
  const bool was_equal = options_.equal_collections.contains(work->key);
  if (was_equal && options_.exact) return Skip(work, KeyOutcome::kEqual);
  const bool was_compared = MayClear(*work) && !options_.dry_run && !was_equal;
  const Detail detail = !work->large   ? Detail::kWhole
                        : was_compared ? Detail::kOutline
                                       : Detail::kSummary;
  Read(work, detail, [this, work](const Result<Found>& found) {
    if (!found) {
      // Older nodes let nobody read these, and a user may have the right only to write.
      const Code code = found.error().code;
      const bool is_unreadable =
          RefusesClients(*work) &&
          (code == Code::kDenied || code == Code::kUnsupported || code == Code::kInvalidArgument);
      if (!is_unreadable || options_.overwrite || work->shift) return Refuse(work, found.error());
      if (options_.imported_tables.contains(work->bucket)) {
        if (work->is_tombstone) return Skip(work, std::nullopt);
        work->outcome = KeyOutcome::kUnchecked;
        return PutItem(work, tables::ItemIn(work->record), Record());
      }
      return Write(work, work->rules.is_item ? KeyOutcome::kUnchecked : KeyOutcome::kRestored);
    }
    work->may_lack_data = MayLackData(*work, *found);
    if (found->record && options_.imported_tables.contains(work->bucket))
      return CompareItem(work, *found->record);
    const bool is_large = work->large || found->is_large;
    if (!is_large && found->record) return Compare(work, *found->record);
    work->there = found->context;
    work->read_back = work->rules.linearizable;
    if (work->rules.linearizable && wire::IsBeingRestored(work->there, Now())) {
      if (options_.dry_run && options_.run != 0) return Skip(work, KeyOutcome::kNewer);
      // The lock of a recorded restore takes the place of the lease.
      if (MayClear(*work) && options_.run > wire::kUnrecordedRun) {
        return EndLease(work, work->there, [this, work] { Look(work); });
      }
      if (IsExposedInParts(*work)) return Resume(work);
    }
    work->before = found->value;
    if (!found->value) return CompareAbsent(work, found->context);
    // A delete of some siblings leaves the context as it is.
    if (!is_large && !work->shift && found->context == work->record.context() &&
        found->siblings == work->record.siblings().size()) {
      return Skip(work, KeyOutcome::kEqual);
    }
    if (MayClear(*work)) return Clear(work);
    ComparePresent(work, found->context);
  });
}

void Restore::Compare(const WorkPointer& work, const Record& there) {
  const WallTime now = Now();
  const auto rewrite = [&] {
    work->record = RewrittenRecord(work->record, there.context(), work->rules, now);
    Write(work, KeyOutcome::kRestored);
  };
  if (options_.overwrite && TypeShown(there, now) != Type::kNone) {
    if (ShowSameValue(work->record, there, work->rules, now)) return Skip(work, KeyOutcome::kEqual);
    return options_.dry_run ? Skip(work, KeyOutcome::kNewer) : rewrite();
  }
  if (NeedsNewDots(*work)) {
    if (TypeShown(there, now) == Type::kNone) {
      return StaysDeleted(*work, there.context()) ? Skip(work, KeyOutcome::kDeleted) : rewrite();
    }
    const bool is_equal =
        ShowSameValue(work->record, work->shift ? WithLaterExpiries(there, *work->shift) : there,
                      work->rules, now);
    return Skip(work, is_equal ? KeyOutcome::kEqual : KeyOutcome::kNewer);
  }
  // A join would leave out the parts that the cluster has seen.
  if (options_.overwrite && !options_.dry_run && HasSeenAnyOf(there.context(), work->record))
    return rewrite();
  RestoreDecision decision = DecideRestore(work->record, there, work->rules, now);
  if (decision.outcome == KeyOutcome::kDeleted && options_.over_deletes) return rewrite();
  if (!decision.record) return Skip(work, decision.outcome);
  work->record = *std::move(decision.record);
  Write(work, decision.outcome);
}

void Restore::CompareAbsent(const WorkPointer& work, const lattice::CausalContext& there) {
  if (NeedsNewDots(*work)) {
    return StaysDeleted(*work, there) ? Skip(work, KeyOutcome::kDeleted) : Undelete(work, there);
  }
  if (there.empty()) return Write(work, KeyOutcome::kRestored);
  // What has ended there is another value, which must not show again as a part of this one.
  const bool is_unrelated = work->rules.linearizable && !HasSeenAnyOf(there, work->record);
  const bool has_lease_expired = IsExposedInParts(*work) && IsLeftByRestore(work->record, there);
  // Nodes also write to the key, so only its expired remains prove that no client has replaced it.
  work->needs_remains =
      has_lease_expired && !options_.over_deletes && IsChangedSince(work->record.context(), there);
  if (options_.over_deletes || is_unrelated || has_lease_expired) return Undelete(work, there);
  const bool is_deleted = work->rules.linearizable || HasSeenAllOf(there, work->record);
  if (is_deleted && (NeedsLease(*work) || TypeShown(work->record, Now()) != Type::kNone)) {
    return Skip(work, KeyOutcome::kDeleted);
  }
  // Some of it may have been deleted; or an interrupted restore stored none of its chunks yet.
  work->read_back = true;
  Write(work, KeyOutcome::kRestored);
}

// Count turns kNewer into kEqual, because that needs all chunks of the backup.
void Restore::ComparePresent(const WorkPointer& work, const lattice::CausalContext& there) {
  if (NeedsNewDots(*work) && UndeleteOf(work->record, there) == 0)
    return Skip(work, KeyOutcome::kNewer);
  const KeyOutcome outcome =
      HasSeenAllOf(there, work->record) ? KeyOutcome::kNewer : KeyOutcome::kRestored;
  // Its chunks are sent in case some were lost, which a closed bucket would refuse.
  if (outcome == KeyOutcome::kNewer && options_.buckets_now.Closed(work->bucket)) {
    return Skip(work, outcome);
  }
  work->read_back = true;
  if (work->rules.linearizable) return CompareLinearizable(work, there);
  if (work->record.context().Covers(there)) return Write(work, outcome);
  const uint64_t undelete =
      options_.over_deletes || work->shift ? UndeleteOf(work->record, there) : 0;
  const wire::GetAction type{.words = WordsOfRead(*work, "TYPE")};
  Ask(*work, type, [=, this](const wire::ClientReply& reply) {
    if (reply.error) return Refuse(work, *reply.error);
    const auto name = types::ReplyReader(reply.result).Next();
    const Type ours = TypeShown(work->record, Now());
    const Type theirs = name ? types::TypeNamed(name->text) : Type::kNone;
    if (ours == Type::kNone ? theirs == Type::kString : theirs != ours) {
      return Skip(work, KeyOutcome::kNewer);
    }
    if (undelete == 0) return Write(work, outcome);
    // That may have been interrupted.
    work->outcome = outcome;
    work->undelete = undelete;
    Decide(work, Chunks::kSent);
  });
}

// Completes a key that holds a part or an earlier state of the backup's value.
void Restore::CompareLinearizable(const WorkPointer& work, const lattice::CausalContext& there) {
  const bool is_lost = RefusesClients(*work);
  // Only a large collection without a log shows every removal in its context. With old members
  // there are no leases, so this is also the only way to continue a restore into a log.
  const bool may_complete =
      work->large && types::ChunkLevels(there) > 0 &&
      (options_.has_old_members || !options_.buckets_now.HasLog(work->bucket));
  if (options_.dry_run || (!is_lost && !may_complete)) return Skip(work, KeyOutcome::kNewer);
  const bool is_changed = IsChangedSince(work->record.context(), there);
  if (!there.Covers(work->record.context())) {
    if (is_changed) return Skip(work, KeyOutcome::kNewer);
    ReplaceReleasedExpiry(there, &work->record);
    return Write(work, KeyOutcome::kNewer);
  }
  work->undelete = UndeleteOf(work->record, there);
  // Without a lease, nothing shows whether an undelete was interrupted.
  const bool repeats_undelete =
      work->undelete > 0 && options_.over_deletes && options_.has_old_members;
  if (is_changed && !is_lost && !repeats_undelete) return Skip(work, KeyOutcome::kNewer);
  work->outcome = KeyOutcome::kNewer;
  work->condition = wire::RestoreCondition(there);
  Decide(work, Chunks::kSent);
}

void Restore::Resume(const WorkPointer& work) {
  work->undelete = UndeleteOf(work->record, work->there);
  if (work->undelete > 0) work->record = UndeletedRecord(work->record, work->undelete);
  if (!WasLeasedFor(work->record, work->there)) return Refuse(work, RestoreWasCutShort());
  work->is_resumed = true;
  work->before.reset();
  Write(work, KeyOutcome::kRestored);
}

void Restore::Clear(const WorkPointer& work) {
  if (options_.dry_run || options_.equal_collections.contains(work->key)) {
    return Skip(work, KeyOutcome::kNewer);
  }
  if (work->is_cleared) return Refuse(work, WrittenDuringRestore());
  // It would take the delete, and refuse the value.
  if (options_.buckets_now.Closed(work->bucket)) {
    return Refuse(work, BucketIsClosed());
  }
  // So would a full disk.
  const auto probe = std::make_shared<Work>();
  probe->bucket = work->bucket;
  probe->client_key = ProbeKeyFor(work->bucket, work->client_key);
  SendParts(probe, {}, ProbeWrites(Now()), [this, work, probe] {
    if (!probe->error) return Hold(work, [this, work] { Replace(work); });
    Error& error = *probe->error;
    if (error.code == Code::kDenied)
      error.text += "; allow this user the keys eddy-restore-probe-*";
    Refuse(work,
           {error.code == Code::kUnknownOutcome ? Code::kUnavailable : error.code,
            "the key is unchanged, because a test write to its replicas failed: " + error.text});
  });
}

void Restore::Replace(const WorkPointer& work) {
  // A size limit counts chunks until they are swept, so their successors could be refused.
  if (!may_clear_ || options_.has_old_members || !options_.buckets_now.HasLog(work->bucket) ||
      options_.buckets_now.NumberOf(work->bucket, "bytes_max") > 0) {
    return Delete(work);
  }
  Record record = RecordOver(*work, work->there);
  std::optional<RestoreLease> lease;
  if (work->large) lease.emplace(&record, work->there, Now(), options_.deadline);
  wire::RestoreAction action{.record = storage::EncodeRecord(record)};
  if (action.record.size() > options_.part_bytes_max) return Delete(work);
  work->lease = std::move(lease);
  work->undelete = UndeletesIn(record.context());
  work->condition = wire::ReplacingCondition();
  Ask(*work, std::move(action), [this, work](const wire::ClientReply& reply) {
    work->condition.clear();
    if (reply.error) {
      work->lease.reset();
      work->undelete = 0;
      return reply.error->code == Code::kConflict ? Delete(work) : FailDelete(work, *reply.error);
    }
    work->is_cleared = true;
    work->before.reset();
    work->outcome = KeyOutcome::kRestored;
    work->read_back = work->large;
    Decide(work, work->large ? Chunks::kSent : Chunks::kSkipped);
  });
}

void Restore::Delete(const WorkPointer& work) {
  if (!may_clear_) {
    return Refuse(
        work, {Code::kUnavailable,
               "the key is unchanged, because another key was deleted and could not be written"});
  }
  Ask(*work, wire::EditAction{PackWords(std::vector<std::string_view>{"DEL"})},
      [this, work](const wire::ClientReply& reply) {
        work->is_cleared = !reply.error;
        reply.error ? FailDelete(work, *reply.error) : Look(work);
      });
}

void Restore::FailDelete(const WorkPointer& work, Error error) {
  if (error.code == Code::kUnknownOutcome) {
    may_clear_ = false;
    work->is_touched = true;
    error.text = "the key may have been deleted: " + error.text +
                 ". To get the backup's value: " + options_.command;
  }
  Refuse(work, std::move(error));
}

Record Restore::RecordOver(const Work& work, const lattice::CausalContext& there) const {
  const uint64_t undelete = std::max(UndeletesIn(there), UndeletesIn(work.record.context())) + 1;
  const bool is_string = TypeShown(work.record, Now()) == Type::kString;
  Record record = UndeletedRecord(
      is_string ? RewrittenRecord(work.record, there, work.rules, Now()) : work.record, undelete);
  record.Delete(there);
  return record;
}

void Restore::Undelete(const WorkPointer& work, const lattice::CausalContext& there) {
  if (options_.dry_run) return Skip(work, KeyOutcome::kRestored);
  work->record = RecordOver(*work, there);
  work->undelete = UndeletesIn(work->record.context());
  const wire::GetAction get{.words = WordsOfRead(*work, ""), .record = true};
  Ask(*work, get, [this, work](const wire::ClientReply& reply) {
    if (reply.error && reply.error->code != Code::kTooLarge) return Refuse(work, *reply.error);
    if (!reply.siblings.empty()) return Skip(work, KeyOutcome::kNewer);
    if (!reply.error && storage::SiblingsIn(reply.result) == 0) {
      if (work->needs_remains) return Refuse(work, MayBeDeletedSinceRestore());
      return Write(work, KeyOutcome::kRestored);
    }
    // The key has expired. Its chunks keep their elements, which must not show again.
    Ask(*work, wire::DeleteAction{.context = reply.context},
        [this, work](const wire::ClientReply& deleted) {
          deleted.error ? Refuse(work, *deleted.error) : Write(work, KeyOutcome::kRestored);
        });
  });
}

void Restore::Write(const WorkPointer& work, std::optional<KeyOutcome> outcome) {
  if (options_.dry_run) return Skip(work, outcome);
  work->outcome = outcome;
  // Where there are no leases, clients would take its first chunks for all of it.
  if (work->large && !work->rules.linearizable && !work->before) {
    return Hold(work, [this, work] { SendOwnRecord(work); });
  }
  SendOwnRecord(work);
}

void Restore::SendOwnRecord(const WorkPointer& work) {
  const WallTime now = Now();
  if (NeedsLease(*work)) work->lease.emplace(&work->record, work->there, now, options_.deadline);
  // Others may have written some of the chunks, so it is restored only if it reads back equal.
  if (IsExposedInParts(*work) && (!work->lease || work->is_resumed)) {
    work->outcome = KeyOutcome::kNewer;
  }
  // A lease that is taken over has kept the clients out.
  if (work->rules.linearizable && !work->is_resumed) {
    lattice::CausalContext seen = work->record.context();
    if (work->before) seen.Join(work->there);
    work->condition = wire::RestoreCondition(seen);
  }
  std::vector<std::string> parts = PartsToSend(work->record, options_.part_bytes_max);
  if (work->lease && parts.size() > 1) {
    parts.push_back(storage::EncodeRecord(RestoreLease::FirstPartOf(work->record)));
  }
  const bool is_atomic = parts.size() == 1;
  SendParts(work, {}, std::move(parts), [this, work, is_atomic] {
    if (!work->error && work->lease) work->lease->Confirm(work->record.context());
    if (!work->error || work->error->code != Code::kConflict) return Decide(work, Chunks::kSent);
    work->error.reset();
    if (work->is_tombstone) return Skip(work, std::nullopt);
    is_atomic && !options_.overwrite ? Skip(work, KeyOutcome::kNewer)
                                     : Refuse(work, WrittenDuringRestore());
  });
}

void Restore::Skip(const WorkPointer& work, std::optional<KeyOutcome> outcome) {
  work->outcome = outcome;
  work->read_back = false;
  work->lease.reset();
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
            PartsToSend(chunk.record, options_.part_bytes_max), [this, work, bytes] {
              if (work->before && work->error && work->error->code == Code::kConflict) {
                // A client has changed the live key, which is newer now.
                work->error.reset();
                work->chunks = Chunks::kSkipped;
              }
              RenewLease(work, [this, work, bytes] { Close(work, bytes); });
            });
}

void Restore::RenewLease(const WorkPointer& work, Then then) {
  const auto renewal = work->lease ? work->lease->RenewIfDue(Now()) : std::nullopt;
  if (!renewal) return then();
  SendParts(work, {}, {storage::EncodeRecord(*renewal)},
            [work, stored = renewal->context(), next = std::move(then)]() mutable {
              if (!work->error) work->lease->Confirm(stored);
              next();
            });
}

void Restore::SendParts(const WorkPointer& work, std::string chunk, std::vector<std::string> parts,
                        Then then) {
  if (parts.empty() || work->error) return then();
  if (work->lease && !work->lease->AllowsRequestAt(Now())) {
    work->error = RestoreWasCutShort();
    return then();
  }
  wire::RestoreAction action{.record = std::move(parts.back()), .chunk = chunk};
  parts.pop_back();
  Ask(*work, std::move(action),
      [this, work, name = std::move(chunk), rest = std::move(parts),
       next = std::move(then)](const wire::ClientReply& reply) mutable {
        if (reply.error) work->error = reply.error;
        work->is_touched |= !reply.error || reply.error->code == Code::kUnknownOutcome;
        SendParts(work, std::move(name), std::move(rest), std::move(next));
      });
}

void Restore::Close(const WorkPointer& work, uint64_t bytes) {
  const bool is_last = work->open == 1 && !work->chunks_follow;
  if (is_last && !work->error && work->lease) {
    return SendParts(work, {}, {storage::EncodeRecord(work->lease->Release())},
                     [this, work, bytes] {
                       work->lease.reset();
                       Close(work, bytes);
                     });
  }
  if (is_last && !work->error && std::exchange(work->read_back, false) && !work->WasEqual()) {
    const bool may_differ = work->before || work->outcome == KeyOutcome::kNewer;
    const Detail detail = may_differ ? Detail::kSummary : Detail::kOutline;
    return Read(work, detail, [this, work, bytes](const Result<Found>& after) {
      if (after) {
        JudgeWritten(work.get(), *after);
      } else {
        work->error = after.error();
      }
      Close(work, bytes);
    });
  }
  if (is_last && work->outcome == KeyOutcome::kDeleted && work->expires_at <= Now()) {
    work->is_expired = work->has_expired_since = true;
  }
  const bool differs = work->outcome == KeyOutcome::kNewer || work->outcome == KeyOutcome::kDeleted;
  if (is_last && options_.exact && !options_.dry_run && differs && !work->error &&
      !work->is_expired && work->has_elements) {
    work->error = Error{Code::kUnavailable,
                        "the key has changed while it was being restored: continue the restore"};
  }
  // Otherwise it would fail when all targets are locked.
  if (is_last && options_.exact && options_.dry_run && !work->error && work->outcome &&
      work->outcome != KeyOutcome::kEqual && !work->WasEqual() && !work->rules.is_item &&
      options_.buckets_now.Closed(work->bucket)) {
    work->error = BucketIsClosed();
  }
  --work->open;
  --records_under_way_;
  window_.Remove(bytes);
  // Also before the key is counted, since the restore may be interrupted before that.
  if (work->error && (!first_failed_ || work->key < *first_failed_)) first_failed_ = work->key;
  if (work->error && work->is_cleared) may_clear_ = false;
  if (is_last) Count(*work);
}

void Restore::JudgeWritten(Work* work, const Found& after) {
  if (!after.value) {
    work->outcome = KeyOutcome::kDeleted;
  } else if (after.value->Matches(work->saved)) {
    work->outcome = KeyOutcome::kRestored;
  }
}

void Restore::Count(const Work& work) {
  const auto name = [&] { return options_.name_of ? options_.name_of(work.key) : work.client_key; };
  open_tokens_.erase(open_tokens_.find(storage::TokenOfKey(work.key)));
  if (options_.holder != nullptr && !(work.error && (work.is_touched || work.is_cleared))) {
    options_.holder->Settle({work.bucket, work.client_key}, work.error.has_value());
  }
  if (work.error) {
    account_.Add(KeyOutcome::kFailed, name);
    ++counts_.failed;
    // A record that is wrong in itself says nothing about the cluster.
    const Code code = work.error->code;
    const bool refused =
        code == Code::kInvalidArgument || code == Code::kTooLarge || code == Code::kConflict;
    counts_.refused += refused ? 1 : 0;
    failures_in_row_ = refused ? 0 : failures_in_row_ + 1;
    return failed_(work.key, work.is_cleared ? DeletedAndNotWritten(*work.error, options_.command)
                                             : *work.error);
  }
  const bool is_emptied =
      options_.exact && work.large && !work.has_elements && (work.before || work.is_cleared);
  if (work.is_later || is_emptied) later_.Add(KeyOutcome::kNewer, name);
  if (work.is_expired || (work.large && !work.has_elements)) {
    // An overwrite must not delete the live key for it.
    if (options_.dry_run && work.large && !options_.exact) equal_collections_.insert(work.key);
    ++counts_.expired;
    if (work.has_expired_since || (work.large && options_.moment)) ++counts_.expired_since;
    return;
  }
  failures_in_row_ = 0;
  if (work.is_tombstone || work.outcome) ++counts_.restored;
  if (work.is_tombstone) ++counts_.tombstones;
  if (!work.outcome) return;
  const bool is_equal = work.outcome == KeyOutcome::kNewer && work.WasEqual();
  if (is_equal && options_.dry_run) equal_collections_.insert(work.key);
  const KeyOutcome outcome = is_equal ? KeyOutcome::kEqual : *work.outcome;
  account_.Add(outcome, name);
  const bool is_refilled = work.large && work.chunks == Chunks::kSent;
  // A collection that has lost all its chunks reads as deleted.
  const bool differs =
      outcome == KeyOutcome::kNewer || (outcome == KeyOutcome::kDeleted && work.large);
  if (differs && work.may_lack_data && !is_refilled) {
    unfilled_[std::string(MarkedBucketOf(work.bucket))].Add(KeyOutcome::kNewer, name);
  }
  ++(outcome == KeyOutcome::kNewer     ? counts_.newer
     : outcome == KeyOutcome::kDeleted ? counts_.deleted
     : work.rules.is_item              ? counts_.items
     : outcome == KeyOutcome::kEqual   ? counts_.there
                                       : counts_.back);
}

void Restore::Ask(const Work& work, decltype(wire::ClientRequest::action) action, Done done) {
  wire::ClientRequest request;
  request.bucket = work.bucket;
  request.key = work.client_key;
  request.quorum = options_.quorum;
  request.deadline = options_.deadline;
  request.restore_run = options_.run;
  if (work.lease) request.deadline = std::min(options_.deadline, RestoreLease::kDeadlineMax);
  const bool is_conditional = work.chunks == Chunks::kUndecided || work.before;
  if (is_conditional && std::holds_alternative<wire::RestoreAction>(action)) {
    request.seen = work.condition;
  }
  request.action = std::move(action);
  submit_(std::move(request), std::move(done));
}

}  // namespace eddy::tools
