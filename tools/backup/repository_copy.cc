#include "tools/backup/repository_copy.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <set>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/text/figures.h"
#include "storage/rocks/durable_file.h"
#include "tools/backup/transfer/file_download.h"
#include "tools/backup/work_folder.h"

namespace eddy::tools {

namespace {

class RepositoryCopy final : public LocalBackup {
 public:
  RepositoryCopy(Repository* repository, std::unique_ptr<WorkFolder> folder, KeptDownload* kept)
      : repository_(*repository),
        kept_(kept),
        folder_(std::move(folder)),
        directory_(folder_->path()) {}
  ~RepositoryCopy() override {
    if (kept_ != nullptr) kept_->TakeBack(directory_);
  }
  RepositoryCopy(const RepositoryCopy&) = delete;
  RepositoryCopy& operator=(const RepositoryCopy&) = delete;

  const std::string& directory() const override { return directory_; }
  bool is_copy() const override { return true; }

  Result<std::vector<BackupFlaw>> Load(const std::vector<BackupNode>& nodes,
                                       const CheckProgress& progress) override {
    if (!index_) {
      auto index = repository_.ListFiles();
      if (!index) return std::unexpected(index.error());
      index_ = std::move(*index);
    }
    if (kept_ != nullptr) {
      const Status opened = kept_->Open(repository_.store().PathOf(""));
      if (!opened) return std::unexpected(opened.error());
    }
    std::vector<BackupFlaw> missing;
    std::vector<WantedFile> wanted;
    for (const BackupNode& node : nodes) {
      Unload(node);
      const Status made = MakePrivateDirectories(directory_ + "/" + node.name);
      if (!made) return std::unexpected(made.error());
      for (const BackupFile& file : node.files) {
        if (!repository_.Has(*index_, node.name, file)) {
          missing.push_back(FlawOfMissing(node.name, file));
          continue;
        }
        wanted.push_back(Want(node.name, file));
      }
    }
    std::vector<WantedFile> absent = wanted;
    if (kept_ != nullptr)
      std::erase_if(absent, [this](const WantedFile& each) { return kept_->IsLent(each.path); });
    if (Status fits = MakeSpace(absent); !fits) return std::unexpected(fits.error());
    const bool retries = kept_ == nullptr || !kept_->accepts_damage();
    auto flaws = DownloadFiles(&repository_, std::move(absent), retries, progress);
    if (!flaws) return flaws;
    flaws->insert(flaws->begin(), missing.begin(), missing.end());
    if (kept_ == nullptr) return flaws;
    for (const WantedFile& each : wanted) {
      if (!progress(0)) return Fail(Code::kUnavailable, "interrupted");
      const Status lent = kept_->Lend(each.path, each.cipher, PathOf(each.node, each.file));
      if (!lent) return std::unexpected(lent.error());
    }
    return flaws;
  }

  void Unload(const BackupNode& node) override {
    std::error_code ignored;
    std::filesystem::remove_all(directory_ + "/" + node.name, ignored);
  }

 private:
  std::string PathOf(const std::string& node, const BackupFile& file) const {
    return fmt::format("{}/{}/{}", directory_, node, file.name);
  }

  WantedFile Want(const std::string& node, const BackupFile& file) const {
    if (kept_ == nullptr) return {.node = node, .file = file, .path = PathOf(node, file)};
    const StoredObject& object = index_->at(repository_.NameOf(node, file));
    WantedFile wanted{.node = node, .file = file, .path = kept_->Want(object)};
    if (const auto& key = repository_.key()) wanted.cipher.emplace(*key, object.name);
    return wanted;
  }

  Status MakeSpace(const std::vector<WantedFile>& wanted) const {
    uint64_t bytes = 0;
    std::set<std::string> paths;
    for (const WantedFile& each : wanted) {
      bytes += each.file.bytes - std::min(each.file.bytes, DownloadedBytesAt(each.path));
      paths.insert(each.path);
    }
    std::error_code error;
    if (kept_ != nullptr && bytes > std::filesystem::space(directory_, error).available)
      kept_->RemoveAllBut(paths);
    const uint64_t available = std::filesystem::space(directory_, error).available;
    if (error || bytes <= available) return {};
    return Fail(Code::kIo,
                fmt::format("a temporary copy of the backup needs {}, but {} has only {} free: "
                            "choose another directory with --work-dir",
                            FormatBytes(bytes), folder_->work_directory(), FormatBytes(available)));
  }

  BackupFlaw FlawOfMissing(const std::string& node, const BackupFile& file) const {
    const std::string name = repository_.NameOf(node, file);
    return {node + "/" + file.name,
            fmt::format("{} {}", repository_.store().PathOf(name),
                        index_->contains(name) ? "has the wrong size" : "is missing")};
  }

  Repository& repository_;
  KeptDownload* const kept_;
  const std::unique_ptr<WorkFolder> folder_;
  const std::string directory_;
  std::optional<ObjectIndex> index_;
};

}  // namespace

Result<std::unique_ptr<LocalBackup>> MakeRepositoryCopy(Repository* repository,
                                                        const BackupDocuments& documents,
                                                        const std::string& work_directory,
                                                        KeptDownload* kept) {
  auto folder = WorkFolder::Create(work_directory);
  if (!folder) return std::unexpected(folder.error());
  auto copy = std::make_unique<RepositoryCopy>(repository, std::move(*folder), kept);
  Status done;
  for (const auto& [name, text] : documents) {
    if (done) done = storage::WriteFileDurably(copy->directory() + "/" + name, text);
  }
  if (!done) return std::unexpected(done.error());
  return copy;
}

}  // namespace eddy::tools
