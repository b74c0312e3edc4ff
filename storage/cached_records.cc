#include "storage/cached_records.h"

#include <string>

#include "base/bytes.h"
#include "storage/features/log/log_row.h"
#include "storage/features/voted/voted.h"
#include "storage/records/key.h"
#include "storage/records/lifetime.h"
#include "storage/records/record_codec.h"
#include "storage/records/record_patch.h"

namespace eddy::storage {

namespace {

// A cold read has to find and apply every patch since the last whole row.
constexpr uint8_t kPatchesPerRowMax = 31;

}  // namespace

void CachedRecords::FinishWrite(StagedWrite* staged) {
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
std::optional<uint8_t> CachedRecords::PatchesLeftAfter(const StagedWrite& staged) {
  const Write& write = staged.write;
  RecordCache::Found cached;
  if (staged.logging != Logging::kLogged || write.space != Space::kData || !write.value ||
      staged.patch.size() >= write.value->size() || !cache_.Find(write.key, &cached) ||
      cached.patches_left == 0) {
    return std::nullopt;
  }
  return static_cast<uint8_t>(cached.patches_left - 1);
}

void CachedRecords::CacheWrite(const StagedWrite& staged, uint8_t patches_left) {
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

void CachedRecords::Cache(std::string_view key, std::string_view record, uint64_t remembered_since,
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
