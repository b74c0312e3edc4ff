#include "node/commands/sliced_runs.h"

#include <cstddef>
#include <optional>

namespace eddy::node {

namespace {

// Reading so many bytes of chunks takes about as long as changing an element.
constexpr size_t kReadBytesPerElement = 64;

// What a listing or a flush has seen includes keys that the run does not hold.
bool MayRunInSlices(const Run& run) { return run.listings.empty() && !run.outcome.flushes; }

}  // namespace

bool SlicedRuns::PauseAfterReads(OpContext& context, Run& run) {
  const size_t slice_bytes = kReadBytesPerElement * context.options.chunks.slice_elements;
  if (run.reads.bytes_since_pause <= slice_bytes || !run.IsSliced() || !MayRunInSlices(run)) {
    return false;
  }
  Pause(context, run, Step::kRead);
  return true;
}

bool SlicedRuns::PauseAfterSlice(OpContext& context, Run& run) {
  if (run.outcome.taken_back) return false;
  for (const Run::Key& key : run.keys()) {
    if (!key.large) continue;
    std::optional<types::ChunkedKey>& chunked = key.large->chunked;
    while (chunked && chunked->has_slices()) {
      chunked->RunSlice();
      if (!MayRunInSlices(run)) continue;
      Pause(context, run, Step::kChange);
      return true;
    }
  }
  return false;
}

void SlicedRuns::Pause(OpContext& context, Run& run, Step step) {
  run.reads.bytes_since_pause = 0;
  paused_.push_back({.run = run.id(), .step = step});
  ExtendDeadlines(context, run);
}

void SlicedRuns::ExtendDeadlines(OpContext& context, Run& run) {
  const MonotonicTime now = context.now.monotonic;
  const Duration usual = context.options.deadline_default;
  const bool is_run_due = run.coordination().deadline <= now + usual;
  if (is_run_due) run.MoveDeadline(now + 2 * usual);
  for (Run::Request& request : run.requests) {
    Coordination& asked = request.edit.coordination;
    const bool is_due =
        asked.origin.patient && asked.deadline <= now + usual && !context.IsLate(asked);
    if (is_due) asked.deadline = now + 2 * usual;
    const ToForwarder* const from = asked.origin.forwarder();
    if (from != nullptr && (is_due || is_run_due)) {
      context.Send(from->peer, wire::ForwardReply{.op = from->op, .queued_for = 2 * usual});
    }
  }
}

}  // namespace eddy::node
