// Commits by a quorum write, in eventually consistent buckets. It has no retries to screen, because
// a sender looks for the receipt of a command before it resends it
// (node/features/leaders/resender.h). Part of the node, on its thread.
#pragma once

#include <vector>

#include "node/features/commands/commit/commit.h"

namespace eddy::node {

class QuorumCommit : public Commit {
 public:
  QuorumCommit(const Services& services, const CommitParts& parts) : Commit(services, parts) {}

  void Apply(OpContext& context, EditQueue::Edit&& edit, OpenedKey* opened) override;
  bool MayShareWrite(const OpContext& context, Run& group) const override;
  Next Write(OpContext& context, Run& run) override;
  bool Finish(OpContext& context, Run& run, const wire::ClientReply& written) override;

 private:
  void Store(OpContext& context, const Run& run, std::vector<RecordChange> changes);
};

}  // namespace eddy::node
