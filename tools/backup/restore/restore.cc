#include "tools/backup/restore/restore.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/ordered_bucket.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/collection.h"
#include "model/types/structures/blind_additions.h"
#include "ring/token.h"
#include "storage/records/key.h"

namespace eddy::tools {

namespace {

Error IncompleteInBackup() {
  return {Code::kInvalidArgument,
          "the key is incomplete in this backup, which was made during an unfinished restore of "
          "it: restore it from another backup with --backup"};
}

// Whether the key takes only the requests of a restore, and so holds nothing that a client wrote.
bool IsRefusedAsLost(const insight::LostBuckets& lost, std::string_view bucket,
                     std::string_view key) {
  const ring::BucketLoss* const loss = ring::FindLoss(lost.losses, bucket);
  return loss != nullptr && loss->Refuses(ring::TokenOf(bucket, key));
}

bool HasLostAllReplicas(const insight::LostBuckets& lost, const KeyWork& work) {
  const ring::BucketLoss* const loss = ring::FindLoss(lost.losses, MarkedBucketOf(work.bucket));
  const ring::Token token = ring::TokenOf(work.bucket, work.client_key);
  return loss != nullptr && !loss->is_corruption && loss->Contains(token) &&
         !std::ranges::binary_search(loss->outdated,
                                     ring::PartitionOf(token, loss->partition_bits).value);
}

}  // namespace

Restore::Restore(RestoreOptions options, Submit submit, Failed failed)
    : options_(std::move(options)),
      requests_(&options_, std::move(submit)),
      tally_(&options_, std::move(failed)) {}

std::optional<lattice::Record> Restore::LivePartOf(const KeyWork& work, WallTime now) const {
  const lattice::Record& record = work.record;
  if (types::HasParts(record)) {
    const bool lives = TypeShown(record, now) != types::Type::kNone ||
                       (work.chunks_follow && types::ChunkedKey::ShowsChunks(record, now));
    return lives ? std::optional(record) : std::nullopt;
  }
  const bool one_won = work.rules.is_item || options_.buckets_then.LastWriterWins(work.bucket);
  const lattice::Record values = types::WithNotesApplied(record, one_won);
  std::vector<lattice::Sibling> live;
  if (one_won) {
    // What it won over is not seen again, not even when the winner has expired.
    const lattice::Sibling* const winner = values.LastWriter(now);
    if (winner == nullptr) return std::nullopt;
    if (work.rules.last_writer_wins) return record;
    live.push_back(*winner);
  } else {
    std::ranges::copy_if(values.siblings(), std::back_inserter(live),
                         [&](const lattice::Sibling& sibling) { return !sibling.ExpiredAt(now); });
    if (!live.empty() && !std::ranges::all_of(record.siblings(), types::IsString)) return record;
  }
  if (live.empty()) return std::nullopt;
  return lattice::Record::FromParts(record.context(), std::move(live), record.marks());
}

KeyWorkPointer Restore::Begin(const std::string& key) {
  const storage::RecordKey named = *storage::DecodeKey(key);
  auto work = std::make_shared<KeyWork>(KeyWork{
      .key = key, .bucket = std::string(named.bucket), .client_key = std::string(named.key)});
  if (options_.bucket_for) work->bucket = options_.bucket_for(named.bucket);
  work->rules = RulesOf(work->bucket);
  work->taken_at = options_.Now();
  work->refuses_clients =
      work->rules.is_item || IsRefusedAsLost(options_.lost, work->bucket, work->client_key);
  // A copy or a table that is created anew has another bucket, in which nothing was deleted.
  work->may_be_deleted = options_.has_forgotten_deletes && !options_.overwrite &&
                         work->bucket == named.bucket && !HasLostAllReplicas(options_.lost, *work);
  tally_.NoteBegun(*work);
  return work;
}

void Restore::Take(BackupRecord record) {
  CHECK(Ready());
  const auto named = storage::DecodeKey(record.key);
  CHECK(named.has_value());
  const bool is_chunk = named->IsChunk();
  KeyWorkPointer work = std::move(current_);
  if (!work || !is_chunk) {
    work = Begin(storage::KeyWithoutChunk(record.key));
    // A chunk whose key's own record is in no copy is kept, in case the cluster has that record.
    // A linearizable key could be another one by now.
    if (is_chunk)
      work->chunks = work->rules.linearizable || (work->may_be_deleted && !options_.over_deletes) ||
                             options_.dry_run || options_.is_copy || options_.exact
                         ? ChunkDecision::kSkipped
                         : ChunkDecision::kSent;
  }
  work->chunks_follow = record.chunks_follow;
  current_ = record.chunks_follow ? work : nullptr;
  if (is_chunk) return TakeChunk(work, std::move(record));
  TakeOwnRecord(work, std::move(record.record));
}

void Restore::TakeAbsent(const std::string& key) {
  CHECK(Ready() && (options_.exact || options_.dry_run));
  const KeyWorkPointer work = Begin(key);
  work->bytes = writer_.Open(work.get(), work->record);
  comparer_.Remove(work);
}

bool Restore::IsWithinCollection() const {
  return current_ && !current_->error && current_->chunks != ChunkDecision::kSkipped &&
         !options_.dry_run;
}

void Restore::ShiftExpiry(KeyWork* work) const {
  const types::Type type = TypeShown(work->record, *options_.moment);
  const bool may_have_expiring_fields =
      work->chunks_follow && (type == types::Type::kHash || type == types::Type::kNone);
  if (!may_have_expiring_fields && !HasExpiry(work->record)) return;
  work->shift = std::max(work->taken_at, *options_.moment) - *options_.moment;
  work->record = WithLaterExpiries(work->record, *work->shift);
}

void Restore::TakeOwnRecord(const KeyWorkPointer& work, lattice::Record record) {
  work->bytes = writer_.Open(work.get(), record);
  work->record = std::move(record);
  work->is_tombstone = work->record.IsTombstone();
  if (work->is_tombstone) {
    if (options_.exact || options_.dry_run) return comparer_.Remove(work);
    if (options_.is_copy) return writer_.Skip(work, std::nullopt);
    return options_.imported_tables.contains(work->bucket) ? comparer_.Look(work)
                                                           : writer_.Write(work, std::nullopt);
  }
  if (HoldsLease(work->record)) {
    // A failure in the dry run would keep an overwrite from all other keys.
    return options_.dry_run && !options_.exact ? writer_.Skip(work, std::nullopt)
                                               : writer_.Refuse(work, IncompleteInBackup());
  }
  auto live = LivePartOf(*work, work->taken_at);
  // In a table, only the marks of absent items expire.
  if (options_.moment && !work->rules.is_item) {
    work->has_expired_since = !live && LivePartOf(*work, *options_.moment);
    if (options_.shift_expiry) ShiftExpiry(work.get());
    if (work->shift) live = LivePartOf(*work, work->taken_at);
  }
  work->is_expired = !live && !work->rules.is_item;
  if (!live) return options_.exact ? comparer_.Remove(work) : writer_.Skip(work, std::nullopt);
  work->record = *std::move(live);
  const types::Type type = TypeShown(work->record, work->taken_at);
  work->has_elements = type != types::Type::kNone;
  work->large = work->chunks_follow && type != types::Type::kString;
  work->saved.Add(work->record.siblings(), work->taken_at);
  if (work->large) work->expires_at = types::Elements(work->record, work->taken_at).expires_at();
  comparer_.Look(work);
}

void Restore::TakeChunk(const KeyWorkPointer& work, BackupRecord chunk) {
  writer_.Open(work.get(), chunk.record);
  if (work->shift) chunk.record = WithLaterExpiries(chunk.record, *work->shift);
  const types::Contents contents = types::ContentsOf(chunk.record.siblings(), options_.Now());
  work->has_elements = work->has_elements || contents.counts.any();
  work->saved.Add(chunk.record.siblings(), work->taken_at);
  if (work->chunks == ChunkDecision::kUndecided) return work->waiting.push_back(std::move(chunk));
  writer_.SendChunk(work, std::move(chunk));
}

KeyRules Restore::RulesOf(std::string_view bucket) const {
  const BucketSettings& buckets = options_.buckets_now;
  const auto table = OrderedBucket::Parse(bucket);
  if (table) bucket = table->parent;
  return {.linearizable = bucket.empty() || buckets.Linearizable(bucket) || buckets.HasLog(bucket),
          .last_writer_wins = table || buckets.LastWriterWins(bucket),
          .is_item = table.has_value()};
}

}  // namespace eddy::tools
