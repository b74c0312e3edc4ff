#include "tools/backup/backup_folder.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>
#include <set>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "base/stream_hash.h"
#include "storage/rocks/durable_file.h"
#include "tools/backup/place_memory.h"
#include "tools/descriptor.h"

namespace eddy::tools {

std::unexpected<Error> SystemError(const std::string& what, const std::string& path) {
  return Fail(Code::kIo, fmt::format("cannot {} {}: {}", what, path, std::strerror(errno)));
}

namespace {

namespace fs = std::filesystem;

constexpr size_t kReadBytes = size_t{1} << 20;

// Reads until `take` says false.
Status ReadFile(const std::string& path, const std::function<bool(std::string_view)>& take) {
  const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0 && (errno == ENOENT || errno == ENOTDIR)) {
    return Fail(Code::kInvalidArgument, fmt::format("there is no file {}", path));
  }
  if (file.get() < 0) return SystemError("open", path);
  const auto buffer = std::make_unique<char[]>(kReadBytes);
  for (;;) {
    const ssize_t got = ::read(file.get(), buffer.get(), kReadBytes);
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return SystemError("read", path);
    if (got == 0 || !take({buffer.get(), static_cast<size_t>(got)})) return {};
  }
}

FoundBackup Look(const std::string& path) {
  const auto text = ReadWholeFile(path + "/" + kManifestName, kManifestBytesMax);
  if (!text) return {.path = path, .manifest = std::unexpected(text.error())};
  auto manifest = DecodeManifest(*text);
  if (!manifest) {
    return {.path = path,
            .manifest =
                Fail(manifest.error().code, fmt::format("{}: {}", path, manifest.error().text))};
  }
  const auto notes = ReadWholeFile(path + "/" + kNotesFileName, kManifestBytesMax);
  // Without them, thinning could remove the last good backup of a bucket.
  if (!notes && notes.error().code == Code::kIo)
    return {.path = path, .manifest = std::unexpected(notes.error())};
  return {.path = path,
          .manifest = std::move(manifest),
          .notes = BackupNotes::Decode(notes.value_or(""))};
}

std::vector<FoundBackup> LookAtAll(const std::vector<std::string>& paths, PlaceMemory* memory) {
  std::vector<FoundBackup> backups;
  std::set<std::string> versions;
  for (const std::string& path : paths) {
    struct stat file = {};
    (void)::stat((path + "/" + kManifestName).c_str(), &file);
    const std::string version =
        fmt::format("{} {} {}.{}", path, file.st_size, file.st_mtim.tv_sec, file.st_mtim.tv_nsec);
    versions.insert(version);
    if (auto known = memory->FindManifest(version)) {
      backups.push_back(
          {.path = path, .manifest = std::move(known->manifest), .notes = std::move(known->notes)});
      continue;
    }
    const FoundBackup& found = backups.emplace_back(Look(path));
    if (found.manifest) memory->AddManifest(version, {*found.manifest, found.notes});
  }
  memory->KeepOnlyManifests(versions);
  return backups;
}

}  // namespace

Result<BackupList> ListBackups(const std::string& directory, PlaceMemory* memory) {
  std::error_code error;
  if (!fs::is_directory(directory, error)) {
    return Fail(Code::kInvalidArgument,
                fmt::format("there is no directory {}: check the path", directory));
  }
  BackupList list;
  if (fs::exists(fs::path(directory) / kManifestName, error)) {
    list.backups.push_back(Look(directory));
    return list;
  }
  std::vector<std::string> paths;
  fs::directory_iterator entry(directory, error);
  for (; !error && entry != fs::directory_iterator(); entry.increment(error)) {
    const std::string name = entry->path().filename().string();
    const std::string path = entry->path().string();
    if (!IsBackupName(name) || !entry->is_directory()) continue;
    if (name.ends_with(kPartialSuffix)) {
      list.partials.push_back(path);
    } else if (std::error_code ignored; fs::exists(path + "/" + kManifestName, ignored)) {
      paths.push_back(path);
    }
  }
  if (error) {
    return Fail(Code::kIo, fmt::format("cannot list {}: {}", directory, error.message()));
  }
  std::ranges::sort(paths);
  std::ranges::sort(list.partials);
  PlaceMemory none;
  list.backups = LookAtAll(paths, memory != nullptr ? memory : &none);
  return list;
}

