#include "server/monitor/readiness_log.h"

#include <utility>

namespace eddy::server {

bool ReadinessLog::Note(MonotonicTime now, const std::optional<std::string>& not_ready) {
  const bool was_ready = std::exchange(was_ready_, !not_ready);
  if (!not_ready) {
    if (!was_ready) log_.Log(LogLevel::kInfo, "ready");
    return !was_ready;
  }
  if (was_ready || *not_ready != reason_) {
    reason_ = *not_ready;
    report_at_ = was_ready ? now : now + kReportAfter;
  }
  if (report_at_ && now >= *report_at_) {
    report_at_.reset();
    log_.Log(LogLevel::kWarning, "not ready: " + reason_);
  }
  return false;
}

}  // namespace eddy::server
