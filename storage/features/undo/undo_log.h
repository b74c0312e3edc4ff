// A store's undo log. It chooses the rows to save, builds their pages, and keeps the state that
// says how far back each bucket can go. Its invariant: for every tick from UndoState::Since on,
// each row of the bucket that changes later is saved in the batch of its first change in each tick.
//
// It saves nothing until its owner drives it:
//
//   at the start            Load, Advance, Follow
//   in each turn            Advance, before any verb; messages carry tick()
//   before a message        Advance, to the sender's tick
//   new settings or layout  Follow
//   about once a second     Expire; then Engine::DropUndoPages up to stored_floor()
//
// Part of the store, on its thread; deterministic.
//
// It serves point_in_time, by letting a restore rewind a later backup. Archived write-ahead logs
// would need a base backup and a process that never stops, and would hold every version of every
// bucket. The store has a row's old bytes at hand when it changes them. It appends them to a page
// in the same batch, once per row and second. Pages are written in key order, so a backup copies
// each file once and expiry deletes whole files.
//
// New rows, removals, chunks and hints are saved too. So are transaction records, log rows,
// settings and layouts, while any bucket has a history. Indexes and chunk summaries are derived
// data, and are left out.
//
// A node's tick is the second of its clock plus an offset. It never falls, and a node tells each
// peer of a new tick before the next message. The receiver closes its page and adopts that tick. No
// effect then has an earlier tick than its cause, so the end of a tick is a state that a crash of
// all nodes could have left.
//
// A rewind needs every later change, so a history has no gaps. These events change it:
//   - After a bucket or table is deleted, saving continues for undo_hours, for at most 4,096
//     tables.
//   - With point_in_time=false, the history ends with the bucket's next change.
//   - With free space within 2 % of the reserve, the node compacts. Within 1 %, it drops its oldest
//     pages, if all of them would end the shortage. While it still takes writes, they must also
//     fill 1 % of the disk.
//   - While clocks disagree, no page expires.
//   - After corrupt files or a corrupt log, an outdated disk or a purge, the node drops all pages.
//   - When a bucket leaves a region, its history begins again after the move, and that region
//     rewrites its pages without it.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/status.h"
#include "base/time.h"
#include "storage/engine.h"
#include "storage/features/undo/delete_counts.h"
#include "storage/features/undo/undo_page.h"
#include "storage/features/undo/undo_policy.h"
#include "storage/features/undo/undo_state.h"

namespace eddy::storage {

class UndoLog {
 public:
  static constexpr Duration kBackupTimeMax = std::chrono::minutes(15);

  void Load(UndoState stored);
  // As HistoryClock::Advance. What the store has executed so far stays in the earlier tick.
  void Advance(WallTime now, uint64_t least = 0) {
    if (now != now_ || least > tick()) MoveClock(now, least);
  }
  void Follow(UndoPolicy policy);
  // Gives up the pages that no window or backup needs. None ages while the node `doubts_time`.
  void Expire(MonotonicTime now, bool doubts_time);
  // Gives up the oldest quarter of the history, because the disk is full.
  void Shorten();
  // Gives up all pages. Each window begins again.
  void DropAll();
  // For Engine::EraseUndoImages: those of the buckets that have left this region. Owns its state.
  UndoImageFilter ImagesOfOtherRegions() const;

  // Saves every bucket from now on, until EndBackup or for kBackupTimeMax. kBusy: too many do.
  [[nodiscard]] Status BeginBackup(const std::string& id, MonotonicTime now);
  // Whether every bucket can return to the end of this tick.
  bool CoversBackup(const std::string& id, uint64_t cut) const;
  void EndBackup(const std::string& id);

  uint64_t tick() const { return state_.clock.tick(); }
  const UndoState& state() const { return state_; }
  // The least `since` of all buckets; nullopt: none has a window.
  std::optional<uint64_t> OldestSince() const;
  // A full disk has made the windows shorter than they would be.
  bool IsShortened() const;
  // The floor that the engine has been given.
  uint64_t stored_floor() const { return stored_floor_; }
  // The pages up to this tick must go at once, even if a file has to be rewritten.
  uint64_t urgent_floor() const { return urgent_floor_; }

  // The rest is for the store. False: it need not report changes.
  bool active() const { return active_; }
  // Whether a change of this record or its hint needs the whole image.
  bool Saves(std::string_view record_key) const;
  // The row is about to become `after`. Returns whether it is saved, so that the write must be in
  // the logged batch.
  bool NoteChange(const UndoImage& image, std::string_view after);
  // The size of the images since the last call.
  size_t TakeNewBytes() { return std::exchange(new_bytes_, 0); }
  bool has_writes() const { return has_writes_; }
  // The state should be written even if nothing else is.
  bool wants_commit() const { return wants_commit_; }
  // Written must follow, with the outcome of the batch.
  void TakeWrites(WriteBatch* batch);
  void Written(bool succeeded);

 private:
  struct Backup {
    uint64_t since = 0;
    MonotonicTime until;
  };
  struct SavedRow {
    Digest key;
    uint64_t tick = 0;
  };

  void MoveClock(WallTime now, uint64_t least);
  bool SavesBucket(std::string_view bucket) const;
  void EndWindowIfSwitchedOff(std::string_view bucket);
  // False if the row is known to have an image in this tick.
  bool MarkSaved(std::string_view key);
  void Append(const UndoImage& image);
  void CountBytes(std::string_view bucket, size_t bytes);
  void SealPage(uint64_t page_tick);
  void RaiseFloor(uint64_t floor);
  void StateChanged();
  void UpdateActive() { active_ = !state_.windows.empty() || !backups_.empty(); }
  bool HasHistory() const { return !state_.windows.empty() || last_page_tick_ > state_.floor; }

  bool active_ = false;
  bool has_writes_ = false;
  bool wants_commit_ = false;
  size_t new_bytes_ = 0;
  WallTime now_;

  UndoState state_;
  UndoPolicy policy_;
  std::map<std::string, Backup> backups_;  // by id; a restart forgets them
  DeleteCounts deletes_;

  bool state_is_due_ = false;  // it belongs in the next batch
  bool counts_changed_ = false;
  uint64_t counts_due_at_ = 0;
  uint64_t stored_tick_ = 0;
  uint64_t stored_floor_ = 0;
  uint64_t urgent_floor_ = 0;

  // By hash. A row that another one has displaced is saved twice, which is harmless.
  std::vector<SavedRow> saved_;
  std::string page_;  // of the current tick
  WriteBatch sealed_pages_;
  uint32_t pages_in_tick_ = 0;
  uint64_t last_page_tick_ = 0;
};

}  // namespace eddy::storage
