#include "tools/backup/folder_place.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <list>
#include <map>
#include <optional>
#include <ranges>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "storage/rocks/durable_file.h"
#include "tools/backup/catalog/backup_order.h"
#include "tools/backup/store/directory_store.h"
#include "tools/descriptor.h"

namespace eddy::tools {

namespace {

bool FileHasSize(const std::string& path, uint64_t bytes) {
  std::error_code error;
  return std::filesystem::file_size(path, error) == bytes && !error;
}

Status RemoveBackupDirectory(const std::string& path) {
  std::error_code error;
  if (std::filesystem::remove_all(path, error); error) {
    return Fail(Code::kIo, fmt::format("cannot remove {}: {}", path, error.message()));
  }
  return {};
}

// The size of the files that have no hard link outside these directories.
uint64_t BytesOnlyIn(const std::vector<std::string>& directories) {
  std::map<ino_t, nlink_t> links;
  uint64_t bytes = 0;
  for (const std::string& directory : directories) {
    std::error_code error;
    std::filesystem::recursive_directory_iterator entry(directory, error);
    for (; !error && entry != std::filesystem::end(entry); entry.increment(error)) {
      struct stat file = {};
      if (::lstat(entry->path().c_str(), &file) != 0 || !S_ISREG(file.st_mode)) continue;
      if (++links[file.st_ino] == file.st_nlink) bytes += static_cast<uint64_t>(file.st_size);
    }
  }
  return bytes;
}

using DigestsByPath = std::map<std::filesystem::path, Digest>;

class FolderSink final : public BackupSink {
 public:
  FolderSink(std::string directory, std::vector<std::string> earlier, DigestsByPath trusted = {})
      : directory_(std::move(directory)),
        earlier_(std::move(earlier)),
        trusted_(std::move(trusted)) {}

  bool NeedsChecksum(const BackupFile& file) const override { return EarlierOf(file).has_value(); }

  Result<bool> Reuse(const BackupFile& file) override {
    const auto path = EarlierOf(file);
    if (!path) return false;
    const Result<Digest> digest =
        trusted_.contains(*path) ? trusted_.at(*path) : HashFile(*path, nullptr);
    if (!digest || *digest != file.xxh3) return false;
    const Status linked = LinkFile(*path, directory_ + "/" + file.name);
    if (!linked) return std::unexpected(linked.error());
    return true;
  }

  Result<std::unique_ptr<ObjectWriter>> Write(const BackupFile& file) override {
    auto created = PrivateFile::Create(directory_ + "/" + file.name);
    if (!created) return std::unexpected(created.error());
    return std::make_unique<FileWriter>(std::move(*created));
  }

 private:
  // An unfinished file may stay, because its directory is marked as partial.
  class FileWriter final : public ObjectWriter {
   public:
    explicit FileWriter(PrivateFile file) : file_(std::move(file)) {}
    Status Append(std::string_view bytes) override { return file_.Append(bytes); }
    Status Commit() override { return file_.Sync(); }

   private:
    PrivateFile file_;
  };

  std::optional<std::string> EarlierOf(const BackupFile& file) const {
    // Tables alone are written once and never changed.
    if (!file.name.ends_with(".sst")) return std::nullopt;
    for (const std::string& directory : earlier_) {
      std::string path = directory + "/" + file.name;
      if (FileHasSize(path, file.bytes)) return path;
    }
    return std::nullopt;
  }

  const std::string directory_;
  const std::vector<std::string> earlier_;
  const DigestsByPath trusted_;
};

class FolderWriter final : public BackupWriter {
 public:
  FolderWriter(std::string path, BackupList earlier)
      : path_(std::move(path)), partial_(path_ + kPartialSuffix), earlier_(std::move(earlier)) {}

  void TrustStoredFiles() override { trusts_ = true; }

