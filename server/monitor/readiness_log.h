// Logs when the node becomes ready and when it stops being ready. A node that is starting passes
// through several reasons for not being ready, so those are logged only if they last. Loop thread
// only.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "base/log.h"
#include "base/time.h"

namespace eddy::server {

class ReadinessLog {
 public:
  static constexpr Duration kReportAfter = std::chrono::seconds(2);

  // `log` outlives this.
  explicit ReadinessLog(LogSink* log) : log_(*log) {}

  // `not_ready`: the reason; nullopt if the node is ready. Returns whether it has just become so.
  bool Note(MonotonicTime now, const std::optional<std::string>& not_ready);

 private:
  LogSink& log_;
  bool was_ready_ = false;
  std::string reason_;
  std::optional<MonotonicTime> report_at_;  // nullopt: reason_ has been logged
};

}  // namespace eddy::server
