// Commands that depend on what a key holds (model/types/command.h) run at its first owner that can
// be reached, one after the other. Each must find what was acknowledged before it, by whomever, so
// the key is first read from a quorum. One read serves all edits that had come when it left the
// node. Those that come while it is under way wait for the next one; or the others are asked for
// their digests again at once, and if that check finds what the read has found, the read serves
// them too. A program on several keys (node/features/commands/run.h) waits in the queue of each, in
// the same order everywhere. Part of the node, on its thread.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/text/parsed_command.h"
#include "node/operation.h"
#include "storage/records/key.h"

namespace eddy::node {

class EditQueue {
 public:
  // Its part in two-phase commit (storage/features/voted/intent.h).
  enum class Intent : uint8_t { kNone, kHold, kSettle };
  // What it is to a large collection in a linearizable bucket
  // (node/features/commands/chunks/voted_chunks.h).
  enum class ChunkWork : uint8_t {
    kNone,         // a command
    kTransaction,  // a trial or a lock (storage/features/voted/intent.h)
    kJoin,         // the restore of a small key
    kRestore,      // that of a record of a large collection
    kFlush,
    kExpire,  // with a replicated log: replaces the record by its tombstone if it has expired
  };
  // Of a command in the order of its connection (node/features/log/connection_order.h). It is kept
  // apart from the origin, which is replaced when a read is handed back.
  struct Place {
    PeerIndex node = {};
    uint64_t lane = 0;
    uint64_t step = 0;  // 0: it has no place

    auto operator<=>(const Place&) const = default;
    bool SharesConnection(const Place& other) const {
      return node == other.node && lane == other.lane;
    }
  };
  // Of the score order that a request builds (node/features/commands/chunks/order_builds.h).
  struct OrderProgress {
    uint32_t chunks_left = UINT32_MAX;  // when it last released its key
    uint8_t restarts = 0;
  };
  struct Edit {
    Coordination coordination;
    ParsedCommand words;   // of a program: its bytes, which need not be words
    uint64_t program = 0;  // not an edit, but this one's turn to have the key
    // Only if all that is there was seen; for linearizable buckets.
    std::optional<lattice::CausalContext> seen = {};
    // A look at a large collection, which waits for its turn as well
    // (node/features/commands/chunks/chunk_reader.h).
    std::optional<wire::GetAction> look = {};
    // Its read serves no other.
    bool alone = false;
    bool grows = true;      // it needs room on the disk
    bool tends = false;     // it is types::kTend
    bool is_blind = false;  // as in types::EditTerms
    Intent intent = Intent::kNone;
    ChunkWork work = ChunkWork::kNone;
    std::string transaction = {};  // that wants to hold the key
    uint64_t dots = 0;             // that it takes at most; 0: not counted yet
    Place place = {};
    OrderProgress order_progress = {};
    bool is_answered = false;  // and is about to be removed

    void Answer(OpContext& context, wire::ClientReply&& reply) const {
      AnswerAndCount(context, coordination.origin, std::move(reply));
    }
  };
  // What a read serves: edits to run now, in their order, or a program.
  struct Turn {
    std::vector<Edit> edits;
    uint64_t program = 0;  // holds the key until Release
    bool last = false;     // nobody waits behind it
  };
  // What is to begin for an edit that has come; neither: it waits for what is under way.
  struct Wanted {
    const Coordination* read = nullptr;
    const Coordination* check = nullptr;  // may be left out
  };

  // Whether an earlier try of its request waits for the key.
  bool HasEarlierTry(const Edit& edit) const;
  // The pointers hold until the next edit comes or is taken.
  Wanted Add(Edit&& edit);
  // The check that Add has just asked for is a part of this operation.
  void BeganCheck(const std::string& key, uint64_t op);
  // All reads and checks that were begun have left the node.
  void NoteSent() { ++sends_; }
  // Take comes soon: what it gives has left the processor's cache while the read was under way.
  void Expect(const std::string& key) const;
  // A check has ended. Returns the edits for which it counts as a read; empty: none, so far. Then
  // `*opened` is `unread`, or has the checked record, which lacks what earlier edits have made.
  std::span<const Edit> Checked(OpenedKey* opened);
  // The read has ended.
  Turn Take(const OpenedKey& opened);
  // What Take has given needs the key for longer, as a program does.
  void Hold(const std::string& key);
  // While it is held: some of what Take has given comes first in the next turn.
  void PutBack(const std::string& key, std::vector<Edit> edits);
  // Both require a held key. `passes` is called once for each edit, in the order of the queue.
  // Those for which it holds then come first, and the others follow. Release must end the hold, not
  // PassOn.
  void MoveAhead(const std::string& key, const std::function<bool(const Edit&)>& passes);
  bool HasWaiters(const std::string& key) const;
  // Hold and PutBack in one, for edits that the same read serves later, after PassOn. Returns the
  // first of them, which is valid like the pointers of Add.
  const Edit& Postpone(const std::string& key, std::vector<Edit> edits);
  // Whoever held the key has done with it. As Next.
  const Coordination* Release(const std::string& key);
  // Instead of Release, for a program that has changed nothing. True: its read also serves the next
  // in line, so Take is to be called with it again. False: Release is still due.
  bool PassOn(const std::string& key);
  // After that: what the next read is for, which is to begin now; null: nobody waits for one.
  const Coordination* Next(const std::string& key) const;

  // What Take has given waits for a transaction that holds the key, and is added again after that.
  void SetAside(const std::string& key, Edit edit);
  std::vector<Edit> TakeBack(const std::string& key);
  const std::map<std::string, std::vector<Edit>>& aside() const { return aside_; }

  // Whether nobody holds the key or waits for it.
  bool IsFree(const std::string& key) const { return waiting_.empty() || !waiting_.contains(key); }
  // Whether an edit waits that an older topology has placed.
  bool AnyPlacedBefore(uint64_t epoch) const;
  // Those that wait, for whatever.
  size_t size() const { return size_; }

 private:
  struct Check {
    uint64_t op = 0;
    size_t edits = 0;  // the first so many of `later`; 0: the read has ended, and it is `served`
    // What the one of the two has found that has ended first: the check, or the read.
    std::optional<Digest> agreed = {};
    std::string record = {};
  };
  struct Waiting {
    std::span<Edit> left() { return std::span(served).subspan(taken); }
    void EraseTaken();

    std::vector<Edit> served;  // by the read that is under way
    size_t taken = 0;          // of those; they are erased in bulk, so a long line costs no more
    std::vector<Edit> later;
    std::unique_ptr<Check> check;
    uint64_t leaves_with = 0;  // the read or check that was begun last, as `sends_` counts
    bool held = false;         // by a run
    bool passes_on = false;    // the read of that run serves those that are left
    // None has come that must be shown what the edits before it have done: the others find that in
    // the store.
    bool plain = true;
  };
  // Not noexcept, so that the table keeps the hash beside the key.
  struct KeyHash {
    size_t operator()(const std::string& key) const { return storage::HashOfKey(key); }
  };
  using WaitingKeys = std::unordered_map<std::string, Waiting, KeyHash>;  // lookup only, or any_of

  // The next read serves who has waited for it.
  void Serve(WaitingKeys::iterator key);

  WaitingKeys waiting_;
  std::map<std::string, std::vector<Edit>> aside_;  // by key
  size_t size_ = 0;
  uint64_t sends_ = 0;
};

}  // namespace eddy::node
