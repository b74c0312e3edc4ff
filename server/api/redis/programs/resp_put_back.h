// Returns what a pop has taken for a client that has hung up before the reply. A pop is in flight
// until a quorum has synced it. With slow disks that outlasts the socket timeouts of common
// clients, and each of their tries would lose a job.
//
// A connection outlives its client until its commands have ended, so the pipeline does this when
// the reply is due. Only a blocked client's connection ends at once, and then its wait does it.
//
// Holding pops back while disks are slow would starve the workers that wait long enough, and would
// still lose the pops that are in flight when the delay begins.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "server/api/redis/resp_command.h"

namespace eddy::server {

class Front;

// In place of a client's address in RespProgram::from, which leaders of every version accept.
inline constexpr std::string_view kRespPutBackSender = "put-back";

struct RespPop {
  uint32_t database = 0;
  std::string words;  // of the command, packed
};

// Whether it removes elements that only its reply then holds. BLMOVE and XREADGROUP do not.
bool RespIsPop(const RespCommand& command);

// Puts the elements of `reply`, which is RESP, back where the command has taken them. The client
// must not get that reply then. False: the command is no pop, or has taken nothing.
bool RespPutBack(Front* front, const RespPop& pop, std::string_view reply);

}  // namespace eddy::server
