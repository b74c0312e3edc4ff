// A timer that interrupts its thread with a signal, because an interpreter that is busy cannot
// know how long its next instruction will take. Only the thread that made it may use it.
#pragma once

#include <csignal>
#include <ctime>
#include <functional>
#include <optional>

#include "base/time.h"

namespace eddy::server {

class LuaAlarm {
 public:
  // `ring` runs in a signal handler. If the system has no timer to spare, it never runs.
  explicit LuaAlarm(std::function<void()> ring);
  ~LuaAlarm();
  LuaAlarm(const LuaAlarm&) = delete;
  LuaAlarm& operator=(const LuaAlarm&) = delete;

  // Rings after `delay`, and then every few milliseconds until Cancel.
  void Set(Duration delay);
  void Cancel();

 private:
  static void OnSignal(int signal, siginfo_t* info, void* context);

  const std::function<void()> ring_;
  std::optional<timer_t> timer_;
};

}  // namespace eddy::server
