#include "tools/backup/store/directory_store.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "storage/rocks/durable_file.h"
#include "tools/backup/backup_folder.h"
#include "tools/backup/store/encryption.h"

namespace eddy::tools {

namespace {

constexpr const char* kUnfinishedFolder = ".unfinished";

class DirectoryUpload final : public ObjectUpload {
 public:
  DirectoryUpload(PrivateFile file, std::filesystem::path target)
      : file_(std::move(file)), target_(std::move(target)) {}
  ~DirectoryUpload() override { ::unlink(file_.path().c_str()); }

  Status PutPart(size_t, uint64_t offset, std::string_view bytes) override {
    return file_.WriteAt(offset, bytes);
  }

  Status Commit() override {
    Status done = file_.Sync();
    if (done) done = MakePrivateDirectories(target_.parent_path());
    if (!done) return done;
    if (std::rename(file_.path().c_str(), target_.c_str()) != 0) {
      return SystemError("write", target_);
    }
    return storage::SyncPath(target_.parent_path());
  }

 private:
  PrivateFile file_;
  const std::filesystem::path target_;
};

class DirectoryStore final : public ObjectStore {
 public:
  explicit DirectoryStore(std::string directory) : directory_(std::move(directory)) {}

  std::string PathOf(const std::string& name) const override { return directory_ + "/" + name; }
  bool local() const override { return true; }

  Result<std::vector<StoredObject>> List(const std::string& folder) override {
    const std::string root = PathOf(folder);
    std::vector<StoredObject> objects;
    std::error_code error;
    std::filesystem::recursive_directory_iterator entry(root, error);
    if (error == std::errc::no_such_file_or_directory) return objects;
    for (; !error && entry != std::filesystem::end(entry); entry.increment(error)) {
      const std::string path = entry->path();
      struct stat file = {};
      if (::stat(path.c_str(), &file) != 0 && errno != ENOENT) return SystemError("read", path);
      if (!S_ISREG(file.st_mode)) continue;
      objects.push_back({.name = folder + path.substr(root.size()),
                         .bytes = static_cast<uint64_t>(file.st_size),
                         .modified = WallTime(std::chrono::seconds(file.st_mtime))});
    }
    if (error) return Fail(Code::kIo, fmt::format("cannot list {}: {}", root, error.message()));
    std::ranges::sort(objects, {}, &StoredObject::name);
    return objects;
  }

  Result<std::string> Read(const std::string& name, uint64_t offset, size_t bytes) override {
    const std::string path = PathOf(name);
    std::ifstream file(path, std::ios::binary);
    if (!file && errno == ENOENT) return Fail(Code::kCorruption, path + " is missing");
    if (!file) return SystemError("open", path);
    std::string data(bytes, '\0');
    file.seekg(static_cast<std::streamoff>(offset));
    if (file.read(data.data(), static_cast<std::streamsize>(bytes))) return data;
    return Fail(Code::kCorruption, path + " cannot be read to its end");
  }

  Result<std::unique_ptr<ObjectUpload>> BeginUpload(const std::string& name, size_t) override {
    const std::string folder = PathOf(kUnfinishedFolder);
    if (Status made = MakePrivateDirectories(folder); !made) return std::unexpected(made.error());
    auto file = PrivateFile::Create(folder + "/" + RandomHex(16));
    if (!file) return std::unexpected(file.error());
    return std::make_unique<DirectoryUpload>(std::move(*file), PathOf(name));
  }

  Status Remove(const std::string& name) override {
    const std::filesystem::path path = PathOf(name);
    if (::unlink(path.c_str()) == 0) return storage::SyncPath(path.parent_path());
    return errno == ENOENT ? Status() : SystemError("remove", path);
  }

  void TryRemove(const std::string& name) override { (void)Remove(name); }

  Status RemoveUnfinished(const std::string&) override {
    const auto files = List(std::string(kUnfinishedFolder) + "/");
    if (!files) return std::unexpected(files.error());
    for (const StoredObject& file : *files) {
      if (Status removed = Remove(file.name); !removed) return removed;
    }
    return {};
  }

 private:
  const std::string directory_;
};

}  // namespace

std::unique_ptr<ObjectStore> OpenDirectoryStore(std::string directory) {
  return std::make_unique<DirectoryStore>(std::move(directory));
}

}  // namespace eddy::tools
