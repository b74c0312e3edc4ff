#include "tools/backup/repository_copy.h"

#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/text/figures.h"
#include "storage/rocks/durable_file.h"
#include "tools/backup/work_folder.h"

namespace eddy::tools {

namespace {

class RepositoryCopy final : public LocalBackup {
 public:
  RepositoryCopy(Repository* repository, std::unique_ptr<WorkFolder> folder)
      : repository_(*repository), folder_(std::move(folder)), directory_(folder_->path()) {}

  const std::string& directory() const override { return directory_; }
  bool is_copy() const override { return true; }

  Result<std::vector<BackupFlaw>> Load(const std::vector<BackupNode>& nodes,
                                       const CheckProgress& progress) override {
    if (Status fits = CheckSpace(nodes); !fits) return std::unexpected(fits.error());
    if (!index_) {
      auto index = repository_.ListFiles();
      if (!index) return std::unexpected(index.error());
      index_ = std::move(*index);
    }
    std::vector<BackupFlaw> flaws;
    for (const BackupNode& node : nodes) {
      const Status made = MakePrivateDirectories(directory_ + "/" + node.name);
      if (!made) return std::unexpected(made.error());
      for (const BackupFile& file : node.files) {
        const Status copied = Copy(node.name, file, progress);
        if (copied) continue;
        if (copied.error().code != Code::kCorruption) return std::unexpected(copied.error());
        flaws.push_back({node.name + "/" + file.name, copied.error().text});
      }
    }
    return flaws;
  }

  void Unload(const BackupNode& node) override {
    std::error_code ignored;
    std::filesystem::remove_all(directory_ + "/" + node.name, ignored);
  }

 private:
  Status CheckSpace(const std::vector<BackupNode>& nodes) const {
    uint64_t bytes = 0;
    for (const BackupNode& node : nodes) bytes += node.bytes();
    std::error_code error;
    const uint64_t available = std::filesystem::space(directory_, error).available;
    if (error || bytes <= available) return {};
    return Fail(Code::kIo,
                fmt::format("a temporary copy of the backup needs {}, but {} has only {} free: "
                            "choose another directory with --work-dir",
                            FormatBytes(bytes), folder_->work_directory(), FormatBytes(available)));
  }

  Status Copy(const std::string& node, const BackupFile& file, const CheckProgress& progress) {
    if (!repository_.Has(*index_, node, file)) {
      const std::string name = repository_.NameOf(node, file);
      return Fail(Code::kCorruption,
                  fmt::format("{} {}", repository_.store().PathOf(name),
                              index_->contains(name) ? "has the wrong size" : "is missing"));
    }
    auto copy = PrivateFile::Create(fmt::format("{}/{}/{}", directory_, node, file.name));
    if (!copy) return std::unexpected(copy.error());
    return repository_.ReadFile(node, file, [&](std::string_view bytes) -> Status {
      if (!progress(bytes.size())) return Fail(Code::kUnavailable, "interrupted");
      return copy->Append(bytes);
    });
  }

  Repository& repository_;
  const std::unique_ptr<WorkFolder> folder_;
  const std::string directory_;
  std::optional<ObjectIndex> index_;
};

}  // namespace

Result<std::unique_ptr<LocalBackup>> MakeRepositoryCopy(Repository* repository,
                                                        const BackupDocuments& documents,
                                                        const std::string& work_directory) {
  auto folder = WorkFolder::Create(work_directory);
  if (!folder) return std::unexpected(folder.error());
  auto copy = std::make_unique<RepositoryCopy>(repository, std::move(*folder));
  Status done;
  for (const auto& [name, text] : documents) {
    if (done) done = storage::WriteFileDurably(copy->directory() + "/" + name, text);
  }
  if (!done) return std::unexpected(done.error());
  return copy;
}

}  // namespace eddy::tools
