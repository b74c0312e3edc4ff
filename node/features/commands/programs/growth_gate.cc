#include "node/features/commands/programs/growth_gate.h"

#include <algorithm>

#include "node/features/commands/run.h"
#include "node/node_options.h"
#include "node/operation.h"
#include "node/time_limit.h"

namespace eddy::node {

namespace {

// Null for a blocked client, whose forwarder keeps its own time.
const ToForwarder* WaitingForwarderOf(const Run::Request& request) {
  return request.may_wait() ? nullptr : request.edit.coordination.origin.forwarder();
}

// A Redis client cannot give a script a timeout, so a forwarded one has only the default deadline.
bool MayWaitLonger(const Run::Request& request) {
  return request.edit.coordination.origin.patient || WaitingForwarderOf(request) != nullptr;
}

}  // namespace

bool GrowthGate::Pass(OpContext& context, const Run& run) {
  if (bytes_ < bytes_max_) return true;
  waiting_.push_back(run.id());
  // Once for the wait, and once for the write.
  const Duration longest = 2 * TimeLimit::Patience(context.options.deadline_default);
  for (const Run::Request& request : run.requests) {
    if (const ToForwarder* const from = WaitingForwarderOf(request)) {
      context.Send(from->peer, wire::ForwardReply{.op = from->op, .queued_for = longest});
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
