#include "storage/migration.h"

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "storage/features/chunk_summaries.h"
#include "storage/identity.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

namespace {

// Up to version 0.6, a directory recorded the least format that its rows needed: in the row
// `format` below kFirstFormatWithRowsFormat, and in this row from then on.
constexpr std::string_view kRowsFormatRow = "rows-format";
constexpr uint32_t kFirstFormatWithRowsFormat = 19;
constexpr uint32_t kFirstFormatWithChunks = 5;

// nullopt: the row is missing or damaged.
Result<std::optional<uint32_t>> FormatInRow(Engine* engine, std::string_view key) {
  std::string row;
  const Result<Presence> presence = engine->Get(Space::kMeta, key, Tier::kDisk, &row);
  if (!presence) return std::unexpected(presence.error());
  if (*presence == Presence::kAbsent || !UnsealRow(key, &row)) return std::nullopt;
  return ByteReader(row).U32();
}

// Up to version 0.6, a key leader listed the keys that it might have to take back after a crash.
// After a rollback of the upgrade, that version would believe the outdated lists.
Status RemoveLeadersJournal(Engine* engine, WriteBatch* rows) {
  const auto remove = [&](std::string_view key, std::string_view /*value*/) {
    rows->push_back({Space::kMeta, std::string(key), std::nullopt});
    return true;
  };
  // '0' follows '/'.
  const Status scanned = engine->Scan(Space::kMeta, "journal/", "journal0", remove);
  return scanned ? engine->Scan(Space::kMeta, "single/", "single0", remove) : scanned;
}

}  // namespace

Result<WriteBatch> MigrationOf(Engine* engine, uint32_t format) {
  WriteBatch rows;
  if (format != 0) {
    const Status removed = RemoveLeadersJournal(engine, &rows);
    if (!removed) return std::unexpected(removed.error());
  }
  uint32_t rows_format = format;
  if (format >= kFirstFormatWithRowsFormat) {
    const auto recorded = FormatInRow(engine, kRowsFormatRow);
    if (!recorded) return std::unexpected(recorded.error());
    rows_format = recorded->value_or(format);
    // Nothing keeps it up to date any more, and version 0.6 would believe it after a rollback.
    if (*recorded) rows.push_back({Space::kMeta, std::string(kRowsFormatRow), std::nullopt});
  }
  // Otherwise the node would read all its data to look for chunks without a summary.
  if (rows_format < kFirstFormatWithChunks) rows.push_back(AllSummariesRow());
  if (format >= kCommonFormatMin) return rows;
  rows.push_back({Space::kMeta, FormatRowKey(), FormatRowValue(kCommonFormatMin)});
  return rows;
}

}  // namespace eddy::storage
