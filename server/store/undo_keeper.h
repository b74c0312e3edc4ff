// Removes a node's undo pages (storage/features/undo/undo_log.h) from its disk: when they expire,
// when the disk fills up, and before a purge. Loop thread only; a thread of its own deletes the
// files.
#pragma once

#include <uv.h>

#include <chrono>
#include <cstdint>
#include <optional>

#include "base/time.h"
#include "server/store/inspector.h"
#include "storage/engine.h"
#include "storage/features/undo/undo_log.h"

namespace eddy::server {

class UndoKeeper {
 public:
  // The node compacts when the free space is this close to the reserve, to save its pages.
  static constexpr uint64_t kMarginPercent = 2;

  struct Situation {
    bool doubts_time = false;
    bool lacks_space = false;  // within the margin
    bool refuses_writes = false;
    bool compacts = false;
    bool holds_checkpoint = false;  // which keeps the files of dropped pages on the disk
    uint64_t disk_bytes = 0;
    uint64_t missing_bytes = 0;  // of the free space at which writes resume
    uint64_t cores = 1;          // the members on this disk, whose histories are about equal
  };

  // Whether giving up a history of this size would let the node take writes again, or for much
  // longer.
  static bool FreesUsefulSpace(uint64_t history_bytes, const Situation& situation);

  // The arguments outlive it.
  UndoKeeper(storage::UndoLog* log, storage::Engine* engine, uv_loop_t* loop)
      : log_(*log), engine_(*engine), loop_(loop) {}

  // About once a second.
  void Tick(MonotonicTime now, const Situation& situation);
  // Removes all pages, or only the images of the buckets that have left this region.
  void Purge(bool keeps_history);
  // As Inspector::Close. No Tick may follow.
  void Close() {
    if (thread_) thread_->Close();
  }
  // Pages are at stake unless a compaction frees space.
  bool wants_compaction() const { return short_since_.has_value(); }
  // Some pages that must go at once are still on the disk.
  bool is_removing() const {
    return removed_exactly_ < log_.urgent_floor() || erasures_done_ < erasures_wanted_;
  }

 private:
  void RemoveFiles(MonotonicTime now);
  void EraseImages();

  storage::UndoLog& log_;
  storage::Engine& engine_;
  uv_loop_t* const loop_;
  std::optional<Inspector> thread_;  // started for the first removal

  std::optional<MonotonicTime> short_since_;
  bool is_busy_ = false;
  uint64_t removed_ = 0;  // ticks
  uint64_t removed_exactly_ = 0;
  MonotonicTime exactly_at_;
  uint64_t erasures_wanted_ = 0;
  uint64_t erasures_done_ = 0;
};

}  // namespace eddy::server
