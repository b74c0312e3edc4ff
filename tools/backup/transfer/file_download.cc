#include "tools/backup/transfer/file_download.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <system_error>
#include <utility>

#include "base/stream_hash.h"
#include "tools/backup/backup_folder.h"
#include "tools/backup/store/transfer_pool.h"

namespace eddy::tools {

namespace {

constexpr const char* kPiecesSuffix = ".pieces";

struct FilePiece {
  uint64_t offset = 0;
  uint64_t bytes = 0;
};

// A kill loses the pieces in flight, so together they are at most a sixteenth of the download.
uint64_t SegmentsPerPiece(uint64_t total_bytes) {
  return std::clamp<uint64_t>(total_bytes / 16 / kTransfersMax / kSegmentBytes, 1,
                              kObjectReadBytes / kSegmentBytes);
}

// Hands on the whole file, piece by piece, with the cipher applied.
Status ReadThroughCipher(const std::optional<FileCipher>& cipher, const std::string& path,
                         const std::function<Status(uint64_t offset, std::string_view)>& take) {
  std::ifstream file(path, std::ios::binary);
  std::string piece;
  for (uint64_t offset = 0; file; offset += piece.size()) {
    piece.resize(16 * kSegmentBytes);
    file.read(piece.data(), std::ssize(piece));
    piece.resize(static_cast<size_t>(file.gcount()));
    if (cipher) cipher->Apply(offset, &piece);
    if (Status taken = take(offset, piece); !taken) return taken;
  }
  return file.eof() ? Status() : SystemError("read", path);
}

// One attempt at one file. Fetch may run on several threads.
class FileDownload {
 public:
  // `*flaw` is set if the file turns out to be damaged.
  FileDownload(Repository* repository, const WantedFile& wanted, std::string* flaw)
      : repository_(*repository),
        reader_(repository, wanted.node, wanted.file),
        wanted_(wanted),
        flaw_(*flaw) {}

  // The pieces to fetch. If there are none, call Finish.
  Result<std::vector<FilePiece>> Begin(uint64_t segments_per_piece) {
    const uint64_t bytes = wanted_.file.bytes;
    const uint64_t segments = std::max<uint64_t>(1, (bytes + kSegmentBytes - 1) / kSegmentBytes);
    std::error_code ignored;
    const bool was_begun = std::filesystem::exists(wanted_.path, ignored);
    if (was_begun && !std::filesystem::exists(marks_path(), ignored))
      return std::vector<FilePiece>();
    std::string marks = was_begun ? ReadWholeFile(marks_path(), segments).value_or("") : "";
    marks.resize(segments);
    auto marks_file =
        was_begun ? PrivateFile::Open(marks_path()) : PrivateFile::Create(marks_path());
    if (!marks_file) return std::unexpected(marks_file.error());
    marks_.emplace(std::move(*marks_file));
    auto data = PrivateFile::Open(wanted_.path);
    if (!data) return std::unexpected(data.error());
    data_.emplace(std::move(*data));

    std::vector<FilePiece> pieces;
    for (uint64_t first = marks.find('\0'); first < segments;) {
      const uint64_t end = std::min<uint64_t>(
          {first + segments_per_piece, marks.find_first_not_of('\0', first), segments});
      const uint64_t offset = first * kSegmentBytes;
      pieces.push_back({offset, std::min(end * kSegmentBytes, bytes) - offset});
      first = marks.find('\0', end);
    }
    unfetched_ = pieces.size();
    return pieces;
  }

  Status Fetch(const FilePiece& piece) {
    // The store would fail each piece as slowly as the first.
    if (is_refused_) return {};
    auto bytes = reader_.Read(piece.offset, piece.bytes);
    if (bytes) {
      if (wanted_.cipher) wanted_.cipher->Apply(piece.offset, &*bytes);
      const std::string marks((piece.bytes + kSegmentBytes - 1) / kSegmentBytes, '+');
      Status written = data_->WriteAt(piece.offset, *bytes);
      if (written) written = marks_->WriteAt(piece.offset / kSegmentBytes, marks);
      if (!written) return written;
    } else if (bytes.error().code != Code::kConflict &&
               repository_.IsFaultOfObject(bytes.error())) {
      if (bytes.error().code != Code::kCorruption) is_refused_ = true;
      const std::lock_guard lock(mutex_);
      flaw_ = bytes.error().text;
    } else {
      return std::unexpected(bytes.error());
    }
    return --unfetched_ == 0 ? Finish() : Status();
  }

