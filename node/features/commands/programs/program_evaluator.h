// Runs the programs of a run, one after the other, on copies of the records that the run has read.
// For any other key or chunk that they touch it takes this node's own replica as a guess, so that
// one evaluation finds all that they need. It sends and stores nothing. Part of the node, on its
// thread.
//
// The leader then reads the guessed keys from a quorum. If they hold what the script saw, the
// result counts. Otherwise the script runs again. The leader guesses a chunk only if its own copy
// matches the chunk index, so a wrong guess cannot damage the index. The run keeps the keys that it
// already holds if no other run is queued on the new ones. Otherwise it releases them and queues on
// all keys at once, so two runs cannot deadlock.
//
// A run whose result cannot count is a trial: it lacks chunks, has made a small collection large,
// or shares its turn with other scripts. It is stopped after 500 ms, and the next two trials get
// twice and four times that.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/status.h"
#include "model/types/overlay.h"
#include "node/features/commands/blocking/waiting_room.h"
#include "node/features/commands/chunks/chunk_reader.h"
#include "node/features/commands/programs/program.h"
#include "node/features/commands/run.h"
#include "node/services.h"

namespace eddy::node {

class ProgramEvaluator {
 public:
  struct GuessedKey {
    std::string client_key;
    Digest digest;  // of the record that the programs have seen
  };

  // Borrows the room and the chunk reader.
  ProgramEvaluator(const Services& services, WaitingRoom* room, ChunkReader* chunks)
      : node_(services), room_(*room), chunks_(*chunks) {}

  void SetRunner(ProgramRunner runner) { runner_ = std::move(runner); }
  // Null: this node runs no programs.
  const ProgramRunner& runner() const { return runner_; }
  void SetLocalReader(LocalReader reader);
  // What this node's replica holds of a key, encoded (LocalReader). Empty: nothing, or unknown.
  std::string Guess(std::string_view bucket, std::string_view client_key, storage::Tier tier) const;

  // Sets `run.outcome` and the outputs of the requests, and returns the keys that the run lacks.
  // Requires that it holds all its keys. Of a group it may evaluate only the first requests, and
  // then moves the others to `left_over`. An error of a group need not apply to any of its
  // requests.
  Result<std::vector<GuessedKey>> Evaluate(OpContext& context, Run& run,
                                           std::vector<Run::Request>* left_over);

 private:
  struct Guesses {
    std::vector<GuessedKey> keys = {};
    size_t bytes = 0;
    bool suffice = true;  // no key has chunks
  };

  Result<types::Overlay::Records> OpenRecords(OpContext& context, Run& run);
  void AllowGuesses(Run& run, types::Overlay* overlay, Guesses* guesses) const;
  // As ProgramInput::has_run, for one of the run's requests.
  bool HasRun(const Run& run, const Run::Request& asking, uint64_t id) const;
  // Whether the programs are to run again, whatever this evaluation comes to (kTrialRunTimeMax).
  bool IsTrial(const Run& run, types::Overlay* overlay, const Guesses& guesses) const;
  // Returns whether a script has taken kTrialRunTimeMax.
  bool RunRequests(Run& run, types::Overlay* overlay, const Guesses& guesses,
                   std::vector<Run::Request>* left_over);

  const Services node_;
  WaitingRoom& room_;
  ChunkReader& chunks_;
  ProgramRunner runner_;
  LocalReader read_local_;
};

}  // namespace eddy::node
