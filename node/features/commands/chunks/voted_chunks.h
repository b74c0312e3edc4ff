// Large collections in linearizable buckets (docs/internals/decisions/linearizable-buckets.md).
// Commands run on chunks as in any bucket, but what they change goes to the log in the key's own
// record (storage/features/voted/chunk_log.h), so one vote decides a run. Part of the node, on its
// thread.
//
//   commands    Admit ──▶ commands run ──▶ Write: the vote ──▶ Continue ──▶ FlushAfter
//   a flush     Write: a vote confirms the log ──▶ Continue: a majority stores its entries
//                                              ──▶ Continue: a vote removes the log
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "node/features/commands/chunks/chunk_reader.h"
#include "node/features/commands/edit_queue.h"
#include "node/features/commands/key_writer.h"
#include "node/features/commands/run.h"
#include "node/services.h"

namespace eddy::node {

class VotedChunks {
 public:
  // Borrows the reader and the writer.
  VotedChunks(const Services& services, const ChunkReader* chunks, KeyWriter* writer)
      : node_(services), chunks_(*chunks), writer_(*writer) {}

  // Whether this run of a linearizable bucket has a large key.
  static bool Serves(const Run& run) { return run.keys().front().large != nullptr; }
  // Whether these edits on a linearizable key need a run. The others run inside the store.
  bool NeedsRun(const OpenedKey& opened, std::span<const EditQueue::Edit> edits) const;
  // How many of the first edits can share a vote: at least one.
  static size_t CountSharingVote(std::span<const EditQueue::Edit> edits);

  // Gives their replies to the requests that must not run as commands, such as retries.
  void Admit(OpContext& context, Run& run);
  // Requires that the chunks which the run has emptied were read. The result comes as an EndedPart.
  void Write(OpContext& context, Run& run);
  // Takes that result. True: the run has begun another write.
  bool Continue(OpContext& context, Run& run, const wire::ClientReply& written);
  // The flush that is to run next on the key of a run that ends.
  std::optional<EditQueue::Edit> FlushAfter(OpContext& context, const Run& run) const;

 private:
  // Each returns the words of the edit of the key's own record.
  Result<std::string> LogChanges(OpContext& context, Run& run);
  Result<std::string> LogRestored(OpContext& context, Run& run);

  Status LogEdit(OpContext& context, LargeKey* large, const types::ChunkedKey::Edit& edit);
  // Encoded, with the replies of the run's commands. Empty: they stay as they are.
  std::string OutcomesAfter(OpContext& context, const Run& run) const;
  void Vote(OpContext& context, Run& run, std::string_view words, std::string_view outcomes = {});
  // False: all entries of the log are stored.
  bool StoreEntries(OpContext& context, Run& run);
  bool IsFlushDue(const LargeKey& large) const;

  const Services node_;
  const ChunkReader& chunks_;
  KeyWriter& writer_;
};

}  // namespace eddy::node
