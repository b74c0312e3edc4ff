// Scripts and libraries of functions in Lua 5.1, as Redis has them: KEYS, ARGV, redis.call and its
// kin, cjson, cmsgpack and bit. There are no files, processes, clocks or bytecode. One interpreter
// serves many runs and compiles each source once, and yet a run leaves nothing that the next could
// see (server/script/lua_sandbox.h). Replies are RESP. One thread.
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
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "server/resp/resp_writer.h"

namespace eddy::server {

inline constexpr std::chrono::milliseconds kLuaTimeMax{500};

struct LuaScript {
  std::string_view source;
  // Not empty: the source is a library, and this is called of the functions that it registers.
  std::string_view function = {};
  std::span<const std::string_view> keys = {};
  std::span<const std::string_view> arguments = {};
  uint64_t random = 0;       // seeds math.random
  Duration time_spent = {};  // by earlier scripts that share its time limit
  std::chrono::milliseconds time_max = kLuaTimeMax;
};

struct LuaResult {
  std::string reply;
  bool stopped = false;  // at a limit: what it has done is to be taken back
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
};

class LuaInterpreter {
 public:
  // Of one run, with its compilation and its reply. The node does nothing else meanwhile.
  static constexpr std::chrono::milliseconds kTimeMax = kLuaTimeMax;
  static constexpr size_t kMemoryBytesMax = size_t{64} << 20;  // of live data

  using Clock = std::function<MonotonicTime()>;
  static MonotonicTime SteadyNow();

  LuaInterpreter();
  // Without `has_alarm` no timer interrupts a script, so the limit depends on nothing but `clock`.
  explicit LuaInterpreter(Clock clock, bool has_alarm = false);
  ~LuaInterpreter();

  LuaResult Run(const LuaScript& script, RespVersion version, LuaHost* host);
  // Errors of this one and the next are in Redis's words, without "ERR".
  [[nodiscard]] Status Compile(std::string_view source);
  [[nodiscard]] Result<std::vector<LuaFunction>> FunctionsOf(std::string_view library,
                                                             Duration time_spent = {});
  size_t bytes() const;
  MonotonicTime now() const { return clock_(); }

 private:
  class Lease;
  struct State;
  const Clock clock_;
  const bool has_alarm_;
  std::unique_ptr<State> state_;  // null: the next run makes one
};

// By which EVALSHA names a script: 40 digits.
std::string LuaSha1(std::string_view source);

}  // namespace eddy::server
