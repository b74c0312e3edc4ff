// The injected bugs of runs of reads (node/features/commands/reads/read_run.h).
#pragma once

#include "base/time.h"
#include "node/features/commands/programs/program.h"
#include "server/api/front.h"
#include "tests/simulator/bugs/planted_bug.h"

namespace eddy::sim {

// May wrap `done`, so that it gets a wrong reply.
void PlantInReadRun(PlantedBug bug, const wire::ClientRequest& request,
                    const node::LocalReader& read_replica, WallTime now, server::Front::Done* done);

}  // namespace eddy::sim
