#include "storage/rocks/space/rocks_purge.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include <fmt/core.h>
#include <rocksdb/convenience.h>
#include <rocksdb/sst_file_writer.h>

#include "base/text/figures.h"
#include "storage/rocks/salvage/rocks_corrupt_files.h"
#include "storage/rocks/salvage/rocks_meta_copy.h"

namespace eddy::storage {

namespace {

// One compaction covers about this much, which bounds the free space that it needs.
constexpr uint64_t kPurgeSliceBytes = uint64_t{256} << 20;
constexpr size_t kManifestPaddingBytes = size_t{1} << 20;
constexpr int kPurgePausesMax = 1200;

using LiveTables = std::vector<rocksdb::LiveFileMetaData>;

struct PurgeSlice {
  rocksdb::ColumnFamilyHandle* family = nullptr;
  std::optional<std::string> from = {};
  std::optional<std::string> to = {};
  uint64_t bytes = 0;
};

// Together they cover all keys of all families.
std::vector<PurgeSlice> PurgeSlicesOf(const Families& families, LiveTables tables) {
  std::ranges::sort(tables, {}, &rocksdb::LiveFileMetaData::largestkey);
  std::vector<PurgeSlice> slices;
  for (rocksdb::ColumnFamilyHandle* const family : families.all()) {
    slices.push_back({.family = family});
    for (const rocksdb::LiveFileMetaData& table : tables) {
      if (table.column_family_name != family->GetName()) continue;
      slices.back().bytes += table.size;
      if (slices.back().bytes < kPurgeSliceBytes) continue;
      slices.back().to = table.largestkey;
      slices.push_back({.family = family, .from = table.largestkey});
    }
  }
  return slices;
}

Status CompactSlice(rocksdb::DB* db, const PurgeSlice& slice, std::atomic<bool>* stop) {
  std::error_code unknown;
  const uint64_t available = std::filesystem::space(db->GetName(), unknown).available;
  if (available < 2 * slice.bytes + kManifestBytesMax) {
    return Fail(
        Code::kUnavailable,
        fmt::format("{} of free disk space is too little for a purge: run 'eddyctl compact' "
                    "first, or free some disk space",
                    FormatBytes(available)));
  }
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  options.canceled = stop;
  const rocksdb::Slice from = slice.from ? *slice.from : rocksdb::Slice();
  const rocksdb::Slice to = slice.to ? *slice.to : rocksdb::Slice();
  return ToStatus(db->CompactRange(options, slice.family, slice.from ? &from : nullptr,
                                   slice.to ? &to : nullptr));
}

std::vector<std::filesystem::path> ManifestsIn(const std::string& directory) {
  std::vector<std::filesystem::path> manifests;
  std::error_code failed;
  for (std::filesystem::directory_iterator file(directory, failed), end; !failed && file != end;
       file.increment(failed)) {
    if (file->path().filename().string().starts_with("MANIFEST-"))
      manifests.push_back(file->path());
  }
  return manifests;
}

// RocksDB begins a new manifest only when the old one is too large. So this adds and removes a
// table with a very long key, in the family that Eddy does not use.
Status PadManifest(rocksdb::DB* db) {
  const std::string path = db->GetName() + "/manifest-padding";
  rocksdb::ColumnFamilyHandle* const unused = db->DefaultColumnFamily();
  rocksdb::SstFileWriter writer(rocksdb::EnvOptions(), db->GetOptions(unused), unused);
  rocksdb::IngestExternalFileOptions options;
  options.move_files = true;
  options.snapshot_consistency = false;
  rocksdb::Status status = writer.Open(path);
  if (status.ok()) status = writer.Delete(std::string(kManifestPaddingBytes, 'x'));
  if (status.ok()) status = writer.Finish();
  if (status.ok()) status = db->IngestExternalFile(unused, {path}, options);
  if (status.ok()) status = rocksdb::DeleteFilesInRange(db, unused, nullptr, nullptr);
  return ToStatus(status);
}

template <class Condition>
Status AwaitReaders(const PurgeControl& control, Condition have_ended) {
  for (int pauses = 0; !have_ended(); ++pauses) {
    if (pauses < kPurgePausesMax && control.pause()) continue;
    return Fail(Code::kBusy, "a long read or a backup still uses the old files: purge again later");
  }
  return {};
}

}  // namespace

Status PurgeRemovedRows(const Families& families, const PurgeControl& control) {
  rocksdb::DB* const db = families.db();
  // A compaction keeps what a snapshot can see.
  const uint64_t sequence = db->GetLatestSequenceNumber();
  Status ok = AwaitReaders(control, [&] {
    uint64_t oldest = 0;
    db->GetIntProperty(rocksdb::DB::Properties::kOldestSnapshotSequence, &oldest);
    return oldest == 0 || oldest >= sequence;
  });
  if (ok) ok = ToStatus(db->Flush(rocksdb::FlushOptions(), families.all()));
  if (!ok) return ok;

  LiveTables tables;
  db->GetLiveFilesMetaData(&tables);
  const std::vector<PurgeSlice> slices = PurgeSlicesOf(families, tables);
  uint64_t all_bytes = 0;
  for (const PurgeSlice& slice : slices) all_bytes += slice.bytes;
  uint64_t done_bytes = 0;
  for (const PurgeSlice& slice : slices) {
    control.report(done_bytes, all_bytes);
    if (ok = CompactSlice(db, slice, control.stop); !ok) return ok;
    done_bytes += slice.bytes;
  }
  control.report(done_bytes, all_bytes);

  std::vector<std::filesystem::path> old_files = ManifestsIn(db->GetName());
  const auto all_are_gone = [&] {
    std::error_code unknown;
    return std::ranges::none_of(old_files, [&](const auto& path) { return exists(path, unknown); });
  };
  // Each round adds the key twice, and the one after the limit begins the new manifest.
  for (size_t i = 0; i < kManifestBytesMax / (2 * kManifestPaddingBytes) + 1 && !all_are_gone();
       ++i) {
    if (ok = PadManifest(db); !ok) return ok;
  }
  LiveTables remaining;
  db->GetLiveFilesMetaData(&remaining);
  for (const rocksdb::LiveFileMetaData& table : tables) {
    if (std::ranges::count(remaining, table.name, &rocksdb::LiveFileMetaData::name) > 0) continue;
    old_files.emplace_back(table.db_path + table.name);
  }
  ok = AwaitReaders(control, all_are_gone);
  if (std::error_code failed; ok) {
    std::filesystem::remove_all(CorruptFilesOf(db->GetName()), failed);
    if (failed) ok = Fail(Code::kIo, "cannot remove the kept corrupt files: " + failed.message());
  }
  // Twice, because a compaction may replace a table between the listing and the removal.
  KeepMetaCopies(families);
  KeepMetaCopies(families);
  return ok;
}

}  // namespace eddy::storage
