#include "tools/backup/create/backup_verification.h"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

#include "tools/backup/bucket_settings.h"
#include "tools/ctl/interrupt.h"

namespace eddy::tools {

Result<std::vector<BackupFlaw>> VerifyBackup(BackupPlace* place, const FoundBackup& backup,
                                             Progress* progress) {
  const BackupManifest& manifest = *backup.manifest;
  const auto opened = place->Open(backup);
  if (!opened) return std::unexpected(opened.error());
  LocalBackup& local = **opened;
  uint64_t done = 0;
  const uint64_t total = manifest.bytes();
  const auto read = [&](uint64_t bytes) {
    done += bytes;
    progress->Update(done, std::max(done, total), done >> 20);
    return !Interrupted();
  };
  std::vector<BackupFlaw> flaws;
  for (const BackupNode& node : manifest.nodes) {
    const auto loaded = local.Load({node}, read);
    if (Interrupted()) break;
    if (!loaded) return std::unexpected(loaded.error());
    flaws.insert(flaws.end(), loaded->begin(), loaded->end());
    // Errors about the rows of a damaged copy would name files that the operator does not have.
    const bool readable = loaded->empty() || !local.is_copy();
    const auto checked =
        readable ? CheckRows(local.directory() + "/" + node.name, manifest.cluster, node, read)
                 : CheckedRows();
    local.Unload(node);
    if (!readable) continue;
    if (!checked) {
      flaws.push_back({node.name, checked.error().text});
      continue;
    }
    flaws.insert(flaws.end(), checked->flaws.begin(), checked->flaws.end());
    if (node.rows && checked->flaws.empty() && checked->rows != *node.rows) {
      flaws.push_back({node.name, fmt::format("has {} records instead of {}", checked->rows.records,
                                              node.rows->records)});
    }
  }
  if (Interrupted()) return Fail(Code::kUnavailable, "interrupted: not everything was read");
  // An old one has none.
  const std::string buckets = local.directory() + "/" + kBucketsFileName;
  if (std::error_code ignored; std::filesystem::exists(buckets, ignored)) {
    const auto text = ReadWholeFile(buckets, kManifestBytesMax);
    const Result<BucketSettings> sound =
        text ? BucketSettings::Decode(*text) : std::unexpected(text.error());
    if (!sound) flaws.push_back({kBucketsFileName, sound.error().text});
  }
  return flaws;
}

void NoteDamagedFiles(const Output& output, BackupPlace* place, const BackupManifest& backup,
                      const std::vector<BackupFlaw>& flaws) {
  const Status marked = MarkDamagedFiles(place->store_of_marks(), backup, flaws);
  if (!marked) output.Aside("WARNING: " + marked.error().text);
}

}  // namespace eddy::tools
