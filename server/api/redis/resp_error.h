// What a RESP client is told when the node did not do what was asked. The first word is a code that
// clients pass through to the application, so each tells apart what a program should do next:
//
//   ERR          the request is wrong, and would be wrong again
//   CLUSTERDOWN  nothing done: too few replicas could be asked
//   TRYAGAIN     nothing done: a queue is full
//   LOADING      nothing done: this node is starting
//   EDDYREFUSED  one of those three, in a pipeline whose later writes run all the same
//   TIMEOUT      a read that found too few answers in time
//   EDDYUNKNOWN  a write that may or may not be stored
//   IOERR        nothing done: the store reported an error, or bytes that fail their checksum
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "wire/client_message.h"
#include "wire/hello.h"

namespace eddy::server {

inline constexpr std::string_view kRespOverLimit =
    "OOM command not allowed when used memory > 'maxmemory'.";

// Requires reply.error. `starting`: the node that was asked is not ready yet.
std::string RespErrorText(const wire::ClientReply& reply, bool starting);

// Whether the same request may soon succeed, or may have succeeded. One Redis server has no such
// errors, so the commands behind it must not run.
bool RespIsTemporary(const Error& error);

// Whether the standalone port closes the connection in place of this reply. Software that is
// written for one Redis server knows neither error, but recovers from a lost connection.
bool RespEndsStandaloneConnection(std::string_view reply);

// After such a first reply, go-redis sends its whole pipeline again.
bool RespInvitesRetry(std::string_view reply);
// Gives that reply, which begins at `start`, a code that no client retries.
void RespForbidRetry(std::string* replies, size_t start);

// A script may return any error, including those by which nodes signal to each other, such as
// EDDYUNKNOWN and EDDYKEYS. The node that runs it quotes such a reply, and the client's node
// removes the quote from the reply at `start` just before it leaves. An older node shows the quote.
void RespQuoteScriptReply(std::string* reply);
void RespUnquoteScriptReply(std::string* replies, size_t start);

// The error of a command that has changed some keys, and then got this error for another one.
std::string RespHalfDoneText(std::string_view error);

// Not for a node that was removed: after CLUSTERDOWN, unlike LOADING, clients reload their slots.
bool IsStarting(const wire::NodeStatus& status);

}  // namespace eddy::server
