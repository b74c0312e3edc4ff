#include "node/features/commands/lock_waits.h"

#include <algorithm>
#include <string_view>

#include "model/types/reply.h"
#include "node/features/leaders/write_router.h"
#include "storage/features/voted/intent.h"

namespace eddy::node {

namespace {

Error HeldTooLong() {
  return {Code::kTimeout,
          "a transaction holds the key, and too few replicas of its record are reachable to learn "
          "its outcome; try again"};
}

}  // namespace

bool LockWaits::WaitsForHolder(OpContext& context, const OpenedKey& opened, EditQueue::Edit* edit) {
  const std::string_view holder = storage::HolderIn(opened.record);
  if (holder.empty() || edit->intent == EditQueue::Intent::kSettle) return false;
  const bool holds = edit->intent == EditQueue::Intent::kHold;
  if (holds && edit->transaction == holder) return false;
  // A transaction waits only for one that began later, so no two wait for each other.
  if (holds && edit->transaction > holder) {
    wire::ClientReply reply;
    types::ReplyWriter(&reply.result).Bulk(holder);
    edit->Answer(context, std::move(reply));
  } else if (context.IsLate(edit->coordination)) {
    edit->Answer(context, {.error = NothingWritten(HeldTooLong())});
  } else {
    held_.push_back({opened.key, std::string(holder)});
    // A handover must not wait for it, because the transaction may be waiting for that handover.
    context.router.leadership().End(edit->coordination.origin.ticket);
    queue_.SetAside(opened.key, std::move(*edit));
  }
  return true;
}

bool LockWaits::WaitsForHolder(OpContext& context, OpenedKey* opened, const Run& run) {
  const std::string_view holder = storage::HolderIn(opened->record);
  if (holder.empty()) return false;
  if (context.IsLate(run.coordination())) {
    opened->error = HeldTooLong();
    return false;
  }
  context.router.leadership().End(run.coordination().origin.ticket);
  // In a linearizable bucket a run has one key.
  queue_.SetAside(opened->key,
                  {.coordination = run.For(run.keys().front()), .words = {}, .program = run.id()});
  held_.push_back({opened->key, std::string(holder)});
  if (const Coordination* const next = queue_.Release(opened->key)) reader_.Read(context, *next);
  return true;
}

std::vector<std::string> LockWaits::LateKeys(const OpContext& context) const {
  std::vector<std::string> late;
  for (const auto& [key, edits] : queue_.aside()) {
    const auto is_over = [&](const EditQueue::Edit& edit) {
      return context.IsLate(edit.coordination);
    };
    if (std::ranges::any_of(edits, is_over)) late.push_back(key);
  }
  return late;
}

}  // namespace eddy::node
