// Drives one machine's undo log as eddyd does, and checks the rules that concern a single node:
//
//   ticks    its tick never falls, and after a restart it is later than that of every page
//   rows     a rewound checkpoint has the rows that the node held at the end of that tick
//   window   a dropped bucket keeps its history
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "storage/memory_engine.h"
#include "storage/turns.h"
#include "tests/simulator/bugs/planted_bug.h"
#include "tests/simulator/rewind/row_history.h"

namespace eddy::sim {

struct RewoundNode {
  uint64_t tick = 0;
  bool has_all_buckets = false;  // the tick is that of the backup
  storage::UndoState state = {};
  std::unique_ptr<storage::Engine> engine = {};

  std::optional<uint64_t> Since(std::string_view bucket) const;
  bool Covers(std::string_view bucket) const { return Since(bucket).value_or(UINT64_MAX) <= tick; }
};

class SimUndo {
 public:
  // Borrows the engine.
  SimUndo(storage::MemoryEngine* engine, PlantedBug bug,
          std::function<void(const std::string&)> fail)
      : engine_(engine), bug_(bug), fail_(std::move(fail)), history_(engine) {}

  RowHistory& history() { return history_; }
  uint64_t tick() const { return tick_; }

  // Borrows `turns` until the process ends. All that follows requires that it runs.
  void Start(storage::Turns* turns, WallTime now);
  void Advance(WallTime now, uint64_t least);
  void FollowTables(std::vector<std::string> item_buckets);
  storage::UndoLog& log() { return turns_->undo(); }
  // Takes a checkpoint, rewinds it, and checks it.
  RewoundNode Rewind(uint64_t to, bool has_all_buckets);

 private:
  void FollowPolicy();
  void CheckRows(const RewoundNode& rewound) const;

  storage::MemoryEngine* const engine_;
  const PlantedBug bug_;
  const std::function<void(const std::string&)> fail_;
  RowHistory history_;
  storage::Turns* turns_ = nullptr;
  uint64_t tick_ = 0;
  std::vector<std::string> item_buckets_;
};

}  // namespace eddy::sim
