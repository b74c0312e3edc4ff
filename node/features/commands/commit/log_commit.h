// Commits through the replicated log of a database (docs/internals/decisions/replicated-log.md).
// The log holds the replies for retries. Keys are released before the vote, because the next
// command finds their changes in the log. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "node/features/commands/commit/commit.h"
#include "node/features/log/log_writer.h"

namespace eddy::node {

class LogCommit final : public Commit {
 public:
  LogCommit(const Services& services, const CommitParts& parts)
      : Commit(services, parts), log_writer_(services, &parts.writer, &parts.room) {}

  Edits ScreenCommands(OpContext& context, const OpenedKey& opened, Edits* edits) override;
  void Apply(OpContext& context, EditQueue::Edit&& edit, OpenedKey* opened) override;
  void HoldFreeKeys(Run& run) override;
  Result<Screened> ScreenPrograms(OpContext& context, Run& run) override;
  bool MayShareWrite(const OpContext& context, Run& group) const override;
  Next Write(OpContext& context, Run& run) override;
  bool Finish(OpContext& context, Run& run, const wire::ClientReply& written) override;

 private:
  struct Batch {
    std::vector<RecordChange> changes;
    LogExpiry::Found found;
    size_t made = 0;  // of the changes, in earlier slices
  };

  // Makes the next records of a very large batch. False: the rest is to be stored at once.
  bool MakeSlice(OpContext& context, const Run& run, Batch* batch);

  LogWriter log_writer_;
  std::map<uint64_t, Batch> paused_;  // by run
};

}  // namespace eddy::node
