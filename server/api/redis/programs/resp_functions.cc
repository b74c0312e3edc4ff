// FUNCTION and its subcommands. Cluster clients send those that change libraries to every node,
// where one is enough: so loading what is there, or deleting what has just gone, is no error.
#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/hash.h"
#include "base/text/glob.h"
#include "base/text/words.h"
#include "server/api/redis/control/resp_settings.h"
#include "server/api/redis/lua/lua_header.h"
#include "server/api/redis/resp_handlers.h"

namespace eddy::server {

namespace {

using Libraries = RespLibraries::ByName;

// Returns its name. The libraries of one command share a time limit, which counts from `began`.
Result<std::string> AddLibrary(LuaInterpreter* lua, std::string_view code, bool replaces,
                               MonotonicTime began, Libraries* libraries) {
  const auto refuse = [](std::string why) { return Fail(Code::kInvalidArgument, std::move(why)); };
  if (code.size() > RespLibrary::kCodeBytesMax) {
    return refuse(fmt::format("a library has {} KiB at most: split it into several",
                              RespLibrary::kCodeBytesMax >> 10));
  }
  if (!IsUtf8(code) || code.contains('\0'))
    return refuse("the library is not valid UTF-8: save it in that encoding");
  const auto header = ReadLuaHeader(code, true);
  if (!header) return std::unexpected(header.error());
  if (!header->is_there) return refuse("Missing library metadata: begin with #!lua name=NAME");
  if (!header->name) return refuse("Library name was not given");
  const std::string& name = *header->name;
  if (!IsLuaName(name)) return refuse(fmt::format("Library {}", kLuaNameRule));
  const auto there = libraries->find(name);
  if (there != libraries->end() && there->second.code != code && !replaces) {
    return refuse(fmt::format("Library '{}' already exists", name));
  }
  auto functions = lua->FunctionsOf(code, lua->cpu_now() - began);
  if (!functions) return std::unexpected(functions.error());
  if (functions->empty()) return refuse("No functions registered");
  (*libraries)[name] = {.code = std::string(code), .functions = *std::move(functions)};
  return name;
}

std::vector<cluster::SettingsChange> LibraryChanges(const Libraries& before,
                                                    const Libraries& after) {
  std::vector<cluster::SettingsChange> changes;
  const std::string prefix(kLibraryPrefixName);
  for (const auto& [name, library] : before) {
    if (!after.contains(name)) changes.push_back({prefix + name, std::nullopt, library.version});
  }
  for (const auto& [name, library] : after) {
    const auto there = before.find(name);
    if (there != before.end() && there->second.code == library.code) continue;
    changes.push_back(
        {prefix + name, library.Encode(), there == before.end() ? 0 : there->second.version});
  }
  return changes;
}

// These are to be all libraries.
void DecideLibraries(const RespCall& call, const Libraries& wanted, RespPipeline::Write done) {
  std::set<std::string> names;
  for (const auto& [name, library] : wanted) {
    for (const LuaFunction& function : library.functions) {
      if (names.insert(LowerCase(function.name)).second) continue;
      return call.Error(fmt::format("ERR Function {} already exists", function.name));
    }
  }
  const RespLibraries& kept = call.clients.libraries();
  RespDecide(call, LibraryChanges(kept.all(), wanted), std::move(done),
             [&kept, wanted] { return LibraryChanges(kept.all(), wanted).empty(); });
}

void WriteLibrary(std::string_view name, const RespLibrary& library, bool with_code,
                  RespWriter* writer) {
  writer->Map(with_code ? 4 : 3);
  writer->Bulk("library_name");
  writer->Bulk(name);
  writer->Bulk("engine");
  writer->Bulk("LUA");
  writer->Bulk("functions");
  writer->Array(library.functions.size());
  for (const LuaFunction& function : library.functions) {
    writer->Map(3);
    writer->Bulk("name");
    writer->Bulk(function.name);
    writer->Bulk("description");
    function.description.empty() ? writer->Null() : writer->Bulk(function.description);
    writer->Bulk("flags");
    writer->Set(function.flags.size());
    for (const std::string& flag : function.flags) writer->Bulk(flag);
  }
  if (!with_code) return;
  writer->Bulk("library_code");
  writer->Bulk(library.code);
}

// The first of the packed words of a dump; the others are these.
std::string DumpSeal(std::span<const std::string_view> codes) {
  return fmt::format("eddy libraries 1 {:016x}", Hash64(PackWords(codes)));
}

void RespRunFunctionLoad(const RespCall& call) {
  const auto options = call.arguments.subspan(2, call.arguments.size() - 3);
  for (const std::string_view option : options) {
    if (!WordIs(option, "REPLACE"))
      return call.Error("ERR Unknown option given: " + Quoted(option));
  }
  Libraries wanted = call.clients.libraries().all();
  const auto name = AddLibrary(&call.clients.lua(), call.arguments.back(), !options.empty(),
                               call.clients.lua().cpu_now(), &wanted);
  if (!name) return call.Error("ERR " + name.error().text);
  DecideLibraries(call, wanted, [name](RespWriter* writer) { writer->Bulk(*name); });
}

void RespRunFunctionDelete(const RespCall& call) {
  const std::string name(call.arguments[2]);
  Libraries wanted = call.clients.libraries().all();
  if (wanted.erase(name) == 0 && !call.clients.libraries().WasJustDeleted(name)) {
    return call.Error("ERR Library not found");
  }
  DecideLibraries(call, wanted, RespWriteOk);
}

void RespRunFunctionFlush(const RespCall& call) {
  for (const std::string_view option : call.arguments.subspan(2)) {
    if (WordIs(option, "SYNC") || WordIs(option, "ASYNC")) continue;
    return call.Error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  }
  DecideLibraries(call, {}, RespWriteOk);
}

void RespRunFunctionList(const RespCall& call) {
  bool with_code = false;
  std::string_view pattern = "*";
  for (size_t at = 2; at < call.arguments.size(); ++at) {
    if (WordIs(call.arguments[at], "WITHCODE")) {
      with_code = true;
    } else if (WordIs(call.arguments[at], "LIBRARYNAME") && at + 1 < call.arguments.size()) {
      pattern = call.arguments[++at];
    } else {
      return call.Error("ERR Unknown argument " + Quoted(call.arguments[at]));
    }
  }
  const Libraries& all = call.clients.libraries().all();
  const auto matches = [&](const auto& each) { return GlobMatches(pattern, each.first); };
  RespWriter writer = call.pipeline.Answer();
  writer.Array(static_cast<size_t>(std::ranges::count_if(all, matches)));
  for (const auto& each : all) {
    if (matches(each)) WriteLibrary(each.first, each.second, with_code, &writer);
  }
}

void RespRunFunctionStats(const RespCall& call) {
  RespWriter writer = call.pipeline.Answer();
  writer.Map(2);
  writer.Bulk("running_script");
  writer.Null();
  writer.Bulk("engines");
  writer.Map(1);
  writer.Bulk("LUA");
  writer.Map(2);
  writer.Bulk("libraries_count");
  writer.Integer(static_cast<int64_t>(call.clients.libraries().all().size()));
  writer.Bulk("functions_count");
  writer.Integer(static_cast<int64_t>(call.clients.libraries().functions()));
}

void RespRunFunctionDump(const RespCall& call) {
  std::vector<std::string_view> words;
  for (const auto& [name, library] : call.clients.libraries().all()) words.push_back(library.code);
  const std::string seal = DumpSeal(words);
  words.insert(words.begin(), seal);
  call.pipeline.Answer().Bulk(PackWords(words));
}

void RespRunFunctionRestore(const RespCall& call) {
  const std::string policy = LowerCase(call.arguments.size() > 3 ? call.arguments[3] : "append");
  if (call.arguments.size() > 4 ||
      (policy != "append" && policy != "replace" && policy != "flush")) {
    return call.Error(
        "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  }
  const auto words = UnpackWords(call.arguments[2]);
  if (!words || words->front() != DumpSeal(std::span(*words).subspan(1))) {
    return call.Error(
        "ERR DUMP payload version or checksum are wrong; to copy from Redis, load the sources that "
        "FUNCTION LIST WITHCODE shows there");
  }
  Libraries wanted = policy == "flush" ? Libraries() : call.clients.libraries().all();
  const MonotonicTime began = call.clients.lua().cpu_now();
  for (const std::string_view code : std::span(*words).subspan(1)) {
    const auto added = AddLibrary(&call.clients.lua(), code, policy == "replace", began, &wanted);
    if (!added) return call.Error("ERR " + added.error().text);
  }
  DecideLibraries(call, wanted, RespWriteOk);
}

}  // namespace

std::span<const RespCommand> RespFunctionCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"FUNCTION", -2, kNoFlags, kNoKeys, nullptr, "scripting", "7.0.0",
       "Manages function libraries."},
      {"FUNCTION|DELETE", 3, kWrite, kNoKeys, RespRunFunctionDelete, "scripting", "7.0.0",
       "Deletes a library on all nodes."},
      {"FUNCTION|DUMP", 2, kDoor, kNoKeys, RespRunFunctionDump, "scripting", "7.0.0",
       "Serialises all libraries for FUNCTION RESTORE."},
      {"FUNCTION|FLUSH", -2, kWrite, kNoKeys, RespRunFunctionFlush, "scripting", "7.0.0",
       "Deletes all libraries on all nodes."},
      {"FUNCTION|LIST", -2, kDoor, kNoKeys, RespRunFunctionList, "scripting", "7.0.0",
       "Lists the libraries and their functions."},
      {"FUNCTION|LOAD", -3, kStore, kNoKeys, RespRunFunctionLoad, "scripting", "7.0.0",
       "Adds or replaces a library on all nodes."},
      {"FUNCTION|RESTORE", -3, kStore, kNoKeys, RespRunFunctionRestore, "scripting", "7.0.0",
       "Loads libraries from the output of FUNCTION DUMP."},
      {"FUNCTION|STATS", 2, kDoor, kNoKeys, RespRunFunctionStats, "scripting", "7.0.0",
       "Returns the number of libraries and functions."},
  });
  return kCommands;
}

}  // namespace eddy::server
