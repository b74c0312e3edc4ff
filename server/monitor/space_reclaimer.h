// Decides when the node returns the disk space of deleted and expired keys: by itself while it
// refuses writes, and when an operator asks. The work has two parts. The node turns expired values
// into tombstones (node/tombstones/reaper.h), and the compactor removes from the files what
// tombstones have replaced (storage/compactor.h). Loop thread only.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "base/time.h"
#include "storage/compactor.h"

namespace eddy::server {

class SpaceReclaimer {
 public:
  struct Parts {
    storage::Compactor& compactor;
    std::function<void()> release_expired;                       // as Node::ReleaseExpired
    std::function<bool()> releases_expired;                      // as Node::releases_expired
    std::function<uint64_t()> revision;                          // as Engine::Revision
    std::function<uint64_t()> leftover_mark = nullptr;           // as Node::LeftoverMark
    std::function<bool(uint64_t mark)> has_leftovers = nullptr;  // as Node::HasLeftovers
    std::function<void(bool)> drop_undo_pages = nullptr;         // as UndoKeeper::Purge
    std::function<bool()> drops_undo_pages = nullptr;            // as UndoKeeper::is_removing
  };
  // Of the compaction that an operator has requested.
  enum class Phase : uint8_t { kIdle, kExpiring, kSettling, kCompacting, kHandingOver };

  // Between automatic passes. A compaction that frees nothing doubles its pause.
  static constexpr Duration kCompactPauseMin = std::chrono::seconds(2);
  static constexpr Duration kCompactPauseMax = std::chrono::seconds(16);
  static constexpr Duration kExpirePause = std::chrono::seconds(10);

  // Passes go on this long after writes resume, because the deletes that freed the first space,
  // such as those of a FLUSHDB, are probably not the last.
  static constexpr Duration kContinueFor = std::chrono::minutes(1);

  explicit SpaceReclaimer(Parts parts) : parts_(std::move(parts)) {}

  // Does both parts once, in order, for everything that has been deleted or has expired by now.
  void Request();
  // The same with Compactor::StartPurge, once the node holds nothing for others any more.
  void RequestPurge(bool keeps_history = false);
  // The node has handed over so many records since it started, holds about `records` now, and no
  // data moves. Compacts once if the share is worth it, because RocksDB counts deletes, not bytes.
  void NoteHandover(uint64_t handed_over, uint64_t records);
  // About once a second.
  void Tick(MonotonicTime now, bool refuses_writes);

  bool requested() const { return requested_; }  // ever
  Phase phase() const { return phase_; }
  // Of the requested compaction; it keeps its last value.
  const storage::CompactionProgress& progress() const { return progress_; }

 private:
  void ContinueRequest();
  void CompactIfDue(MonotonicTime now);

  const Parts parts_;

  bool requested_ = false;
  bool purges_ = false;
  bool keeps_history_ = false;
  bool has_dropped_undo_ = false;  // for this purge
  uint64_t leftover_mark_ = 0;
  Phase phase_ = Phase::kIdle;
  storage::CompactionProgress progress_;

  uint64_t handed_over_ = 0;  // at the last note
  uint64_t compacted_handover_ = 0;

  MonotonicTime automatic_until_;
  MonotonicTime expire_at_;
  MonotonicTime compact_at_;
  Duration compact_pause_ = kCompactPauseMin;
  bool compacting_ = false;                     // automatically
  std::optional<uint64_t> compacted_revision_;  // unset after a pass that failed
};

}  // namespace eddy::server
