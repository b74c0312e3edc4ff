#include "server/api/redis/lua/lua_sandbox.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <expected>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "server/api/redis/lua/lua_header.h"
#include "server/api/redis/lua/lua_internals.h"
#include "server/api/redis/lua/lua_libraries.h"
#include "server/api/redis/lua/lua_replies.h"

namespace eddy::server {

namespace {

// In Lua's registry.
constexpr const char* kGlobalsName = "globals";
constexpr const char* kWantedName = "wanted";

constexpr size_t kFunctionsMax = 1000;  // of a library
constexpr size_t kDescriptionBytesMax = 4096;

// Returns the facade of the globals. pcall gives the text of a command's error, as in Redis 7.
constexpr std::string_view kPrelude = R"(
local globals, error, tostring, type, rawget = _G, error, tostring, type, rawget
local pcall, rawset, insert, setmetatable = pcall, rawset, table.insert, setmetatable
redis.LOG_DEBUG, redis.LOG_VERBOSE, redis.LOG_NOTICE, redis.LOG_WARNING = 0, 1, 2, 3
redis.REPL_NONE, redis.REPL_AOF, redis.REPL_REPLICA, redis.REPL_ALL = 0, 1, 2, 3
redis.REPL_SLAVE = redis.REPL_REPLICA
redis.REDIS_VERSION, redis.REDIS_VERSION_NUM = '7.4.0', 0x070400
function redis.breakpoint() return false end

local function caught(ok, ...)
  if ok or type((...)) ~= 'table' then return ok, ... end
  return false, rawget((...), 'err') or ...
end
function globals.pcall(...) return caught(pcall(...)) end

-- Lua would run the handler within the hook that ends a script, where no hook could end it.
local function handled(handler, ok, ...)
  if ok then return ok, ... end
  local _, said = pcall(handler, (...))
  return false, said
end
function globals.xpcall(run, handler) return handled(handler, pcall(run)) end

local function refuse() error('Attempt to modify a readonly table', 2) end
local is_facade = {}
local function facade(behind, shown)
  local front = setmetatable({}, {
    __index = behind, __behind = behind, __newindex = refuse, __metatable = shown})
  is_facade[front] = true
  return front
end
local function guarded(change)
  return function(changed, ...)
    if is_facade[changed] then error('Attempt to modify a readonly table', 2) end
    return change(changed, ...)
  end
end
globals.rawset, globals.setmetatable = guarded(rawset), guarded(setmetatable)
table.insert = guarded(insert)

local sealed = facade({}, false)
for name, library in pairs(globals) do
  if type(library) == 'table' and library ~= globals then
    globals[name] = facade(library, sealed)
  end
end
globals.server = redis  -- Valkey's name
getmetatable('').__metatable = sealed
_G = facade(globals, sealed)
setmetatable(globals, {__index = function(_, name)
  error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
end})
return _G
)";

// The shortest text that gives the same number, as from Redis 7.2 on.
std::string NumberAt(lua_State* lua, int index) {
  const lua_Number number = lua_tonumber(lua, index);
  constexpr lua_Number kWholeMax = 1e17;
  if (std::abs(number) < kWholeMax && number == std::floor(number)) {
    return std::to_string(static_cast<int64_t>(number));
  }
  return fmt::format("{}", number);
}

LuaHost& HostOf(lua_State* lua) {
  LuaHost* const host = LuaRun::Of(lua).host;
  if (host == nullptr) luaL_error(lua, "a library runs commands only in its functions");
  return *host;
}

// The arguments as a command, borrowed from the stack; or the reply that says why they are none.
std::expected<std::vector<std::string_view>, const char*> CommandOnStack(lua_State* lua) {
  std::vector<std::string_view> words(static_cast<size_t>(lua_gettop(lua)));
  if (words.empty()) {
    return std::unexpected("-ERR Please specify at least one argument for this redis lib call");
  }
  CopyBudget budget;
  for (int index = 1; std::string_view & word : words) {
    if (lua_isstring(lua, index) == 0) {
      return std::unexpected("-ERR Lua redis lib command arguments must be strings or integers");
    }
    if (!budget.Take(lua, index)) {
      return std::unexpected("-ERR the command is larger than a script's memory");
    }
    if (lua_type(lua, index) == LUA_TNUMBER) {
      PushLuaText(lua, NumberAt(lua, index));
      lua_replace(lua, index);
    }
    word = LuaTextAt(lua, index++);
  }
  return words;
}

int RunCall(lua_State* lua, bool raises) {
  LuaHost& host = HostOf(lua);
  const auto words = CommandOnStack(lua);
  const std::string reply = words ? host.Call(*words, LuaRun::Of(lua).version) : words.error();
  LuaContext::Of(lua).NoteCall();
  // The arguments may fill the stack.
  lua_settop(lua, 0);
  std::string_view rest = reply;
  if (!PushReply(lua, &rest) && raises) return lua_error(lua);
  return 1;
}

int CheckCommand(lua_State* lua) {
  const auto words = CommandOnStack(lua);
  const auto allowed = words ? HostOf(lua).Allows(*words) : std::nullopt;
  if (!allowed) return luaL_error(lua, "Invalid command passed to redis.acl_check_cmd()");
  lua_pushboolean(lua, *allowed ? 1 : 0);
  return 1;
}

// A single word is no code of an error.
int PushErrorReply(lua_State* lua) {
  std::string_view text = LuaTextAt(lua, 1);
  if (text.starts_with('-')) text.remove_prefix(1);
  PushLuaText(lua, fmt::format("{}{}", text.contains(' ') ? "" : "ERR ", text));
  WrapLuaValue(lua, "err");
  return 1;
}

int PushStatusReply(lua_State* lua) {
  PushLuaText(lua, LuaTextAt(lua, 1));
  WrapLuaValue(lua, "ok");
  return 1;
}

int PushSha1(lua_State* lua) {
  if (lua_gettop(lua) != 1) return luaL_error(lua, "wrong number of arguments");
  PushLuaText(lua, LuaSha1(LuaTextAt(lua, 1)));
  return 1;
}

int DoNothing(lua_State* /*lua*/) { return 0; }
int SayYes(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

// By a seed that is given: a script may be run anew (node/features/commands/programs/program.h),
// and draws the same then.
int DrawNumber(lua_State* lua) {
  uint64_t& state = LuaRun::Of(lua).random;
  state = state * 6364136223846793005U + 1442695040888963407U;
  const lua_Number drawn = static_cast<lua_Number>(state >> 11) * 0x1p-53;
  const int count = lua_gettop(lua);
  if (count == 0) {
    lua_pushnumber(lua, drawn);
    return 1;
  }
  const lua_Number least = count == 1 ? 1 : std::floor(luaL_checknumber(lua, 1));
  const lua_Number most = std::floor(luaL_checknumber(lua, count == 1 ? 1 : 2));
  luaL_argcheck(lua, least <= most, count, "interval is empty");
  lua_pushnumber(lua, std::floor(drawn * (most - least + 1)) + least);
  return 1;
}
int SeedNumbers(lua_State* lua) {
  LuaRun::Of(lua).random = static_cast<uint64_t>(static_cast<int64_t>(luaL_checknumber(lua, 1)));
  return 0;
}

int SetResp(lua_State* lua) {
  const lua_Integer version = luaL_checkinteger(lua, 1);
  if (version != 2 && version != 3) return luaL_error(lua, "RESP version must be 2 or 3.");
  LuaRun::Of(lua).version = static_cast<RespVersion>(version);
  return 0;
}

std::vector<std::string> FlagsAt(lua_State* lua, int index) {
  std::vector<std::string> flags;
  if (lua_isnil(lua, index)) return flags;
  luaL_checktype(lua, index, LUA_TTABLE);
  for (int i = 1; i <= static_cast<int>(lua_objlen(lua, index)); ++i) {
    lua_rawgeti(lua, index, i);
    const char* const flag = lua_tostring(lua, -1);
    if (flag == nullptr || !IsLuaFlag(flag)) luaL_error(lua, "unknown flag given");
    if (std::ranges::find(flags, flag) == flags.end()) flags.emplace_back(flag);
    lua_pop(lua, 1);
  }
  return flags;
}

// redis.register_function(name, callback), or with a table that names its arguments.
int RegisterFunction(lua_State* lua) {
  LuaRun& run = LuaRun::Of(lua);
  if (run.host != nullptr) {
    return luaL_error(lua, "redis.register_function can only be called on FUNCTION LOAD command");
  }
  if (lua_gettop(lua) == 1 && lua_istable(lua, 1)) {
    for (const char* name : {"function_name", "callback", "flags", "description"}) {
      lua_getfield(lua, 1, name);
    }
    lua_remove(lua, 1);
  }
  lua_settop(lua, 4);
  luaL_checktype(lua, 2, LUA_TFUNCTION);
  LuaFunction function{.name = luaL_checkstring(lua, 1)};
  function.description =
      std::string_view(luaL_optstring(lua, 4, "")).substr(0, kDescriptionBytesMax);
  function.flags = FlagsAt(lua, 3);
  if (!IsLuaName(function.name)) return luaL_error(lua, "Function %s", kLuaNameRule);
  if (std::ranges::find(run.registered, function.name, &LuaFunction::name) !=
      run.registered.end()) {
    return luaL_error(lua, "Function already exists in the library");
  }
  if (run.registered.size() >= kFunctionsMax) {
    return luaL_error(lua, "a library has %d functions at most", static_cast<int>(kFunctionsMax));
  }
  if (function.name == run.wanted) {
    lua_pushvalue(lua, 2);
    lua_setfield(lua, LUA_REGISTRYINDEX, kWantedName);
  }
  run.registered.push_back(std::move(function));
  return 0;
}

constexpr auto kRedisFunctions = std::to_array<luaL_Reg>({
    {"call", [](lua_State* lua) { return RunCall(lua, true); }},
    {"pcall", [](lua_State* lua) { return RunCall(lua, false); }},
    {"error_reply", PushErrorReply},
    {"status_reply", PushStatusReply},
    {"acl_check_cmd", CheckCommand},
    {"sha1hex", PushSha1},
    {"log", DoNothing},
    {"debug", DoNothing},
    {"setresp", SetResp},
    {"register_function", RegisterFunction},
    {"set_repl", DoNothing},
    {"replicate_commands", SayYes},
    {nullptr, nullptr},
});

int PushClockSeconds(lua_State* lua) {
  lua_pushnumber(
      lua, std::chrono::duration<double>(LuaContext::Of(lua).now().time_since_epoch()).count());
  return 1;
}

constexpr auto kOsFunctions =
    std::to_array<luaL_Reg>({{"clock", PushClockSeconds}, {nullptr, nullptr}});

constexpr auto kSafeLibraries = std::to_array<luaL_Reg>({{"", luaopen_base},
                                                         {"table", luaopen_table},
                                                         {"string", luaopen_string},
                                                         {"math", luaopen_math}});

void OpenSafeLibraries(lua_State* lua) {
  for (const luaL_Reg& library : kSafeLibraries) {
    lua_pushcfunction(lua, library.func);
    lua_pushstring(lua, library.name);
    lua_call(lua, 1, 0);
  }
  // What reads files or bytecode, writes to the node's output, or looks into other functions.
  for (const char* name : {"dofile", "getfenv", "load", "loadfile", "loadstring", "module",
                           "newproxy", "print", "require", "setfenv"}) {
    lua_pushnil(lua);
    lua_setglobal(lua, name);
  }
  lua_getglobal(lua, "string");
  lua_pushnil(lua);
  lua_setfield(lua, -2, "dump");
  lua_getglobal(lua, "math");
  lua_pushcfunction(lua, DrawNumber);
  lua_setfield(lua, -2, "random");
  lua_pushcfunction(lua, SeedNumbers);
  lua_setfield(lua, -2, "randomseed");
  lua_pop(lua, 2);
}

}  // namespace

LuaRun& LuaRun::Of(lua_State* lua) { return LuaContext::Of(lua).run; }

void KeepToLuaTime(lua_State* lua) { LuaContext::Of(lua).CheckTime(lua); }

void OpenSandbox(lua_State* lua) {
  OpenSafeLibraries(lua);
  GuardLuaLibraries(lua);
  OpenLuaPatterns(lua);
  OpenLuaBit(lua);
  OpenLuaJson(lua);
  OpenLuaMessagePack(lua);
  OpenLuaStruct(lua);
  luaL_register(lua, "redis", kRedisFunctions.data());
  luaL_register(lua, "os", kOsFunctions.data());
  lua_pop(lua, 2);
  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  lua_setfield(lua, LUA_REGISTRYINDEX, kGlobalsName);
  CHECK(luaL_loadbuffer(lua, kPrelude.data(), kPrelude.size(), "=prelude") == 0);
  lua_call(lua, 0, 1);
  lua_replace(lua, LUA_GLOBALSINDEX);
}

void SetSandboxGlobal(lua_State* lua, const char* name) {
  lua_getfield(lua, LUA_REGISTRYINDEX, kGlobalsName);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, name);
  lua_pop(lua, 1);
}

void PushWords(lua_State* lua, std::span<const std::string_view> words) {
  lua_createtable(lua, static_cast<int>(words.size()), 0);
  for (int i = 1; const std::string_view word : words) {
    lua_pushlstring(lua, word.data(), word.size());
    lua_rawseti(lua, -2, i++);
  }
}

void PushWantedFunction(lua_State* lua) {
  lua_getfield(lua, LUA_REGISTRYINDEX, kWantedName);
  lua_pushnil(lua);
  lua_setfield(lua, LUA_REGISTRYINDEX, kWantedName);
}

}  // namespace eddy::server
