#include "node/features/commands/commit/quorum_commit.h"

#include <algorithm>
#include <utility>

namespace eddy::node {

namespace {

// Programs that undo each other, such as a push and a pop, leave no batch to carry their receipts.
// If this node died after answering the pop, the push would be resent and take effect again.
bool LosesReceipts(Run& group) {
  const auto may_be_resent = [](const Run::Request& request) {
    return static_cast<bool>(request.edit.coordination.origin.command);
  };
  const auto is_edited = [](Run::Key& key) {
    return key.large != nullptr &&
           (key.large->chunked->has_slices() || !key.large->chunked->Edits().empty());
  };
  return group.outcome.grows && group.outcome.changes.empty() &&
         std::ranges::any_of(group.requests, may_be_resent) &&
         std::ranges::none_of(group.keys(), is_edited);
}

}  // namespace

void QuorumCommit::Apply(OpContext& context, EditQueue::Edit&& edit, OpenedKey* opened) {
  parts().writer.Run(context, std::move(edit), opened);
}

bool QuorumCommit::MayShareWrite(const OpContext&, Run& group) const {
  // A full disk accepts some programs and refuses others.
  return !node().no_room && !LosesReceipts(group);
}

Commit::Next QuorumCommit::Write(OpContext& context, Run& run) {
  auto changes = NextBatch(context, run);
  if (!changes) return Next::kHoldKeys;
  const bool is_result = run.stage == Run::Stage::kWriting;
  if (is_result && changes->empty()) {
    return run.kind == Run::Kind::kProgram ? Next::kEndUnchanged : Next::kEnd;
  }
  Store(context, run, *std::move(changes));
  if (!is_result) return Next::kHoldKeys;
  // A read need not wait for what this node notes in the key's own record.
  if (run.OnlyLooks()) return Next::kEnd;
  parts().blocking.NoteTaken(run);
  // The next read of a small key includes this node's store. Chunks may be read without it, so a
  // large key stays held until the write is acknowledged.
  const auto is_large = [](const Run::Key& key) { return key.large != nullptr; };
  return std::ranges::any_of(run.keys(), is_large) ? Next::kHoldKeys : Next::kReleaseKeys;
}

void QuorumCommit::Store(OpContext& context, const Run& run, std::vector<RecordChange> changes) {
  Coordination write = BeginBatch(context, run, changes);
  node().fences.Succeed(run.id(), node().operations.NextId());
  parts().writer.Store(context, std::move(write), std::move(changes), run.outcome.grows,
                       run.RepliesToRecord());
}

bool QuorumCommit::Finish(OpContext&, Run& run, const wire::ClientReply& written) {
  for (const Run::Key& key : run.keys()) {
    if (written.error || !key.is_drained) parts().room.Change(key.key);
  }
  // A write that is stored here and not acknowledged in time is as the index has it. To count a
  // large key again for that would cost the most when the nodes are slow already.
  // A sweep may only end once a quorum has all its parts, though.
  if (written.error && (written.error->code != Code::kUnknownOutcome || run.outcome.sweeps)) {
    Discard(run);
  }
  // If no node has the write, a forwarded script may run and publish again at another leader.
  if (written.error && written.answered == 0) {
    for (Run::Request& request : run.requests) {
      if (request.edit.coordination.origin.command) request.output.published.clear();
    }
  }
  return true;
}

}  // namespace eddy::node
