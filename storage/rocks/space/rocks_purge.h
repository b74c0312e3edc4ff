// Removes every trace of removed rows from a RocksDB directory, including their keys. Those also
// survive in deletion markers, which only a compaction into the last level drops, and in the
// manifest, which records the first and last key of each table that there ever was.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>

#include "base/status.h"
#include "storage/rocks/rocks_families.h"

namespace eddy::storage {

struct PurgeControl {
  std::atomic<bool>* stop = nullptr;
  // Is called between the steps, with the size of the tables that are done and of all.
  std::function<void(uint64_t done_bytes, uint64_t all_bytes)> report;
  std::function<bool()> pause;  // waits for a moment; false: give up
};

// Covers the rows that were removed before the call. Takes as long as rewriting all tables.
[[nodiscard]] Status PurgeRemovedRows(const Families& families, const PurgeControl& control);

}  // namespace eddy::storage
