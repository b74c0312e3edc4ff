// Finds the items that hold events for a stream (model/tables/item_events.h) without reading their
// tables. For each such row of Space::kData, the store keeps a mark: an empty, sealed row of
// Space::kMeta under `events/` and the row's key, which is written and removed in the row's batch.
// Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "storage/engine.h"

namespace eddy::storage {

// The events of one row, as this replica has it.
struct WaitingEvents {
  // Of the oldest one.
  uint64_t stream = 0;
  uint64_t first = 0;
  WallTime since = {};
  // The id of the newest one; 0: it has events only if the transaction that holds it commits.
  uint64_t last = 0;
  size_t row_bytes = 0;
};

// Of an encoded key and record. nullopt: it is no item, or has no events.
std::optional<WaitingEvents> EventsIn(std::string_view key, std::string_view record);

Write MarkWrite(std::string_view key, bool has_events);

struct MarkPage {
  std::vector<std::pair<std::string, WaitingEvents>> rows = {};  // by encoded key
  std::string next = {};                                         // empty: there are no more
};
// The marked rows from this encoded key on. Leaves out those that are lost or cannot be read,
// because other replicas have them. Reads the disk. Any thread.
Result<MarkPage> ListMarks(Engine* engine, std::string_view from, size_t marks_max);

}  // namespace eddy::storage