  Result<std::unique_ptr<BackupSink>> SinkFor(const std::string& node) override {
    const std::string directory = partial_ + "/" + node;
    if (Status made = MakePrivateDirectories(directory); !made)
      return std::unexpected(made.error());
    // The newest backup that has this node, then what failed attempts have fetched.
    std::vector<std::string> earlier;
    DigestsByPath trusted;
    for (const FoundBackup& backup : std::views::reverse(earlier_.backups)) {
      if (!backup.manifest) continue;
      const auto stored = std::ranges::find(backup.manifest->nodes, node, &BackupNode::name);
      if (stored == backup.manifest->nodes.end()) continue;
      const std::filesystem::path files = std::filesystem::path(backup.path) / node;
      earlier.push_back(files);
      for (const BackupFile& file : stored->files) {
        if (trusts_) trusted[files / file.name] = file.xxh3;
      }
      break;
    }
    for (const std::string& partial : std::views::reverse(earlier_.partials))
      earlier.push_back(std::filesystem::path(partial) / node);
    return std::make_unique<FolderSink>(directory, std::move(earlier), std::move(trusted));
  }

  std::optional<std::string> DirectoryOf(const std::string& node) const override {
    return partial_ + "/" + node;
  }

  Status KeepAlive() override { return {}; }

  Status Commit(const BackupManifest& manifest, BackupDocuments documents) override {
    Status done;
    for (const BackupNode& node : manifest.nodes) {
      if (done) done = storage::SyncPath(partial_ + "/" + node.name);
    }
    for (const auto& [name, text] : documents) {
      if (done) done = storage::WriteFileDurably(partial_ + "/" + name, text);
    }
    if (done)
      done = storage::WriteFileDurably(partial_ + "/" + kManifestName, EncodeManifest(manifest));
    if (!done) return done;
    if (std::rename(partial_.c_str(), path_.c_str()) != 0) return SystemError("rename", partial_);
    return storage::SyncPath(std::filesystem::path(path_).parent_path());
  }

 private:
  const std::string path_;
  const std::string partial_;
  const BackupList earlier_;
  bool trusts_ = false;
};

class BackupInFolder final : public LocalBackup {
 public:
  explicit BackupInFolder(std::string path) : path_(std::move(path)) {}

  const std::string& directory() const override { return path_; }
  bool is_copy() const override { return false; }

  Result<std::vector<BackupFlaw>> Load(const std::vector<BackupNode>& nodes,
                                       const CheckProgress& progress) override {
    BackupManifest part;
    part.nodes = nodes;
    return CheckFiles(path_, part, progress);
  }

  void Unload(const BackupNode&) override {}

 private:
  const std::string path_;
};

class FolderPlace final : public BackupPlace {
 public:
  FolderPlace(std::string directory, std::shared_ptr<PlaceMemory> memory)
      : directory_(std::move(directory)),
        marks_(OpenDirectoryStore(directory_)),
        memory_(std::move(memory)) {}

  Result<BackupList> List() override {
    auto list = ListBackups(directory_, memory_.get());
    if (list) ArrangeBackups(&*list);
    return list;
  }
  std::string PathOf(const std::string& id) const override { return directory_ + "/" + id; }

  Result<std::unique_ptr<LocalBackup>> Open(const FoundBackup& backup) override {
    return std::make_unique<BackupInFolder>(backup.path);
  }

  Status LockForCreate() override {
    auto lock = FolderLock::Take(directory_);
    if (!lock) return std::unexpected(lock.error());
    lock_.emplace(std::move(*lock));
    return {};
  }

  Result<std::unique_ptr<BackupWriter>> Begin(const std::string& id,
                                              const std::optional<BackupList>& earlier) override {
    return std::make_unique<FolderWriter>(PathOf(id), earlier.value_or(BackupList()));
  }

  Status RemovePartials(const std::vector<std::string>& partials) override {
    for (const std::string& path : partials) {
      if (Status removed = RemoveBackupDirectory(path); !removed) return removed;
    }
    return {};
  }

