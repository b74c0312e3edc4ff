// The commands whose handlers are in this folder. Each file ends with the table of its commands.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "server/api/redis/resp_command.h"

namespace eddy::server {

std::span<const RespCommand> RespAclCommands();
std::span<const RespCommand> RespBitOpCommands();
std::span<const RespCommand> RespBlockingCommands();
std::span<const RespCommand> RespCachingCommands();
std::span<const RespCommand> RespClusterCommands();
std::span<const RespCommand> RespConnectionCommands();
std::span<const RespCommand> RespDataCommands();
std::span<const RespCommand> RespEddyCommands();
std::span<const RespCommand> RespEvalCommands();
std::span<const RespCommand> RespFunctionCommands();
std::span<const RespCommand> RespGeoCommands();
std::span<const RespCommand> RespHyperLogLogCommands();
std::span<const RespCommand> RespInfoCommands();
std::span<const RespCommand> RespIntrospectionCommands();
std::span<const RespCommand> RespLcsCommands();
std::span<const RespCommand> RespListMoveCommands();
std::span<const RespCommand> RespMultiKeyCommands();
std::span<const RespCommand> RespMonitorCommands();
std::span<const RespCommand> RespMoveCommands();
std::span<const RespCommand> RespPubSubCommands();
std::span<const RespCommand> RespSentinelCommands();
std::span<const RespCommand> RespSetAlgebraCommands();
std::span<const RespCommand> RespSlowLogCommands();
std::span<const RespCommand> RespSnapshotCommands();
std::span<const RespCommand> RespSortCommands();
std::span<const RespCommand> RespStreamCommands();
std::span<const RespCommand> RespTransactionCommands();
std::span<const RespCommand> RespUsersCommands();
std::span<const RespCommand> RespWalkCommands();

// Passes a command on one key to its handler in model/types/.
void RespRunOnKey(const RespCall& call);
// The packed words that it passes on, for the key in the argument RespCommand::first_key.
std::string RespWordsOnKey(const RespCall& call);
// The keys of `numkeys key ...`, which begins at argument `at`. nullopt: an error was answered.
std::optional<std::span<const std::string_view>> RespCountedKeys(const RespCall& call, size_t at);
void RespRunConfigSet(const RespCall& call);
// As Redis has it, so that CLIENT LIST stays one line a client.
bool RespIsClientName(std::string_view name);

}  // namespace eddy::server
