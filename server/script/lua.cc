#include "server/script/lua.h"

#include <array>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <utility>

#include <fmt/format.h>
#include <openssl/evp.h>

#include "base/check.h"
#include "server/script/lua_header.h"
#include "server/script/lua_replies.h"
#include "server/script/lua_sandbox.h"

namespace eddy::server {

namespace {

// Instructions between two looks at the clock. One may take 50 ms, where it copies a large value.
constexpr int kLookEvery = 100;
// A Lua that holds more after a run is closed, and its sources are compiled again as they come.
constexpr size_t kLuaKeptBytesMax = size_t{8} << 20;
constexpr size_t kCompiledMax = 1000;
// At the bottom of the stack: the handler of errors, and the compiled sources by their text.
constexpr int kHandlerAt = 1;
constexpr int kCompiledAt = 2;

void* Allocate(void* data, void* block, size_t before, size_t after) {
  auto* const run = static_cast<LuaRun*>(data);
  if (after == 0) {
    run->bytes -= before;
    std::free(block);
    return nullptr;
  }
  if (after > before && run->bytes + after - before > run->bytes_max) return nullptr;
  void* const moved = std::realloc(block, after);
  if (moved != nullptr) run->bytes += after - before;
  return moved;
}

// The handler of errors, which runs before the stack unwinds.
int NoteFailedLine(lua_State* lua) {
  lua_Debug frame;
  for (int level = 1; lua_getstack(lua, level, &frame) != 0; ++level) {
    lua_getinfo(lua, "Sl", &frame);
    if (frame.source[0] != '@') continue;
    LuaRun::Of(lua).failed_at_line = frame.currentline;
    break;
  }
  return 1;
}

// What was raised: a text, or {err = text}. Runs nothing of the script's, such as a metatable.
std::string RaisedText(lua_State* lua) {
  const bool has_code = lua_istable(lua, -1);
  if (has_code) {
    lua_pushliteral(lua, "err");
    lua_rawget(lua, -2);
  }
  const char* const text = lua_tostring(lua, -1);
  if (text == nullptr) return "ERR the script has failed";
  return has_code ? text : fmt::format("ERR {}", text);
}

std::string WithoutErr(const std::string& text) {
  return text.substr(text.starts_with("ERR ") ? 4 : 0);
}

}  // namespace

struct LuaInterpreter::State {
  State() : lua(lua_newstate(Allocate, &run), lua_close) {
    CHECK(lua != nullptr);
    OpenSandbox(lua.get());
    lua_pushcfunction(lua.get(), NoteFailedLine);
    lua_newtable(lua.get());
  }

  LuaRun run;
  std::unique_ptr<lua_State, decltype(&lua_close)> lua;
  size_t compiled = 0;
};

// The interpreter for one run. Memory is limited only within Lua's protected calls: an error
// outside of them would end the process.
class LuaInterpreter::Lease {
 public:
  explicit Lease(std::unique_ptr<State>* state) : state_(*state) {
    if (state_ == nullptr) state_ = std::make_unique<State>();
    run() = {.bytes = run().bytes, .until = std::chrono::steady_clock::now() + kTimeMax};
    bytes_max_ = run().bytes + kMemoryBytesMax;
    KeepToLuaTime(lua(), kLookEvery);
  }
  ~Lease() {
    for (const char* name : {"KEYS", "ARGV"}) {
      lua_pushnil(lua());
      SetSandboxGlobal(lua(), name);
    }
    PushWantedFunction(lua());
    lua_settop(lua(), kCompiledAt);
    if (stopped_ || run().bytes > kLuaKeptBytesMax || state_->compiled >= kCompiledMax ||
        run().leaves_traces) {
      state_.reset();
    }
  }
  Lease(const Lease&) = delete;
  Lease& operator=(const Lease&) = delete;

  lua_State* lua() { return state_->lua.get(); }
  LuaRun& run() { return state_->run; }
  bool stopped() const { return stopped_; }

