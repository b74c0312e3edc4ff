// The runs of commands on one large collection (Run::Kind::kCommands), up to their write. One run
// serves all commands that have waited for the key, as far as their chunks fit in memory. Part of
// the node, on its thread.
#pragma once

#include <vector>

#include "node/features/commands/chunks/chunk_reader.h"
#include "node/features/commands/commit/commits.h"
#include "node/features/commands/edit_queue.h"
#include "node/features/commands/run.h"
#include "node/features/commands/sliced_runs.h"
#include "node/inbox.h"
#include "node/operation_table.h"
#include "node/services.h"

namespace eddy::node {

class CollectionRuns {
 public:
  // Borrows all four.
  CollectionRuns(const Services& services, OperationTable<Run>* runs, EditQueue* queue,
                 ChunkReader* chunks, Commits* commits)
      : node_(services), runs_(*runs), queue_(*queue), chunks_(*chunks), commits_(*commits) {}

  // Requires room in the table of runs, and edits of one key.
  Run& Begin(std::vector<EditQueue::Edit>&& edits);
  // For a read of one named element, which need not hold the key. Null: it is no such read.
  Run* BeginLook(OpContext& context, const LargeRequest& request);
  // Runs the commands that have no reply yet. True: the run is ready for its write. Otherwise it
  // waits for chunks or in `sliced`, or was erased.
  bool Advance(OpContext& context, Run& run, SlicedRuns* sliced);
  // Commands for which the run had no room come first in the next one.
  void PutBack(OpContext& context, Run& run);

 private:
  const Services node_;
  OperationTable<Run>& runs_;
  EditQueue& queue_;
  ChunkReader& chunks_;
  Commits& commits_;
};

}  // namespace eddy::node
