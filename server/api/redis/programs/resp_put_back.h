// Returns what a blocking pop has taken for a client that has hung up before the reply. A blocked
// client expects that it takes nothing by leaving, but a pop here is in flight until a quorum has
// synced it. With slow disks that outlasts the socket timeouts of common clients, and each of their
// tries would lose a job.
//
// Holding pops back while disks are slow would starve the workers that wait long enough, and would
// still lose the pops that are in flight when the delay begins.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

namespace eddy::server {

class Front;
struct RespProgram;

// A blocking command in a batch (server/api/redis/programs/resp_batch.h).
struct RespBatchedPop {
  size_t index = 0;  // among the parts
  std::string part;
};

// Puts the elements of `reply` back where the program's one command has taken them, and the client
// must not get that reply. False: it has taken none, or they are still stored, as after BLMOVE and
// XREADGROUP.
bool RespPutBack(Front* front, const RespProgram& pop, std::string_view reply);
// Likewise, with the reply of the whole batch.
bool RespPutBack(Front* front, std::span<const RespBatchedPop> pops, std::string_view reply);

}  // namespace eddy::server
