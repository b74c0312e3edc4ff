// Returns what a blocking pop has taken for a client that has hung up before the reply. A blocked
// client expects that it takes nothing by leaving, but a pop here is in flight until a quorum has
// synced it. With slow disks that outlasts the socket timeouts of common clients, and each of their
// tries would lose a job.
//
// Holding pops back while disks are slow would starve the workers that wait long enough, and would
// still lose the pops that are in flight when the delay begins.
#pragma once

#include <optional>
#include <string_view>

#include "server/api/redis/programs/resp_program.h"
#include "wire/client_message.h"

namespace eddy::server {

// The write that puts the elements of `reply` back where the program's one command has taken them.
// Nullopt: it has taken none, or they are still stored, as after BLMOVE and XREADGROUP.
std::optional<wire::ClientRequest> RespPutBackOf(const RespProgram& pop, std::string_view reply);

}  // namespace eddy::server
