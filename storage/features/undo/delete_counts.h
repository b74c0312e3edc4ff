// Counts the keys that each tick deletes, so that an operator can find the moment of a mistake. The
// rows of a flushed database or a deleted table go later, and count for the tick of the command.
// Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/time.h"
#include "storage/features/undo/undo_state.h"

namespace eddy::storage {

class DeleteCounts {
 public:
  // A row of Space::kData changes. Returns whether the counts in `state` have changed.
  bool Note(std::string_view key, std::string_view before, std::string_view after, WallTime now,
            UndoState* state);
  // Lists the tables that were deleted in the current tick.
  static void NoteDeletedTables(UndoState* state);

 private:
  bool NoteLogRow(std::string_view key, std::string_view before, std::string_view after,
                  UndoState* state);

  std::map<std::string, uint64_t, std::less<>> open_flushes_;  // their ticks, by database
};

}  // namespace eddy::storage
