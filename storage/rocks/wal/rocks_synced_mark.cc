#include "storage/rocks/wal/rocks_synced_mark.h"

#include <fcntl.h>
#include <unistd.h>

#include <fstream>
#include <iterator>

#include <fmt/core.h>

#include "base/bytes.h"
#include "base/hash.h"

namespace eddy::storage {

namespace {

std::string PathOf(const std::string& directory) { return directory + "/SYNCED"; }

std::string Encode(uint64_t sequence) {
  std::string bytes;
  AppendU64(&bytes, sequence);
  AppendU64(&bytes, Hash64(bytes));
  return bytes;
}

}  // namespace

std::optional<uint64_t> SyncedMark::Read(const std::string& directory) {
  std::ifstream file(PathOf(directory), std::ios::binary);
  const std::string bytes{std::istreambuf_iterator<char>(file), {}};
  if (bytes.size() != 2 * sizeof(uint64_t)) return std::nullopt;
  ByteReader reader(bytes);
  const uint64_t sequence = reader.U64();
  return Encode(sequence) == bytes ? std::optional(sequence) : std::nullopt;
}

Result<std::unique_ptr<SyncedMark>> SyncedMark::Open(const std::string& directory,
                                                     uint64_t sequence) {
  const std::string path = PathOf(directory);
  const int fd = ::open(path.c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0644);
  if (fd < 0) return Fail(Code::kIo, fmt::format("cannot write to {}", path));
  return std::unique_ptr<SyncedMark>(new SyncedMark(fd, sequence));
}

SyncedMark::~SyncedMark() { ::close(fd_); }

void SyncedMark::Advance(uint64_t sequence) {
  const std::lock_guard lock(mutex_);
  if (sequence <= sequence_) return;
  sequence_ = sequence;
  Write();
}

void SyncedMark::Write() const {
  const std::string bytes = Encode(sequence_);
  // One that cannot be written stays behind, which it may be at any time.
  [[maybe_unused]] const ssize_t written = ::pwrite(fd_, bytes.data(), bytes.size(), 0);
}

}  // namespace eddy::storage
