// Commits by a vote on one key, in linearizable buckets without a log
// (docs/internals/decisions/linearizable-buckets.md). The vote on a small key is a quorum write in
// the round that its read has won. A large key goes through
// node/features/commands/chunks/voted_chunks.h. The key's record holds the replies for retries.
// Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <span>

#include "node/features/commands/chunks/voted_chunks.h"
#include "node/features/commands/commit/quorum_commit.h"

namespace eddy::node {

class VoteCommit final : public QuorumCommit {
 public:
  VoteCommit(const Services& services, const CommitParts& parts)
      : QuorumCommit(services, parts), voted_(services, &parts.chunks, &parts.writer) {}

  size_t CountForRun(const OpenedKey& opened,
                     std::span<const EditQueue::Edit> edits) const override;
  void Admit(OpContext& context, Run& run) override;
  Result<Route> RouteOf(const Run::Request& program, size_t keys) const override;
  Result<Screened> ScreenPrograms(OpContext& context, Run& run) override;
  Next Write(OpContext& context, Run& run) override;
  bool Finish(OpContext& context, Run& run, const wire::ClientReply& written) override;
  void QueueFollowUp(OpContext& context, const Run& run) override;

 private:
  VotedChunks voted_;
};

}  // namespace eddy::node
