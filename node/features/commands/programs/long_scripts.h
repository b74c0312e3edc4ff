// Lets a script in a database with a replicated log use very many keys, for example to empty a
// queue. Such a script keeps the node busy for seconds. So the other members are first told not to
// take the node for hung, and the node serves its other requests between the script's steps:
//
//   a run finds many keys ── pause ──▶ a run with higher limits ── pause ──▶ its keys are read
//
// The run holds the keys that it has declared throughout. Part of the node, on its thread.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "node/features/commands/programs/program_evaluator.h"
#include "node/features/commands/run.h"
#include "node/services.h"

namespace eddy::node {

class LongScripts {
 public:
  using Keys = std::vector<ProgramEvaluator::GuessedKey>;
  struct Paused {
    uint64_t run = 0;
    Keys keys = {};  // that the run has to add; empty: it has to be evaluated again
    std::optional<MonotonicTime> until = {};
  };

  explicit LongScripts(const Services& services) : node_(services) {}

  // After an evaluation that lacked these keys. True: the run comes back from TakeDue.
  bool Pause(OpContext& context, Run& run, Keys* lacking);
  // Call it at every tick.
  std::vector<Paused> TakeDue(MonotonicTime now);

 private:
  const Services node_;
  std::vector<Paused> paused_;
};

}  // namespace eddy::node
