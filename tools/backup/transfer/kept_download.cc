#include "tools/backup/transfer/kept_download.h"

#include <filesystem>
#include <system_error>

#include <fmt/format.h>

#include "base/ids.h"
#include "base/text/figures.h"
#include "tools/backup/store/encryption.h"
#include "tools/backup/transfer/file_download.h"

namespace eddy::tools {

Status KeptDownload::Open(const std::string& place) {
  if (folder_) return {};
  auto folder = WorkFolder::Resume(work_directory_, Sha256Hex(place).substr(0, 16));
  if (!folder) return std::unexpected(folder.error());
  folder_ = std::move(*folder);
  return {};
}

std::string KeptDownload::Want(const std::string& node, const BackupFile& file) {
  const std::string content =
      fmt::format("{}/{}/{}", node, file.name, IdToHex(file.xxh3.high, file.xxh3.low));
  return *wanted_.insert(folder_->path() + "/" + Sha256Hex(content)).first;
}

void KeptDownload::RemoveAllBut(const std::set<std::string>& wanted) const {
  std::error_code error;
  std::filesystem::directory_iterator entry(folder_->path(), error);
  for (; !error && entry != std::filesystem::end(entry); entry.increment(error)) {
    const std::filesystem::path& path = entry->path();
    std::error_code ignored;
    if (!wanted.contains(folder_->path() + "/" + path.stem().string()) &&
        std::filesystem::hard_link_count(path, ignored) == 1)
      std::filesystem::remove(path, ignored);
  }
}

std::string KeptDownload::Keep() {
  if (!folder_) return {};
  RemoveAllBut(wanted_);
  uint64_t bytes = 0;
  for (const std::string& path : wanted_) bytes += DownloadedBytesAt(path);
  if (bytes == 0) return {};
  return fmt::format(
      "The next restore reuses the {} that were downloaded. They are not encrypted, and only this "
      "user can read them. To free the space now: rm -r {}",
      FormatBytes(bytes), ShellQuoted(folder_->Keep()));
}

}  // namespace eddy::tools
