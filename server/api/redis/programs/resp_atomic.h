// Commands on several keys. Their steps (server/api/redis/programs/resp_steps.h) run as one program
// at the key leader, as inside EXEC, if the keys share a hash slot or the database is linearizable.
// Otherwise, and if the command is too large for a program, this node sends the steps one by one,
// provided that no other client's write can be lost between them. Any other command is refused.
// Loop thread only.
#pragma once

#include <utility>

#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/resp_call.h"

namespace eddy::server {

// False also for a call that is part of a program already, and for one with a single key.
bool RespCanRunAtomically(const RespCall& call);
// Sends the call as a program, which calls its handler again at the leader. If that is not
// possible, it runs `stepwise` instead, or refuses the call.
void RespRunAtomically(const RespCall& call, RespPipeline::Steps stepwise);

// As RunSteps.
template <class Steps, class... Arguments>
void RunAtomically(const RespCall& call, Steps steps, Arguments... arguments) {
  RespRunAtomically(call, StepsOf(call, std::move(steps), std::move(arguments)...));
}

}  // namespace eddy::server
