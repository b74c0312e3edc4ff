#include "storage/rocks/salvage/rocks_salvage.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <system_error>
#include <utility>

#include <fmt/core.h>
#include <rocksdb/convenience.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/write_batch.h>

#include "base/check.h"
#include "storage/rocks/durable_file.h"
#include "storage/rocks/salvage/rocks_corrupt_files.h"
#include "storage/rocks/salvage/rocks_meta_copy.h"
#include "storage/rocks/salvage/rocks_reclaim.h"
#include "storage/rocks/salvage/rocks_reindex.h"
#include "storage/rocks/space/rocks_undo.h"

namespace eddy::storage {

namespace {

namespace fs = std::filesystem;

std::string SalvageMarkerOf(const std::string& directory) { return directory + "/SALVAGE"; }

Status RemoveMarker(const std::string& directory) {
  if (::unlink(SalvageMarkerOf(directory).c_str()) != 0 && errno != ENOENT) {
    return Fail(Code::kIo, fmt::format("cannot remove {}", SalvageMarkerOf(directory)));
  }
  return SyncPath(directory);
}

// A directory that goes with what is in it.
class ScratchDirectory {
 public:
  explicit ScratchDirectory(std::string path) : path_(std::move(path)) {
    std::error_code ignored;
    fs::remove_all(path_, ignored);
    fs::create_directory(path_, ignored);
  }
  ~ScratchDirectory() {
    std::error_code ignored;
    fs::remove_all(path_, ignored);
  }
  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;

  const std::string& path() const { return path_; }

