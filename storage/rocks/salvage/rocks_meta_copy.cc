#include "storage/rocks/salvage/rocks_meta_copy.h"

#include <filesystem>
#include <set>
#include <system_error>
#include <vector>

#include "storage/rocks/durable_file.h"

namespace eddy::storage {

namespace {

namespace fs = std::filesystem;

constexpr std::string_view kDirectory = "meta-copy";

fs::path CopyOf(const fs::path& table) {
  return table.parent_path() / kDirectory / table.filename();
}

// Whole under its name, or not there.
bool CopyWhole(const fs::path& from, const fs::path& to) {
  const fs::path half = to.string() + ".half";
  std::error_code failed;
  fs::create_directory(to.parent_path(), failed);
  if (!fs::copy_file(from, half, fs::copy_options::overwrite_existing, failed) || !SyncPath(half)) {
    fs::remove(half, failed);
    return false;
  }
  fs::rename(half, to, failed);
  return !failed && SyncPath(to.parent_path()).has_value();
}

void Keep(const fs::path& table) {
  std::error_code ignored;
  if (!fs::exists(CopyOf(table), ignored)) CopyWhole(table, CopyOf(table));
}

bool IsOfMeta(std::string_view family) {
  return family == kSpaceNames[static_cast<size_t>(Space::kMeta)];
}

}  // namespace

void KeepMetaCopies(const Families& families) {
  std::vector<rocksdb::LiveFileMetaData> tables;
  families.db()->GetLiveFilesMetaData(&tables);
  std::set<fs::path> needed;
  for (const rocksdb::LiveFileMetaData& table : tables) {
    if (!IsOfMeta(table.column_family_name)) continue;
    const fs::path path = table.db_path + table.name;
    Keep(path);
    needed.insert(path.filename());
  }
  std::error_code ignored;
  const fs::path copies = fs::path(families.db()->GetName()) / kDirectory;
  for (fs::directory_iterator copy(copies, ignored), end; !ignored && copy != end;
       copy.increment(ignored)) {
    std::error_code failed;
    if (!needed.contains(copy->path().filename())) fs::remove(copy->path(), failed);
  }
}

bool RestoreMetaTable(const std::string& table) {
  std::error_code ignored;
  return fs::exists(CopyOf(table), ignored) && CopyWhole(CopyOf(table), table);
}

void MetaCopier::OnFlushCompleted(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& info) {
  if (IsOfMeta(info.cf_name)) Keep(info.file_path);
}

void MetaCopier::OnCompactionCompleted(rocksdb::DB* /*db*/,
                                       const rocksdb::CompactionJobInfo& info) {
  if (!IsOfMeta(info.cf_name)) return;
  for (const std::string& table : info.output_files) Keep(table);
}

}  // namespace eddy::storage
