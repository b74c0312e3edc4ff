#include "server/runtime/event_loop.h"

#include <chrono>
#include <csignal>
#include <utility>

#include "base/check.h"

namespace eddy::server {

namespace {

template <class Handle>
uv_handle_t* AsLoopHandle(Handle* handle) {
  return reinterpret_cast<uv_handle_t*>(handle);
}

EventLoop* EventLoopOf(void* data) { return static_cast<EventLoop*>(data); }

}  // namespace

EventLoop::EventLoop(TurnClock* clock) : clock_(*clock) { CHECK(uv_loop_init(&loop_) == 0); }

EventLoop::~EventLoop() { CHECK(uv_loop_close(&loop_) == 0); }

std::array<uv_handle_t*, 7> EventLoop::Handles() {
  return {AsLoopHandle(&prepare_),   AsLoopHandle(&check_),      AsLoopHandle(&idle_),
          AsLoopHandle(&timer_),     AsLoopHandle(&signals_[0]), AsLoopHandle(&signals_[1]),
          AsLoopHandle(&signals_[2])};
}

void EventLoop::Start(Handler* handler) {
  handler_ = handler;
  open_ = true;
  for (uv_handle_t* handle : Handles()) handle->data = this;
  uv_prepare_init(&loop_, &prepare_);
  uv_prepare_start(&prepare_,
                   [](uv_prepare_t* handle) { EventLoopOf(handle->data)->BeforeWait(); });
  uv_check_init(&loop_, &check_);
  uv_check_start(&check_, [](uv_check_t* handle) { EventLoopOf(handle->data)->AfterWait(); });
  uv_idle_init(&loop_, &idle_);
  uv_timer_init(&loop_, &timer_);
  const uv_signal_cb on_signal = [](uv_signal_t* handle, int signal) {
    EventLoopOf(handle->data)->handler_->OnSignal(signal);
  };
  constexpr std::array kSignals = {SIGTERM, SIGINT, SIGHUP};
  for (size_t i = 0; i < signals_.size(); ++i) {
    uv_signal_init(&loop_, &signals_[i]);
    uv_signal_start(&signals_[i], on_signal, kSignals[i]);
  }
}

void EventLoop::Close() {
  if (!std::exchange(open_, false)) return;
  for (uv_handle_t* handle : Handles()) uv_close(handle, nullptr);
}

void EventLoop::BeforeWait() {
  handler_->RunTurn();
  const MonotonicTime moment = Moment();
  last_round_us_ = moment.time_since_epoch().count();
  meter_.Waits(moment);
}

void EventLoop::AfterWait() {
  // If input has arrived, its handler has read the clock already, at the start of the work.
  meter_.Woke(clock_.Read().monotonic);
  handler_->ReadInput();
  if (std::exchange(tick_due_, false)) handler_->Tick();
  handler_->RunTurn();
}

void EventLoop::Schedule(Duration tick_within, bool has_work) {
  if (!tick_due_ && tick_within < tick_within_) {
    tick_within_ = tick_within;
    const uv_timer_cb on_timer = [](uv_timer_t* handle) {
      EventLoopOf(handle->data)->tick_due_ = true;
      EventLoopOf(handle->data)->tick_within_ = Duration::max();
    };
    uv_timer_start(&timer_, on_timer,
                   static_cast<uint64_t>(tick_within / std::chrono::milliseconds(1)), 0);
  }
  if (has_work || tick_due_) {
    uv_idle_start(&idle_, [](uv_idle_t*) {});
  } else {
    uv_idle_stop(&idle_);
  }
}

std::optional<MonotonicTime> EventLoop::last_round() const {
  const int64_t at_us = last_round_us_;
  if (at_us == 0) return std::nullopt;
  return MonotonicTime(Duration(at_us));
}

}  // namespace eddy::server
