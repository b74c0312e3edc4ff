#include "server/api/redis/lua/lua_alarm.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace eddy::server {

namespace {

constexpr Duration kAlarmRepeatsEvery = std::chrono::milliseconds(5);

timespec AlarmTime(Duration time) {
  return {.tv_sec = time.count() / 1'000'000, .tv_nsec = time.count() % 1'000'000 * 1000};
}

}  // namespace

LuaAlarm::LuaAlarm(std::function<void()> ring) : ring_(std::move(ring)) {
  struct sigaction action{};
  action.sa_sigaction = OnSignal;
  action.sa_flags = SA_SIGINFO | SA_RESTART;
  sigevent event{};
  event.sigev_notify = SIGEV_THREAD_ID;
  event.sigev_signo = SIGRTMIN;
  event.sigev_value.sival_ptr = this;
  event._sigev_un._tid = gettid();  // glibc has no public name for this field
  timer_t timer{};
  if (sigaction(SIGRTMIN, &action, nullptr) == 0 &&
      timer_create(CLOCK_MONOTONIC, &event, &timer) == 0) {
    timer_ = timer;
  }
}

LuaAlarm::~LuaAlarm() {
  if (timer_) timer_delete(*timer_);
}

void LuaAlarm::Set(Duration delay) {
  // A delay of zero would cancel the timer.
  const itimerspec times{.it_interval = AlarmTime(kAlarmRepeatsEvery),
                         .it_value = AlarmTime(std::max(delay, Duration(1)))};
  if (timer_) timer_settime(*timer_, 0, &times, nullptr);
}

void LuaAlarm::Cancel() {
  const itimerspec never{};
  if (timer_) timer_settime(*timer_, 0, &never, nullptr);
}

void LuaAlarm::OnSignal(int /*signal*/, siginfo_t* info, void* /*context*/) {
  if (info->si_code == SI_TIMER) static_cast<LuaAlarm*>(info->si_value.sival_ptr)->ring_();
}

}  // namespace eddy::server
