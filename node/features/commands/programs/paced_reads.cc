#include "node/features/commands/programs/paced_reads.h"

#include "node/inbox.h"

namespace eddy::node {

void PacedReads::Read(OpContext& context, Run& run, const Coordination& read) {
  const bool is_large = run.keys().size() > 1 && IsLarge(read.key);
  is_large ? run.unread.push_back(read.key) : reader_.Read(context, read);
}

void PacedReads::ReadBatch(OpContext& context, Run& run) {
  for (size_t bytes = 0; bytes < kBatchBytes && !run.unread.empty(); run.unread.pop_back()) {
    const std::string& key = run.unread.back();
    if (run.error()) {
      context.inbox.opened.push_back({.key = key, .error = run.error()});
    } else {
      bytes += estimate_(key);
      reader_.Read(context, *queue_.Next(key));
    }
  }
}

}  // namespace eddy::node
