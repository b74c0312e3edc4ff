#include "node/features/commands/commit/log_commit.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "node/features/commands/sliced_runs.h"
#include "node/features/log/database_logs.h"
#include "storage/records/key.h"

namespace eddy::node {

Commit::Edits LogCommit::ScreenCommands(OpContext& context, const OpenedKey& opened, Edits* edits) {
  Edits early = opened.error ? Edits() : parts().order.TakeEarly(edits);
  log_writer_.Screen(context, opened, *edits);
  for (EditQueue::Edit& edit : *edits) {
    if (edit.is_answered) parts().order.Leave(context, &edit);
  }
  std::erase_if(*edits, [](const EditQueue::Edit& edit) { return edit.is_answered; });
  return early;
}

void LogCommit::Apply(OpContext& context, EditQueue::Edit&& edit, OpenedKey* opened) {
  if (edit.work == EditQueue::ChunkWork::kJoin) {
    parts().chunks.InvalidateIndex(storage::KeyWithoutChunk(opened->key));
  }
  log_writer_.Run(context, std::move(edit), opened);
}

void LogCommit::HoldFreeKeys(Run& run) {
  const auto tier = run.is_long ? storage::Tier::kDisk : storage::Tier::kCache;
  for (const Run::Key& key : run.keys()) {
    // The last key goes through the inbox, which lets the run proceed.
    if (run.keys_awaited() == 1) return;
    if (key.held || !parts().queue.IsFree(key.key)) continue;
    if (std::optional<OpenedKey> opened = node().logs.ReadHere(key.key, tier)) {
      node().logs.ApplyClearings(key.key, &opened->record);
      parts().queue.Hold(key.key);
      run.Opened(*std::move(opened));
    }
  }
}

Result<Commit::Screened> LogCommit::ScreenPrograms(OpContext& context, Run& run) {
  if (!node().logs.IsCurrent(run.coordination().key, run.term())) {
    if (run.BeginRound()) return Screened::kStale;
    return std::unexpected(NothingWritten(LeaderOfLogIsChanging()));
  }
  if (log_writer_.Screen(context, run)) run.outcome.is_guess = false;
  if (run.requests.empty()) return Screened::kAnswered;
  // The log would refuse it afterwards, when a change of subscriptions is already being counted.
  const size_t replies = node().logs.Of(run.coordination().bucket).replies_waiting();
  if (replies >= node().options.operations_max && !run.requests.front().may_wait()) {
    context.counters.Add(Count::kRefusedBusy);
    return std::unexpected(NothingWritten(TooManyOperations()));
  }
  return Screened::kRun;
}

bool LogCommit::MayShareWrite(const OpContext& context, Run& group) const {
  // A full disk accepts some programs and refuses others.
  return !log_writer_.IsFull(context, group.coordination());
}

bool LogCommit::MakeSlice(OpContext& context, const Run& run, Batch* batch) {
  // Copying so many bytes of a record takes about as long as adding or dropping an element.
  constexpr size_t kCopiedBytesPerElement = 256;
  constexpr size_t kMadePerSlicedElement = 3;
  if (!run.IsSliced() || !SlicedRuns::MayPause(run) || run.stage != Run::Stage::kWriting)
    return false;
  const storage::Clearings& clearings = node().logs.Of(run.coordination().bucket).clearings();
  const auto meets_clearing = [&](const Run::Key& key) {
    return (key.large && key.large->clearing) || clearings.CoverChunksOf(key.key);
  };
  if (std::ranges::any_of(run.keys(), meets_clearing)) return false;
  const size_t slice = kMadePerSlicedElement * node().options.chunks.slice_elements;
  size_t elements = 0;
  // Store makes the last record, and so notices if the database has lost its log meanwhile.
  while (elements < slice && batch->made + 1 < batch->changes.size()) {
    RecordChange& change = batch->changes[batch->made++];
    elements += 1 + change.edit.added.size() + change.edit.dropped.size() +
                change.base.record.size() / kCopiedBytesPerElement;
    // Making a record takes the edit's values, whose sizes the limits on a run still need.
    types::ChunkEdit edit = change.edit;
    change.made = log_writer_.Make(context, run.coordination(), &change);
    change.edit = std::move(edit);
  }
  return elements >= slice;
}

Commit::Next LogCommit::Write(OpContext& context, Run& run) {
  Batch batch;
  if (auto paused = paused_.extract(run.id())) {
    batch = std::move(paused.mapped());
  } else {
    batch.found = log_writer_.expiry().FindIn(run);
    auto changes = NextBatch(context, run);
    if (!changes) return Next::kHoldKeys;
    batch.changes = *std::move(changes);
  }
  if (MakeSlice(context, run, &batch)) {
    paused_.emplace(run.id(), std::move(batch));
    return Next::kPause;
  }
  // Even a run that has only read waits for a vote.
  const Coordination write = BeginBatch(context, run, batch.changes);
  log_writer_.Store(context, run, write, std::move(batch.changes), std::move(batch.found));
  parts().blocking.NoteTaken(run);
  for (const Run::Key& key : run.keys()) {
    if (!key.is_drained && !run.OnlyLooks()) parts().room.Change(key.key);
  }
  return Next::kReleaseAll;
}

bool LogCommit::Finish(OpContext&, Run& run, const wire::ClientReply& written) {
  if (written.error) {
    for (const Run::Key& key : run.keys()) parts().room.Change(key.key);
    Discard(run);
  }
  return true;
}

}  // namespace eddy::node
