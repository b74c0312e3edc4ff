// How far the write-ahead log is on disk for certain: what a power cut has taken from behind it
// nobody was told to be durable, and what is missing before it has rotted.
//
// The file SYNCED holds the sequence number of the last logged row that a sync has covered, and
// XXH3-64 of that, both little-endian. It is written after each sync and never synced itself: after
// a power cut it may be behind the truth by what the kernel had not written yet, and is never ahead
// of it.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "base/status.h"

namespace eddy::storage {

class SyncedMark {
 public:
  // nullopt: there is none, or it makes no sense; then nothing is known.
  static std::optional<uint64_t> Read(const std::string& directory);

  // All up to this row is on disk, whatever the file has said before.
  [[nodiscard]] static Result<std::unique_ptr<SyncedMark>> Open(const std::string& directory,
                                                                uint64_t sequence);
  ~SyncedMark();
  SyncedMark(const SyncedMark&) = delete;
  SyncedMark& operator=(const SyncedMark&) = delete;

  // All up to this row is now. Any thread.
  void Advance(uint64_t sequence);

 private:
  SyncedMark(int fd, uint64_t sequence) : fd_(fd), sequence_(sequence) { Write(); }
  void Write() const;

  const int fd_;
  std::mutex mutex_;
  uint64_t sequence_;  // guarded by mutex_
};

}  // namespace eddy::storage