Result<FolderLock> FolderLock::Take(const std::string& directory) {
  std::error_code error;
  if (fs::exists(fs::path(directory) / kManifestName, error)) {
    return Fail(
        Code::kInvalidArgument,
        fmt::format("{} is itself a backup: pass its parent directory, which holds all backups",
                    directory));
  }
  if (Status made = MakePrivateDirectories(directory); !made) return std::unexpected(made.error());
  const std::string path = directory + "/.lock";
  Descriptor file(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (file.get() < 0) return SystemError("write", path);
  if (::flock(file.get(), LOCK_EX | LOCK_NB) != 0) {
    return Fail(Code::kConflict,
                fmt::format("another eddyctl is changing the backups in {}: wait until it is done",
                            directory));
  }
  return FolderLock(file.Release());
}

FolderLock::FolderLock(FolderLock&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}

FolderLock::~FolderLock() {
  if (fd_ >= 0) ::close(fd_);
}

Result<PrivateFile> PrivateFile::Create(std::string path) {
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (fd < 0) return SystemError("write", path);
  return PrivateFile(fd, std::move(path));
}

Result<PrivateFile> PrivateFile::Open(std::string path) {
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) return SystemError("write", path);
  return PrivateFile(fd, std::move(path));
}

PrivateFile::PrivateFile(PrivateFile&& other) noexcept
    : fd_(std::exchange(other.fd_, -1)), path_(std::move(other.path_)) {}

PrivateFile::~PrivateFile() {
  if (fd_ >= 0) ::close(fd_);
}

Status PrivateFile::Append(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t put = ::write(fd_, bytes.data(), bytes.size());
    if (put < 0 && errno == EINTR) continue;
    if (put < 0) return SystemError("write", path_);
    bytes.remove_prefix(static_cast<size_t>(put));
  }
  return {};
}

Status PrivateFile::WriteAt(uint64_t offset, std::string_view bytes) {
  for (size_t done = 0; done < bytes.size();) {
    const ssize_t put =
        ::pwrite(fd_, bytes.data() + done, bytes.size() - done, static_cast<off_t>(offset + done));
    if (put < 0 && errno == EINTR) continue;
    if (put < 0) return SystemError("write", path_);
    done += static_cast<size_t>(put);
  }
  return {};
}

Status PrivateFile::Sync() { return ::fsync(fd_) == 0 ? Status() : SystemError("sync", path_); }

Status MakePrivateDirectories(const std::string& path) {
  fs::path directory;
  for (const fs::path& part : fs::path(path)) {
    const std::string parent = directory.empty() ? "." : directory.string();
    directory /= part;
    if (std::error_code ignored; fs::is_directory(directory, ignored)) continue;
    if (::mkdir(directory.c_str(), 0700) != 0) {
      std::error_code ignored;
      // Another process may have been faster.
      if (errno != EEXIST || !fs::is_directory(directory, ignored)) {
        return SystemError("create", directory);
      }
    }
    // A parent that cannot be opened for reading is no reason to fail.
    (void)storage::SyncPath(parent);
  }
  return {};
}

Result<Digest> HashFile(const std::string& path, const ReadProgress& progress) {
  StreamHash hash;
  bool ended = false;
  const Status read = ReadFile(path, [&](std::string_view bytes) {
    hash.Add(bytes);
    ended = progress && !progress(bytes.size());
    return !ended;
  });
  if (!read) return std::unexpected(read.error());
  if (ended) return Fail(Code::kUnavailable, "interrupted");
  return hash.digest();
}

Result<std::string> ReadWholeFile(const std::string& path, size_t bytes_max) {
  std::string whole;
  const Status read = ReadFile(path, [&](std::string_view bytes) {
    whole += bytes;
    return whole.size() <= bytes_max;
  });
  if (!read) return std::unexpected(read.error());
  if (whole.size() > bytes_max) {
    return Fail(Code::kCorruption, fmt::format("{} is larger than its size limit", path));
  }
  return whole;
}

Status LinkFile(const std::string& from, const std::string& to) {
  if (::link(from.c_str(), to.c_str()) == 0) return {};
  if (errno != EPERM && errno != EOPNOTSUPP && errno != ENOSYS && errno != EMLINK) {
    return SystemError("link", to);
  }
  std::error_code error;
  fs::copy_file(from, to, error);
  if (error) return Fail(Code::kIo, fmt::format("cannot copy {}: {}", to, error.message()));
  return storage::SyncPath(to);
}

}  // namespace eddy::tools