 private:
  const std::string path_;
};

// The tables of one space.
struct Tables {
  std::vector<rocksdb::LiveFileMetaData> sound;
  std::vector<rocksdb::LiveFileMetaData> bad;
  std::vector<KeyRange> gaps;  // of the bad ones that were reindexed
  bool all_open = true;
};

std::string PathOf(const rocksdb::LiveFileMetaData& table) { return table.db_path + table.name; }

std::vector<rocksdb::LiveFileMetaData> LiveTablesOf(const Families& families, Space space) {
  std::vector<rocksdb::LiveFileMetaData> tables;
  families.db()->GetLiveFilesMetaData(&tables);
  std::erase_if(tables, [&](const rocksdb::LiveFileMetaData& table) {
    return table.column_family_name != families.Of(space)->GetName();
  });
  return tables;
}

// In an opening of its own, because a database keeps the indexes that it has read.
Status ReindexTablesThatDoNotOpen(const std::string& directory, const RocksOptions& options,
                                  ReindexingFileSystem* files) {
  const auto families = Families::Open(directory, options, Families::Access::kWrite);
  if (!families.has_value()) return std::unexpected(families.error());
  for (const Space space : {Space::kData, Space::kHints}) {
    const rocksdb::Options reading(options.database, options.spaces[static_cast<size_t>(space)]);
    for (const rocksdb::LiveFileMetaData& table : LiveTablesOf(**families, space)) {
      if (!IsRot(rocksdb::SstFileReader(reading).Open(PathOf(table)))) continue;
      if (Status reindexed = files->Reindex(table); !reindexed.has_value()) return reindexed;
    }
  }
  return {};
}

Result<Tables> SortTables(const Families& families, const ReindexingFileSystem& files,
                          const RocksOptions& options, Space space) {
  const rocksdb::Options reading(options.database, options.spaces[static_cast<size_t>(space)]);
  Tables tables;
  for (rocksdb::LiveFileMetaData& table : LiveTablesOf(families, space)) {
    const std::string path = PathOf(table);
    const ReindexingFileSystem::Table* const reindexed = files.Find(path);
    bool opens = false;
    const auto verify = [&] {
      // Only opening it reads every partition of its index and its filter.
      rocksdb::Status opened = rocksdb::SstFileReader(reading).Open(path);
      opens = opened.ok();
      if (!opens) return opened;
      return rocksdb::VerifySstFileChecksum(reading, rocksdb::EnvOptions(), rocksdb::ReadOptions(),
                                            path, table.largest_seqno);
    };
    rocksdb::Status verified = verify();
    if (space == Space::kMeta && IsRot(verified) && RestoreMetaTable(path)) verified = verify();
    if (verified.ok() && reindexed == nullptr) {
      tables.sound.push_back(std::move(table));
      continue;
    }
    if (!verified.ok() && !IsRot(verified)) return std::unexpected(ToError(verified));
    tables.all_open &= opens;
    if (reindexed != nullptr) {
      tables.gaps.insert(tables.gaps.end(), reindexed->gaps.begin(), reindexed->gaps.end());
    }
    tables.bad.push_back(std::move(table));
  }
  return tables;
}

// A family with these tables, each in its level.
Result<rocksdb::ColumnFamilyHandle*> MakeFamily(rocksdb::DB* db, const std::string& name,
                                                const rocksdb::ColumnFamilyOptions& options,
                                                std::vector<rocksdb::LiveFileMetaData> tables) {
  rocksdb::ColumnFamilyHandle* made = nullptr;
  if (tables.empty()) {
    const auto created = db->CreateColumnFamily(options, name, &made);
    if (!created.ok()) return std::unexpected(ToError(created));
    return made;
  }
  // Links, since an import takes the files away that it is given.
  const ScratchDirectory links(db->GetName() + "/salvage");
  for (rocksdb::LiveFileMetaData& table : tables) {
    std::error_code failed;
    fs::create_hard_link(PathOf(table), links.path() + table.name, failed);
    if (failed) {
      return Fail(Code::kIo, fmt::format("cannot link {}: {}", PathOf(table), failed.message()));
    }
    table.db_path = links.path();
  }
  rocksdb::ExportImportFilesMetaData import;
  import.db_comparator_name = options.comparator->Name();
  import.files = std::move(tables);
  rocksdb::ImportColumnFamilyOptions taking;
  taking.move_files = true;
  const auto imported = db->CreateColumnFamilyWithImport(options, name, taking, import, &made);
  if (!imported.ok()) return std::unexpected(ToError(imported));
  return made;
}

// `*lost`: the ranges of tokens in which something was, or may have been, that is gone.
Status SalvageSpace(const RocksOptions& options, const ReindexingFileSystem& files, Space space,
                    Families* families, SalvageReport* report, std::set<TokenRange>* lost) {
  rocksdb::DB* db = families->db();
  rocksdb::ColumnFamilyHandle* old = families->Of(space);
  if (old == nullptr) return {};
  Result<Tables> sorted = SortTables(*families, files, options, space);
  if (!sorted.has_value()) return std::unexpected(sorted.error());
  Tables& tables = *sorted;
  if (tables.bad.empty()) return {};
  if (space == Space::kMeta) {
    return Fail(Code::kCorruption, "the rows that identify this node are corrupt");
  }
  for (const rocksdb::LiveFileMetaData& table : tables.bad) {
    constexpr size_t kNamedTablesMax = 3;
    const std::string kept = KeepCorruptFile(PathOf(table));
    if (++report->bad_tables <= kNamedTablesMax) report->kept += kept;
  }
  if (Status forgotten = ForgetUndoWindows(*families); !forgotten) return forgotten;
  if (space == Space::kUndo) return families->Replace(space, nullptr);
  const std::string_view name = kSpaceNames[static_cast<size_t>(space)];
  Result<rocksdb::ColumnFamilyHandle*> fresh =
      MakeFamily(db, old->GetName() == name ? OtherFamilyName(name) : std::string(name),
                 options.spaces[static_cast<size_t>(space)], std::move(tables.sound));
  if (!fresh.has_value()) return std::unexpected(fresh.error());
  for (const KeyRange& gap : tables.gaps) AddRanges(space, gap, lost);
  Status reclaimed;
  for (const KeyRange& range : Disjoint(tables.bad)) {
    if (!tables.all_open) {
      // Reclaim would fail to read, and so drop the rows of the sound tables too.
      AddRanges(space, range, lost);
    } else if (reclaimed.has_value()) {
      reclaimed = Reclaim(db, space, range, tables.bad, old, *fresh, lost);
    }
  }
  if (reclaimed.has_value()) {
    reclaimed = ToStatus(db->Flush(rocksdb::FlushOptions(), *fresh));
  }
  // Of hints it is the owners who notice.
  if (reclaimed.has_value() && space == Space::kData) {
    reclaimed = MarkDamaged(*families, {lost->begin(), lost->end()});
  }
  if (reclaimed.has_value()) return families->Replace(space, *fresh);
  CHECK(db->DestroyColumnFamilyHandle(*fresh).ok());
  return reclaimed;
}

}  // namespace

Status AskForSalvage(const std::string& directory) {
  return WriteFileDurably(SalvageMarkerOf(directory), "", 0644);
}

bool SalvageIsAskedFor(const std::string& directory) {
  std::error_code ignored;
  return fs::exists(SalvageMarkerOf(directory), ignored);
}

Result<SalvageReport> Salvage(const std::string& directory, RocksOptions options) {
  // Bad tables are what it is for. Nothing is to be compacted, since that would end at them.
  options.database.paranoid_checks = false;
  for (rocksdb::ColumnFamilyOptions& space : options.spaces) {
    space.disable_auto_compactions = true;
  }
  const auto files = std::make_shared<ReindexingFileSystem>(options.database.env->GetFileSystem());
  if (Status reindexed = ReindexTablesThatDoNotOpen(directory, options, files.get()); !reindexed) {
    return std::unexpected(reindexed.error());
  }
  const std::unique_ptr<rocksdb::Env> env = rocksdb::NewCompositeEnv(files);
  options.database.env = env.get();
  options.database.verify_sst_unique_id_in_manifest = false;  // a reindexed table has no id
  Result<std::unique_ptr<Families>> opened =
      Families::Open(directory, options, Families::Access::kWrite);
  if (!opened.has_value()) return std::unexpected(opened.error());
  Families* families = opened->get();
  SalvageReport report;
  Status salvaged = families->DropLeftovers();
  std::set<TokenRange> damaged;
  std::set<TokenRange> ignored;
  for (const Space space : {Space::kMeta, Space::kData, Space::kHints, Space::kUndo}) {
    if (!salvaged.has_value()) break;
    salvaged = SalvageSpace(options, *files, space, families, &report,
                            space == Space::kData ? &damaged : &ignored);
  }
  if (!salvaged.has_value()) return std::unexpected(salvaged.error());
  report.damaged.assign(damaged.begin(), damaged.end());
  opened->reset();
  if (Status done = RemoveMarker(directory); !done.has_value()) {
    return std::unexpected(done.error());
  }
  return report;
}

Status MarkDamaged(const Families& families, const std::vector<TokenRange>& ranges) {
  if (Status forgotten = ForgetUndoWindows(families); !forgotten) return forgotten;
  rocksdb::WriteBatch batch;
  for (const TokenRange range : ranges) {
    const auto put =
        batch.Put(families.Of(Space::kMeta), DamageRowKey(range), DamageRowValue(range));
    if (!put.ok()) return ToStatus(put);
  }
  rocksdb::WriteOptions synced;
  synced.sync = true;
  return ToStatus(families.db()->Write(synced, &batch));
}

}  // namespace eddy::storage
