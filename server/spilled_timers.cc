#include "server/spilled_timers.h"

#include <fcntl.h>
#include <unistd.h>

#include <chrono>
#include <iterator>

#include "base/bytes.h"
#include "base/hash.h"

namespace eddy::server {

namespace {

constexpr size_t kSpilledRunBytes = size_t{2} << 20;
constexpr size_t kSpilledTimerOverheadBytes = 128;
constexpr size_t kSpilledPageBytes = 4096;

// Blocks take whole pages, so that the file system can free each by itself.
int64_t SpaceOfSpilledBlock(size_t bytes) {
  return static_cast<int64_t>((bytes / kSpilledPageBytes + 1) * kSpilledPageBytes);
}

}  // namespace

void SpilledTimers::Add(const ExpiryTimers::Expiry& expiry) {
  Insert(expiry.place, expiry.at);
  added_bytes_ += expiry.place.second.size() + kSpilledTimerOverheadBytes;
  if (added_bytes_ >= kSpilledRunBytes) WriteRun();
}

void SpilledTimers::Insert(const ExpiryTimers::Place& place, WallTime at) {
  in_memory_.try_emplace(Rank(at, Hash64(place.second, Hash64(place.first))), place);
}

std::optional<SpilledTimers::Rank> SpilledTimers::PeekDue(WallTime now) {
  const auto is_next = [&](const Rank& rank) {
    return rank.first <= now && (in_memory_.empty() || rank <= in_memory_.begin()->first);
  };
  while (!blocks_.empty() && is_next(blocks_.begin()->first)) {
    Load(blocks_.extract(blocks_.begin()).mapped());
    if (blocks_.empty()) CloseFile();
  }
  if (in_memory_.empty() || in_memory_.begin()->first.first > now) return std::nullopt;
  return in_memory_.begin()->first;
}

std::optional<ExpiryTimers::Expiry> SpilledTimers::TakeDue(WallTime now) {
  if (!PeekDue(now)) return std::nullopt;
  auto timer = in_memory_.extract(in_memory_.begin());
  return ExpiryTimers::Expiry{std::move(timer.mapped()), timer.key().first};
}

void SpilledTimers::WriteRun() {
  added_bytes_ = 0;
  if (file_ < 0) {
    const std::string path = directory_ + "/timers.tmp";
    file_ = ::open(path.c_str(), O_CREAT | O_TRUNC | O_RDWR | O_CLOEXEC, 0600);
    ::unlink(path.c_str());
  }
  for (auto next = in_memory_.begin(); next != in_memory_.end();) {
    const Rank earliest = next->first;
    std::string bytes;
    for (; next != in_memory_.end() && bytes.size() < kSpilledPageBytes * 7 / 8; ++next) {
      AppendVarint(&bytes, static_cast<uint64_t>(next->first.first.time_since_epoch().count()));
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
    if (reader.ok()) Insert(place, at);
  }
}

void SpilledTimers::CloseFile() {
  if (file_ >= 0) ::close(std::exchange(file_, -1));
  end_ = 0;
}

}  // namespace eddy::server
