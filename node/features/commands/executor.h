// Runs commands at the leader of their keys (docs/internals/decisions/key-leader.md). One command,
// EXEC, a script and a blocking pop all take the same steps:
//
//   queue on the keys ──▶ read them ──▶ run ──▶ write one batch ──▶ release ──▶ answer
//         ▲                  ▲           │
//         │                  └─ chunks ──┤
//         └───── keys are missing ───────┘
//
// What is stored is the result of the run that made the reply; nothing is run a second time on
// another state. Commands on one small key take a short cut and run inside the store, so they need
// no Run. Programs that wait for the same key share a run
// (node/features/commands/programs/program_queues.h). The rules that depend on the bucket's
// consistency are in node/features/commands/commit/commit.h. Part of the node, on its thread.
//
// All keys of a transaction or script must share a hash slot, so that they have one leader, which
// holds them only in memory. Two-phase commit would lift that rule, but blocks the minority side of
// a partition. Most Redis databases are colocated in one slot instead, because many job libraries
// use undeclared keys and no hash tags.
//
// A second run could meet another node's write, and LPOP would then remove the next element while
// the reply names the first.
//
// Alternatives:
//   - Rejecting a batch whose keys have changed, and running it again, would spare computing its
//     changes. But plain SETs in the spread database bypass the leader, and could starve a script
//     on a busy key.
//   - Running commands without a quorum read, as a primary does, saves no sync, and has the costs
//     that the record on key leaders names.
//   - Grouping plain commands like scripts would share more syncs, but add up to two round trips to
//     each command.
//   - Suspending a script while a key is fetched would avoid second runs, but Lua 5.1 cannot yield
//     across pcall.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "node/features/commands/blocking/blocking_runs.h"
#include "node/features/commands/blocking/waiting_room.h"
#include "node/features/commands/chunks/chunk_reader.h"
#include "node/features/commands/chunks/collection_runs.h"
#include "node/features/commands/chunks/order_builds.h"
#include "node/features/commands/chunks/voted_chunks.h"
#include "node/features/commands/commit/commits.h"
#include "node/features/commands/edit_queue.h"
#include "node/features/commands/key_reader.h"
#include "node/features/commands/key_writer.h"
#include "node/features/commands/lock_waits.h"
#include "node/features/commands/programs/growth_gate.h"
#include "node/features/commands/programs/long_scripts.h"
#include "node/features/commands/programs/paced_reads.h"
#include "node/features/commands/programs/program.h"
#include "node/features/commands/programs/program_evaluator.h"
#include "node/features/commands/programs/program_queues.h"
#include "node/features/commands/programs/reply_gate.h"
#include "node/features/commands/programs/slot_snapshot.h"
#include "node/features/commands/run.h"
#include "node/features/commands/sliced_runs.h"
#include "node/features/log/connection_order.h"
#include "node/features/log/hot_collections.h"
#include "node/inbox.h"
#include "node/operation_table.h"
#include "node/services.h"

namespace eddy::node {

class Executor {
 public:
  // A program on several keys of a linearizable bucket, which needs two-phase commit.
  struct Spread {
    uint64_t run = 0;      // that found out; 0: none
    EditQueue::Edit edit;  // `words` are the program's bytes
    std::vector<std::string> keys;
  };

  // Borrows the room, in which blocking programs sleep.
  Executor(const Services& services, WaitingRoom* room);

  ProgramEvaluator& programs() { return programs_; }
  PacedReads& paced_reads() { return paced_reads_; }
  ReplyGate& reply_gate() { return reply_gate_; }
  KeyReader& reader() { return reader_; }
  ChunkReader& chunks() { return chunks_; }

  // A command on one key.
  void Queue(OpContext& context, EditQueue::Edit&& edit);
  void BeginProgram(OpContext& context, Coordination&& coordination, std::string program,
                    std::vector<std::string> keys);

  // Each takes one entry of the inbox.
  void Take(OpContext& context, OpenedKey&& opened);
  void Take(OpContext& context, ChunkPage&& page);
  void Take(OpContext& context, LargeRequest&& request);
  void Take(OpContext& context, EndedPart&& part);
  // Prefetches what Take needs for this key.
  void Expect(const OpenedKey& opened) const { queue_.Expect(opened.key); }

  // Runs the scripts that have waited for the writes of others, as far as those have ended.
  void ResumeGated(OpContext& context);
  // Programs that have left a group, and get a run of their own.
  bool HasUngrouped() const { return !ungrouped_.empty(); }
  void BeginUngrouped(OpContext& context);
  // Begins a run for each line whose turn has come.
  void BeginGroups(OpContext& context);
  bool has_groups() const { return program_queues_.HasDue() || hot_.HasDue(); }

