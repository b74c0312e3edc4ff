#include "server/script/lua_limits.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "server/script/lua_internals.h"

namespace eddy::server {

LuaLimits::LuaLimits(LuaInterpreter::Clock clock, bool has_alarm) : clock_(std::move(clock)) {
  if (has_alarm) alarm_.emplace([this] { Interrupt(); });
}

void* LuaLimits::Allocate(void* data, void* block, size_t before, size_t after) {
  size_t& bytes = static_cast<LuaLimits*>(data)->bytes_;
  if (after == 0) {
    bytes -= before;
    std::free(block);
    return nullptr;
  }
  void* const moved = std::realloc(block, after);
  if (moved != nullptr) bytes += after - before;
  return moved;
}

void LuaLimits::Begin(lua_State* lua, Duration time) {
  bytes_max_ = bytes_ + LuaInterpreter::kMemoryBytesMax;
  deadline_ = clock_() + time;
  steps_left_ = kStepsPerCheck;
  running_ = lua;
  lua_sethook(lua, OnInstructions, LUA_MASKCOUNT, kStepsPerCheck);
  if (alarm_) alarm_->Set(time);
  if (time <= Duration::zero()) Interrupt();
}

void LuaLimits::End() {
  if (alarm_) alarm_->Cancel();
  bytes_max_ = SIZE_MAX;
  deadline_ = MonotonicTime::max();
}

void LuaLimits::CheckTime(lua_State* lua) {
  steps_left_ = kStepsPerCheck;
  interrupted_.store(false, std::memory_order_relaxed);
  if (passed_ || clock_() >= deadline_) Stop(lua, LuaLimit::kTime);
}

void LuaLimits::CheckMemory(lua_State* lua) {
  // A collection only halves Lua's stacks and its buffer for concatenation, so another may help.
  for (size_t before = SIZE_MAX; bytes_ > bytes_max_ && !passed_;) {
    if (bytes_ >= before) return Stop(lua, LuaLimit::kMemory);
    // Worth repeating only after it has freed a noticeable part.
    before = bytes_ - bytes_ / 64;
    lua_gc(lua, LUA_GCCOLLECT, 0);
    if (bytes_ <= bytes_max_) CheckTime(lua);
  }
}

void LuaLimits::BeforeGrowthPastLimit(lua_State* lua, size_t bytes) {
  if (bytes_ + bytes - bytes_max_ > LuaInterpreter::kMemoryBytesMax) {
    return Stop(lua, LuaLimit::kMemory);
  }
  // CheckMemory follows at the next instruction, or at the next allocation of a library function.
  Interrupt();
  lua_gc(lua, LUA_GCRESTART, 0);
}

void LuaLimits::Stop(lua_State* lua, LuaLimit limit) {
  if (!passed_) passed_ = limit;
  Interrupt();
  if (!parser_input_) return RaiseLuaStop(lua);
  std::ranges::fill(std::exchange(*parser_input_, {}), '\0');
}

lua_State* LuaLimits::SwitchTo(lua_State* thread) {
  lua_State* const previous = running_.exchange(thread);
  if (passed_ || bytes_ > bytes_max_) Interrupt();
  return previous;
}

void LuaLimits::OnInstructions(lua_State* lua, lua_Debug* /*where*/) {
  lua_sethook(lua, OnInstructions, LUA_MASKCOUNT, kStepsPerCheck);
  LuaLimits& limits = LuaContext::Of(lua);
  limits.CheckTime(lua);
  limits.CheckMemory(lua);
}

void LuaLimits::Interrupt() {
  interrupted_.store(true, std::memory_order_relaxed);
  // The one function of Lua that a signal handler may call.
  lua_sethook(running_, OnInstructions, LUA_MASKCOUNT, 1);
}

}  // namespace eddy::server
