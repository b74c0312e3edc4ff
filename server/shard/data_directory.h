// The data directory of a running node, from the opening of its storage engine to the record of a
// clean stop. Opening and claiming are separate steps, so that a start which fails between them,
// for example on a port that is in use, leaves the node's identity as it was. Loop thread only.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "base/random.h"
#include "base/status.h"
#include "server/config/file_plan.h"
#include "server/config/memory_plan.h"
#include "server/runtime/process_context.h"
#include "server/shard/shard.h"
#include "storage/compactor.h"
#include "storage/engine.h"
#include "storage/features/undo/undo_state.h"
#include "storage/identity.h"

namespace eddy::server {

class DataDirectory {
 public:
  // Makes a checkpoint in a directory that does not exist; see RocksEngine::Checkpoint.
  using MakeCheckpoint = std::function<Status(const std::string& directory, uint32_t tool_format)>;

  struct Claimed {
    storage::Identity identity;
    unsigned partition_bits = 0;  // of the stored layout, or else of the configuration
    uint64_t revision = 0;        // of the engine, before this start wrote anything
    bool crashed = false;         // the last stop was not clean
    std::string expiries = {};    // as given to Release at the last stop
    storage::UndoState undo = {};
  };

  explicit DataDirectory(const ProcessContext& context) : context_(context) {}

  // Creates the directory if it is missing. All other methods require that this has succeeded.
  [[nodiscard]] Status Open(const MemoryPlan& memory, const FilePlan& files, Random* random);
  // Takes a new counter lease and marks the directory as in use. Fails, and changes nothing, if it
  // belongs to another cluster or node or has a newer format.
  [[nodiscard]] Result<Claimed> Claim(const MemoryPlan& memory, Random* random);
  // Makes everything durable and marks the directory as cleanly stopped; logs the outcome. After
  // false the next start recovers as from a crash. Requires that the shard's threads have ended.
  // `expiries`: from KeyWatch::Save.
  [[nodiscard]] bool Release(const Shard& shard, std::string expiries, bool out_of_space);

  storage::Engine* engine() const { return engine_.get(); }
  // Null for the engine in memory.
  const MakeCheckpoint& checkpoint() const { return checkpoint_; }
  storage::Compactor* compactor() const { return compactor_; }
  // Whether Open has rewritten corrupt files at the request of the last process.
  bool was_salvaged() const { return was_salvaged_; }
  // As RocksEngine::NeedsReopening.
  bool NeedsReopening() const { return needs_reopening_(); }
  // As RocksEngine::ShrinkCache.
  const std::function<void(size_t)>& shrink_cache() const { return shrink_cache_; }

 private:
  const ProcessContext context_;
  std::unique_ptr<storage::Engine> engine_;
  MakeCheckpoint checkpoint_;
  storage::Compactor* compactor_ = nullptr;
  std::function<void(size_t)> shrink_cache_ = [](size_t /*bytes*/) {};
  std::function<bool()> needs_reopening_ = [] { return false; };
  bool was_salvaged_ = false;
};

}  // namespace eddy::server
