#include "server/api/redis/lua/lua.h"

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <utility>

#include <fmt/format.h>
#include <openssl/evp.h>

#include "base/check.h"
#include "base/text/encodings.h"
#include "server/api/redis/lua/lua_header.h"
#include "server/api/redis/lua/lua_internals.h"
#include "server/api/redis/lua/lua_replies.h"
#include "server/api/redis/lua/lua_sandbox.h"
#include "server/runtime/system_clocks.h"

namespace eddy::server {

namespace {

// A Lua that holds more after a run is closed, and its sources are compiled again as they come.
constexpr size_t kLuaKeptBytesMax = size_t{8} << 20;
constexpr size_t kCompiledMax = 1000;
// At the bottom of the stack: the handler of errors, and DoProtectedWork.
constexpr int kHandlerAt = 1;
constexpr int kWorkerAt = 2;
// The upvalue of DoProtectedWork: the compiled sources by their text.
constexpr int kCompiledAt = lua_upvalueindex(1);

int DoProtectedWork(lua_State* lua) {
  (*static_cast<std::function<void()>*>(lua_touserdata(lua, 1)))();
  return 0;
}

// The handler of errors, which runs before the stack unwinds.
int NoteFailedLine(lua_State* lua) {
  lua_Debug frame;
  for (int level = 1; lua_getstack(lua, level, &frame) != 0; ++level) {
    // Each tail call counts as a level.
    LuaContext::Of(lua).Step(lua);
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

std::string WhyStopped(LuaLimit limit, const LuaScript& script) {
  // Loading a script or a library has a fixed limit.
  const std::string_view advice =
      script.source.empty() ? ""
                            : "; do less in one script, or raise lua-time-limit with CONFIG SET";
  switch (limit) {
    case LuaLimit::kTime:
      return fmt::format("took longer than {} ms{}", script.time.most.count(), advice);
    case LuaLimit::kTimeWithoutCalls:
      return fmt::format("took longer than {} ms without calling a command{}",
                         script.time_without_calls.most.count(), advice);
    case LuaLimit::kHost:
      return "took longer than a trial run may; try again";
    case LuaLimit::kMemory:
      return fmt::format("wanted more than {} MiB", LuaInterpreter::kMemoryBytesMax >> 20);
    case LuaLimit::kKeyCollisions:
      return "has a table with too many keys of the same hash; use other keys";
  }
  std::unreachable();
}

}  // namespace

struct LuaInterpreter::State {
  explicit State(const Timing* timing)
      : context(timing),
        lua(lua_newstate(LuaLimits::Allocate, static_cast<LuaLimits*>(&context)), lua_close) {
    CHECK(lua != nullptr);
    CheckLuaLayout(lua.get());
    OpenSandbox(lua.get());
    lua_pushcfunction(lua.get(), NoteFailedLine);
    lua_newtable(lua.get());
    lua_pushcclosure(lua.get(), DoProtectedWork, 1);
  }

  LuaContext context;
  std::unique_ptr<lua_State, decltype(&lua_close)> lua;
  size_t compiled = 0;
};

// The interpreter for one run.
class LuaInterpreter::Lease {
 public:
  explicit Lease(LuaInterpreter* owner) : state_(owner->state_) {
    if (state_ == nullptr) state_ = std::make_unique<State>(&owner->timing_);
    run() = {};
  }
  ~Lease() {
    if (stopped_ || state_->context.bytes() > kLuaKeptBytesMax ||
        state_->compiled >= kCompiledMax || run().leaves_traces) {
      state_.reset();
      return;
    }
    for (const char* name : {"KEYS", "ARGV"}) {
      lua_pushnil(lua());
      SetSandboxGlobal(lua(), name);
    }
    PushWantedFunction(lua());
    lua_settop(lua(), kWorkerAt);
  }
  Lease(const Lease&) = delete;
  Lease& operator=(const Lease&) = delete;

  lua_State* lua() { return state_->lua.get(); }
  LuaRun& run() { return state_->context.run; }
  bool stopped() const { return stopped_; }
  bool timed_out() const { return state_->context.timed_out(); }

  // Does `work` under the limits, in one protected call. Returns its status or what Lua raised.
  template <class Work>
  Status Limited(const LuaScript& script, Work work) {
    LuaLimits& limits = state_->context;
    Status done;
    const auto checked_work = [&] {
      done = work();
      limits.CheckMemory(lua());
    };
    std::function<void()> call = std::cref(checked_work);
    lua_pushvalue(lua(), kWorkerAt);
    lua_pushlightuserdata(lua(), &call);
    limits.Begin(lua(), script);
    const int failed = lua_pcall(lua(), 1, 0, kHandlerAt);
    limits.End();
    if (limits.passed() || failed == LUA_ERRMEM) {
      return Stop(WhyStopped(limits.passed().value_or(LuaLimit::kMemory), script));
    }
    if (failed != 0) return Fail(Code::kInvalidArgument, RaisedText(lua()));
    return done;
  }

  // Within Limited. Pushes the source as a function.
  Status Load(std::string_view source) {
    source = LuaBody(source);
    PushLuaText(lua(), source);
    lua_rawget(lua(), kCompiledAt);
    if (!lua_isnil(lua(), -1)) return {};
    // Bytecode begins so, and could do anything.
    if (source.starts_with('\x1b')) return Fail(Code::kInvalidArgument, "ERR a script is text");
    if (luaL_loadbuffer(lua(), source.data(), source.size(), "@user_script") != 0) {
      return Fail(Code::kInvalidArgument,
                  "ERR Error compiling script (new function): " + WithoutErr(RaisedText(lua())));
    }
    PushLuaText(lua(), source);
    lua_pushvalue(lua(), -2);
    lua_rawset(lua(), kCompiledAt);
    ++state_->compiled;
    return {};
  }

  // Within Limited.
  Status Run(const LuaScript& script, LuaHost* host, RespWriter* writer) {
    if (Status loaded = Load(script.source); !loaded) return loaded;
    const bool is_library = !script.function.empty();
    if (is_library) {
      // Anew for each call, so that its functions keep nothing in its variables.
      run().wanted = script.function;
      lua_call(lua(), 0, 0);
      PushWantedFunction(lua());
    }
    run().host = host;
    run().random = script.random;
    PushWords(lua(), script.keys);
    PushWords(lua(), script.arguments);
    if (!is_library) {
      SetSandboxGlobal(lua(), "ARGV");
      SetSandboxGlobal(lua(), "KEYS");
    }
    lua_call(lua(), is_library ? 2 : 0, 1);
    if (WriteLua(lua(), writer)) return {};
    return Stop(fmt::format("returned more than {} MiB", kMemoryBytesMax >> 20));
  }

 private:
  Status Stop(std::string_view why) {
    stopped_ = true;
    return Fail(Code::kTooLarge, fmt::format("ERR nothing written: the script {}", why));
  }

  std::unique_ptr<State>& state_;
  bool stopped_ = false;
};

LuaInterpreter::LuaInterpreter()
    : timing_{.clock = Moment,
              .cpu_clock = [] { return MonotonicTime(CpuTimeOfThread()); },
              .has_alarm = true} {}
LuaInterpreter::LuaInterpreter(Timing timing) : timing_(std::move(timing)) {}
LuaInterpreter::~LuaInterpreter() = default;

LuaResult LuaInterpreter::Run(const LuaScript& script, RespVersion version, LuaHost* host) {
  Lease lease(this);
  std::string reply;
  RespWriter writer(&reply, version);
  Status ran = lease.Limited(script, [&] { return lease.Run(script, host, &writer); });
  if (const int line = lease.run().failed_at_line; !ran && !lease.stopped() && line > 0) {
    ran.error().text +=
        script.function.empty()
            ? fmt::format(" script: {}, on @user_script:{}.", LuaSha1(script.source), line)
            : fmt::format(" script: {}, on @user_function:{}.", script.function, line);
  }
  if (!ran) {
    reply.clear();
    writer.Error(ran.error().text);
  }
  return {.reply = std::move(reply), .stopped = lease.stopped(), .timed_out = lease.timed_out()};
}

size_t LuaInterpreter::bytes() const { return state_ == nullptr ? 0 : state_->context.bytes(); }

Status LuaInterpreter::Compile(std::string_view source) {
  Lease lease(this);
  const Status loaded = lease.Limited({}, [&] { return lease.Load(source); });
  if (!loaded) return Fail(loaded.error().code, WithoutErr(loaded.error().text));
  return {};
}

Result<std::vector<LuaFunction>> LuaInterpreter::FunctionsOf(std::string_view library,
                                                             Duration time_spent) {
  Lease lease(this);
  const Status ran = lease.Limited({.source = {}, .time = {.spent = time_spent}}, [&] {
    Status loaded = lease.Load(library);
    if (loaded) lua_call(lease.lua(), 0, 0);
    return loaded;
  });
  if (!ran) {
    return Fail(ran.error().code, "Error registering functions: " + WithoutErr(ran.error().text));
  }
  return std::move(lease.run().registered);
}

std::string LuaSha1(std::string_view source) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  EVP_Digest(source.data(), source.size(), digest.data(), &size, EVP_sha1(), nullptr);
  return EncodeHex(std::span(digest).first(size));
}

}  // namespace eddy::server
