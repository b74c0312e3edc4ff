// Keeps the loss of a part of the write-ahead log from turning back the row `removals`
// (storage/identity.h). The node would look like an old snapshot, and refuse to serve.
//
// The file REMOVALS holds the row as the last sync has covered it, and replaces the row after such
// a loss. A snapshot has the file of its own time, so it is still recognised. The tombstones that
// the row vouches for must outlive the log too, so a changed row also has the memtables flushed.
//
// One thread writes, and any thread syncs.
#pragma once

#include <chrono>
#include <mutex>
#include <optional>
#include <string>

#include "base/status.h"
#include "storage/engine.h"
#include "storage/rocks/rocks_families.h"

namespace eddy::storage {

class RemovalsCopy {
 public:
  // Far less than the hour for which tombstones are kept by default.
  static constexpr std::chrono::minutes kFlushEvery{10};

  // Writes the row back, without a sync. Does nothing if the file is missing or corrupt.
  [[nodiscard]] static Status Restore(const Families& families);

  // Brings the file up to date, because an earlier version may have changed the row. `families`
  // outlives this.
  explicit RemovalsCopy(const Families* families);

  // The batch is in the log.
  void NoteWritten(const WriteBatch& batch);
  // Before a sync: the row, if it has changed since the file was written.
  std::optional<std::string> Changed() const;
  // After that sync has succeeded.
  void NoteSynced(const std::string& row, std::chrono::steady_clock::time_point now);

 private:
  void Save(const std::string& row) const;

  const Families& families_;
  const std::string key_;

  mutable std::mutex mutex_;
  std::optional<std::string> changed_;  // guarded by mutex_

  std::mutex file_mutex_;
  std::chrono::steady_clock::time_point flushed_at_;  // guarded by file_mutex_
};

}  // namespace eddy::storage
