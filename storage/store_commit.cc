// How a store gives the staged writes of a turn to its engine, and keeps its cache current.
#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/limits.h"
#include "storage/features/log/log_row.h"
#include "storage/features/voted/voted.h"
#include "storage/hints/hint_key.h"
#include "storage/hints/hint_note.h"
#include "storage/records/key.h"
#include "storage/records/lifetime.h"
#include "storage/records/record_codec.h"
#include "storage/records/record_patch.h"
#include "storage/store.h"

namespace eddy::storage {

namespace {

// A cold read has to find and apply every patch since the last whole row.
constexpr uint8_t kPatchesPerRowMax = 31;

}  // namespace

uint64_t Store::Commit(std::vector<StoreResult>* results) {
  const Status status = WriteTurn();
  if (!status.has_value()) {
    forgotten_ = minted_;
    census_.ForgetAll();
    if (trees_ != nullptr) trees_->ForgetAll();
  }
  return pending_.Commit(status, results);
}

void Store::Synced(uint64_t commit, const Status& status, std::vector<StoreResult>* results) {
  pending_.Synced(commit, status, results);
}

void Store::ExpectWrites(size_t first) const {
  std::array<std::string_view, kExpectedMax> keys;
  size_t count = 0;
  for (size_t i = first; i < turn_.size() && i - first < kExpectedMax; ++i) {
    const Write& write = turn_.all()[i].write;
    if (write.space == Space::kData) keys[count++] = write.key;
  }
  cache_.Fetch(std::span(keys).first(count));
}

Status Store::WriteTurn() {
  const bool writes_undo = undo_.has_writes();
  if (writes_undo) undo_.TakeWrites(&logged_batch_);
  StageSummaries();
  for (size_t i = 0; i < turn_.size(); ++i) {
    StagedWrite& staged = turn_[i];
    // The cache entries of a short turn were just read.
    if (i % kExpectedMax == 0 && turn_.size() > 2 * kExpectedMax) ExpectWrites(i);
    if (staged.write.space == Space::kHints) {
      const std::string_view record = staged.write.value ? *staged.write.value : std::string_view();
      hint_changes_.push_back({.owner = DecodeHintKey(staged.write.key)->owner,
                               .logging = staged.logging,
                               .before = {staged.hint_bytes_before, staged.hint_was_note},
                               .after = {RowBytes(staged.write.key, record), IsHintNote(record)}});
    }
    if (staged.write.space != Space::kMeta) FinishWrite(&staged);
    WriteBatch& batch = staged.logging == Logging::kLogged ? logged_batch_ : unlogged_batch_;
    batch.push_back(turn_.Take(i));
  }
  turn_.Clear();
  Status status = WriteLogged();
  if (writes_undo) undo_.Written(status.has_value());
  if (status.has_value()) Book(Logging::kLogged);
  if (status.has_value() && !unlogged_batch_.empty()) {
    status = engine_->Write(unlogged_batch_, Logging::kUnlogged);
    if (status.has_value()) Book(Logging::kUnlogged);
  }
  hint_changes_.clear();
  // What was written then, and what not, only the engine can tell.
  if (!status.has_value()) {
    cache_.Clear();
    last_row_.Clear();
    damage_.BatchLost();
  }
  last_row_.TakeFrom(&logged_batch_);
  logged_batch_.clear();
  unlogged_batch_.clear();
  return status;
}

Status Store::WriteLogged() {
  if (journal_ == nullptr) {
    return logged_batch_.empty() ? Status() : engine_->Write(logged_batch_, Logging::kLogged);
  }
  if (!unlogged_batch_.empty()) journal_->End();
  // On a full disk the trees would take space that is reserved for deletes.
  return journal_->Write(&logged_batch_, /*has_room=*/!refuse_new_values_);
}

// The hints of this class of the turn's writes are written.
void Store::Book(Logging logging) {
  for (const HintChange& change : hint_changes_) {
    if (change.logging == logging) hints_.Changed(change.owner, change.before, change.after);
  }
}

void Store::FinishWrite(StagedWrite* staged) {
  Write& write = staged->write;
  const std::optional<uint8_t> left =
      staged->patch.empty() ? std::nullopt : PatchesLeftAfter(*staged);
  CacheWrite(*staged, left.value_or(staged->logging == Logging::kLogged ? kPatchesPerRowMax : 0));
  last_row_.Erase(write.key);
  if (!write.value.has_value()) return;
  const size_t record_bytes = write.value->size();
  if (LastLogRow::Takes(record_bytes) && write.space == Space::kData && !left &&
      staged->logging == Logging::kLogged && IsLogKey(write.key)) {
    last_row_.Expect(write.key,
                     {.bytes = record_bytes,
                      .remembered_since = staged->remembered_since,
                      .digest = staged->digest ? *staged->digest : RecordDigest(*write.value)});
  }
  SealRecord(write.key, staged->remembered_since, &*write.value, staged->died_at);
  if (!left) return;
  write.value = StoredPatchOf(staged->patch, std::string_view(*write.value).substr(record_bytes));
  write.is_patch = true;
}

// The cache forgets the count when it drops a record or the engine refuses a write. The next write
// is whole then, so a patch never rests on a row that a crash could take or bring back.
std::optional<uint8_t> Store::PatchesLeftAfter(const StagedWrite& staged) {
  const Write& write = staged.write;
  RecordCache::Found cached;
  if (staged.logging != Logging::kLogged || write.space != Space::kData || !write.value ||
      staged.patch.size() >= write.value->size() || !cache_.Find(write.key, &cached) ||
      cached.patches_left == 0) {
    return std::nullopt;
  }
  return static_cast<uint8_t>(cached.patches_left - 1);
}

void Store::CacheWrite(const StagedWrite& staged, uint8_t patches_left) {
  const Write& write = staged.write;
  if (write.space != Space::kData) return;
  RecordCache::Found cached;
  if (staged.background && !cache_.Find(write.key, &cached)) return;
  if (write.value.has_value()) {
    Cache(write.key, *write.value, staged.remembered_since, patches_left, staged.digest);
  } else {
    cache_.Erase(write.key);
  }
}

void Store::Cache(std::string_view key, std::string_view record, uint64_t remembered_since,
                  uint8_t patches_left, std::optional<Digest> known_digest) {
  if (sizes_ != nullptr && record.size() >= RecordSizes::kListedBytesMin) {
    sizes_->Note(key, record.size());
  }
  if (cache_.Takes(key, record.size())) {
    return cache_.Put(key, record, remembered_since, /*is_outline=*/false, patches_left);
  }
  // An outline has no place for votes.
  if (!cache_.Takes(key, 0) || IsVoted(record)) return cache_.Erase(key);
  // It keeps the names of elements, so making one of a large collection would copy it in vain.
  if (HasFields(record) && !HasNotes(record) && !HasMetadata(record)) return cache_.Erase(key);
  const Result<lattice::Record> outline = DecodeOutline(record);
  if (!outline.has_value()) return cache_.Erase(key);
  const Digest digest = known_digest ? *known_digest : RecordDigest(record);
  std::string kept;
  AppendU64(&kept, digest.high);
  AppendU64(&kept, digest.low);
  AppendVarint(&kept, record.size());
  kept += EncodeRecord(*outline);
  if (!cache_.Takes(key, kept.size())) return cache_.Erase(key);
  cache_.Put(key, kept, remembered_since, true);
}

}  // namespace eddy::storage
