#include "server/spilled_timers.h"

#include <fcntl.h>
#include <unistd.h>

#include <chrono>
#include <iterator>

#include "base/bytes.h"

namespace eddy::server {

namespace {

constexpr size_t kSpilledRunBytes = size_t{4} << 20;
constexpr size_t kSpilledTimerOverheadBytes = 128;
constexpr size_t kSpilledPageBytes = 4096;

// Blocks take whole pages, so that the file system can free each by itself.
int64_t SpaceOfSpilledBlock(size_t bytes) {
  return static_cast<int64_t>((bytes / kSpilledPageBytes + 1) * kSpilledPageBytes);
}

}  // namespace

void SpilledTimers::Add(const ExpiryTimers::Expiry& expiry) {
  in_memory_.emplace(expiry.at, expiry.place);
  added_bytes_ += expiry.place.second.size() + kSpilledTimerOverheadBytes;
  if (added_bytes_ >= kSpilledRunBytes) WriteRun();
}

std::optional<ExpiryTimers::Expiry> SpilledTimers::TakeDue(WallTime now) {
  const auto has_due = [&] { return !in_memory_.empty() && in_memory_.begin()->first <= now; };
  while (!blocks_.empty() && blocks_.begin()->first <= now && !has_due()) {
    Load(blocks_.extract(blocks_.begin()).mapped());
    if (blocks_.empty()) CloseFile();
  }
  if (!has_due()) return std::nullopt;
  auto first = in_memory_.extract(in_memory_.begin());
  return ExpiryTimers::Expiry{std::move(first.value().second), first.value().first};
}

void SpilledTimers::WriteRun() {
  added_bytes_ = 0;
  if (file_ < 0) {
    const std::string path = directory_ + "/timers.tmp";
    file_ = ::open(path.c_str(), O_CREAT | O_TRUNC | O_RDWR | O_CLOEXEC, 0600);
    ::unlink(path.c_str());
  }
  for (auto next = in_memory_.begin(); next != in_memory_.end();) {
    const WallTime earliest = next->first;
    std::string bytes;
    for (; next != in_memory_.end() && bytes.size() < kSpilledPageBytes * 7 / 8; ++next) {
      AppendVarint(&bytes, static_cast<uint64_t>(next->first.time_since_epoch().count()));
      AppendBytes(&bytes, next->second.first);
      AppendBytes(&bytes, next->second.second);
    }
    if (::pwrite(file_, bytes.data(), bytes.size(), end_) != std::ssize(bytes)) break;
    blocks_.emplace(earliest, Block{end_, bytes.size()});
    end_ += SpaceOfSpilledBlock(bytes.size());
  }
  in_memory_.clear();
}

void SpilledTimers::Load(const Block& block) {
  std::string bytes(block.bytes, '\0');
  if (::pread(file_, bytes.data(), bytes.size(), block.offset) != std::ssize(bytes)) return;
  // If this fails, the space returns when the file is closed.
  ::fallocate(file_, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, block.offset,
              SpaceOfSpilledBlock(block.bytes));
  for (ByteReader reader(bytes); reader.ok() && !reader.AtEnd();) {
    const WallTime at(std::chrono::milliseconds(static_cast<int64_t>(reader.Varint())));
    const ExpiryTimers::Place place{reader.Bytes(), reader.Bytes()};
    if (reader.ok()) in_memory_.emplace(at, place);
  }
}

void SpilledTimers::CloseFile() {
  if (file_ >= 0) ::close(std::exchange(file_, -1));
  end_ = 0;
}

}  // namespace eddy::server
