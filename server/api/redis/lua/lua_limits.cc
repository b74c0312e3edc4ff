#include "server/api/redis/lua/lua_limits.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "server/api/redis/lua/lua_internals.h"

namespace eddy::server {

LuaLimits::LuaLimits(const LuaInterpreter::Timing* timing) : timing_(*timing) {
  if (timing_.has_alarm) alarm_.emplace([this] { Interrupt(); });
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

void LuaLimits::Begin(lua_State* lua, const LuaScript& script) {
  bytes_max_ = bytes_ + LuaInterpreter::kMemoryBytesMax;
  const MonotonicTime start = now();
  cpu_at_start_ = CpuTimeAt(start);
  time_max_ = script.time.most - script.time.spent;
  between_calls_max_ = script.time_without_calls.most;
  call_due_by_ = between_calls_max_ - script.time_without_calls.spent;
  has_called_ = false;
  steps_left_ = kStepsPerCheck;
  running_ = lua;
  lua_sethook(lua, OnInstructions, LUA_MASKCOUNT, kStepsPerCheck);
  if (PlanReview(start, {}) <= Duration::zero()) Interrupt();
}

MonotonicTime LuaLimits::CpuTimeAt(MonotonicTime now) const {
  return timing_.cpu_clock ? timing_.cpu_clock() : now;
}

Duration LuaLimits::PlanReview(MonotonicTime now, Duration used) {
  const Duration delay =
      std::min({LuaInterpreter::kBusyPeriod, time_max_ - used, call_due_by_ - used});
  review_at_ = now + delay;
  if (alarm_) alarm_->Set(delay);
  return delay;
}

void LuaLimits::ReviewTime(lua_State* lua, MonotonicTime now) {
  if (timing_.on_busy) timing_.on_busy();
  const Duration used = CpuTimeAt(now) - cpu_at_start_;
  if (std::exchange(has_called_, false)) call_due_by_ = used + between_calls_max_;
  LuaHost* const host = LuaRun::Of(lua).host;
  const bool may_continue = host == nullptr || host->MayContinue(used);
  if (used >= time_max_) return Stop(lua, LuaLimit::kTime);
  if (used >= call_due_by_) return Stop(lua, LuaLimit::kTimeWithoutCalls);
  if (!may_continue) return Stop(lua, LuaLimit::kHost);
  PlanReview(now, used);
}

void LuaLimits::End() {
  if (alarm_) alarm_->Cancel();
  bytes_max_ = SIZE_MAX;
  review_at_ = MonotonicTime::max();
}

void LuaLimits::CheckTime(lua_State* lua) {
  steps_left_ = kStepsPerCheck;
  interrupted_.store(false, std::memory_order_relaxed);
  if (passed_) return Stop(lua, *passed_);
  if (const MonotonicTime time = now(); time >= review_at_) ReviewTime(lua, time);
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
