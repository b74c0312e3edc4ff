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
  // The time that goes to other clients must not make it fail.
  const Duration usual = context.options.deadline_default;
  if (run.coordination().deadline > context.now.monotonic + usual) return;
  run.MoveDeadline(context.now.monotonic + 2 * usual);
  for (const Run::Request& request : run.requests) {
    if (const ToForwarder* const from = request.edit.coordination.origin.forwarder()) {
      context.Send(from->peer, wire::ForwardReply{.op = from->op, .queued_for = 2 * usual});
    }
  }
}

}  // namespace eddy::node
