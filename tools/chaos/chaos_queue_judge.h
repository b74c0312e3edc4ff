// Checks the queues and locks of `eddyctl chaos` by what their clients were told. A pure function
// of the history.
//
//   No job is lost.          An acknowledged job is in a list at the end, or was in the reply to a
//                            pop. Each pop of unknown outcome excuses one; a move excuses none.
//   No job from nowhere.     Each job was pushed, by a command that was not refused.
//   No job twice.            In the linearizable database, a job is in one reply or in one list.
//   One holder of a lock.    In the linearizable database, SET NX succeeds for one client.
#pragma once

#include <span>
#include <vector>

#include "tools/chaos/chaos_history.h"
#include "tools/chaos/chaos_judge.h"

namespace eddy::tools {

// The first violation of each guarantee in each database. `complete`: the history has the jobs
// that were left at the end; without them no job can be called lost.
std::vector<ChaosViolation> JudgeQueues(std::span<const ChaosQueueCommand> commands, bool complete);

}  // namespace eddy::tools
