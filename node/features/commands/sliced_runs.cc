#include "node/features/commands/sliced_runs.h"

#include <algorithm>
#include <cstddef>
#include <optional>

namespace eddy::node {

namespace {

// Reading so many bytes of chunks takes about as long as changing an element.
constexpr size_t kReadBytesPerElement = 64;
// Likewise if the chunks are not copied, but only checked.
constexpr size_t kCheckedBytesPerElement = 512;

bool CopiesChunks(const Run::Key& key) {
  return key.large && key.large->chunked && key.large->chunked->is_sliced();
}

}  // namespace

bool SlicedRuns::PauseAfterReads(OpContext& context, Run& run) {
  const size_t slice = context.options.chunks.slice_elements;
  const size_t bytes = run.reads.bytes_since_pause;
  if (bytes <= kReadBytesPerElement * slice || !run.IsSliced() || !MayPause(run)) return false;
  if (bytes <= kCheckedBytesPerElement * slice && std::ranges::none_of(run.keys(), CopiesChunks)) {
    return false;
  }
  Pause(context, run, Step::kRead);
  return true;
}

bool SlicedRuns::PauseAfterSlice(OpContext& context, Run& run, Step step) {
  if (run.outcome.taken_back) return false;
  for (const Run::Key& key : run.keys()) {
    if (!key.large) continue;
    std::optional<types::ChunkedKey>& chunked = key.large->chunked;
    if (chunked && chunked->WantsPause() && MayPause(run)) {
      chunked->NotePause();
      Pause(context, run, step);
      return true;
    }
    while (chunked && chunked->has_slices()) {
      chunked->RunSlice();
      if (!MayPause(run)) continue;
      Pause(context, run, step);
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
    if (is_due || is_run_due) ReportQueued(context, asked.origin, 2 * usual);
  }
}

}  // namespace eddy::node
