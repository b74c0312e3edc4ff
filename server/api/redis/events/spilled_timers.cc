#include "server/api/redis/events/spilled_timers.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <iterator>

#include "base/bytes.h"
#include "base/hash.h"

namespace eddy::server {

namespace {

// In memory, of a buffered timer or of a run.
constexpr size_t kSpilledOverheadBytes = 128;
constexpr size_t kSpilledHeaderBytes = 3 * sizeof(uint64_t);
// Runs begin at multiples of this, so that the file system can free each by itself.
constexpr int64_t kSpilledPageBytes = 16384;

int64_t RoundUpToSpilledPage(int64_t offset) {
  return (offset + kSpilledPageBytes - 1) / kSpilledPageBytes * kSpilledPageBytes;
}

size_t BytesOfBufferedTimer(const ExpiryTimers::Place& place) {
  return place.first.size() + place.second.size() + kSpilledOverheadBytes;
}

}  // namespace

void SpilledTimers::Add(const ExpiryTimers::Expiry& expiry) {
  Insert({expiry.at, Hash64(expiry.place.second, Hash64(expiry.place.first))}, expiry.place);
  // Larger runs would stall the event loop.
  constexpr size_t kRunBytesMax = size_t{2} << 20;
  if (buffer_bytes_ >= std::min(space_.memory_bytes, kRunBytesMax)) WriteRun();
}

void SpilledTimers::Insert(Rank rank, ExpiryTimers::Place place) {
  const auto [timer, is_new] = buffer_.emplace(rank, std::move(place));
  if (is_new) buffer_bytes_ += BytesOfBufferedTimer(timer->second);
}

std::optional<SpilledTimers::Rank> SpilledTimers::PeekDue(WallTime now) {
  const auto is_next = [&](const Rank& rank) {
    return rank.first <= now && (buffer_.empty() || rank <= buffer_.begin()->first);
  };
  while (!runs_.empty() && is_next(runs_.begin()->first)) {
    LoadNext();
    if (runs_.empty()) CloseFile();
  }
  if (buffer_.empty() || buffer_.begin()->first.first > now) return std::nullopt;
  return buffer_.begin()->first;
}

std::optional<ExpiryTimers::Expiry> SpilledTimers::TakeDue(WallTime now) {
  if (!PeekDue(now)) return std::nullopt;
  auto timer = buffer_.extract(buffer_.begin());
  buffer_bytes_ -= BytesOfBufferedTimer(timer.mapped());
  return ExpiryTimers::Expiry{std::move(timer.mapped()), timer.key().first};
}

void SpilledTimers::Clear() {
  runs_.clear();
  buffer_.clear();
  file_bytes_ = buffer_bytes_ = 0;
  CloseFile();
}

TimerUsage SpilledTimers::usage() const {
  return {buffer_bytes_ + runs_.size() * kSpilledOverheadBytes, file_bytes_, dropped_};
}

void SpilledTimers::WriteRun() {
  if (file_ < 0) {
    const std::string path = space_.directory + "/timers.tmp";
    file_ = ::open(path.c_str(), O_CREAT | O_TRUNC | O_RDWR | O_CLOEXEC, 0600);
    ::unlink(path.c_str());
  }
  Run run{.offset = end_, .freed_until = end_, .timers = buffer_.size()};
  std::string bytes;
  for (const auto& [rank, place] : buffer_) {
    std::string timer;
    AppendBytes(&timer, place.first);
    AppendBytes(&timer, place.second);
    if (bytes.empty()) {
      run.first_bytes = timer.size();
    } else {
      AppendU64(&bytes, static_cast<uint64_t>(rank.first.time_since_epoch().count()));
      AppendU64(&bytes, rank.second);
      AppendU64(&bytes, timer.size());
    }
    bytes += timer;
  }
  run.bytes = bytes.size();
  if (::pwrite(file_, bytes.data(), bytes.size(), end_) == std::ssize(bytes)) {
    runs_.emplace(buffer_.begin()->first, run);
    file_bytes_ += run.bytes;
    end_ = RoundUpToSpilledPage(end_ + std::ssize(bytes));
  } else {
    dropped_ += run.timers;
  }
  buffer_.clear();
  buffer_bytes_ = 0;
}

void SpilledTimers::LoadNext() {
  auto next = runs_.extract(runs_.begin());
  Run& run = next.mapped();
  file_bytes_ -= run.bytes;
  std::string bytes(std::min(run.first_bytes + kSpilledHeaderBytes, run.bytes), '\0');
  const bool is_read = ::pread(file_, bytes.data(), bytes.size(), run.offset) == std::ssize(bytes);
  ByteReader reader(bytes);
  ExpiryTimers::Place place{reader.Bytes(), reader.Bytes()};
  if (!is_read || !reader.ok()) {
    dropped_ += run.timers;
    return;
  }
  Insert(next.key(), std::move(place));
  run.offset += std::ssize(bytes);
  run.bytes -= bytes.size();
  FreeSpace(&run);
  if (--run.timers == 0) return;
  next.key().first = WallTime(std::chrono::milliseconds(static_cast<int64_t>(reader.U64())));
  next.key().second = reader.U64();
  run.first_bytes = reader.U64();
  file_bytes_ += run.bytes;
  runs_.insert(std::move(next));
}

void SpilledTimers::FreeSpace(Run* run) const {
  const int64_t until = run->bytes == 0 ? RoundUpToSpilledPage(run->offset)
                                        : run->offset - run->offset % kSpilledPageBytes;
  const int64_t from = std::exchange(run->freed_until, until);
  // If this fails, the space returns when the file is closed.
  if (until > from) {
    ::fallocate(file_, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, from, until - from);
  }
}

void SpilledTimers::CloseFile() {
  if (file_ >= 0) ::close(std::exchange(file_, -1));
  end_ = 0;
}

}  // namespace eddy::server
