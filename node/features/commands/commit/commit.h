// How the results of commands become durable: by a quorum write, by a vote on one key, or through a
// replicated log. The executor (node/features/commands/executor.h) queues, reads, runs and answers
// in the same way for all three. A commit class screens retries, stores, and says when keys are
// released.
//
//   commands on a small key    ScreenCommands ──▶ Apply
//   commands on a large key    ScreenCommands ──▶ Admit ──▶ they run ──▶ Write ──▶ Finish
//   programs                   RouteOf ──▶ ScreenPrograms ──▶ they run ──▶ Write ──▶ Finish
//
// It never calls the executor, and never ends a run. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "node/features/commands/blocking/blocking_runs.h"
#include "node/features/commands/blocking/waiting_room.h"
#include "node/features/commands/chunks/chunk_reader.h"
#include "node/features/commands/edit_queue.h"
#include "node/features/commands/key_writer.h"
#include "node/features/commands/programs/growth_gate.h"
#include "node/features/commands/run.h"
#include "node/features/log/connection_order.h"
#include "node/services.h"

namespace eddy::node {

// The parts of the executor that the commit classes borrow.
struct CommitParts {
  EditQueue& queue;
  ConnectionOrder& order;
  ChunkReader& chunks;
  KeyWriter& writer;
  GrowthGate& growth;
  WaitingRoom& room;
  BlockingRuns& blocking;
};

class Commit {
 public:
  using Edits = std::vector<EditQueue::Edit>;

  enum class Route : uint8_t {
    kGrouped,  // it may share a run (node/features/commands/programs/program_queues.h)
    kAlone,
    // no single write covers its keys (node/features/commands/transactions/transactions.h)
    kTwoPhase,
  };
  enum class Screened : uint8_t {
    kRun,       // the requests that are left have not run before
    kRecorded,  // the run has the output of an earlier try, which its write must confirm
    kAnswered,  // no request is left
    kStale,     // the keys must be read again
  };
  // What the executor does after Write.
  enum class Next : uint8_t {
    kHoldKeys,      // until the read or write that has begun ends
    kPause,         // it has prepared a slice of the write, and Write is due at the next tick
    kReleaseKeys,   // the next group of programs still waits for the write
    kReleaseAll,    // nothing waits for the write, except the run's own replies
    kEnd,           // the replies wait for no write
    kEndUnchanged,  // likewise, and the records that the run has read serve the next in line
  };

  virtual ~Commit() = default;

  // --- Commands on one key, which share the read `opened`
  // Answers and removes those that must not run. Removes and returns those that must run later.
  virtual Edits ScreenCommands(OpContext&, const OpenedKey&, Edits*) { return {}; }
  // How many of the first commands share a run; 0: the key is small, so each goes to Apply.
  // Requires a command, and a read that has succeeded.
  virtual size_t CountForRun(const OpenedKey& opened, std::span<const EditQueue::Edit> edits) const;
  // Runs and stores the command, and has it answered.
  virtual void Apply(OpContext& context, EditQueue::Edit&& edit, OpenedKey* opened) = 0;
  // Gives their replies to the commands of a new run that must not run.
  virtual void Admit(OpContext&, Run&) {}

  // --- Programs. An error refuses them.
  virtual Result<Route> RouteOf(const Run::Request&, size_t /*keys*/) const {
    return Route::kGrouped;
  }
  // May give the run keys that need neither a queue nor a quorum read, but never its last one.
  virtual void HoldFreeKeys(Run&) {}
  // Before each evaluation. Requires that the run holds all its keys.
  virtual Result<Screened> ScreenPrograms(OpContext&, Run&) { return Screened::kRun; }
  // False: each program of the evaluated group needs a run of its own.
  virtual bool MayShareWrite(const OpContext& context, Run& group) const = 0;

  // --- Every run
  // The result of a write comes as an EndedPart. If the run is left in Stage::kClearing, Write is
  // due again when that read or write has ended.
  virtual Next Write(OpContext& context, Run& run) = 0;
  // Takes the result of a write in Stage::kWriting. False: another write has begun.
  virtual bool Finish(OpContext& context, Run& run, const wire::ClientReply& written) = 0;
  // The run ends, with or without a write. May queue work that comes first on a key that it holds.
  virtual void QueueFollowUp(OpContext&, const Run&) {}

 protected:
  Commit(const Services& services, const CommitParts& parts) : node_(services), parts_(parts) {}

  const Services& node() const { return node_; }
  const CommitParts& parts() const { return parts_; }

  // Sets the run's stage, and returns its next batch: tombstones in Stage::kClearing, or its result
  // in Stage::kWriting. Nullopt: it waits for the chunks that it has to empty.
  std::optional<std::vector<RecordChange>> NextBatch(OpContext& context, Run& run);
  // Charges the batch to the growth gate, and returns the coordination of its write.
  Coordination BeginBatch(const OpContext& context, const Run& run,
                          const std::vector<RecordChange>& changes);
  // Drops the chunk indexes and the messages that rest on the run's failed write.
  void Discard(Run& run);

 private:
  const Services node_;
  const CommitParts parts_;
};

}  // namespace eddy::node
