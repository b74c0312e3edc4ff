// A node's checkpoint as it was at the end of an earlier tick: a read-only engine in which each row
// has the oldest image from the later undo pages (storage/features/undo/undo_page.h), or else its
// value in the checkpoint. Rows that were not saved keep their later values, so the caller must
// know which buckets reach the tick (ring/coverage.h). One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "base/status.h"
#include "storage/engine.h"
#include "storage/features/undo/undo_page.h"

namespace eddy::storage {

struct RewindOptions {
  uint64_t tick = 0;
  // Makes an empty engine for the images, once they exceed `segment_bytes`. Null: use memory.
  std::function<Result<std::unique_ptr<Engine>>()> make_scratch = {};
  // Receives the size of each page, twice. False ends the rewind with kUnavailable.
  std::function<bool(uint64_t bytes)> progress = {};
  size_t segment_bytes = size_t{4} << 20;  // of the pages that are in memory at a time
  // Receives the key (storage/records/key.h) of each record or hint that has an image. False: the
  // row is not rewound, and takes no space. Null: all rows are wanted.
  std::function<bool(std::string_view key)> is_wanted = {};
};

// kCorruption if a page after the tick is damaged.
[[nodiscard]] Result<std::unique_ptr<Engine>> Rewind(std::unique_ptr<Engine> checkpoint,
                                                     const RewindOptions& options);

// Visits the pages after the tick, oldest first, until `visit` returns false.
[[nodiscard]] Status VisitUndoPagesAfter(Engine* engine, uint64_t tick,
                                         const std::function<bool(const UndoPage&)>& visit);

}  // namespace eddy::storage
