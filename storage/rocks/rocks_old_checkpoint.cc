#include "storage/rocks/rocks_old_checkpoint.h"

#include <filesystem>
#include <memory>
#include <optional>
#include <system_error>
#include <utility>

#include <rocksdb/db.h>

#include "storage/features/log/log_row.h"
#include "storage/identity.h"
#include "storage/records/record_codec.h"
#include "storage/rocks/rocks_families.h"
#include "storage/rocks/rocks_options.h"

namespace eddy::storage {

namespace {

static_assert(kFormatVersion == 21, "can the old tool restore the new format's rows?");

// Adds the log's row without its sections to `rows`. False: a restore needs them, or it is damaged.
bool RewriteLogForOldTool(Families* families, const std::string& key, WriteBatch* rows) {
  std::string stored;
  const rocksdb::Status read =
      families->db()->Get(rocksdb::ReadOptions(), families->Of(Space::kData), key, &stored);
  if (!read.ok()) return read.IsNotFound();
  const Result<uint64_t> remembered_since = UnsealRecord(key, &stored);
  if (!remembered_since) return false;
  if (FormatOfLogRow(stored) <= kFormatOfMask) return true;
  Result<LogRow> row = DecodeLogRow(stored);
  if (!row || !row->clearings.empty()) return false;
  row->time = WallTime();
  row->messages = {};
  row->pages = {};
  std::string plain = EncodeLogRow(*row);
  SealRecord(key, *remembered_since, &plain);
  rows->push_back(Write{Space::kData, key, std::move(plain)});
  return true;
}

Result<std::unique_ptr<Families>> OpenCheckpoint(const std::string& directory) {
  RocksOptions options = MakeRocksOptions(RocksEngine::kMemoryLimitBytesMin);
  // The tool pauses transactions meanwhile, so read and write as little as possible.
  options.database.max_open_files = 20;
  options.database.skip_stats_update_on_db_open = true;
  options.database.allow_fallocate = false;
  for (rocksdb::ColumnFamilyOptions& space : options.spaces) space.disable_auto_compactions = true;
  return Families::Open(directory, options, Families::Access::kWrite);
}

// Empty if there are none.
Result<std::string> SettingsOfCheckpoint(Families* families) {
  std::string settings;
  const rocksdb::Status read = families->db()->Get(
      rocksdb::ReadOptions(), families->Of(Space::kMeta), SettingsRowKey(), &settings);
  if (read.IsNotFound()) return settings;
  const Status sound = read.ok() ? UnsealRow(SettingsRowKey(), &settings) : ToStatus(read);
  if (!sound) return std::unexpected(sound.error());
  return settings;
}

Status WriteToCheckpoint(Families* families, const WriteBatch& rows) {
  for (const Write& row : rows) {
    const rocksdb::Status put = families->db()->Put(
        rocksdb::WriteOptions(), families->Of(row.space), row.key, row.value.value_or(""));
    if (!put.ok()) return ToStatus(put);
  }
  return {};
}

// For a tool of version 0.4 or later. `format`: what the rows need.
Status RelabelCheckpoint(const std::string& directory, uint32_t format, uint32_t tool_format) {
  const auto opened = OpenCheckpoint(directory);
  if (!opened) return std::unexpected(opened.error());
  if (format <= tool_format) {
    return WriteToCheckpoint(opened->get(),
                             {Write{Space::kMeta, FormatRowKey(), FormatRowValue(format)}});
  }
  const Result<std::string> settings = SettingsOfCheckpoint(opened->get());
  if (!settings) return std::unexpected(settings.error());
  return WriteToCheckpoint(opened->get(), MaskIdentity(format, *settings, tool_format));
}

Status MaskCheckpoint(const std::string& directory, uint32_t format,
                      const std::vector<std::string>& log_keys) {
  const auto opened = OpenCheckpoint(directory);
  if (!opened) return std::unexpected(opened.error());
  Families& families = **opened;
  if (families.Of(Space::kUndo) != nullptr) {
    if (Status dropped = families.Replace(Space::kUndo, nullptr); !dropped) return dropped;
  }
  const Result<std::string> settings = SettingsOfCheckpoint(&families);
  if (!settings) return std::unexpected(settings.error());
  WriteBatch rows;
  // The old tool would restore items with their events, and cannot read the keys of batches.
  bool is_restorable = format < kFormatOfTableStreams;
  // All of them, so that replicas with the same ballot keep equal rows.
  for (const std::string& key : log_keys) {
    if (!RewriteLogForOldTool(&families, key, &rows)) is_restorable = false;
  }
  if (is_restorable) {
    rows.push_back(Write{Space::kMeta, FormatRowKey(), FormatRowValue(kFormatOfMask)});
  } else {
    for (Write& row : MaskIdentity(format, *settings)) rows.push_back(std::move(row));
  }
  return WriteToCheckpoint(&families, rows);
}

}  // namespace

Status CheckpointForOldTool(RocksEngine* engine, const std::string& directory,
                            const std::vector<std::string>& log_keys, uint32_t tool_format) {
  if (Status made = engine->Checkpoint(directory); !made) return made;
  const Result<uint32_t> format = FormatOf(engine);
  if (!format) return std::unexpected(format.error());
  if (*format <= tool_format) return {};
  const Result<uint32_t> needed = FormatOfRows(engine);
  if (!needed) return std::unexpected(needed.error());
  Status masked = tool_format <= kFormatOfMask ? MaskCheckpoint(directory, *needed, log_keys)
                                               : RelabelCheckpoint(directory, *needed, tool_format);
  for (const char* name : {"LOCK", "LOG"}) {
    std::error_code ignored;
    std::filesystem::remove(std::filesystem::path(directory) / name, ignored);
  }
  return masked;
}

}  // namespace eddy::storage
