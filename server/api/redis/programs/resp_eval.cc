#include "server/api/redis/programs/resp_eval.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/text/words.h"
#include "model/types/reply.h"
#include "server/api/redis/lua/lua_header.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/resp_access.h"
#include "server/api/redis/resp_handlers.h"

namespace eddy::server {

namespace {

std::unexpected<Error> RefuseScript(std::string_view reply) {
  return Fail(Code::kInvalidArgument, std::string(reply));
}

// The call's keys and arguments behind two other words.
std::string PackCallAs(const RespCall& call, std::string_view name, std::string_view source) {
  std::vector<std::string_view> words(call.arguments.begin(), call.arguments.end());
  words[0] = name;
  words[1] = source;
  return PackWords(words);
}

// Its second word is the function's name, a space, and the library.
Result<std::string> PackFunctionCall(const RespCall& call) {
  const auto found = call.clients.libraries().FindFunction(call.arguments[1]);
  if (!found) return RefuseScript("ERR Function not found");
  const bool writes = std::ranges::count(found->function->flags, kLuaNoWrites) == 0;
  if (writes && call.command.name.ends_with("_RO")) {
    return RefuseScript("ERR Can not execute a script with write flag using *_ro command.");
  }
  return PackCallAs(call, writes ? "FCALL" : "FCALL_RO",
                    found->function->name + ' ' + found->library->code);
}

Result<RespScriptCall> PackScriptCall(const RespCall& call, size_t named_bytes_min) {
  const auto count = types::ParseInteger(call.arguments[2]);
  if (!count) return RefuseScript(types::kNotAnInteger);
  if (*count < 0) return RefuseScript("ERR Number of keys can't be negative");
  if (std::cmp_greater(*count, call.arguments.size() - 3)) {
    return RefuseScript("ERR Number of keys can't be greater than number of args");
  }
  if (call.command.name.starts_with("FCALL")) {
    auto packed = PackFunctionCall(call);
    if (!packed) return std::unexpected(packed.error());
    return RespScriptCall{*std::move(packed)};
  }
  RespScripts& scripts = call.clients.scripts();
  const bool has_name = call.command.name.starts_with("EVALSHA");
  const uint64_t added_before = scripts.added();
  auto script = scripts.Share(has_name ? call.arguments[1] : scripts.Add(call.arguments[1]));
  if (script == nullptr) return RefuseScript(kRespNoScript);
  const auto header = ReadLuaHeader(script->source, false);
  if (!header) return RefuseScript("ERR " + header.error().text);
  const bool reads_only = header->no_writes || call.command.name.ends_with("_RO");
  if (script->source.size() < named_bytes_min || scripts.added() != added_before) {
    return RespScriptCall{PackCallAs(call, reads_only ? "EVAL_RO" : "EVAL", script->source)};
  }
  return RespScriptCall{PackCallAs(call, reads_only ? "EVALSHA_RO" : "EVALSHA", script->sha1),
                        std::move(script)};
}

}  // namespace

Result<std::string> RespPackScript(const RespCall& call) {
  auto script = PackScriptCall(call, SIZE_MAX);
  if (!script) return std::unexpected(script.error());
  return std::move(script->packed);
}

std::string RespInlineScript(std::string_view packed, const RespCachedScript& script) {
  std::vector<std::string_view> words = *UnpackWords(packed);
  words[0] = words[0].ends_with("_RO") ? "EVAL_RO" : "EVAL";
  words[1] = script.source;
  return PackWords(words);
}

LuaScript RespScriptIn(const RespCommand& command, std::span<const std::string_view> words) {
  const size_t keys = RespKeysOf(command, words).size();
  LuaScript script{
      .source = words[1], .keys = words.subspan(3, keys), .arguments = words.subspan(3 + keys)};
  if (command.name.starts_with("FCALL")) {
    const size_t space = script.source.find(' ');
    script.function = script.source.substr(0, space);
    script.source.remove_prefix(space + 1);
  }
  return script;
}

static void RespRunEval(const RespCall& call) {
  auto script = PackScriptCall(call, call.clients.named_script_bytes_min);
  if (!script) return call.Error(script.error().text);
  std::vector<std::string> keys;
  for (const RespKey& key : RespKeysOf(call.command, call.arguments)) keys.emplace_back(key.key);
  RespRunScript(call, std::move(script->packed), std::move(keys), std::move(script->named));
}

static void RespRunScriptLoad(const RespCall& call) {
  const std::string_view source = call.arguments[2];
  if (Status ok = call.clients.lua().Compile(source); !ok)
    return call.Error("ERR " + ok.error().text);
  // Behind a load balancer, the EVALSHA that follows may arrive at any node.
  call.front.Publish({.channel = std::string(RespScripts::kLoadChannel),
                      .message = std::string(source),
                      .sharded = true});
  call.pipeline.Answer().Bulk(call.clients.scripts().Add(source));
}

static void RespRunScriptExists(const RespCall& call) {
  const auto names = call.arguments.subspan(2);
  RespWriter writer = call.pipeline.Answer();
  writer.Array(names.size());
  for (const std::string_view name : names) {
    writer.Integer(call.clients.scripts().Find(name) == nullptr ? 0 : 1);
  }
}

static void RespRunScriptFlush(const RespCall& call) {
  call.clients.scripts().Clear();
  call.Ok();
}

static void RespRunScriptKill(const RespCall& call) {
  call.Error("NOTBUSY No scripts in execution right now.");
}

std::span<const RespCommand> RespEvalCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"EVAL", -3, kNoFlags, KeyPlaces(0, 0, 0, 2), RespRunEval, "scripting", "2.6.0",
       "Runs a script."},
      {"EVALSHA", -3, kNoFlags, KeyPlaces(0, 0, 0, 2), RespRunEval, "scripting", "2.6.0",
       "Runs a cached script by its SHA-1."},
      {"EVALSHA_RO", -3, kReadOnly, KeyPlaces(0, 0, 0, 2), RespRunEval, "scripting", "7.0.0",
       "Runs a cached read-only script by its SHA-1."},
      {"EVAL_RO", -3, kReadOnly, KeyPlaces(0, 0, 0, 2), RespRunEval, "scripting", "7.0.0",
       "Runs a script that only reads."},
      {"FCALL", -3, kNoFlags, KeyPlaces(0, 0, 0, 2), RespRunEval, "scripting", "7.0.0",
       "Calls a function."},
      {"FCALL_RO", -3, kReadOnly, KeyPlaces(0, 0, 0, 2), RespRunEval, "scripting", "7.0.0",
       "Calls a function that only reads."},
      {"FUNCTION|KILL", 2, kDoor, kNoKeys, RespRunScriptKill, "scripting", "7.0.0",
       "Has no effect, because functions stop at their time limit."},
      {"SCRIPT", -2, kNoFlags, kNoKeys, nullptr, "scripting", "2.6.0",
       "Manages this node's script cache."},
      {"SCRIPT|EXISTS", -3, kDoor, kNoKeys, RespRunScriptExists, "scripting", "2.6.0",
       "Tests whether scripts are in this node's cache."},
      {"SCRIPT|FLUSH", -2, kDoor, kNoKeys, RespRunScriptFlush, "scripting", "2.6.0",
       "Empties this node's script cache."},
      {"SCRIPT|KILL", 2, kDoor, kNoKeys, RespRunScriptKill, "scripting", "2.6.0",
       "Has no effect, because scripts stop at their time limit."},
      {"SCRIPT|LOAD", 3, kDoor, kNoKeys, RespRunScriptLoad, "scripting", "2.6.0",
       "Adds a script to the cache of every node."},
  });
  return kCommands;
}

}  // namespace eddy::server
