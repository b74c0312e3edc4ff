#include "tools/backup/work_folder.h"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <string_view>
#include <system_error>

#include <fmt/format.h>

#include "tools/backup/store/encryption.h"

namespace eddy::tools {

namespace {

constexpr std::string_view kCopyPrefix = "eddyctl-backup-copy-";
// Inside the locked directory, and created after the lock is held.
constexpr const char* kCopyFolder = "backup";

void RemoveAbandonedCopies(const std::string& work_directory) {
  std::error_code error;
  std::filesystem::directory_iterator entry(work_directory, error);
  for (; !error && entry != std::filesystem::end(entry); entry.increment(error)) {
    const std::filesystem::path& path = entry->path();
    struct stat status = {};
    std::error_code ignored;
    const bool is_ours = path.filename().string().starts_with(kCopyPrefix) &&
                         ::lstat(path.c_str(), &status) == 0 && S_ISDIR(status.st_mode) &&
                         status.st_uid == ::geteuid() &&
                         std::filesystem::exists(path / kCopyFolder, ignored);
    if (is_ours && FolderLock::Take(path)) std::filesystem::remove_all(path, ignored);
  }
}

}  // namespace

Result<std::unique_ptr<WorkFolder>> WorkFolder::Create(const std::string& work_directory) {
  RemoveAbandonedCopies(work_directory);
  std::string root = fmt::format("{}/{}{}", work_directory, kCopyPrefix, RandomHex(16));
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
  std::filesystem::remove_all(root_, ignored);
}

std::string WorkFolder::work_directory() const {
  return std::filesystem::path(root_).parent_path().string();
}

}  // namespace eddy::tools