  Status Finish() {
    if (!flaw_.empty()) return {};
    StreamHash hash;
    Status read = ReadThroughCipher(wanted_.cipher, wanted_.path,
                                    [&hash](uint64_t /*offset*/, std::string_view piece) {
                                      hash.Add(piece);
                                      return Status();
                                    });
    if (!read) return read;
    if (hash.digest() != wanted_.file.xxh3) flaw_ = "its checksum is wrong";
    ::unlink(marks_path().c_str());
    return {};
  }

 private:
  std::string marks_path() const { return wanted_.path + kPiecesSuffix; }

  Repository& repository_;
  RepositoryFile reader_;
  const WantedFile& wanted_;
  std::optional<PrivateFile> data_;
  std::optional<PrivateFile> marks_;
  std::atomic<size_t> unfetched_ = 0;
  std::atomic<bool> is_refused_ = false;
  std::mutex mutex_;  // for flaw_, while pieces are in flight
  std::string& flaw_;
};

// What is wrong with each file; empty for a sound one.
Result<std::vector<std::string>> AttemptDownloads(Repository* repository,
                                                  const std::vector<WantedFile>& files,
                                                  const CheckProgress& progress) {
  uint64_t total = 0;
  for (const WantedFile& wanted : files) total += wanted.file.bytes;
  std::vector<std::string> flaws(files.size());
  TransferPool pool;
  const auto start = [&](uint64_t bytes, TransferPool::Task task) -> Status {
    if (!progress(bytes)) return Fail(Code::kUnavailable, "interrupted");
    return pool.Start(std::move(task));
  };
  for (size_t i = 0; i < files.size(); ++i) {
    const auto download = std::make_shared<FileDownload>(repository, files[i], &flaws[i]);
    const auto pieces = download->Begin(SegmentsPerPiece(total));
    if (!pieces) return std::unexpected(pieces.error());
    uint64_t kept_bytes = files[i].file.bytes;
    for (const FilePiece& piece : *pieces) kept_bytes -= piece.bytes;
    Status started;
    if (pieces->empty()) started = start(kept_bytes, [download] { return download->Finish(); });
    for (const FilePiece& piece : *pieces) {
      if (!started) break;
      started = start(piece.bytes + std::exchange(kept_bytes, 0),
                      [download, piece] { return download->Fetch(piece); });
    }
    if (!started) return std::unexpected(started.error());
  }
  if (const Status done = pool.Wait(); !done) return std::unexpected(done.error());
  return flaws;
}

}  // namespace

Result<std::vector<BackupFlaw>> DownloadFiles(Repository* repository, std::vector<WantedFile> files,
                                              bool retries, const CheckProgress& progress) {
  for (int attempt = 1;; ++attempt) {
    const auto found = AttemptDownloads(
        repository, files, [&](uint64_t bytes) { return progress(attempt == 1 ? bytes : 0); });
    if (!found) return std::unexpected(found.error());
    std::vector<WantedFile> damaged;
    std::vector<BackupFlaw> flaws;
    for (size_t i = 0; i < files.size(); ++i) {
      if ((*found)[i].empty()) continue;
      flaws.push_back({files[i].node + "/" + files[i].file.name, (*found)[i]});
      damaged.push_back(std::move(files[i]));
    }
    if (flaws.empty() || !retries || attempt > 1) return flaws;
    for (const WantedFile& wanted : damaged) {
      // A wrong checksum does not tell which piece is damaged.
      if (std::error_code ignored; !std::filesystem::exists(wanted.path + kPiecesSuffix, ignored))
        ::unlink(wanted.path.c_str());
    }
    files = std::move(damaged);
  }
}

Status ApplyCipherToFile(const FileCipher& cipher, const std::string& path) {
  auto file = PrivateFile::Open(path);
  if (!file) return std::unexpected(file.error());
  return ReadThroughCipher(cipher, path, [&file](uint64_t offset, std::string_view piece) {
    return file->WriteAt(offset, piece);
  });
}

uint64_t DownloadedBytesAt(const std::string& path) {
  constexpr uint64_t kBlockBytes = 512;
  struct stat file = {};
  if (::stat(path.c_str(), &file) != 0) return 0;
  return std::min(static_cast<uint64_t>(file.st_size),
                  static_cast<uint64_t>(file.st_blocks) * kBlockBytes);
}

}  // namespace eddy::tools
