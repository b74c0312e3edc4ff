// The state of one turn at the executor (node/features/commands/executor.h): the keys that it
// holds, and the requests that it serves. Those are either programs on any keys of a hash slot, or
// all commands that have waited for one large collection.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash_index.h"
#include "base/text/short_less.h"
#include "model/types/chunks/chunked_key.h"
#include "node/features/commands/edit_queue.h"
#include "node/features/commands/key_writer.h"
#include "node/features/commands/programs/program.h"
#include "node/features/listing/chunk_page.h"
#include "node/features/log/recent_programs.h"
#include "node/operation.h"
#include "storage/features/log/clearings.h"
#include "storage/features/voted/chunk_log.h"
#include "storage/records/key.h"

namespace eddy::node {

class Commit;

inline constexpr std::string_view kCrossSlot =
    "CROSSSLOT Keys in request don't hash to the same slot";

inline Error KeyIsBeingRestored() {
  return {Code::kBusy, "the key is being restored from a backup; try again"};
}

// A key with chunks (model/types/chunks/chunks.h), as far as a run has read and changed it.
struct LargeKey {
  using Records = std::map<std::string, std::string, ShortLess>;  // encoded, by chunk

  types::ChunkBook* book = nullptr;  // null: the run only looks up elements by name
  std::optional<types::ChunkedKey> chunked = {};
  Records records = {};     // what a quorum holds
  Records paged = {};       // what pages have brought for a read; `chunked` borrows them
  Records guessed = {};     // what the programs have seen instead; it counts if `records` agrees
  bool guesses = true;      // until this node's replica has lacked a chunk
  Records tombstones = {};  // what the chunks of an ended collection are to become
  std::string last_cleared = {};
  // From ChunkReader::ReadCleared on.
  std::optional<std::set<std::string>> to_read = {};
  std::optional<storage::Clearing> clearing = {};  // of a log: deletes the other cleared chunks
  // Of deletes that take several batches (model/types/chunks/deleted_dots.h).
  types::DeletedDots unswept = {};         // by earlier ones: left out of every chunk that is read
  types::DeletedDots deleted = {};         // by this run
  std::set<std::string> may_defer = {};    // cleared chunks that get no edit
  std::vector<std::string> deferred = {};  // of those: they get no tombstone in this run either
  bool must_note_delete = false;           // even if nothing is deferred
  bool written = false;                    // its changes are on their way
  // It refuses clients (wire/restore_request.h).
  bool is_being_restored = false;
  // Of the commands in one types::kSeveral that have run so far.
  std::vector<std::string> replies = {};
  size_t reply_bytes = 0;

  // In a linearizable bucket (node/features/commands/chunks/voted_chunks.h).
  enum class Flush : uint8_t { kNone, kStoring, kRemoving };
  storage::ChunkLog log = {};
  std::string version = {};
  bool vote_failed = false;
  Flush flush = Flush::kNone;
  std::string last_flushed = {};
};

// The reads of chunks that a run waits for (node/features/commands/chunks/chunk_reader.h).
struct ChunkReads {
  size_t awaited = 0;
  size_t ahead = 0;  // chunks that the next fetch reads besides the missing ones
  std::optional<Error> error = {};
  std::optional<ChunkPage> page = {};       // whose records are being completed
  std::string page_from = {};               // its first chunk
  std::vector<std::string> unapplied = {};  // chunks that the database's log held when it began
  bool counts = false;                      // that page is counted, not looked at
  bool orders = false;                      // or its members go into a score order
  bool clears = false;                      // they are read to be emptied
  size_t cleared_bytes = 0;                 // that the tombstones replace
  types::ChunkedKey::Reached reached = {};
  size_t bytes_since_pause = 0;  // node/features/commands/sliced_runs.h
};

class Run {
 public:
  static constexpr uint32_t kRoundsMax = 64;

  enum class Kind : uint8_t { kProgram, kCommands };
  enum class Stage : uint8_t {
    kReading,
    kClearing,  // it has run, and reads or empties the chunks of a collection that it has ended
    kWriting,
  };
  // node/features/commands/programs/slot_snapshot.h
  enum class Snapshot : uint8_t { kNone, kUnconfirmed, kTaken };
  struct Key {
    std::string client_key;
    std::string key;  // encoded
    OpenedKey opened = {};
    bool held = false;
    std::unique_ptr<LargeKey> large = {};
    std::optional<Digest> guessed = {};  // the record on which the outcome rests
    bool is_drained = false;             // the run's write leaves nothing in it to wait for
  };
  struct Request {
    EditQueue::Edit edit;  // of a program, `words` are its bytes
    uint64_t random = 0;   // the same each time that it is run
    std::optional<wire::ClientReply> reply = {};
    bool was_done = false;  // the key knows it, so it does not run again
    // Of a program.
    std::vector<std::string> keys = {};  // that it declares
    ProgramOutput output = {};

