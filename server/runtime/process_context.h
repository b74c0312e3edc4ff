// What all parts of a process share (server/process.h). Everything here outlives the parts, and is
// for the loop thread; only `log` may be used from any.
#pragma once

#include <uv.h>

#include "base/log.h"
#include "server/config/config.h"
#include "server/runtime/clock.h"
#include "server/runtime/log_sink.h"

namespace eddy::server {

struct ProcessContext {
  const Config& config;  // a reload changes it in place (server/reload.h)
  uv_loop_t* loop;
  TurnClock& clock;
  LogSink& log;
  LimitedLog& limited_log;

  MonotonicTime monotonic() const { return clock.Read().monotonic; }
};

}  // namespace eddy::server
