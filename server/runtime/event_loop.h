// The libuv loop of a process, with the handles that turn its iterations into calls of a handler: a
// turn before and after each wait for input, a tick when the timer has fired, and signals. It also
// measures how long each iteration takes. Loop thread only, except last_round().
#pragma once

#include <uv.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>

#include "base/histogram.h"
#include "base/time.h"
#include "server/runtime/clock.h"
#include "server/runtime/loop_meter.h"

namespace eddy::server {

class EventLoop {
 public:
  class Handler {
   public:
    virtual ~Handler() = default;
    // Comes first after each wait, for the sockets that libuv has found ready and not read.
    virtual void ReadInput() = 0;
    virtual void RunTurn() = 0;
    // Comes after the sockets were read, so that no request times out while its answer waits there.
    virtual void Tick() = 0;
    // SIGTERM, SIGINT or SIGHUP.
    virtual void OnSignal(int signal) = 0;
  };

  explicit EventLoop(TurnClock* clock);
  // Requires that all handles, also those of others, were closed and that Run has returned since.
  ~EventLoop();
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;

  uv_loop_t* uv() { return &loop_; }

  void Start(Handler* handler);
  // Returns when no handle is left open.
  void Run() { uv_run(&loop_, UV_RUN_DEFAULT); }
  // Closes this object's handles. May be called twice, or without Start.
  void Close();

  // For the end of a turn. The next tick comes within `tick_within`; with `has_work` the loop does
  // not wait for input.
  void Schedule(Duration tick_within, bool has_work);

  const Histogram& busy_us() const { return meter_.busy_us(); }
  // When the loop last completed an iteration; nullopt before the first. Any thread.
  std::optional<MonotonicTime> last_round() const;

 private:
  std::array<uv_handle_t*, 7> Handles();
  void BeforeWait();
  void AfterWait();

  TurnClock& clock_;
  Handler* handler_ = nullptr;

  uv_loop_t loop_{};
  uv_prepare_t prepare_{};  // runs what timers and closed connections caused
  uv_check_t check_{};      // runs what sockets and threads caused
  uv_idle_t idle_{};        // keeps the loop from waiting
  uv_timer_t timer_{};
  std::array<uv_signal_t, 3> signals_{};
  bool open_ = false;

  bool tick_due_ = false;
  Duration tick_within_ = Duration::max();  // as the timer was started; max: it is not running
  LoopMeter meter_;
  std::atomic<int64_t> last_round_us_{0};
};

}  // namespace eddy::server
