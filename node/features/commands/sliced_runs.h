// Keeps a command on very many elements, such as RENAME or an HSET of thousands of fields, from
// stopping the node's other clients. Its run reads or changes one slice at each tick. It holds its
// keys throughout and writes once, so nobody sees a part of it. Part of the node, on its thread.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "node/features/commands/run.h"
#include "node/operation.h"

namespace eddy::node {

class SlicedRuns {
 public:
  // Where a run goes on: with its reads and commands, or with its write.
  enum class Step : uint8_t { kRead, kChange };
  struct Paused {
    uint64_t run = 0;
    Step step = Step::kRead;
  };

  // True from both: the run comes back from TakeDue, and then repeats that call.
  // Requires that the run waits for no read.
  bool PauseAfterReads(OpContext& context, Run& run);
  // Makes the next slice of its changes. False: all are made, and it can take that step.
  bool PauseAfterSlice(OpContext& context, Run& run, Step step);
  // For a slice that the caller has made. Requires MayPause.
  void Pause(OpContext& context, Run& run, Step step);
  // What a listing or a flush has seen includes keys that the run does not hold.
  static bool MayPause(const Run& run) { return run.listings.empty() && !run.outcome.flushes; }

  // The time that goes to other clients must not make the run fail, nor the commands that it puts
  // back, unless their clients have set a timeout.
  static void ExtendDeadlines(OpContext& context, Run& run);

  // Call it at every tick.
  std::vector<Paused> TakeDue() { return std::exchange(paused_, {}); }

 private:
  std::vector<Paused> paused_;
};

}  // namespace eddy::node
