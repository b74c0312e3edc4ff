#include "node/features/commands/commit/vote_commit.h"

#include <utility>

#include "storage/features/voted/chunk_log.h"
#include "storage/features/voted/outcomes.h"
#include "storage/features/voted/voted.h"

namespace eddy::node {

namespace {

// Each key of a linearizable bucket has an order of its own, and another node may take over one of
// two at any time.
Error WaitsForSeveralVoted() {
  return {
      Code::kUnsupported,
      "in a linearizable bucket a command waits for one key; give each key a client of its own, "
      "or use one key"};
}

}  // namespace

size_t VoteCommit::CountForRun(const OpenedKey& opened,
                               std::span<const EditQueue::Edit> edits) const {
  return voted_.NeedsRun(opened, edits) ? VotedChunks::CountSharingVote(edits) : 0;
}

void VoteCommit::Admit(OpContext& context, Run& run) {
  parts().chunks.Open(context, run, &run.keys().front());
  voted_.Admit(context, run);
}

Result<Commit::Route> VoteCommit::RouteOf(const Run::Request& program, size_t keys) const {
  // A vote records the reply to one program, so there are no groups.
  if (keys == 1) return Route::kAlone;
  if (program.may_wait()) return std::unexpected(WaitsForSeveralVoted());
  return Route::kTwoPhase;
}

Result<Commit::Screened> VoteCommit::ScreenPrograms(OpContext& context, Run& run) {
  const wire::CommandId& command = run.coordination().origin.command;
  if (!command) return Screened::kRun;
  Run::Key& key = run.keys().front();
  const auto decoded = storage::DecodeVoted(key.opened.record);
  if (!decoded) return std::unexpected(decoded.error());
  auto recorded =
      storage::ReplyToCommand(decoded->outcomes, command.id, command.repeated, context.now.wall);
  if (!recorded) return std::unexpected(recorded.error());
  if (!*recorded) return Screened::kRun;
  if (storage::HasVotedChunks(key.opened.record)) parts().chunks.Open(context, run, &key);
  run.outcome = {};
  run.requests.front().was_done = true;
  run.requests.front().output = {.reply = **std::move(recorded)};
  return Screened::kRecorded;
}

Commit::Next VoteCommit::Write(OpContext& context, Run& run) {
  if (run.kind == Run::Kind::kProgram && run.outcome.changes.empty()) {
    // What it has read may be a change that came to nothing, or not the last one. A vote tells.
    run.outcome.changes.emplace_back(run.keys().front().client_key, types::ChunkEdit());
  }
  if (!VotedChunks::Serves(run)) return QuorumCommit::Write(context, run);
  run.stage = Run::Stage::kClearing;
  if (parts().chunks.ReadCleared(context, run)) return Next::kHoldKeys;
  run.stage = Run::Stage::kWriting;
  voted_.Write(context, run);
  parts().blocking.NoteTaken(run);
  return Next::kHoldKeys;
}

bool VoteCommit::Finish(OpContext& context, Run& run, const wire::ClientReply& written) {
  if (VotedChunks::Serves(run) && voted_.Continue(context, run, written)) return false;
  return QuorumCommit::Finish(context, run, written);
}

void VoteCommit::QueueFollowUp(OpContext& context, const Run& run) {
  auto flush = voted_.FlushAfter(context, run);
  // While the queue is full, a later run on the key begins the flush.
  if (flush && parts().queue.size() < node().options.operations_max) {
    parts().queue.PutBack(run.keys().front().key, {*std::move(flush)});
  }
}

}  // namespace eddy::node
