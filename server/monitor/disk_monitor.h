// Decides what the node does about a disk that is full, fails or corrupts data, and reports each
// change once. It is given the measurements, and the caller acts on its answers. Loop thread only.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/status.h"
#include "base/time.h"
#include "server/metrics/process_figures.h"
#include "server/monitor/lost_records.h"
#include "server/monitor/node_events.h"
#include "server/runtime/process_context.h"
#include "storage/engine.h"

namespace eddy::server {

// As `df` computes it: only the space that this user may use. nullopt if the system does not say.
std::optional<DiskFigures> UsableDiskOf(const std::string& directory);

class DiskMonitor {
 public:
  // Writes resume only this far above the reserve, so that the state does not flap.
  static constexpr uint64_t kResumePercent = 1;
  // Rewriting the files again and again does not help a disk that keeps corrupting them.
  static constexpr Duration kSalvageAgainAfter = std::chrono::minutes(10);

  // `events` outlives this. `reopened_at`: set if the process has reopened its data directory.
  DiskMonitor(const ProcessContext& context, NodeEvents* events,
              std::optional<MonotonicTime> reopened_at);

  // Compares the free space with `disk_reserve_percent`. `exhausted`: the engine needs all of it
  // (Compactor::NeedsRemainingSpace), whatever the reserve is.
  void NoteFreeSpace(uint64_t percent, bool exhausted = false);
  // As Node::equal_since. Until that is later than a full disk, a file remembers it over restarts.
  void NoteVerification(std::optional<MonotonicTime> equal_since);
  // Returns whether the refusal has changed, because of the engine or the free space.
  bool UpdateRefusal(const storage::EngineHealth& health);
  // How many token ranges, in how many partitions, have corrupt records that await repair.
  void NoteCorruptRecords(size_t ranges, size_t partitions);
  // Reports a loss among those records. The end of their repair is then not called a success.
  void NoteUnrepairable(const Unrepairable& unrepairable);
  // If the engine has found corrupt files, asks it to rewrite them when it is next opened. True, at
  // most once: the process must now reopen its data directory.
  bool RequestSalvage(storage::Engine* engine, MonotonicTime now);

  LostRecords& lost_records() { return lost_records_; }
  uint64_t free_percent() const { return free_percent_; }
  bool has_corrupt_records() const { return corrupt_ranges_ > 0; }
  bool exhausted() const { return exhausted_; }
  bool out_of_space() const { return below_reserve_ || exhausted_; }
  // Whether it has been out of space since then; nullopt: since the process started.
  bool WasFullSince(std::optional<MonotonicTime> time) const {
    return full_at_ && (!time || *time <= *full_at_);
  }
  // The error for writes other than deletes; nullopt: they are accepted.
  std::optional<Error> refusal() const;
  // Whether that error spares caches, which may use the reserve because they evict as much.
  bool spares_caches() const { return spares_caches_; }

 private:
  std::string DescribeShortage() const;
  void NoteEndOfRepair();

  const ProcessContext context_;
  NodeEvents& events_;
  const std::optional<MonotonicTime> reopened_at_;

  LostRecords lost_records_;
  uint64_t free_percent_ = 100;
  bool below_reserve_ = false;
  bool exhausted_ = false;
  std::optional<MonotonicTime> full_at_;  // the last moment at which it was out of space
  bool has_full_mark_ = false;            // the file exists
  std::string refusal_reason_;            // empty: writes are accepted
  bool spares_caches_ = false;
  size_t corrupt_ranges_ = 0;
  Unrepairable unrepairable_;  // of those ranges
  bool reported_corrupt_files_ = false;
};

}  // namespace eddy::server
