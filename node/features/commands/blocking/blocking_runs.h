// What the executor does in the waiting room (node/features/commands/blocking/waiting_room.h) for
// requests that may block.
//
// A resent request neither sleeps nor leaves: its first try may have taken an element, or may still
// do so. It is recorded like any command, and if it finds nothing, its node asks again with a new
// command id. Part of the node, on its thread.
#pragma once

#include "node/features/commands/blocking/waiting_room.h"
#include "node/features/commands/run.h"
#include "node/services.h"

namespace eddy::node {

class BlockingRuns {
 public:
  // Borrows the room.
  BlockingRuns(const Services& services, WaitingRoom* room) : node_(services), room_(*room) {}

  // Requires a new run whose request may block. False: it is not to run, and was answered.
  bool Enter(OpContext& context, const Run& run);
  // Answers and removes the requests whose clients wait no longer. True: there were some.
  bool DismissLeaving(OpContext& context, Run& run);
  // Answers and removes the requests that have found nothing. They sleep until a key changes.
  // Resent ones stay in the run.
  void PutToSleep(OpContext& context, Run& run);
  // Before the run's write: marks the keys that will hold nothing, so that it wakes nobody in vain.
  static void MarkDrained(Run& run);
  // The run's write has begun. It wakes the next clients when it ends.
  void NoteTaken(const Run& run);

 private:
  void WakeAtExpiry(MonotonicTime now, Run& run, const Run::Request& request);

  const Services node_;
  WaitingRoom& room_;
};

}  // namespace eddy::node
