#include "tools/backup/work_folder.h"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <string_view>
#include <system_error>
#include <vector>

#include <fmt/format.h>

#include "tools/backup/store/encryption.h"

namespace eddy::tools {

namespace {

constexpr std::string_view kCopyPrefix = "eddyctl-backup-copy-";
constexpr std::string_view kResumablePrefix = "eddyctl-backup-download-";
// Inside the locked directory, and created after the lock is held.
constexpr const char* kCopyFolder = "backup";

// Other users may have put anything into a shared directory.
std::vector<std::string> OwnWorkFolders(const std::string& work_directory,
                                        std::string_view prefix) {
  std::vector<std::string> roots;
  std::error_code error;
  std::filesystem::directory_iterator entry(work_directory, error);
  for (; !error && entry != std::filesystem::end(entry); entry.increment(error)) {
    const std::filesystem::path& path = entry->path();
    struct stat status = {};
    std::error_code ignored;
    const bool is_ours = path.filename().string().starts_with(prefix) &&
                         ::lstat(path.c_str(), &status) == 0 && S_ISDIR(status.st_mode) &&
                         status.st_uid == ::geteuid() &&
                         std::filesystem::exists(path / kCopyFolder, ignored);
    if (is_ours) roots.push_back(path);
  }
  return roots;
}

void RemoveAbandonedCopies(const std::string& work_directory) {
  std::error_code ignored;
  std::vector<std::string> roots = OwnWorkFolders(work_directory, kResumablePrefix);
  std::erase_if(roots, [&](const std::string& root) {
    const auto used = std::filesystem::last_write_time(root + "/" + kCopyFolder, ignored);
    return used > std::filesystem::file_time_type::clock::now() - WorkFolder::kKeptFor;
  });
  for (const std::string& root : OwnWorkFolders(work_directory, kCopyPrefix)) roots.push_back(root);
  for (const std::string& root : roots) {
    if (const auto lock = FolderLock::Take(root)) std::filesystem::remove_all(root, ignored);
  }
}

}  // namespace

Result<std::unique_ptr<WorkFolder>> WorkFolder::Create(const std::string& work_directory) {
  RemoveAbandonedCopies(work_directory);
  return Take(fmt::format("{}/{}{}", work_directory, kCopyPrefix, RandomHex(16)));
}

Result<std::unique_ptr<WorkFolder>> WorkFolder::Resume(const std::string& work_directory,
                                                       const std::string& tag) {
  RemoveAbandonedCopies(work_directory);
  const std::string prefix = fmt::format("{}{}-", kResumablePrefix, tag);
  for (const std::string& root : OwnWorkFolders(work_directory, prefix)) {
    if (auto folder = Take(root)) return folder;
  }
  return Take(fmt::format("{}/{}{}", work_directory, prefix, RandomHex(8)));
}

Result<std::unique_ptr<WorkFolder>> WorkFolder::Take(std::string root) {
  auto lock = FolderLock::Take(root);
  if (!lock) {
    return Fail(Code::kIo, lock.error().text + "; choose another directory with --work-dir");
  }
  std::unique_ptr<WorkFolder> folder(new WorkFolder(std::move(root), std::move(*lock)));
  if (Status made = MakePrivateDirectories(folder->path()); !made) {
    return std::unexpected(made.error());
  }
  return folder;
}

WorkFolder::WorkFolder(std::string root, FolderLock lock)
    : root_(std::move(root)), path_(root_ + "/" + kCopyFolder), lock_(std::move(lock)) {}

WorkFolder::~WorkFolder() {
  std::error_code ignored;
  if (!is_kept_) std::filesystem::remove_all(root_, ignored);
}

const std::string& WorkFolder::Keep() {
  is_kept_ = true;
  std::error_code ignored;
  std::filesystem::last_write_time(path_, std::filesystem::file_time_type::clock::now(), ignored);
  return root_;
}

std::string WorkFolder::work_directory() const {
  return std::filesystem::path(root_).parent_path().string();
}

}  // namespace eddy::tools
