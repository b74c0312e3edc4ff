#include "tests/simulator/checkers/wait_checker.h"

#include <algorithm>
#include <chrono>

#include <fmt/core.h>

#include "node/node.h"
#include "tests/simulator/redis/rules.h"

namespace eddy::sim {

WaitChecker::Allowance WaitChecker::ToWait(const node::TimeLimit& limit,
                                           bool is_large_write) const {
  return {"a request waited", limit.since,
          limit.patient ? (is_large_write ? 30 : 5) * deadline_ : limit.length()};
}

WaitChecker::Allowance WaitChecker::ToWait(MonotonicTime now,
                                           const wire::ForwardRequest& message) const {
  const Duration timeout = message.request.deadline;
  if (message.request.IsWrite()) return {"a forwarded write waited", now, timeout * 3 / 4};
  return {"a forwarded read waited", now, message.patient ? 5 * deadline_ : timeout};
}

WaitChecker::Allowance WaitChecker::ToRun(MonotonicTime now, const node::TimeLimit& limit,
                                          bool is_write) const {
  const Duration resending = 2 * deadline_;
  if (!limit.patient)
    return {"a request with a timeout took", limit.since, limit.length() + resending};
  if (is_write) return {"a write ran", now, 5 * deadline_ + resending, true};
  // Within its own five deadlines it may reach another node, which lets it wait and run as long.
  return {"a read ran", now, 15 * deadline_, true};
}

void WaitChecker::NoteAwake(MonotonicTime now) {
  if (now - std::exchange(last_awake_, now) > 2 * node::kIdleTickPeriod) awake_since_ = now;
}

void WaitChecker::Check(MonotonicTime now, const Allowance& allowed) {
  // Only a tick notices that time is up, and for one request of a connection at a time.
  constexpr Duration kTicksLate = 10 * node::kIdleTickPeriod;
  constexpr std::chrono::milliseconds kShownUnit(1);
  NoteAwake(now);
  const MonotonicTime since =
      allowed.awaits_disks ? std::max(allowed.since, disks_lag_until_) : allowed.since;
  if (now <= std::max(since + allowed.length, awake_since_) + kTicksLate) return;
  fail_(fmt::format("{}: {} {} ms, but the limit is {} ms",
                    kRuleNames[static_cast<size_t>(Rule::kTimeLimits)], allowed.what,
                    (now - allowed.since) / kShownUnit, allowed.length / kShownUnit));
}

}  // namespace eddy::sim
