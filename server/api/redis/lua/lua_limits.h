// The time and memory limits of a script. A run that passes one is stopped for good: pcall and
// coroutines cannot catch that. One thread.
//
// Time. Work is divided into steps: an instruction, or one of the operations that all loops of
// Lua's libraries and compiler are made of (lua_internals.cc). No step costs more than one pass
// over the script's memory. The clock is read every so many steps, and an alarm makes the very
// next step read it. The limits count CPU time. Reading that takes a system call, so it is only
// reviewed when the ordinary clock says that a review is due.
//
// Memory. Lua 5.1 cannot collect garbage within an allocation. So the allocation that passes the
// limit is granted, and a full collection follows as soon as Lua allows one. The run is stopped if
// the live data exceeds the limit. Until then garbage and new data may take the limit once each.
//
// Scripts run on the event loop, so even Lua's libraries and compiler must be interruptible. The
// linker redirects the functions that Lua's long loops pass through, such as allocation, to
// server/api/redis/lua/lua_internals.cc, and a timer signal marks the deadline. Lua's pattern
// matcher calls none of those functions, so Eddy replaces it.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "base/time.h"
#include "server/api/redis/lua/lua.h"
#include "server/api/redis/lua/lua_alarm.h"
#include "server/api/redis/lua/lua_values.h"

namespace eddy::server {

enum class LuaLimit : uint8_t { kTime, kTimeWithoutCalls, kHost, kMemory, kKeyCollisions };

class LuaLimits {
 public:
  // Borrows `timing`.
  explicit LuaLimits(const LuaInterpreter::Timing* timing);

  // Lua's allocator, whose data is a LuaLimits. It only counts.
  static void* Allocate(void* data, void* block, size_t before, size_t after);
  size_t bytes() const { return bytes_; }
  MonotonicTime now() const { return timing_.clock(); }

  // The limits hold between these two calls.
  void Begin(lua_State* lua, const LuaScript& script);
  void End();
  std::optional<LuaLimit> passed() const { return passed_; }
  bool timed_out() const { return passed_ && *passed_ <= LuaLimit::kHost; }
  // The script has called a command.
  void NoteCall() { has_called_ = true; }

  // The next five raise an error in `lua` if the run is stopped, unless no protected call is there
  // to catch it.
  void Step(lua_State* lua) {
    if (--steps_left_ <= 0 || interrupted_.load(std::memory_order_relaxed)) CheckTime(lua);
  }
  void CheckTime(lua_State* lua);
  // Only where Lua may collect garbage.
  void CheckMemory(lua_State* lua);
  void BeforeGrowth(lua_State* lua, size_t bytes) {
    if (bytes_ + bytes > bytes_max_) BeforeGrowthPastLimit(lua, bytes);
  }
  void Stop(lua_State* lua, LuaLimit limit);

  // Names the coroutine that executes from now on, and returns the previous one.
  lua_State* SwitchTo(lua_State* thread);

  // For a parser in C that would leak its buffer if an error passed through it. While `input` is
  // set, a stop raises no error but fills the input with zeros, so that the parser fails by itself.
  void set_parser_input(std::optional<std::span<char>> input) { parser_input_ = input; }

 private:
  static constexpr int kStepsPerCheck = 1000;

  static void OnInstructions(lua_State* lua, lua_Debug* where);
  void ReviewTime(lua_State* lua, MonotonicTime now);
  // Returns the time until the review.
  Duration PlanReview(MonotonicTime now, Duration used);
  MonotonicTime CpuTimeAt(MonotonicTime now) const;
  void BeforeGrowthPastLimit(lua_State* lua, size_t bytes);
  // Makes the next step check the limits. Safe in a signal handler.
  void Interrupt();

  const LuaInterpreter::Timing& timing_;
  size_t bytes_ = 0;  // of the whole Lua, garbage included

  size_t bytes_max_ = SIZE_MAX;
  MonotonicTime review_at_ = MonotonicTime::max();
  MonotonicTime cpu_at_start_;
  // In CPU time since the start.
  Duration time_max_{};
  Duration call_due_by_{};
  Duration between_calls_max_{};
  bool has_called_ = false;  // since the last review
  std::optional<LuaLimit> passed_;
  int steps_left_ = kStepsPerCheck;
  std::optional<std::span<char>> parser_input_;

  // Shared with the signal handler.
  std::atomic<lua_State*> running_ = nullptr;
  std::atomic<bool> interrupted_ = false;
  std::optional<LuaAlarm> alarm_;
};

}  // namespace eddy::server
