// Scripts and libraries of functions in Lua 5.1, as Redis has them: KEYS, ARGV, redis.call and its
// kin, cjson, cmsgpack and bit. There are no files, processes, clocks or bytecode. One interpreter
// serves many runs and compiles each source once, and yet a run leaves nothing that the next could
// see (server/api/redis/lua/lua_sandbox.h). Replies are RESP. One thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "server/api/redis/connection/resp_writer.h"

namespace eddy::server {

inline constexpr std::chrono::milliseconds kLuaTimeMax{500};

// In CPU time.
struct LuaTimeLimit {
  std::chrono::milliseconds most = kLuaTimeMax;
  Duration spent = {};  // by earlier scripts that share the limit
};

struct LuaScript {
  std::string_view source;
  // Not empty: the source is a library, and this is called of the functions that it registers.
  std::string_view function = {};
  std::span<const std::string_view> keys = {};
  std::span<const std::string_view> arguments = {};
  uint64_t random = 0;  // seeds math.random
  LuaTimeLimit time = {};
  LuaTimeLimit time_without_calls = {};  // begins anew with each command that it calls
};

struct LuaResult {
  std::string reply;
  bool stopped = false;    // at a limit: what it has done is to be taken back
  bool timed_out = false;  // at a time limit, or by LuaHost::MayContinue
};

// As a library registers it.
struct LuaFunction {
  std::string name;
  std::string description = {};
  std::vector<std::string> flags = {};
};
inline constexpr std::string_view kLuaNoWrites = "no-writes";

// What a script may ask of whoever runs it.
class LuaHost {
 public:
  virtual ~LuaHost() = default;
  // What a command answers. It runs no script.
  virtual std::string Call(std::span<const std::string_view> words, RespVersion version) = 0;
  // Whether the script's user may run it; nullopt: it is no command.
  virtual std::optional<bool> Allows(std::span<const std::string_view> words) = 0;
  // Asked regularly between commands, with the script's CPU time so far. False stops the script.
  virtual bool MayContinue(Duration /*used*/) { return true; }
};

class LuaInterpreter {
 public:
  // Of one run, with its compilation and its reply. The node does nothing else meanwhile.
  static constexpr size_t kMemoryBytesMax = size_t{64} << 20;  // of live data

  static constexpr Duration kBusyPeriod = std::chrono::milliseconds(50);

  using Clock = std::function<MonotonicTime()>;
  struct Timing {
    Clock clock;
    Clock cpu_clock = nullptr;  // null: all time counts as CPU time
    bool has_alarm = false;
    std::function<void()> on_busy = nullptr;
  };

  LuaInterpreter();
  // Without `has_alarm` no timer interrupts a script, so the limit depends only on the clocks.
  explicit LuaInterpreter(Timing timing);
  ~LuaInterpreter();

  // It is called every kBusyPeriod during a run, and must not use the interpreter.
  void set_on_busy(std::function<void()> on_busy) { timing_.on_busy = std::move(on_busy); }
  // For a caller whose short runs have added up to that.
  void NoteBusy() const {
    if (timing_.on_busy) timing_.on_busy();
  }

  LuaResult Run(const LuaScript& script, RespVersion version, LuaHost* host);
  // Errors of this one and the next are in Redis's words, without "ERR".
  [[nodiscard]] Status Compile(std::string_view source);
  [[nodiscard]] Result<std::vector<LuaFunction>> FunctionsOf(std::string_view library,
                                                             Duration time_spent = {});
  size_t bytes() const;
  MonotonicTime now() const { return timing_.clock(); }
  MonotonicTime cpu_now() const { return timing_.cpu_clock ? timing_.cpu_clock() : now(); }

 private:
  class Lease;
  struct State;
  Timing timing_;
  std::unique_ptr<State> state_;  // null: the next run makes one
};

// By which EVALSHA names a script: 40 digits.
std::string LuaSha1(std::string_view source);

}  // namespace eddy::server
