// Keeps the first rank in a large sorted set from blocking its key. The run that needs the score
// order reads it in slices, which the chunk index keeps. If other requests wait after a slice, the
// run releases the key, and those that need no rank go first. The requests of one connection keep
// their order. Part of the node, on its thread.
#pragma once

#include <string>

#include "node/features/commands/edit_queue.h"
#include "node/features/commands/run.h"
#include "node/features/log/connection_order.h"
#include "node/operation.h"
#include "node/operation_table.h"

namespace eddy::node {

class OrderBuilds {
 public:
  // Borrows all three.
  OrderBuilds(EditQueue* queue, const ConnectionOrder* connections, const OperationTable<Run>* runs)
      : queue_(*queue), connections_(*connections), runs_(*runs) {}

  // Whether such a run ever releases its keys for a build.
  static bool MayYield(const OpContext& context, const Run& run);

  // Call it when a run that holds all its keys has read a slice. True: it is to release them now.
  bool YieldsAfterSlice(OpContext& context, Run& run) const;
  // Reorders the queue of the encoded key. Requires that the run has put its commands back there,
  // and still holds the key.
  void LetOthersPass(const std::string& key);

 private:
  EditQueue& queue_;
  const ConnectionOrder& connections_;
  const OperationTable<Run>& runs_;
};

}  // namespace eddy::node
