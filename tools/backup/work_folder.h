// A private temporary directory under --work-dir. It is removed with this object, or by the next
// eddyctl if this one is killed.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "base/status.h"
#include "tools/backup/backup_folder.h"

namespace eddy::tools {

class WorkFolder {
 public:
  [[nodiscard]] static Result<std::unique_ptr<WorkFolder>> Create(
      const std::string& work_directory);
  ~WorkFolder();
  WorkFolder(const WorkFolder&) = delete;
  WorkFolder& operator=(const WorkFolder&) = delete;

  const std::string& path() const { return path_; }
  std::string work_directory() const;

 private:
  WorkFolder(std::string root, FolderLock lock);

  const std::string root_;
  const std::string path_;
  const FolderLock lock_;
};

}  // namespace eddy::tools
