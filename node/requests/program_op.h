// A program (node/program.h) under way at the first owner of its keys:
//
//   keys in their queues ── each read from a quorum, when its turn has come, and then held ──▶ run
//        ▲                                                                                    │
//        └───────────────── a key was lacking: all let go, and asked for again ◀──────────────┤
//                                                                                             │
//   answer ◀── all parts durable ◀── one write for each key that it changes, all in one turn ◀┘
//
// It stays among the operations until its parts have ended, so whoever waits for what is under way
// (node/upkeep/fences.h) waits for them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "model/record/record.h"
#include "node/operation.h"
#include "node/program.h"
#include "node/requests/large_key.h"

namespace eddy::node {

inline constexpr std::string_view kCrossSlot =
    "CROSSSLOT Keys in request don't hash to the same slot";

class ProgramOp {
 public:
  static constexpr size_t kKeysMax = 10'000;
  static constexpr uint32_t kRoundsMax = 64;

  struct Key {
    std::string client_key;
    std::string key;  // encoded
    OpenedKey opened = {};
    bool held = false;
    std::unique_ptr<LargeKey> large = {};  // where it lies in several records
  };
  // What a run has come to, until it is written.
  struct Outcome {
    std::vector<types::Overlay::Edit> edits = {};
    ProgramOutput output = {};
    bool taken_back = false;
  };

  ProgramOp(Coordination coordination, std::string program)
      : coordination_(std::move(coordination)),
        origins_{coordination_.origin},
        program_(std::move(program)) {}
  ProgramOp(ProgramOp&&) = default;
  ProgramOp& operator=(ProgramOp&&) = default;

  uint64_t id() const { return coordination_.op; }
  const Coordination& coordination() const { return coordination_; }
  // Who waits for the answer: more than one where the same request came again.
  const std::vector<Origin>& origins() const { return origins_; }
  void AddOrigin(const Origin& origin);
  const std::string& program() const { return program_; }
  const std::vector<Key>& keys() const { return keys_; }
  std::vector<Key>& keys() { return keys_; }
  // Of a chunk, or of the key itself; null: it is none of these.
  Key* KeyOf(std::string_view encoded);
  const std::optional<Error>& error() const { return error_; }

  // kInvalidArgument for one that does not lie with the first, kTooLarge for too many. One that is
  // there already is no other.
  Status AddKey(std::string_view client_key);
  // What asks for one of the keys, or writes it.
  Coordination For(const Key& key) const;

  // All keys are to be read anew.
  void LetGo();
  // It is to be run again, with more keys; false: it has been so too often.
  bool BeginRound() { return ++rounds_ < kRoundsMax; }
  // The key was read, and is held. True: all are.
  bool Opened(OpenedKey&& opened);

  // Commands on one large collection, in place of a program (node/core_large.cc).
  std::vector<LargeCommand>& commands() { return commands_; }
  // Not all of them are looks.
  bool Changes() const;
  // Null: it is none of its keys.
  Key* Find(std::string_view client_key);
  // The draws of each of its runs are the same.
  uint64_t random() const { return random_; }
  void set_random(uint64_t random) { random_ = random; }
  // After each run of a program: what all runs have asked for of its large keys.
  const types::ChunkedKey::Reached& NoteReached();
  LargeWork& large() { return large_; }
  Outcome& outcome() { return outcome_; }

  // It writes so many keys, and answers that once they are done.
  void Began(size_t parts, std::string reply);
  // True: that was the last one, and `*reply` is the answer.
  bool Ended(const wire::ClientReply& part, wire::ClientReply* reply);

 private:
  Coordination coordination_;
  std::vector<Origin> origins_;
  std::string program_;
  std::vector<Key> keys_;
  std::map<std::string, size_t, std::less<>> places_;  // in keys_, by encoded key
  size_t held_ = 0;
  std::optional<Error> error_;

  std::vector<LargeCommand> commands_;
  LargeWork large_;
  uint64_t random_ = 0;
  Outcome outcome_;

  uint32_t rounds_ = 0;
  std::string reply_;
  size_t parts_ = 0;
  size_t open_ = 0;
  size_t failed_ = 0;
  std::optional<wire::ClientReply> weakest_;  // of the parts that are done
  std::optional<Error> worst_;
};

}  // namespace eddy::node
