// What a node stores about its undo pages, in two rows of Space::kMeta. Pure. All numbers but the
// first are varints, and each list follows its length.
//
//   undo-tick = tick(u64)                       no page has a later one
//   undo      = floor shortened-at offset* window* usage* table*
//   offset    = tick seconds
//   window    = bucket(bytes) mode since retired-at
//   usage     = bucket(bytes) (last-tick bytes)* (tick keys everything)*
//   table     = bucket(bytes) name(bytes)
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "storage/engine.h"
#include "storage/features/undo/history_clock.h"

namespace eddy::storage {

inline constexpr std::string_view kUndoStateRow = "undo";
inline constexpr std::string_view kUndoTickRow = "undo-tick";

struct UndoWindow {
  enum class Mode : uint8_t {
    kNone = 0,
    kOn = 1,
    kClosed = 2,       // like kOn, but losing the property means that the bucket was dropped
    kDropped = 3,      // still saved, until the time before the drop has expired
    kSwitchedOff = 4,  // not saved, so the next change of the bucket ends the window
  };
  Mode mode = Mode::kNone;
  uint64_t since = 0;
  uint64_t retired_at = 0;  // the tick in which it became kDropped or kSwitchedOff

  bool has_property() const { return mode == Mode::kOn || mode == Mode::kClosed; }
  friend bool operator==(const UndoWindow&, const UndoWindow&) = default;
};

// What the pages hold of one bucket. A crash loses the counts of the last seconds.
struct UndoUsage {
  struct Period {
    uint64_t last_tick = 0;
    uint64_t bytes = 0;  // before compression
  };
  struct Deletes {
    uint64_t tick = 0;
    uint64_t keys = 0;
    bool everything = false;  // a flush of a logged database, or a deleted table
  };
  std::vector<Period> periods;   // ascending
  std::vector<Deletes> deletes;  // the ticks with the most

  uint64_t Bytes() const;
};

struct UndoState {
  HistoryClock clock;
  uint64_t floor = 0;         // the pages up to this tick may be gone
  uint64_t shortened_at = 0;  // the last floor that a lack of disk space has forced
  // The empty name stands for all buckets that are not listed, except those of tables.
  std::map<std::string, UndoWindow, std::less<>> windows;
  // Here it stands for the buckets that were too many to list.
  std::map<std::string, UndoUsage, std::less<>> usage;
  // By bucket, for those with a window, because the settings forget a deleted table.
  std::map<std::string, std::string, std::less<>> table_names;

  UndoWindow WindowOf(std::string_view bucket) const;
  // The earliest tick to whose end the bucket can return, together with transaction records, log
  // rows, settings and layouts; nullopt: it has no history here.
  std::optional<uint64_t> Since(std::string_view bucket) const;

  UndoUsage& UsageOf(std::string_view bucket);
  // Removes the entries of `windows` without which WindowOf says the same.
  void RemoveImpliedWindows();
  // Also forgets what only concerns earlier ticks. Requires at most the current tick.
  void RaiseFloor(uint64_t tick);

  Write StateRow() const;
  Write TickRow() const;
};

// Without any window if the rows are absent or corrupt. Fails only if the engine does.
[[nodiscard]] Result<UndoState> ReadUndoState(Engine* engine);

}  // namespace eddy::storage
