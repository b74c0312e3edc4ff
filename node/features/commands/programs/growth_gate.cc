#include "node/features/commands/programs/growth_gate.h"

#include <algorithm>

#include "node/features/commands/run.h"
#include "node/node_options.h"
#include "node/operation.h"
#include "node/time_limit.h"

namespace eddy::node {

namespace {

// False for a blocked client, whose forwarder keeps its own time.
bool IsAwaitedElsewhere(const Run::Request& request) {
  return !request.may_wait() && request.edit.coordination.origin.Is<ToForwarder>();
}

// A Redis client cannot give a script a timeout, so a forwarded one has only the default deadline.
bool MayWaitLonger(const Run::Request& request) {
  return request.edit.coordination.origin.patient || IsAwaitedElsewhere(request);
}

}  // namespace

bool GrowthGate::Pass(OpContext& context, const Run& run) {
  if (bytes_ < bytes_max_) return true;
  waiting_.push_back(run.id());
  // Once for the wait, and once for the write.
  const Duration longest = 2 * TimeLimit::Patience(context.options.deadline_default);
  for (const Run::Request& request : run.requests) {
    if (IsAwaitedElsewhere(request)) {
      ReportQueued(context, request.edit.coordination.origin, longest);
    }
  }
  return false;
}

bool GrowthGate::AllowTimeToWrite(const OpContext& context, Run& run) {
  const Coordination& asked = run.coordination();
  const MonotonicTime now = context.now.monotonic;
  const Duration patience = TimeLimit::Patience(context.options.deadline_default);
  if (now - asked.origin.since < patience && std::ranges::all_of(run.requests, MayWaitLonger)) {
    // The writes before it were large, so compaction may stall a replica.
    run.MoveDeadline(std::max(asked.deadline, now + patience));
    return true;
  }
  const TimeLimit limit{asked.origin.since, context.DeadlineOf(asked.origin, asked.deadline)};
  return now <= limit.LatestWriteStart();
}

}  // namespace eddy::node
