// The files that a restore has downloaded, in a private folder that the next restore from the same
// place takes over. They are named by their content, so a later backup shares those of an earlier
// one. The folder is removed with this object, unless Keep was called or the process is killed; a
// later eddyctl then removes it after WorkFolder::kKeptFor.
//
// The files of an encrypted backup are encrypted here too. So that the disk holds each file once,
// it is lent to the copy that RocksDB reads, and is plain only while it is there. One thread.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/status.h"
#include "tools/backup/store/encryption.h"
#include "tools/backup/store/object_store.h"
#include "tools/backup/work_folder.h"

namespace eddy::tools {

class KeptDownload {
 public:
  // Creates nothing before Open. `accepts_damage`: a damaged file is not fetched a second time.
  KeptDownload(std::string work_directory, bool accepts_damage)
      : work_directory_(std::move(work_directory)), accepts_damage_(accepts_damage) {}

  bool accepts_damage() const { return accepts_damage_; }

  // May be repeated with the same `place`, which is any text that identifies it.
  [[nodiscard]] Status Open(const std::string& place);
  // Where the file belongs; from now on it counts as wanted. Other files whose names begin with
  // this path belong to it. Requires Open.
  std::string Want(const StoredObject& object);
  // Makes the file at `path` appear at `to`, decrypted. It needs no download while it is lent.
  [[nodiscard]] Status Lend(const std::string& path, const std::optional<FileCipher>& cipher,
                            const std::string& to);
  bool IsLent(const std::string& path) const { return loans_.contains(path); }
  // Before `directory` is removed, takes back the files that were lent to it.
  void TakeBack(const std::string& directory);
  // No later restore needs the files, so they are not worth taking back.
  void ForgetLoans() { loans_.clear(); }
  // Removes the files that neither `wanted` has the paths of, nor a hard link uses.
  void RemoveAllBut(const std::set<std::string>& wanted) const;
  // Leaves the wanted files on the disk, and those of the last WorkFolder::kKeptFor. Returns a
  // sentence for the operator, or nothing if there are none.
  std::string Keep();

 private:
  struct Loan {
    std::string to;
    std::optional<FileCipher> cipher;
  };

  const std::string work_directory_;
  const bool accepts_damage_;
  std::map<std::string, Loan> loans_;  // the files that have left the folder, by their paths in it
  std::unique_ptr<WorkFolder> folder_;
  std::set<std::string> wanted_;
};

}  // namespace eddy::tools
