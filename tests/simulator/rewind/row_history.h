// What one store held at the end of each tick, recorded without its undo log. A write that a crash
// or a failed batch has lost counts as never made.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/memory_engine.h"
#include "storage/turns.h"

namespace eddy::sim {

using RowPlace = std::pair<storage::Space, std::string>;
// Without their seals. nullopt: the value is unknown.
using HeldRows = std::map<RowPlace, std::optional<std::string>>;

// All rows, in order. Repeats a scan that meets a planned fault.
storage::WriteBatch CopyRows(storage::Engine* engine, storage::Space space);
// Records, hints, settings and layouts.
HeldRows ReadHeldRows(storage::Engine* engine);
// Empty for Space::kMeta.
std::string_view BucketOfRow(const RowPlace& place);

class RowHistory {
 public:
  // Borrows the engine.
  explicit RowHistory(storage::MemoryEngine* engine) : engine_(engine) {}

  void BeforeVerb(const storage::StoreVerb& verb);
  // All earlier ticks have ended. After a restart, the tick may be lower than before.
  void BeginTick(storage::Turns* turns, uint64_t tick);
  // After each commit, and before the first write that follows a crash.
  void ForgetLostWrites();
  bool has_open_batch() const { return !touched_.empty(); }

  // What a checkpoint that is taken now must rewind to. An empty value stands for absence too.
  HeldRows At(uint64_t tick) const;

 private:
  struct TickEnd {
    uint64_t tick = 0;  // also of those that were skipped before it
    uint64_t revision = 0;
    HeldRows written;
    HeldRows staged;  // for the batch that follows the revision
  };

  std::string CurrentRecord(storage::Turns* turns, const std::string& key) const;

  storage::MemoryEngine* const engine_;
  std::vector<TickEnd> ends_;   // ascending
  std::set<RowPlace> touched_;  // since the last commit
};

}  // namespace eddy::sim