  // Pushes the source as a function.
  Status Load(std::string_view source) {
    source = LuaBody(source);
    lua_pushlstring(lua(), source.data(), source.size());
    lua_rawget(lua(), kCompiledAt);
    if (!lua_isnil(lua(), -1)) return {};
    // Bytecode begins so, and could do anything.
    if (source.starts_with('\x1b')) return Fail(Code::kInvalidArgument, "ERR a script is text");
    const Status loaded = Limited(
        [&] { return luaL_loadbuffer(lua(), source.data(), source.size(), "@user_script"); });
    if (!loaded) {
      return Fail(Code::kInvalidArgument,
                  "ERR Error compiling script (new function): " + WithoutErr(loaded.error().text));
    }
    lua_pushlstring(lua(), source.data(), source.size());
    lua_pushvalue(lua(), -2);
    lua_rawset(lua(), kCompiledAt);
    ++state_->compiled;
    return {};
  }

  // The function below its arguments; leaves what it returns.
  Status Call(int arguments) {
    return Limited([&] { return lua_pcall(lua(), arguments, 1, kHandlerAt); });
  }

  Status Run(const LuaScript& script, LuaHost* host) {
    if (Status loaded = Load(script.source); !loaded) return loaded;
    const bool is_library = !script.function.empty();
    if (is_library) {
      // Anew for each call, so that its functions keep nothing in its variables.
      run().wanted = script.function;
      if (Status registered = Call(0); !registered) return registered;
      PushWantedFunction(lua());
    }
    run().host = host;
    run().random = script.random;
    PushWords(lua(), script.keys);
    PushWords(lua(), script.arguments);
    if (is_library) return Call(2);
    SetSandboxGlobal(lua(), "ARGV");
    SetSandboxGlobal(lua(), "KEYS");
    return Call(0);
  }

  Status Stop(std::string_view why) {
    stopped_ = true;
    return Fail(Code::kTooLarge, fmt::format("ERR nothing written: the script {}", why));
  }

 private:
  template <class Protected>
  Status Limited(Protected work) {
    run().bytes_max = bytes_max_;
    const int failed = work();
    run().bytes_max = SIZE_MAX;
    if (run().too_long) return Stop(fmt::format("took longer than {} ms", kTimeMax.count()));
    if (failed == LUA_ERRMEM)
      return Stop(fmt::format("wanted more than {} MiB", kMemoryBytesMax >> 20));
    if (failed != 0) return Fail(Code::kInvalidArgument, RaisedText(lua()));
    return {};
  }

  std::unique_ptr<State>& state_;
  size_t bytes_max_;
  bool stopped_ = false;
};

LuaInterpreter::LuaInterpreter() = default;
LuaInterpreter::~LuaInterpreter() = default;

LuaResult LuaInterpreter::Run(const LuaScript& script, RespVersion version, LuaHost* host) {
  Lease lease(&state_);
  std::string reply;
  RespWriter writer(&reply, version);
  Status ran = lease.Run(script, host);
  if (ran && !WriteLua(lease.lua(), &writer)) {
    reply.clear();
    ran = lease.Stop(fmt::format("returned more than {} MiB", kMemoryBytesMax >> 20));
  }
  if (const int line = lease.run().failed_at_line; !ran && !lease.stopped() && line > 0) {
    ran.error().text +=
        script.function.empty()
            ? fmt::format(" script: {}, on @user_script:{}.", LuaSha1(script.source), line)
            : fmt::format(" script: {}, on @user_function:{}.", script.function, line);
  }
  if (!ran) writer.Error(ran.error().text);
  return {.reply = std::move(reply), .stopped = lease.stopped()};
}

size_t LuaInterpreter::bytes() const { return state_ == nullptr ? 0 : state_->run.bytes; }

Status LuaInterpreter::Compile(std::string_view source) {
  const Status loaded = Lease(&state_).Load(source);
  if (!loaded) return Fail(loaded.error().code, WithoutErr(loaded.error().text));
  return {};
}

Result<std::vector<LuaFunction>> LuaInterpreter::FunctionsOf(std::string_view library) {
  Lease lease(&state_);
  Status ran = lease.Load(library);
  if (ran) ran = lease.Call(0);
  if (!ran) {
    return Fail(ran.error().code, "Error registering functions: " + WithoutErr(ran.error().text));
  }
  return std::move(lease.run().registered);
}

std::string LuaSha1(std::string_view source) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  EVP_Digest(source.data(), source.size(), digest.data(), &size, EVP_sha1(), nullptr);
  std::string digits;
  for (const unsigned char byte : std::span(digest).first(size)) {
    digits += fmt::format("{:02x}", byte);
  }
  return digits;
}

}  // namespace eddy::server
