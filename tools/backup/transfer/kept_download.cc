#include "tools/backup/transfer/kept_download.h"

#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <system_error>
#include <vector>

#include <fmt/format.h>

#include "base/text/figures.h"
#include "tools/backup/transfer/file_download.h"

namespace eddy::tools {

namespace {

std::vector<std::filesystem::path> FilesOfDownload(const WorkFolder& folder) {
  std::vector<std::filesystem::path> paths;
  std::error_code error;
  std::filesystem::directory_iterator entry(folder.path(), error);
  for (; !error && entry != std::filesystem::end(entry); entry.increment(error))
    paths.push_back(entry->path());
  return paths;
}

}  // namespace

Status KeptDownload::Open(const std::string& place) {
  if (folder_) return {};
  auto folder = WorkFolder::Resume(work_directory_, Sha256Hex(place).substr(0, 16));
  if (!folder) return std::unexpected(folder.error());
  folder_ = std::move(*folder);
  return {};
}

// An object that was uploaded again may have been damaged before.
std::string KeptDownload::Want(const StoredObject& object) {
  const std::string version =
      fmt::format("{} {}", object.name, object.modified.time_since_epoch().count());
  return *wanted_.insert(folder_->path() + "/" + Sha256Hex(version)).first;
}

Status KeptDownload::Lend(const std::string& path, const std::optional<FileCipher>& cipher,
                          const std::string& to) {
  if (IsLent(path)) return LinkFile(loans_.at(path).to, to);
  // With a hard link, the download also survives a kill.
  if (!cipher && ::link(path.c_str(), to.c_str()) == 0) return {};
  if (std::rename(path.c_str(), to.c_str()) != 0) return SystemError("rename", path);
  Status decrypted = cipher ? ApplyCipherToFile(*cipher, to) : Status();
  if (decrypted) loans_[path] = {.to = to, .cipher = cipher};
  return decrypted;
}

void KeptDownload::TakeBack(const std::string& directory) {
  std::erase_if(loans_, [&](const auto& entry) {
    const auto& [path, loan] = entry;
    if (!loan.to.starts_with(directory + "/")) return false;
    if (!loan.cipher || ApplyCipherToFile(*loan.cipher, loan.to))
      (void)std::rename(loan.to.c_str(), path.c_str());
    return true;
  });
}

void KeptDownload::RemoveAllBut(const std::set<std::string>& wanted) const {
  for (const std::filesystem::path& path : FilesOfDownload(*folder_)) {
    std::error_code ignored;
    if (!wanted.contains(folder_->path() + "/" + path.stem().string()) &&
        std::filesystem::hard_link_count(path, ignored) == 1)
      std::filesystem::remove(path, ignored);
  }
}

std::string KeptDownload::Keep() {
  if (!folder_) return {};
  // A restore from several backups may have stopped before it has asked for all their files.
  std::set<std::string> kept = wanted_;
  const auto since = std::filesystem::file_time_type::clock::now() - WorkFolder::kKeptFor;
  for (const std::filesystem::path& path : FilesOfDownload(*folder_)) {
    std::error_code ignored;
    if (std::filesystem::last_write_time(path, ignored) > since) kept.insert(path);
  }
  RemoveAllBut(kept);
  uint64_t bytes = 0;
  for (const std::filesystem::path& path : FilesOfDownload(*folder_))
    bytes += DownloadedBytesAt(path);
  if (bytes == 0) return {};
  return fmt::format(
      "The next restore reuses the {} that were downloaded. To free the space now: rm -r {}",
      FormatBytes(bytes), ShellQuoted(folder_->Keep()));
}

}  // namespace eddy::tools
