// Returns the disk space of rows that have been replaced or removed, also when the disk is full.
// It works in passes, on a thread of its own. Any thread may call, and no call waits for the disk.
#pragma once

#include <cstdint>
#include <optional>

#include "base/status.h"

namespace eddy::storage {

// Of the pass under way, or else of the last one.
struct CompactionProgress {
  bool running = false;
  uint64_t bytes_total = 0;  // of the files to check; can grow during the pass
  uint64_t bytes_checked = 0;
  uint64_t bytes_freed = 0;
  uint64_t files_rewritten = 0;
  std::optional<Error> error = {};  // why some space was not returned
};

class Compactor {
 public:
  virtual ~Compactor() = default;

  // Begins a pass that covers everything written so far, after the pass under way if there is one.
  virtual void Start() = 0;
  // The same, but it leaves nothing of a removed row in any file, not even its key. That rewrites
  // all data.
  virtual void StartPurge() = 0;
  virtual CompactionProgress Progress() const = 0;

  // The free space that is left is needed for deletes and for compaction. The caller must refuse
  // other writes, or the disk can become too full to be emptied.
  virtual bool NeedsRemainingSpace() const = 0;
};

}  // namespace eddy::storage
