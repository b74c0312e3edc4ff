// The files that a restore has downloaded, in a private folder that the next restore from the same
// place takes over. They are named by their content, so a later backup shares those of an earlier
// one. The folder is removed with this object, unless Keep was called or the process is killed; a
// later eddyctl then removes it after WorkFolder::kKeptFor. One thread.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <utility>

#include "base/status.h"
#include "tools/backup/backup_manifest.h"
#include "tools/backup/work_folder.h"

namespace eddy::tools {

class KeptDownload {
 public:
  // Creates nothing before Open.
  explicit KeptDownload(std::string work_directory) : work_directory_(std::move(work_directory)) {}

  // May be repeated with the same `place`, which is any text that identifies it.
  [[nodiscard]] Status Open(const std::string& place);
  // Where the file belongs; from now on it counts as wanted. Other files whose names begin with
  // this path belong to it. Requires Open.
  std::string Want(const std::string& node, const BackupFile& file);
  // Removes the files that neither `wanted` has the paths of, nor a hard link uses.
  void RemoveAllBut(const std::set<std::string>& wanted) const;
  // Leaves the wanted files on the disk, and those of the last WorkFolder::kKeptFor. Returns a
  // sentence for the operator, or nothing if there are none.
  std::string Keep();

 private:
  const std::string work_directory_;
  std::unique_ptr<WorkFolder> folder_;
  std::set<std::string> wanted_;
};

}  // namespace eddy::tools