    RequestId id() const { return edit.coordination.origin.request; }
    ProgramId program_id() const { return {edit.coordination.origin.sender(), output.id}; }
    // Whether it is a program that may wait for its keys to change.
    bool may_wait() const { return edit.coordination.origin.waits_since.has_value(); }
  };
  // What the requests have come to, until it is written.
  struct Outcome {
    std::vector<std::pair<std::string, types::ChunkEdit>> changes = {};  // of small keys, by name
    bool is_guess = false;  // it counts if the keys hold what was guessed
    bool grows = false;
    bool taken_back = false;
    bool timed_out = false;  // a script has had its full time, so it must not run again
    bool partly_written = false;
    bool sweeps = false;   // it empties chunks that a delete has left, or leaves some
    bool flushes = false;  // all keys are deleted before the changes
  };

  // `coordination.op` is its id. Borrows the commit class.
  Run(Kind run_kind, Coordination coordination, Commit* commit)
      : kind(run_kind), coordination_(std::move(coordination)), commit_(commit) {}

  uint64_t id() const { return coordination_.op; }
  const Coordination& coordination() const { return coordination_; }
  Commit& commit() const { return *commit_; }
  // Only before it writes, because each write keeps the deadline that it began with.
  void MoveDeadline(MonotonicTime deadline) { coordination_.deadline = deadline; }
  bool is_group() const { return kind == Kind::kProgram && requests.size() > 1; }
  size_t keys_max() const { return is_long ? kLongProgramKeysMax : kKeysMax; }
  // The term of its database's log in which it has read all its keys; 0: there is no such term.
  uint64_t term() const;
  // Whether all its requests are reads.
  bool OnlyLooks() const;
  // Whether it works on very many elements (node/features/commands/sliced_runs.h).
  bool IsSliced() const;
  // Of its requests that have run and may be resent. Borrows from them.
  std::vector<CommandReply> RepliesToRecord() const;

  // kInvalidArgument for a key of another hash slot, kTooLarge for too many. Ignores a known key.
  Status AddKey(std::string_view client_key);
  void ReserveKeys(size_t more) {
    keys_.reserve(keys_.size() + more);
    places_.Reserve(keys_.size() + more);
  }
  // Takes over the requests and keys of a run with the same first key, and its deadline if that is
  // earlier. Requires that neither has opened a key.
  void TakeRequestsOf(Run* other);
  const std::vector<Key>& keys() const { return keys_; }
  std::vector<Key>& keys() { return keys_; }
  // Both require one of its keys. `encoded` may also be a chunk of it.
  Key& KeyOf(std::string_view encoded);
  Key& KeyNamed(std::string_view client_key);
  // For an operation that reads or writes the key on behalf of this run.
  Coordination For(const Key& key) const;

  // The key was read, and is held. True: all are. A record beyond the limits sets `error`.
  bool Opened(OpenedKey&& opened);
  size_t keys_awaited() const { return keys_.size() - held_; }
  // Of the records and chunks that it has read. Records beyond the limit were dropped.
  size_t held_bytes() const {
    return std::min(held_bytes_, record_bytes_max) + reads.reached.bytes;
  }
  // Why a key could not be read.
  const std::optional<Error>& error() const { return error_; }
  // All keys are to be read again.
  void LetGo();
  // Whether the outcome rests on guesses, and all were right.
  bool IsGuessRight() const;
  // The program is to run again with more keys. False: that has happened too often.
  bool BeginRound() { return ++rounds_ < kRoundsMax; }
  uint32_t rounds() const { return rounds_; }

  Kind kind;
  Stage stage = Stage::kReading;
  Snapshot snapshot = Snapshot::kNone;
  WallTime time;                       // at which its requests have run
  bool is_long = false;                // node/features/commands/programs/long_scripts.h
  uint32_t slow_evaluations = 0;       // that have timed out, or taken kTrialRunTimeMax
  bool reads_disk = false;             // its guesses may wait for the disk
  size_t record_bytes_max = SIZE_MAX;  // of all its keys together, unless it has only one
  std::vector<Request> requests;
  // encoded keys that wait in node/features/commands/programs/paced_reads.h
  std::vector<std::string> unread;
  std::vector<uint64_t> listings;  // that its programs have used (node/features/log/listings.h)
  ChunkReads reads;
  Outcome outcome;

 private:
  static constexpr size_t kKeysMax = 50'000;

  // In keys_, or HashIndex::kAbsent.
  size_t PlaceOf(std::string_view client_key, uint64_t hash) const;
  std::string Encode(std::string_view client_key) const;

  Coordination coordination_;
  Commit* commit_;
  std::vector<Key> keys_;
  HashIndex places_;  // in keys_, by Hash64 of the client key
  size_t held_ = 0;
  size_t held_bytes_ = 0;
  std::optional<Error> error_;
  uint32_t rounds_ = 0;
};

}  // namespace eddy::node
