// A connection's transaction: what came between MULTI and EXEC, and the keys that were watched.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "server/api/redis/programs/resp_program.h"

namespace eddy::server {

struct RespTransaction {
  bool open = false;                        // since MULTI
  bool spoilt = false;                      // by a command that could not be queued
  std::vector<std::string> commands;        // packed
  std::vector<const RespCommand*> sent_as;  // EVALSHA, for example, is packed as EVAL
  bool rights_changed = false;              // since MULTI: EXEC checks the commands again
  std::vector<std::string> keys;
  std::vector<RespWatched> watched;
  size_t watches_missing = 0;     // WATCH commands that have not read their keys
  std::set<uint32_t> watched_in;  // databases
  size_t bytes = 0;               // of commands and keys
  size_t watched_bytes = 0;
};

// Whether RespQueue would take the command.
bool RespIsQueued(const RespClient& client, const RespCommand& command);
// The memory that the client's queued commands and watched keys take, about.
size_t RespTransactionBytes(const RespClient& client);
// If a transaction is open: frees what it holds, and makes EXEC fail.
void RespDropQueued(RespClient* client);
// While a transaction is open: queues the command, or refuses it. False: it is to run now.
bool RespQueue(const RespCall& call);
// A command was refused before that.
void RespSpoil(RespClient* client);
// Makes the next EXEC abort, because programs often do not read the reply of WATCH.
void RespNoteRefusedWatch(RespClient* client);
// `index`: the argument of SELECT.
bool RespSelectsOwnDatabase(const RespClient& client, std::string_view index);

}  // namespace eddy::server
