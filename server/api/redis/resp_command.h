// All Redis commands as one sorted table, collected from the rows beside their handlers here and in
// model/types/. It dispatches commands, checks their arity and answers COMMAND. A second table
// lists the Redis commands that Eddy does not have, each with the reason and an alternative.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "model/types/command_info.h"
#include "server/api/redis/connection/resp_writer.h"

namespace eddy::server {

struct RespCall;
using RespHandler = void (*)(const RespCall& call);

using types::kAllKeys, types::kKeySecond, types::kNoKeys, types::kOneKey, types::kTwoKeys,
    types::KeyPlaces;

struct RespCommand : types::CommandInfo {
  constexpr RespCommand(const CommandInfo& info, RespHandler run)
      : CommandInfo(info), handler(run) {}
  constexpr RespCommand(std::string_view command, int words, uint32_t flag_bits, KeyPlaces keys,
                        RespHandler run, std::string_view in_group, std::string_view version,
                        std::string_view text)
      : RespCommand({command, words, flag_bits, keys, in_group, version, text}, run) {}

  RespHandler handler;  // null for a command that only has subcommands

  bool TakesArguments(size_t words) const;
  // Its keys follow the word STREAMS, and then as many ids.
  bool NamesStreams() const { return name.starts_with("XREAD"); }
  bool IsSubcommand() const { return name.find('|') != name.npos; }
  std::string LowerName() const;
};

// Sorted by name; a command's subcommands follow it.
std::span<const RespCommand> RespCommands();

// The command or subcommand that the words name, without regard to case; null if there is none.
// Requires at least one word.
const RespCommand* FindRespCommand(std::span<const std::string_view> words);

// Whether Redis or Eddy has a command of that name, "get" or "client|list", here or not.
bool IsRespCommandName(std::string_view name);

// The error for words that name no command: of a command that Redis has and Eddy has not, it says
// why.
std::string RespUnknownCommandText(std::span<const std::string_view> words);

}  // namespace eddy::server
