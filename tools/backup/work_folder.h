// A private temporary directory under --work-dir. It is removed with this object, or by the next
// eddyctl if this one is killed. A resumable one waits a day for a successor first.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "base/status.h"
#include "tools/backup/backup_folder.h"

namespace eddy::tools {

class WorkFolder {
 public:
  static constexpr std::chrono::hours kKeptFor{24};

  [[nodiscard]] static Result<std::unique_ptr<WorkFolder>> Create(
      const std::string& work_directory);
  // A resumable folder: one with this tag that an earlier process of this user has left, or else a
  // new one.
  [[nodiscard]] static Result<std::unique_ptr<WorkFolder>> Resume(const std::string& work_directory,
                                                                  const std::string& tag);
  ~WorkFolder();
  WorkFolder(const WorkFolder&) = delete;
  WorkFolder& operator=(const WorkFolder&) = delete;

  const std::string& path() const { return path_; }
  std::string work_directory() const;
  // Leaves a resumable folder on the disk. Returns the directory to remove with it.
  const std::string& Keep();

 private:
  static Result<std::unique_ptr<WorkFolder>> Take(std::string root);
  WorkFolder(std::string root, FolderLock lock);

  const std::string root_;
  const std::string path_;
  const FolderLock lock_;
  bool is_kept_ = false;
};

}  // namespace eddy::tools
