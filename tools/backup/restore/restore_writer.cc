#include "tools/backup/restore/restore_writer.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/text/words.h"
#include "model/tables/item_edit.h"
#include "ring/token.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "tools/backup/restore/record_parts.h"
#include "tools/backup/restore/restored_item.h"
#include "tools/backup/restore/returned_record.h"
#include "wire/restore_request.h"

namespace eddy::tools {

namespace {

uint64_t BytesInWindow(const lattice::Record& record) {
  uint64_t bytes = 0;
  for (const lattice::Sibling& sibling : record.siblings()) {
    bytes += sizeof(lattice::Sibling) + sibling.field.size() + sibling.value.size();
  }
  return bytes;
}

Error WrittenDuringRestore() {
  return {Code::kConflict,
          "a client wrote to the key while it was being restored: stop that client, and restore "
          "again with --overwrite"};
}

Error BucketIsClosed() {
  return {Code::kInvalidArgument, "its bucket is closed: set closed=false first"};
}

Error MayBeDeletedSinceRestore() {
  return {Code::kConflict,
          "an earlier restore left the key unfinished, and a client may have created and deleted "
          "it since: to restore it anyway, pass --over-deletes"};
}

// Another key with the same replicas.
std::string ProbeKeyFor(std::string_view bucket, std::string_view key) {
  const auto slot = ring::SlotOf(ring::TokenOf(bucket, key));
  for (uint64_t number = 0;; ++number) {
    std::string probe = "eddy-restore-probe-" + std::to_string(number);
    if (probe != key && ring::SlotOf(ring::TokenOf(bucket, probe)) == slot) return probe;
  }
}

// A value, which needs disk space, and its delete, in the order in which SendParts takes
// them. The value has expired, so that no client reads it.
std::vector<std::string> ProbeWrites(WallTime now) {
  const lattice::Sibling expired{
      .dot = {}, .timestamp = {}, .expires_at = now - std::chrono::minutes(1)};
  const lattice::Record value = ReturnedRecord({}, {expired}, now);
  return {storage::EncodeRecord(*lattice::Record::FromParts(value.context(), {})),
          storage::EncodeRecord(value)};
}

// In the order in which SendParts takes them.
std::vector<std::string> PartsToSend(const lattice::Record& record, size_t bytes_max) {
  std::vector<std::string> parts = PartsOf(record, bytes_max);
  std::ranges::reverse(parts);
  return parts;
}

void JudgeWritten(KeyWork* work, const FoundKey& after) {
  if (!after.value) {
    work->outcome = KeyOutcome::kDeleted;
  } else if (after.value->Matches(work->saved)) {
    work->outcome = KeyOutcome::kRestored;
  }
}

}  // namespace

uint64_t RestoreWriter::Open(KeyWork* work, const lattice::Record& record) {
  const uint64_t bytes = BytesInWindow(record);
  ++work->open;
  ++records_under_way_;
  window_.Add(bytes);
  return bytes;
}

void RestoreWriter::Hold(const KeyWorkPointer& work, RestoreStep then) {
  if (options_.holder == nullptr) return then();
  options_.holder->Hold({work->bucket, work->client_key}, [this, work, next = std::move(then)](
                                                              const Status& held) mutable {
    if (held) return next();
    Refuse(work,
           {Code::kUnavailable,
            "the key is unchanged, because the cluster could not lock it: " + held.error().text});
  });
}

void RestoreWriter::EndLease(const KeyWorkPointer& work, const lattice::CausalContext& there,
                             RestoreStep then) {
  if (std::exchange(work->has_ended_lease, true)) return Refuse(work, WrittenDuringRestore());
  Hold(work, [this, work, end = storage::EncodeRecord(EndOfLease(there)),
              next = std::move(then)]() mutable {
    requests_.SendParts(work, {}, {end}, [this, work, last = std::move(next)]() mutable {
      work->error ? Decide(work, ChunkDecision::kSkipped) : last();
    });
  });
}

void RestoreWriter::PutItem(const KeyWorkPointer& work, std::string item,
                            const lattice::Record& there) {
  wire::PutAction put{.value = std::move(item), .context = {}};
  const bool is_forced = work->outcome ? options_.overwrite : options_.exact;
  if (!is_forced) AppendU64(&put.context, Hash64(tables::ItemIn(there)));
  std::vector<std::string> origin;
  if (work->outcome && !HasSeenAllOf(there.context(), work->record)) {
    origin.push_back(storage::EncodeRecord(OriginOfItem(work->record)));
  }
  requests_.Ask(*work, std::move(put), [this, work, origin](const wire::ClientReply& reply) {
    if (reply.error) return Refuse(work, *reply.error);
    if (reply.result == wire::kItemChanged) {
      return Skip(work, work->outcome ? std::optional(KeyOutcome::kNewer) : std::nullopt);
    }
    requests_.SendParts(work, {}, origin, [this, work] { Decide(work, ChunkDecision::kSkipped); });
  });
}

void RestoreWriter::Resume(const KeyWorkPointer& work) {
  work->undelete = UndeleteOf(work->record, work->there);
  if (work->undelete > 0) work->record = UndeletedRecord(work->record, work->undelete);
  if (!WasLeasedFor(work->record, work->there)) return Refuse(work, RestoreWasCutShort());
  work->is_resumed = true;
  work->before.reset();
  Write(work, KeyOutcome::kRestored);
}

void RestoreWriter::Clear(const KeyWorkPointer& work, const Cleared& cleared) {
  if (options_.dry_run || options_.equal_collections.contains(work->key)) {
    return Skip(work, KeyOutcome::kNewer);
  }
  if (work->is_cleared) return Refuse(work, WrittenDuringRestore());
  // It would take the delete, and refuse the value.
  if (options_.buckets_now.Closed(work->bucket)) {
    return Refuse(work, BucketIsClosed());
  }
  // So would a full disk.
  const auto probe = std::make_shared<KeyWork>();
  probe->bucket = work->bucket;
  probe->client_key = ProbeKeyFor(work->bucket, work->client_key);
  requests_.SendParts(probe, {}, ProbeWrites(options_.Now()), [this, work, cleared, probe] {
    if (!probe->error) return Hold(work, [this, work, cleared] { Replace(work, cleared); });
    Error& error = *probe->error;
    if (error.code == Code::kDenied)
      error.text += "; allow this user the keys eddy-restore-probe-*";
    Refuse(work,
           {error.code == Code::kUnknownOutcome ? Code::kUnavailable : error.code,
            "the key is unchanged, because a test write to its replicas failed: " + error.text});
  });
}

void RestoreWriter::Replace(const KeyWorkPointer& work, const Cleared& cleared) {
  // A size limit counts chunks until they are swept, so their successors could be refused.
  if (!may_clear_ || !options_.buckets_now.HasLog(work->bucket) ||
      options_.buckets_now.NumberOf(work->bucket, "bytes_max") > 0) {
    return Delete(work, cleared);
  }
  lattice::Record record = RecordOver(*work, work->there);
  std::optional<RestoreLease> lease;
  if (work->large) lease.emplace(&record, work->there, options_.Now(), options_.deadline);
  wire::RestoreAction action{.record = storage::EncodeRecord(record)};
  if (action.record.size() > options_.part_bytes_max) return Delete(work, cleared);
  work->lease = std::move(lease);
  work->undelete = UndeletesIn(record.context());
  work->condition = wire::ReplacingCondition();
  requests_.Ask(*work, std::move(action), [this, work, cleared](const wire::ClientReply& reply) {
    work->condition.clear();
    if (reply.error) {
      work->lease.reset();
      work->undelete = 0;
      return reply.error->code == Code::kConflict ? Delete(work, cleared)
                                                  : FailDelete(work, *reply.error);
    }
    work->is_cleared = true;
    work->before.reset();
    work->outcome = KeyOutcome::kRestored;
    work->read_back = work->large;
    Decide(work, work->large ? ChunkDecision::kSent : ChunkDecision::kSkipped);
  });
}

void RestoreWriter::Delete(const KeyWorkPointer& work, const Cleared& cleared) {
  if (!may_clear_) {
    return Refuse(
        work, {Code::kUnavailable,
               "the key is unchanged, because another key was deleted and could not be written"});
  }
  requests_.Ask(*work, wire::EditAction{PackWords(std::vector<std::string_view>{"DEL"})},
                [this, work, cleared](const wire::ClientReply& reply) {
                  work->is_cleared = !reply.error;
                  reply.error ? FailDelete(work, *reply.error) : cleared();
                });
}

void RestoreWriter::FailDelete(const KeyWorkPointer& work, Error error) {
  if (error.code == Code::kUnknownOutcome) {
    may_clear_ = false;
    work->is_touched = true;
    error.text = "the key may have been deleted: " + error.text +
                 ". To get the backup's value: " + options_.command;
  }
  Refuse(work, std::move(error));
}

lattice::Record RestoreWriter::RecordOver(const KeyWork& work,
                                          const lattice::CausalContext& there) const {
  const uint64_t undelete = std::max(UndeletesIn(there), UndeletesIn(work.record.context())) + 1;
  const bool is_string = TypeShown(work.record, options_.Now()) == types::Type::kString;
  lattice::Record record = UndeletedRecord(
      is_string ? RewrittenRecord(work.record, there, work.rules, options_.Now()) : work.record,
      undelete);
  record.Delete(there);
  return record;
}

void RestoreWriter::Undelete(const KeyWorkPointer& work, const lattice::CausalContext& there) {
  if (options_.dry_run) return Skip(work, KeyOutcome::kRestored);
  work->record = RecordOver(*work, there);
  work->undelete = UndeletesIn(work->record.context());
  const wire::GetAction get{.words = WordsOfRead(*work, ""), .record = true};
  requests_.Ask(*work, get, [this, work](const wire::ClientReply& reply) {
    if (reply.error && reply.error->code != Code::kTooLarge) return Refuse(work, *reply.error);
    if (!reply.siblings.empty()) return Skip(work, KeyOutcome::kNewer);
    if (!reply.error && storage::SiblingsIn(reply.result) == 0) {
      if (work->needs_remains) return Refuse(work, MayBeDeletedSinceRestore());
      return Write(work, KeyOutcome::kRestored);
    }
    // The key has expired. Its chunks keep their elements, which must not show again.
    requests_.Ask(*work, wire::DeleteAction{.context = reply.context},
                  [this, work](const wire::ClientReply& deleted) {
                    deleted.error ? Refuse(work, *deleted.error)
                                  : Write(work, KeyOutcome::kRestored);
                  });
  });
}

void RestoreWriter::Write(const KeyWorkPointer& work, std::optional<KeyOutcome> outcome) {
  if (options_.dry_run) return Skip(work, outcome);
  work->outcome = outcome;
  // Where there are no leases, clients would take its first chunks for all of it.
  if (work->large && !work->rules.linearizable && !work->before) {
    return Hold(work, [this, work] { SendOwnRecord(work); });
  }
  SendOwnRecord(work);
}

void RestoreWriter::SendOwnRecord(const KeyWorkPointer& work) {
  const WallTime now = options_.Now();
  if (NeedsLease(*work)) work->lease.emplace(&work->record, work->there, now, options_.deadline);
  // Others may have written some of the chunks, so it is restored only if it reads back equal.
  if (work->IsExposedInParts() && (!work->lease || work->is_resumed)) {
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
  requests_.SendParts(work, {}, std::move(parts), [this, work, is_atomic] {
    if (!work->error && work->lease) work->lease->Confirm(work->record.context());
    if (!work->error || work->error->code != Code::kConflict)
      return Decide(work, ChunkDecision::kSent);
    work->error.reset();
    if (work->is_tombstone) return Skip(work, std::nullopt);
    is_atomic && !options_.overwrite ? Skip(work, KeyOutcome::kNewer)
                                     : Refuse(work, WrittenDuringRestore());
  });
}

void RestoreWriter::Skip(const KeyWorkPointer& work, std::optional<KeyOutcome> outcome) {
  work->outcome = outcome;
  work->read_back = false;
  work->lease.reset();
  Decide(work, ChunkDecision::kSkipped);
}

void RestoreWriter::Refuse(const KeyWorkPointer& work, Error error) {
  work->error = std::move(error);
  Decide(work, ChunkDecision::kSkipped);
}

void RestoreWriter::Decide(const KeyWorkPointer& work, ChunkDecision chunks) {
  work->chunks = chunks;
  work->record = {};
  for (BackupRecord& chunk : std::exchange(work->waiting, {})) SendChunk(work, std::move(chunk));
  Close(work, work->bytes);
}

void RestoreWriter::SendChunk(const KeyWorkPointer& work, BackupRecord chunk) {
  const uint64_t bytes = BytesInWindow(chunk.record);
  if (work->chunks == ChunkDecision::kSkipped) return Close(work, bytes);
  if (work->undelete > 0) chunk.record = UndeletedRecord(chunk.record, work->undelete);
  requests_.SendParts(work, std::string(storage::ChunkIn(chunk.key)),
                      PartsToSend(chunk.record, options_.part_bytes_max), [this, work, bytes] {
                        if (work->before && work->error && work->error->code == Code::kConflict) {
                          // A client has changed the live key, which is newer now.
                          work->error.reset();
                          work->chunks = ChunkDecision::kSkipped;
                        }
                        RenewLease(work, [this, work, bytes] { Close(work, bytes); });
                      });
}

void RestoreWriter::RenewLease(const KeyWorkPointer& work, RestoreStep then) {
  const auto renewal = work->lease ? work->lease->RenewIfDue(options_.Now()) : std::nullopt;
  if (!renewal) return then();
  requests_.SendParts(work, {}, {storage::EncodeRecord(*renewal)},
                      [work, stored = renewal->context(), next = std::move(then)]() mutable {
                        if (!work->error) work->lease->Confirm(stored);
                        next();
                      });
}

void RestoreWriter::Close(const KeyWorkPointer& work, uint64_t bytes) {
  const bool is_last = work->open == 1 && !work->chunks_follow;
  if (is_last && !work->error && work->lease) {
    return requests_.SendParts(work, {}, {storage::EncodeRecord(work->lease->Release())},
                               [this, work, bytes] {
                                 work->lease.reset();
                                 Close(work, bytes);
                               });
  }
  if (is_last && !work->error && std::exchange(work->read_back, false) && !work->WasEqual()) {
    const bool may_differ = work->before || work->outcome == KeyOutcome::kNewer;
    const ReadDetail detail = may_differ ? ReadDetail::kSummary : ReadDetail::kOutline;
    return requests_.Read(work, detail, [this, work, bytes](const Result<FoundKey>& after) {
      if (after) {
        JudgeWritten(work.get(), *after);
      } else {
        work->error = after.error();
      }
      Close(work, bytes);
    });
  }
  if (is_last && work->outcome == KeyOutcome::kDeleted && work->expires_at <= options_.Now()) {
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
  if (work->error) tally_.NoteFailing(*work);
  if (work->error && work->is_cleared) may_clear_ = false;
  if (is_last) tally_.Count(*work);
}

}  // namespace eddy::tools