  // For node/features/commands/transactions/transactions.h.
  bool HasHandovers() const { return !spread_.empty() || locks_.has_held(); }
  std::vector<Spread> TakeSpread() { return std::exchange(spread_, {}); }
  std::vector<LockWaits::Held> TakeHeld() { return locks_.TakeHeld(); }
  // A transaction may have released the key, so whatever waits for that reads it again.
  void Resume(OpContext& context, const std::string& key);

  void Tick(OpContext& context);
  // Must be called before the node's effects are taken.
  void SendReads(const Peers& peers, Effects* effects) {
    if (reader_.has_reads()) reader_.Send(peers, effects);
    queue_.NoteSent();
  }

  // Whether no command runs on the encoded key, or waits for it.
  bool IsFree(const std::string& key) const { return queue_.IsFree(key); }
  size_t queued() const { return queue_.size(); }
  const OperationTable<Run>& runs() const { return runs_; }
  bool Has(uint64_t run) { return runs_.Find(run) != nullptr; }
  // Whether a command has not ended that an older topology has placed. It may have no operation in
  // flight, and still write to the replicas of that topology.
  bool AnyPlacedBefore(uint64_t epoch) const;

 private:
  // --- Queue and read
  // The run that `runs_` gets next, with the program's keys and no request yet.
  Result<Run> RunFor(const Run::Request& program);
  // Those that the run does not hold yet.
  void OpenKeys(OpContext& context, Run& run);
  void ServeEdits(OpContext& context, OpenedKey&& opened, EditQueue::Turn&& turn);
  // Begins the run of `edits` on a large collection. `later` come first in the key's next turn.
  void BeginCommands(OpContext& context, OpenedKey&& opened, Commit::Edits edits,
                     Commit::Edits later);
  // True: an earlier try of its request is queued, and the edit gets that one's answer.
  bool JoinsEarlierTry(OpContext& context, const EditQueue::Edit& edit) const;

  // --- Run
  // The run has all that it has asked for so far.
  void Proceed(OpContext& context, Run& run);
  // Lets others use the keys of a run that builds a score order. Its requests queue again.
  void Yield(OpContext& context, Run& run);
  void RunPrograms(OpContext& context, Run& run);
  void Evaluate(OpContext& context, Run& run);
  void RunCommands(OpContext& context, Run& run);
  void AddKeys(OpContext& context, Run& run, std::span<const ProgramEvaluator::GuessedKey> keys);
  // The outcome of the programs counts.
  void Conclude(OpContext& context, Run& run);
  // The programs of a group get another try, because the error may be due to only one of them.
  void Refuse(OpContext& context, Run& run, Error error);
  // Each request gets a run of its own. Requires that nothing was written.
  void Ungroup(OpContext& context, Run& run);

  // --- Write, release and answer
  void Write(OpContext& context, Run& run);
  // `unchanged`: what the run has read is still what the keys hold, so it serves the next in line.
  void Release(OpContext& context, Run& run, bool unchanged);
  // `written`: what has become of the run's write, or why it has failed before that.
  void End(OpContext& context, Run& run, const wire::ClientReply& written);
  void Erase(const Run& run);

  const Services node_;
  WaitingRoom& room_;
  EditQueue queue_;
  ConnectionOrder order_{&queue_};
  OperationTable<Run> runs_;
  KeyReader reader_;
  PacedReads paced_reads_{&queue_, &reader_};
  SlotSnapshot snapshot_{node_, &reader_};
  LockWaits locks_{&queue_, &reader_};
  HotCollections hot_{node_, &queue_, &reader_};
  KeyWriter writer_;
  ChunkReader chunks_;
  GrowthGate growth_{node_.options.script_growth_bytes_max};
  ReplyGate reply_gate_{node_.options.script_growth_bytes_max};
  BlockingRuns blocking_;
  Commits commits_{node_, {queue_, order_, chunks_, writer_, growth_, room_, blocking_}};
  CollectionRuns collections_;
  ProgramQueues program_queues_;
  ProgramEvaluator programs_;
  LongScripts long_scripts_{node_};
  SlicedRuns sliced_;
  OrderBuilds order_builds_{&queue_, &order_, &runs_};
  std::vector<Run::Request> ungrouped_;  // until BeginUngrouped
  std::vector<Spread> spread_;
};

}  // namespace eddy::node
