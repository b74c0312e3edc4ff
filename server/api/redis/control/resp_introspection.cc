// COMMAND and its kin: the command table, as clients and redis-cli ask for it.
#include <algorithm>
#include <array>
#include <bit>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/text/glob.h"
#include "server/api/redis/resp_access.h"
#include "server/api/redis/resp_call.h"
#include "server/api/redis/resp_command.h"
#include "server/api/redis/resp_handlers.h"

namespace eddy::server {

namespace {

std::vector<const RespCommand*> TopCommands() {
  std::vector<const RespCommand*> commands;
  for (const RespCommand& command : RespCommands()) {
    if (!command.IsSubcommand()) commands.push_back(&command);
  }
  return commands;
}

std::vector<const RespCommand*> SubcommandsOf(const RespCommand& command) {
  std::vector<const RespCommand*> subcommands;
  for (const RespCommand& candidate : RespCommands()) {
    if (candidate.name.size() > command.name.size() && candidate.IsSubcommand() &&
        candidate.name.starts_with(command.name) && candidate.name[command.name.size()] == '|') {
      subcommands.push_back(&candidate);
    }
  }
  return subcommands;
}

// By the name that clients use for it: "get", "client|id".
const RespCommand* FindByName(std::string_view name) {
  for (const RespCommand& command : RespCommands()) {
    if (WordIs(name, command.name)) return &command;
  }
  return nullptr;
}

void WriteFlags(const RespCommand& command, RespWriter* writer) {
  static constexpr std::pair<RespCommand::Flag, std::string_view> kNames[] = {
      {RespCommand::kWrite, "write"},     {RespCommand::kReadOnly, "readonly"},
      {RespCommand::kDenyOom, "denyoom"}, {RespCommand::kAdmin, "admin"},
      {RespCommand::kFast, "fast"},       {RespCommand::kLoading, "loading"},
      {RespCommand::kStale, "stale"},     {RespCommand::kNoAuth, "no_auth"},
      {RespCommand::kBlocks, "blocking"},
  };
  std::vector<std::string_view> names;
  for (const auto& [flag, name] : kNames) {
    if ((command.flags & flag) != 0) names.push_back(name);
  }
  // Cluster clients then ask COMMAND GETKEYS.
  if (command.keys_counted_at != 0 || command.NamesStreams()) names.push_back("movablekeys");
  writer->Set(names.size());
  for (const std::string_view name : names) writer->Simple(name);
}

void WriteCategories(const RespCommand& command, RespWriter* writer) {
  // A command that only holds subcommands is just @slow, as in Redis.
  const uint32_t categories =
      command.handler == nullptr ? uint32_t{access::kSlow} : AccessOf(command).categories;
  writer->Set(static_cast<size_t>(std::popcount(categories)));
  for (size_t i = 0; i < access::kCategoryNames.size(); ++i) {
    if (((categories >> i) & 1U) != 0)
      writer->Simple(fmt::format("@{}", access::kCategoryNames[i]));
  }
}

void WriteInfo(const RespCommand& command, RespWriter* writer) {
  const auto subcommands = SubcommandsOf(command);
  writer->Array(10);
  writer->Bulk(command.LowerName());
  writer->Integer(command.arity);
  WriteFlags(command, writer);
  writer->Integer(command.first_key);
  writer->Integer(command.last_key);
  writer->Integer(command.first_key == 0 ? 0 : command.key_step);
  WriteCategories(command, writer);
  writer->Array(0);  // tips
  writer->Array(0);  // key specifications
  writer->Array(subcommands.size());
  for (const RespCommand* subcommand : subcommands) WriteInfo(*subcommand, writer);
}

void WriteDocs(const RespCommand& command, RespWriter* writer) {
  const auto subcommands = SubcommandsOf(command);
  writer->Bulk(command.LowerName());
  writer->Map(subcommands.empty() ? 3 : 4);
  writer->Bulk("summary");
  writer->Bulk(command.summary);
  writer->Bulk("since");
  writer->Bulk(command.since);
  writer->Bulk("group");
  writer->Bulk(command.group);
  if (subcommands.empty()) return;
  writer->Bulk("subcommands");
  writer->Map(subcommands.size());
  for (const RespCommand* subcommand : subcommands) WriteDocs(*subcommand, writer);
}

void RespRunCommand(const RespCall& call) {
  if (call.arguments.size() > 1) return call.Error(RespUnknownCommandText(call.arguments));
  const auto commands = TopCommands();
  RespWriter writer = call.pipeline.Answer();
  writer.Array(commands.size());
  for (const RespCommand* command : commands) WriteInfo(*command, &writer);
}

void RespRunCommandCount(const RespCall& call) {
  call.pipeline.Answer().Integer(static_cast<int64_t>(TopCommands().size()));
}

void RespRunCommandInfo(const RespCall& call) {
  if (call.arguments.size() == 2) {
    const auto commands = TopCommands();
    RespWriter writer = call.pipeline.Answer();
    writer.Array(commands.size());
    for (const RespCommand* command : commands) WriteInfo(*command, &writer);
    return;
  }
  const auto names = call.arguments.subspan(2);
  RespWriter writer = call.pipeline.Answer();
  writer.Array(names.size());
  for (const std::string_view name : names) {
    if (const RespCommand* command = FindByName(name)) {
      WriteInfo(*command, &writer);
    } else {
      writer.Null();
    }
  }
}

void RespRunCommandDocs(const RespCall& call) {
  std::vector<const RespCommand*> commands;
  if (call.arguments.size() == 2) {
    commands = TopCommands();
  } else {
    for (const std::string_view name : call.arguments.subspan(2)) {
      if (const RespCommand* command = FindByName(name)) commands.push_back(command);
    }
  }
  RespWriter writer = call.pipeline.Answer();
  writer.Map(commands.size());
  for (const RespCommand* command : commands) WriteDocs(*command, &writer);
}

bool IsInCategory(const RespCommand& command, std::string_view name) {
  for (size_t i = 0; i < access::kCategoryNames.size(); ++i) {
    if (name == access::kCategoryNames[i]) return ((AccessOf(command).categories >> i) & 1U) != 0;
  }
  return false;
}

void RespRunCommandList(const RespCall& call) {
  const auto filter = call.arguments.subspan(2);
  const auto is_by = [&](std::string_view kind) {
    return filter.size() == 3 && WordIs(filter[0], "FILTERBY") && WordIs(filter[1], kind);
  };
  if (!filter.empty() && !is_by("PATTERN") && !is_by("ACLCAT") && !is_by("MODULE")) {
    return call.SyntaxError();
  }
  const std::string wanted = LowerCase(call.arguments.back());
  std::vector<const RespCommand*> commands;
  for (const RespCommand& command : RespCommands()) {
    if (filter.empty() || (is_by("PATTERN") && GlobMatches(wanted, command.LowerName())) ||
        (is_by("ACLCAT") && IsInCategory(command, wanted))) {
      commands.push_back(&command);
    }
  }
  RespWriter writer = call.pipeline.Answer();
  writer.Array(commands.size());
  for (const RespCommand* command : commands) writer.Bulk(command->LowerName());
}

void RespRunHelp(const RespCall& call) {
  const std::string_view name = call.command.name.substr(0, call.command.name.find('|'));
  const RespCommand* const command = FindRespCommand({&name, 1});
  const auto subcommands = SubcommandsOf(*command);
  RespWriter writer = call.pipeline.Answer();
  writer.Array(1 + 2 * subcommands.size());
  writer.Simple(fmt::format("{} <subcommand> [<arg> ...]. Subcommands are:", name));
  for (const RespCommand* subcommand : subcommands) {
    writer.Simple(subcommand->name.substr(name.size() + 1));
    writer.Simple(fmt::format("    {}", subcommand->summary));
  }
}

void RespRunModuleList(const RespCall& call) { call.pipeline.Answer().Array(0); }

void RespRunCommandGetKeys(const RespCall& call) {
  const auto words = call.arguments.subspan(2);
  const RespCommand* command = FindRespCommand(words);
  if (command == nullptr) return call.Error("ERR Invalid command specified");
  if (!command->TakesArguments(words.size())) {
    return call.Error("ERR Invalid number of arguments specified for command");
  }
  const std::vector<RespKey> keys = RespKeysOf(*command, words);
  if (keys.empty()) return call.Error("ERR The command has no key arguments");
  RespWriter writer = call.pipeline.Answer();
  writer.Array(keys.size());
  for (const RespKey& key : keys) writer.Bulk(key.key);
}

}  // namespace

std::span<const RespCommand> RespIntrospectionCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"COMMAND", -1, kDoor, kNoKeys, RespRunCommand, "server", "2.8.13",
       "Describes all commands."},
      {"COMMAND|COUNT", 2, kDoor, kNoKeys, RespRunCommandCount, "server", "2.8.13",
       "Returns the number of commands."},
      {"COMMAND|DOCS", -2, kDoor, kNoKeys, RespRunCommandDocs, "server", "7.0.0",
       "Returns the documentation of commands."},
      {"COMMAND|GETKEYS", -3, kDoor, kNoKeys, RespRunCommandGetKeys, "server", "2.8.13",
       "Extracts the keys from a command."},
      {"COMMAND|INFO", -2, kDoor, kNoKeys, RespRunCommandInfo, "server", "2.8.13",
       "Describes the given commands."},
      {"COMMAND|LIST", -2, kDoor, kNoKeys, RespRunCommandList, "server", "7.0.0",
       "Lists the names of the commands."},
      {"FUNCTION|HELP", 2, kDoor, kNoKeys, RespRunHelp, "scripting", "7.0.0",
       "Lists the subcommands."},
      {"LATENCY|HELP", 2, kDoor, kNoKeys, RespRunHelp, "server", "2.8.13",
       "Lists the subcommands."},
      {"ACL|HELP", 2, kDoor, kNoKeys, RespRunHelp, "server", "5.0.0", "Lists the subcommands."},
      {"CLIENT|HELP", 2, kDoor, kNoKeys, RespRunHelp, "connection", "5.0.0",
       "Lists the subcommands."},
      {"CLUSTER|HELP", 2, kDoor, kNoKeys, RespRunHelp, "cluster", "5.0.0",
       "Lists the subcommands."},
      {"COMMAND|HELP", 2, kDoor, kNoKeys, RespRunHelp, "server", "5.0.0", "Lists the subcommands."},
      {"CONFIG|HELP", 2, kDoor, kNoKeys, RespRunHelp, "server", "5.0.0", "Lists the subcommands."},
      {"MODULE|HELP", 2, kDoor, kNoKeys, RespRunHelp, "server", "5.0.0", "Lists the subcommands."},
      {"PUBSUB|HELP", 2, kDoor, kNoKeys, RespRunHelp, "server", "5.0.0", "Lists the subcommands."},
      {"SCRIPT|HELP", 2, kDoor, kNoKeys, RespRunHelp, "scripting", "5.0.0",
       "Lists the subcommands."},
      {"SENTINEL|HELP", 2, kDoor, kNoKeys, RespRunHelp, "server", "5.0.0",
       "Lists the subcommands."},
      {"MODULE", -2, kNoFlags, kNoKeys, nullptr, "server", "4.0.0", "Inspects modules."},
      {"MODULE|LIST", 2, kDoor | kAdmin, kNoKeys, RespRunModuleList, "server", "4.0.0",
       "Returns an empty list, because Eddy has no modules."},
      {"MEMORY", -2, kNoFlags, kNoKeys, nullptr, "server", "4.0.0", "Inspects memory use."},
      {"MEMORY|HELP", 2, kDoor, kNoKeys, RespRunHelp, "server", "4.0.0", "Lists the subcommands."},
      {"OBJECT", -2, kNoFlags, kNoKeys, nullptr, "generic", "2.2.3", "Inspects keys."},
      {"OBJECT|HELP", 2, kDoor, kNoKeys, RespRunHelp, "generic", "6.2.0", "Lists the subcommands."},
      {"SLOWLOG|HELP", 2, kDoor, kNoKeys, RespRunHelp, "server", "6.2.0", "Lists the subcommands."},
      {"XGROUP", -2, kNoFlags, kNoKeys, nullptr, "stream", "5.0.0", "Manages consumer groups."},
      {"XGROUP|HELP", 2, kDoor, kNoKeys, RespRunHelp, "stream", "5.0.0", "Lists the subcommands."},
      {"XINFO", -2, kNoFlags, kNoKeys, nullptr, "stream", "5.0.0", "Inspects streams."},
      {"XINFO|HELP", 2, kDoor, kNoKeys, RespRunHelp, "stream", "5.0.0", "Lists the subcommands."},
  });
  return kCommands;
}

}  // namespace eddy::server
