#include "storage/rocks/rocks_old_checkpoint.h"

#include <filesystem>
#include <system_error>

#include <rocksdb/db.h>

#include "storage/identity.h"
#include "storage/record_codec.h"
#include "storage/rocks/rocks_families.h"
#include "storage/rocks/rocks_options.h"

namespace eddy::storage {

namespace {

Status MaskCheckpoint(const std::string& directory, uint32_t format) {
  RocksOptions options = MakeRocksOptions(RocksEngine::kMemoryLimitBytesMin);
  // The tool pauses transactions meanwhile, so read and write as little as possible.
  options.database.max_open_files = 20;
  options.database.skip_stats_update_on_db_open = true;
  options.database.allow_fallocate = false;
  for (rocksdb::ColumnFamilyOptions& space : options.spaces) space.disable_auto_compactions = true;
  const auto opened = Families::Open(directory, options, Families::Access::kWrite);
  if (!opened) return std::unexpected(opened.error());
  Families& families = **opened;
  if (families.Of(Space::kUndo) != nullptr) {
    if (Status dropped = families.Replace(Space::kUndo, nullptr); !dropped) return dropped;
  }
  rocksdb::ColumnFamilyHandle* const meta = families.Of(Space::kMeta);
  std::string settings;
  const rocksdb::Status read =
      families.db()->Get(rocksdb::ReadOptions(), meta, SettingsRowKey(), &settings);
  if (!read.IsNotFound()) {
    Status sound = read.ok() ? UnsealRow(SettingsRowKey(), &settings) : ToStatus(read);
    if (!sound) return sound;
  }
  for (const Write& row : MaskIdentity(format, settings)) {
    const rocksdb::Status put =
        families.db()->Put(rocksdb::WriteOptions(), meta, row.key, row.value.value_or(""));
    if (!put.ok()) return ToStatus(put);
  }
  return {};
}

}  // namespace

Status CheckpointForOldTool(RocksEngine* engine, const std::string& directory) {
  if (Status made = engine->Checkpoint(directory); !made) return made;
  const Result<uint32_t> format = FormatOf(engine);
  if (!format) return std::unexpected(format.error());
  if (*format <= kFormatOfMask) return {};
  Status masked = MaskCheckpoint(directory, *format);
  for (const char* name : {"LOCK", "LOG"}) {
    std::error_code ignored;
    std::filesystem::remove(std::filesystem::path(directory) / name, ignored);
  }
  return masked;
}

}  // namespace eddy::storage
