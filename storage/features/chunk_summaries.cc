#include "storage/features/chunk_summaries.h"

#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "model/types/chunks/chunk_summary.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

namespace {

std::string WithRecordKind(std::string_view key, RecordKind kind) {
  const size_t chunk_bytes = ChunkIn(key).size();
  CHECK(chunk_bytes > 0);
  std::string other(key);
  other[key.size() - chunk_bytes - 1] = static_cast<char>(kind);
  return other;
}

// Encoded; empty if the record is malformed. The row then counts as corrupt, and its chunk is read.
std::string Summarize(std::string_view record) {
  const Result<RecordView> view = ViewRecord(record);
  return view ? types::EncodeSummary(types::SummaryOf(view->siblings, view->marks)) : "";
}

}  // namespace

bool IsSummaryKey(std::string_view key) {
  const size_t chunk_bytes = ChunkIn(key).size();
  return chunk_bytes > 0 &&
         key[key.size() - chunk_bytes - 1] == static_cast<char>(RecordKind::kSummary);
}

std::string KeyOfSummary(std::string_view key) { return WithRecordKind(key, RecordKind::kSummary); }

std::string KeyOfSummarized(std::string_view key) {
  return WithRecordKind(key, RecordKind::kChunk);
}

Result<bool> HasAllSummaries(Engine* engine) {
  const Result<Presence> presence = engine->Get(Space::kMeta, kSummariesRow, Tier::kDisk, nullptr);
  if (!presence.has_value()) return std::unexpected(presence.error());
  return *presence == Presence::kFound;
}

ScannedRow ReadSummaryRow(std::string_view key, std::string_view stored) {
  ScannedRow row{.key = KeyOfSummarized(key), .record = std::string(stored), .digest = {}};
  const Status sound = UnsealRow(key, &*row.record);
  ByteReader reader(*row.record);
  const Digest digest{.high = reader.U64(), .low = reader.U64()};
  if (!sound.has_value() || !types::IsSummary(reader.rest())) {
    row.record = Fail(Code::kCorruption, "the summary of a chunk is corrupt");
    return row;
  }
  row.digest = digest;
  row.record->erase(0, row.record->size() - reader.rest().size());
  return row;
}

Write AllSummariesRow() {
  std::string value;
  SealRow(kSummariesRow, &value);
  return {Space::kMeta, std::string(kSummariesRow), std::move(value)};
}

void AppendSummary(const Write& write, WriteBatch* rows, std::optional<Digest> known_digest) {
  if (write.space != Space::kData || ChunkIn(write.key).empty()) return;
  Write& row = rows->emplace_back(Write{Space::kData, KeyOfSummary(write.key), std::nullopt});
  if (!write.value.has_value()) return;
  const Digest digest = known_digest ? *known_digest : RecordDigest(*write.value);
  const std::string summary = Summarize(*write.value);
  std::string& value = row.value.emplace();
  value.reserve(sizeof(digest) + summary.size() + kRecordSealBytes);
  AppendU64(&value, digest.high);
  AppendU64(&value, digest.low);
  value += summary;
  SealRow(row.key, &value);
}

}  // namespace eddy::storage
