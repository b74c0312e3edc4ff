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
// no Run. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "node/commands/chunk_reader.h"
#include "node/commands/edit_queue.h"
#include "node/commands/growth_gate.h"
#include "node/commands/key_reader.h"
#include "node/commands/key_writer.h"
#include "node/commands/run.h"
#include "node/commands/waiting_room.h"
#include "node/operation_table.h"
#include "node/program.h"
#include "node/requests/inbox.h"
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
  // Something waits for a key that this transaction holds.
  struct Held {
    std::string key;
    std::string holder;
  };

  // Borrows the room, in which blocking programs sleep.
  Executor(const Services& services, WaitingRoom* room);

  void SetProgramRunner(ProgramRunner runner) { run_program_ = std::move(runner); }
  const ProgramRunner& program_runner() const { return run_program_; }
  void SetLocalReader(LocalReader reader) { read_local_ = std::move(reader); }
  // What this node's replica holds of a key, encoded (LocalReader). Empty: nothing, or unknown.
  std::string Guess(std::string_view bucket, std::string_view client_key, storage::Tier tier) const;
  KeyReader& reader() { return reader_; }
  ChunkReader& chunks() { return chunks_; }

  // A command on one key.
  void Queue(OpContext& context, EditQueue::Edit&& edit);
  void BeginProgram(OpContext& context, Coordination&& coordination, std::string program,
                    std::vector<std::string> keys);
  // A retry of a request that this run serves. False: there is no such run.
  bool AddOrigin(uint64_t run, const Origin& origin);

  // Each takes one entry of the inbox.
  void Take(OpContext& context, OpenedKey&& opened);
  void Take(OpContext& context, ChunkPage&& page);
  void Take(OpContext& context, LargeRequest&& request);
  void Take(OpContext& context, EndedPart&& part);
  // Prefetches what Take needs for this key.
  void Expect(const OpenedKey& opened) const { queue_.Expect(opened.key); }

  // Runs the scripts that have waited for the writes of others, as far as those have ended.
  void ResumeGated(OpContext& context);

  // For node/commands/transactions.h.
  bool HasHandovers() const { return !spread_.empty() || !held_.empty(); }
  std::vector<Spread> TakeSpread() { return std::exchange(spread_, {}); }
  std::vector<Held> TakeHeld() { return std::exchange(held_, {}); }
  // A transaction may have released the key, so whatever waits for that reads it again.
  void Resume(OpContext& context, const std::string& key);

  void Tick(OpContext& context);
  // Must be called before the node's effects are taken.
  void SendReads(const Peers& peers, Effects* effects);

  size_t queued() const { return queue_.size(); }
  const OperationTable<Run>& runs() const { return runs_; }
  bool Has(uint64_t run) { return runs_.Find(run) != nullptr; }
  // Scripts and EXECs in progress, not counting blocking commands.
  size_t CountScripts();

 private:
  // --- Queue and read
  // Those that the run does not hold yet.
  void OpenKeys(OpContext& context, const Run& run);
  void ServeEdits(OpContext& context, OpenedKey&& opened, EditQueue::Turn&& turn);
  // Whether the edit has to wait for a transaction that holds its key, or was refused for that.
  bool HoldUp(OpContext& context, const OpenedKey& opened, EditQueue::Edit* edit);
  bool HoldUp(OpContext& context, OpenedKey* opened, const Run& run);
  Run& BeginCommands(std::vector<EditQueue::Edit>&& edits);
  // Serves a read of a few named elements without a turn. False: it needs one.
  bool LookByNames(OpContext& context, const LargeRequest& request);

  // --- Run
  // The run has all that it has asked for so far.
  void Proceed(OpContext& context, Run& run);
  void RunProgram(OpContext& context, Run& run);
  void RunCommands(OpContext& context, Run& run);
  // The program has touched these keys, and guessed that they hold records with these digests.
  void AddKeys(OpContext& context, Run& run, const std::vector<std::string>& keys,
               const std::vector<Digest>& guesses);
  // The program's outcome counts.
  void Conclude(OpContext& context, Run& run);
  // False: the program is not to run, and was answered.
  bool EnterRoom(OpContext& context, const Run& run);
  void Sleep(OpContext& context, Run& run);

  // --- Write, release and answer
  void Write(OpContext& context, Run& run);
  void Store(OpContext& context, Run& run, std::vector<RecordChange> changes);
  // `unchanged`: what the run has read is still what the keys hold, so it serves the next in line.
  void Release(OpContext& context, Run& run, bool unchanged);
  // Commands for which the run had no room come first in the next one.
  void PutBack(OpContext& context, Run& run);
  // `written`: what has become of the run's write, or why it has failed before that.
  void End(OpContext& context, Run& run, const wire::ClientReply& written);

  const Services node_;
  WaitingRoom& room_;
  ProgramRunner run_program_;  // null: this node runs no programs
  LocalReader read_local_;
  EditQueue queue_;
  OperationTable<Run> runs_;
  KeyReader reader_;
  KeyWriter writer_;
  ChunkReader chunks_;
  GrowthGate growth_{node_.options.script_growth_bytes_max};
  std::vector<Spread> spread_;
  std::vector<Held> held_;
};

}  // namespace eddy::node
