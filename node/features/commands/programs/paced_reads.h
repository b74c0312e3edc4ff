// Reads the large keys of a program in batches. Read all at once, they would fill the memory and
// the connections before the run has found that they exceed its limit.
//
// The run is first in the queue of each key that waits here, so a later read is merely fresher.
// Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "node/features/commands/edit_queue.h"
#include "node/features/commands/key_reader.h"
#include "node/features/commands/programs/program.h"
#include "node/features/commands/run.h"

namespace eddy::node {

class PacedReads {
 public:
  static constexpr size_t kBatchBytes = size_t{8} << 20;

  // Borrows both.
  PacedReads(const EditQueue* queue, KeyReader* reader) : queue_(*queue), reader_(*reader) {}

  void SetSizeEstimator(SizeEstimator estimate) { estimate_ = std::move(estimate); }
  bool IsLarge(std::string_view key) const { return estimate_ && estimate_(key) > 0; }

  // Begins a read that the queue has asked for, or keeps it for a batch if the key is large.
  void Read(OpContext& context, Run& run, const Coordination& read);
  // Begins the next batch. After an error of the run, the remaining keys fail with it.
  void ReadBatch(OpContext& context, Run& run);

 private:
  const EditQueue& queue_;
  KeyReader& reader_;
  SizeEstimator estimate_;
};

}  // namespace eddy::node
