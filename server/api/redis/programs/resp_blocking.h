// Commands that wait for their keys (BLPOP and its kin). Each is a program of one command
// (server/api/redis/programs/resp_program.h), which the first owner of its keys runs when one of
// them has changed (node/features/commands/blocking/waiting_room.h); within a transaction or a
// script it waits for nothing. Loop thread only.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "model/types/overlay.h"
#include "server/api/front.h"
#include "server/api/redis/commands/stream_failures.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/resp_call.h"

namespace eddy::server {

// The client is about to go, so nothing is to be taken for it any more.
void RespGiveUpWait(RespClient* client);

// As part of a program: does what it finds to do, or answers null.
void RespTry(const RespCall& call);
void RespTryXRead(const RespCall& call);  // resp_streams.cc
// Waits for these keys, until the command as a program finds something there.
void RespWaitFor(const RespCall& call, const std::vector<std::string>& keys, Duration wait_max,
                 const StreamFollowUp& follow_up = {});

bool RespMovesAnElement(const RespCommand& command);
bool RespIsNull(std::string_view reply);

// As which command, packed, it is to be tried again: of a stream "$" means the end that it has
// now.
std::string RespWaitsAs(const std::string& command, types::Overlay* keys);
// As node::ProgramOutput has them.
std::string RespRivals(std::span<const std::string_view> words);
// Whether a program of this one command (packed), which has answered so, is to wait. `has_waited`:
// already: then a key of another type where it looks is as good as none.
bool RespIsToWait(const std::string& command, std::string_view reply, bool has_waited,
                  types::Overlay* keys);

// Empty: the client may still wait with the one command of this program. Otherwise the error.
std::string RespDenialOfWait(Authority* authority, const RespClient& client,
                             const RespProgram& program);

}  // namespace eddy::server
