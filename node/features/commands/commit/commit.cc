#include "node/features/commands/commit/commit.h"

#include <algorithm>
#include <utility>

namespace eddy::node {

namespace {

// A batch gets one more default deadline for each so many records.
constexpr size_t kRecordsPerDeadline = 1024;

// What a script adds beyond its own bytes and those of the records that it has read.
size_t UnexpectedBytes(const Run& run, const std::vector<RecordChange>& changes) {
  if (run.kind != Run::Kind::kProgram) return 0;
  size_t expected = 1024;
  for (const Run::Request& request : run.requests) expected += request.edit.words.size();
  size_t added = 0;
  for (const RecordChange& change : changes) {
    expected += change.base.record.size();
    for (const types::ChunkEdit::Added& each : change.edit.added) added += each.value.size();
  }
  return added - std::min(added, expected);
}

}  // namespace

size_t Commit::CountForRun(const OpenedKey& opened, std::span<const EditQueue::Edit> edits) const {
  const bool is_command = edits.front().work == EditQueue::ChunkWork::kNone;
  return is_command && parts_.chunks.IsLarge(opened.record, edits) ? edits.size() : 0;
}

std::optional<std::vector<RecordChange>> Commit::NextBatch(OpContext& context, Run& run) {
  run.stage = Run::Stage::kClearing;
  std::vector<RecordChange> changes;
  // If the disk is going to refuse the run, nothing may be removed beforehand.
  const bool is_refused = node_.no_room && run.outcome.grows &&
                          !node_.buckets.Find(run.coordination().bucket).is_cache();
  // Version 0.6 would ignore the note with which one batch decides a large delete.
  const bool may_split =
      !is_refused && !run.coordination().linearizable() && !context.is_upgraded();
  if (may_split && run.reads.cleared_bytes > node_.options.chunks.cleared_bytes_max) {
    parts_.chunks.AppendTombstones(run, &changes);
    return changes;
  }
  if (!is_refused && parts_.chunks.ReadCleared(context, run)) return std::nullopt;

  run.stage = Run::Stage::kWriting;
  BlockingRuns::MarkDrained(run);
  changes.reserve(run.outcome.changes.size());
  for (auto& [name, edit] : run.outcome.changes) {
    Run::Key& key = run.KeyNamed(name);
    changes.push_back({key.key, std::move(edit), std::move(key.opened)});
  }
  parts_.chunks.AppendChanges(run, &changes);
  return changes;
}

Coordination Commit::BeginBatch(const OpContext& context, const Run& run,
                                const std::vector<RecordChange>& changes) {
  Coordination write = run.For(run.keys().front());
  if (run.keys().front().large || changes.size() > run.keys().size()) {
    // Reading a collection may have taken most of the request's time.
    const Duration usual = node_.options.deadline_default;
    write.deadline = std::max(write.deadline, context.now.monotonic + usual) +
                     usual * (changes.size() / kRecordsPerDeadline);
    write.origin.since = context.now.monotonic;
  }
  if (const size_t bytes = UnexpectedBytes(run, changes)) parts_.growth.Began(run.id(), bytes);
  return write;
}

void Commit::Discard(Run& run) {
  for (const Run::Key& key : run.keys()) parts_.chunks.InvalidateIndex(key.key);
  for (Run::Request& request : run.requests) request.output.published.clear();
}

}  // namespace eddy::node
