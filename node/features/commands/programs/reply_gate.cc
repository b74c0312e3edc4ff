#include "node/features/commands/programs/reply_gate.h"

#include <algorithm>
#include <string>

#include "node/node_options.h"
#include "node/time_limit.h"

namespace eddy::node {

namespace {

size_t OutputBytesOf(const Run& run) {
  size_t bytes = 0;
  for (const Run::Request& request : run.requests) {
    // A blocked client would lose its place in the line.
    if (!request.may_wait()) bytes += request.output.reply.size();
  }
  return bytes;
}

NodeId ForwarderOfRun(const OpContext& context, const Run& run) {
  const ToForwarder* const from = run.requests.front().edit.coordination.origin.forwarder();
  return from == nullptr ? NodeId() : context.peers.IdOf(from->peer);
}

}  // namespace

bool ReplyGate::TryCharge(MonotonicTime now, const Waiter& waiter) {
  if (std::exchange(turn_, now) != now) turn_bytes_ = 0;
  if (std::max(bytes_, turn_bytes_) >= bytes_max_ || (has_room_ && !has_room_(waiter.forwarder))) {
    return false;
  }
  charges_[waiter.run] = waiter.bytes;
  bytes_ += waiter.bytes;
  turn_bytes_ += waiter.bytes;
  return true;
}

bool ReplyGate::Pass(const OpContext& context, const Run& run) {
  const size_t bytes = OutputBytesOf(run);
  if (bytes < kLargeReplyBytes || run.is_long || charges_.contains(run.id())) return true;
  return waiting_.empty() &&
         TryCharge(context.now.monotonic, {run.id(), bytes, ForwarderOfRun(context, run), {}});
}

void ReplyGate::Hold(OpContext& context, Run& run) {
  context.counters.Add(Count::kLargeRepliesDelayed);
  const Duration wait = TimeLimit::Patience(context.options.deadline_default);
  waiting_.push_back(
      {run.id(), OutputBytesOf(run), ForwarderOfRun(context, run), context.now.monotonic + wait});
  Run::Request& request = run.requests.front();
  // Assigning would keep its memory.
  std::string().swap(request.output.reply);
  request.output = {};
  run.outcome = {};
  ReportQueued(context, request.edit.coordination.origin, 2 * wait);
}

void ReplyGate::Ended(uint64_t run) {
  if (const auto ended = charges_.extract(run)) bytes_ -= ended.mapped();
}

std::vector<ReplyGate::Due> ReplyGate::TakeDue(const OpContext& context) {
  std::vector<Due> due;
  std::vector<NodeId> full;
  std::erase_if(waiting_, [&](const Waiter& waiter) {
    const bool is_late = context.IsPast(waiter.until);
    if (!is_late && std::ranges::count(full, waiter.forwarder) > 0) return false;
    if (!is_late && !TryCharge(context.now.monotonic, waiter)) {
      full.push_back(waiter.forwarder);
      return false;
    }
    due.push_back({waiter.run, is_late});
    return true;
  });
  return due;
}

}  // namespace eddy::node