  Result<PruneReport> Prune(const PruneOptions& options) override {
    // Locking would create a directory whose name was mistyped.
    if (const auto list = List(); !list) return std::unexpected(list.error());
    const auto lock = FolderLock::Take(directory_);
    if (!lock) return std::unexpected(lock.error());
    const auto list = List();
    if (!list) return std::unexpected(list.error());
    const auto claims = ListClaims(*list);
    if (!claims) return std::unexpected(claims.error());
    const auto plan = PlanPrune(*list, options, *claims);
    if (!plan) return std::unexpected(plan.error());
    for (const FoundBackup& backup : plan->kept.backups) {
      if (!options.NeedsWhole(*backup.manifest)) continue;
      if (Status whole = HasAllFiles(backup); !whole) return std::unexpected(whole.error());
    }
    PruneReport report = plan->Report();
    report.freed_bytes = BytesOnlyIn(report.removed);
    if (options.dry_run) return report;
    uint64_t done = 0;
    for (const std::string& path : report.removed) {
      if (!options.progress(done++, report.removed.size())) {
        return Fail(Code::kUnavailable, "interrupted");
      }
      if (Status removed = Remove(path); !removed) return std::unexpected(removed.error());
      claims->marks.Forget(marks_.get(), BackupIdIn(path));
    }
    return report;
  }

  Status Hold(const FoundBackup& backup) override {
    if (::flock(holds_.emplace_back(OpenForHold(backup)).get(), LOCK_SH) == 0) return {};
    return SystemError("lock", backup.path);
  }

  ObjectStore* store_of_marks() override { return marks_.get(); }

 private:
  static int OpenForHold(const FoundBackup& backup) {
    return ::open(backup.path.c_str(), O_RDONLY | O_CLOEXEC);
  }

  Result<BackupClaims> ListClaims(const BackupList& list) const {
    auto marks = BackupMarks::List(marks_.get());
    if (!marks) return std::unexpected(marks.error());
    BackupClaims claims{.marks = *std::move(marks)};
    for (const FoundBackup& backup : list.backups) {
      const Descriptor directory(OpenForHold(backup));
      if (::flock(directory.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        claims.held_ids.insert(BackupIdIn(backup.path));
    }
    return claims;
  }

  static Status HasAllFiles(const FoundBackup& backup) {
    for (const BackupNode& node : backup.manifest->nodes) {
      for (const BackupFile& file : node.files) {
        const std::string path = fmt::format("{}/{}/{}", backup.path, node.name, file.name);
        if (!FileHasSize(path, file.bytes)) return KeptBackupIsDamaged(backup, path);
      }
    }
    return {};
  }

  // Renames the backup first, so that it never looks complete while files are missing.
  Status Remove(const std::string& path) const {
    if (path.ends_with(kPartialSuffix)) return RemoveBackupDirectory(path);
    const std::string partial = path + kPartialSuffix;
    if (std::rename(path.c_str(), partial.c_str()) != 0) return SystemError("rename", path);
    if (Status synced = storage::SyncPath(directory_); !synced) return synced;
    return RemoveBackupDirectory(partial);
  }

  const std::string directory_;
  const std::unique_ptr<ObjectStore> marks_;
  const std::shared_ptr<PlaceMemory> memory_;
  std::optional<FolderLock> lock_;
  std::list<Descriptor> holds_;
};

}  // namespace

std::unique_ptr<BackupPlace> OpenFolderPlace(std::string directory,
                                             std::shared_ptr<PlaceMemory> memory) {
  return std::make_unique<FolderPlace>(std::move(directory), std::move(memory));
}

std::unique_ptr<BackupSink> MakeFolderSink(std::string directory,
                                           std::vector<std::string> earlier) {
  return std::make_unique<FolderSink>(std::move(directory), std::move(earlier));
}

}  // namespace eddy::tools
