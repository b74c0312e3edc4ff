// What every operation shares. An operation is a small value in the node's table: a request under
// way, waiting for results and replies. Its handlers run to completion, emit effects through the
// context, and return whether it has ended; nothing ever calls back into an operation.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "base/hybrid_clock.h"
#include "base/time.h"
#include "model/record/round.h"
#include "model/record/seen.h"
#include "node/background/background_budget.h"
#include "node/counters.h"
#include "node/effects.h"
#include "node/health/peers.h"
#include "node/hinted_handoff/hint_book.h"
#include "node/node_options.h"
#include "node/origin.h"
#include "node/quorum/hedge_budget.h"
#include "node/routing/bucket.h"
#include "node/routing/excused_time.h"
#include "node/routing/placement.h"
#include "node/routing/staleness.h"
#include "storage/records/key.h"
#include "wire/releases.h"

namespace eddy::node {

// The id of a verb whose result nobody waits for.
inline constexpr uint64_t kNobodyWaits = 0;
// Runs and transactions have tables of their own, whose ids differ from those of operations in
// these bits (OperationTable).
inline constexpr uint32_t kRunIds = 1U << 28;
inline constexpr uint32_t kTransactionIds = 2U << 28;
inline constexpr uint32_t kFinishIds = 3U << 28;
// Of node/features/regions/.
inline constexpr uint32_t kOutboxIds = 4U << 28;
inline constexpr uint32_t kTransferIds = 5U << 28;
// Of node/features/log/database_logs.h.
inline constexpr uint32_t kListingIds = 6U << 28;
// Of node/cluster/cluster.h, which shares the store with the node.
inline constexpr uint32_t kClusterIds = 7U << 28;
// Of node/features/log/clearing_sweeps.h.
inline constexpr uint32_t kSweepIds = 12U << 28;
// Of node/features/commands/reads/read_runs.h.
inline constexpr uint32_t kReadRunIds = 15U << 28;
inline bool IsAmongIds(uint64_t id, uint32_t ids) {
  return (static_cast<uint32_t>(id) >> 28) == ids >> 28;
}

// A key that was read so that edits can build on it (node/features/commands/edit_queue.h).
struct OpenedKey {
  uint64_t op = 0;  // that has read it
  std::string key;
  std::string record = {};  // what the quorum holds, joined and encoded
  std::optional<Error> error = {};
  // Of a linearizable bucket: what this node changes it in, and whether it did so before, and has
  // the last change itself.
  std::optional<lattice::Round> round = {};
  bool led = false;
  uint64_t remembered_since = 0;  // as the store said then
  uint64_t program = 0;   // that has asked for it, and holds the key that this is a chunk of
  bool unread = false;    // a digest read could not tell: it is to be read by itself
  bool is_check = false;  // of a read that was under way (node/features/commands/edit_queue.h)
  Digest agreed = {};     // what all have said whom a digest read has asked; zero: they have not
  // of its database's log (node/features/log/database_log.h) when the read began
  uint64_t term = 0;
  // No primary replica, or no read quorum, has answered. Blind additions can run on `record` even
  // if other commands get `error`.
  bool is_partial = false;

  // What the next edit has to be told of it.
  std::string TakeNews() {
    if (!round) return std::exchange(record, {});
    return led ? std::string() : record;
  }
};

// The write of a run (node/features/commands/run.h) has ended, or a request of a transaction or of
// a client who waits.
struct EndedPart {
  uint64_t program = 0;  // 0: a client's, whom the reply names
  wire::ClientReply reply;
  // Set: it is the reply to this read, and only has to leave after those of the runs before it.
  std::optional<Origin> reader = {};
};

struct Inbox;
class Drafts;
class HangDetector;
class Outbox;
class ParkedRequests;
class Receipts;
class RecentRequests;
class WriteRouter;

// What handlers may look at and act through; lives for one call.
struct OpContext {
  Now now;
  const NodeOptions& options;
  Peers& peers;
  NodeCounters& counters;
  HybridClock& clock;
  HintBook& hints;
  BackgroundBudget& budget;
  HedgeBudget& hedges;
  Staleness& staleness;
  Effects& effects;
  Inbox& inbox;
  WriteRouter& router;
  HangDetector& hangs;
  Receipts& receipts;
  Drafts& drafts;
  Outbox& outbox;
  RecentRequests& recent;
  ParkedRequests& parked;
  ExcusedTime& excused;
  uint32_t common_format = 0;  // as in cluster::View
  ring::Epoch ring_epoch = 0;  // as in Topology
  // Whose answer this call is about, and when that one was asked.
  struct Heard {
    PeerIndex peer = kSelf;
    MonotonicTime asked_at;
  };
  std::optional<Heard> heard = {};

  bool is_upgraded() const { return common_format >= wire::kFormatOfExactTypes; }

  // `message`: any that a wire::PeerMessage can hold.
  template <class Message>
  void Send(PeerIndex to, Message&& message) {
    effects.sends.emplace_back(peers.IdOf(to), std::forward<Message>(message));
  }
  // To each of them; to nobody where there is none.
  template <class Message>
  void SendAll(std::span<const PeerIndex> to, Message&& message) {
    if (to.empty()) return;
    Send(to.front(), std::forward<Message>(message));
    for (const PeerIndex peer : to.subspan(1)) {
      effects.sends.back().also_to.push_back(peers.IdOf(peer));
    }
  }
  // A scan found the row of this key bad.
  void Check(std::string key) {
    effects.verbs.push_back(storage::StoreVerb{
        .id = kNobodyWaits, .key = std::move(key), .action = storage::CheckVerb{}});
  }
  // Aims a verb, which has its key, at the hint row for this owner.
  void HintHere(PeerIndex owner, storage::StoreVerb* verb) {
    const NodeId id = peers.IdOf(owner);
    counters.Add(Count::kHintsKept);
    hints.Note(id, storage::TokenRangeOf(storage::TokenOfKey(verb->key)));
    verb->hint_owner = id;
  }
  // The owners of the key for whom there may be hints here: a stand-in's read joins them in. Not
  // an owner's: it speaks for what it holds itself, and a hint goes when the other one has it.
  // Nor in a linearizable bucket, whose hints count for nothing.
  std::vector<NodeId> HintOwners(const Placement& placement, bool is_linearizable) const {
    std::vector<NodeId> owners;
    if (hints.empty() || is_linearizable || placement.PlaceOf(kSelf) < placement.readers)
      return owners;
    for (const PeerIndex owner : placement.replicas) {
      const NodeId id = peers.IdOf(owner);
      if (hints.MayHold(id)) owners.push_back(id);
    }
    return owners;
  }
  // When a request that has asked a reachable replica at `asked_at` turns to a fallback node.
  MonotonicTime FallbackAt(MonotonicTime asked_at, MonotonicTime deadline) const;
  // Never negative: what is left of a deadline that has passed is nothing.
  Duration Left(MonotonicTime deadline) const {
    return std::max(Extended(deadline) - now.monotonic, Duration{});
  }
  // Excused time does not count towards a deadline, unless the client has set it.
  MonotonicTime Extended(MonotonicTime deadline) const {
    return excused.Extend(deadline, options.deadline_default);
  }
  MonotonicTime DeadlineOf(const Origin& origin, MonotonicTime deadline) const {
    return origin.HasTimeout() ? deadline : Extended(deadline);
  }
  bool IsPast(MonotonicTime deadline) const { return now.monotonic >= Extended(deadline); }
  // `request`: anything with an origin and a deadline.
  bool IsLate(const auto& request) const {
    return now.monotonic >= request.deadline &&
           now.monotonic >= DeadlineOf(request.origin, request.deadline);
  }
};

// Also to the retries that wait for this answer.
void Answer(OpContext& context, const Origin& origin, wire::ClientReply&& reply);
// An answer that carries an error; counts its class.
void AnswerError(OpContext& context, const Origin& origin, Error error, uint8_t needed,
                 uint8_t answered);
// Either of the two.
void AnswerAndCount(OpContext& context, const Origin& origin, wire::ClientReply&& reply);
// If another node has forwarded the request, tells it to wait that long for the answer.
void ReportQueued(OpContext& context, const Origin& origin, Duration reply_within);

// What the error of an unknown outcome proposes. A protocol without request ids shows other advice.
inline constexpr std::string_view kReadOrRetry = "read it, or retry with the same request id";

// Only words the text; nothing decides by it. A cause that says as much already stays as it is.
inline Error NothingWritten(Error cause) {
  if (!cause.text.starts_with("nothing ")) cause.text.insert(0, "nothing written: ");
  return cause;
}

inline Error ReplicasAreFull() {
  return NothingWritten({Code::kUnavailable,
                         "the disks of too many of the key's replicas are full: delete keys, free "
                         "some disk space, or add nodes",
                         Reason::kDiskFull});
}

// What coordinating needs to know of a request, settled before the operation begins.
struct Coordination {
  uint64_t op = 0;
  Origin origin;
  std::string bucket;
  std::string client_key;
  std::string key;  // encoded
  Quorum quorum;
  wire::QuorumOptions asked = {};  // by its client, of whom `quorum` may say what he did not
  Conflict conflict = Conflict::kSiblings;
  storage::Durability durability = storage::Durability::kSync;
  MonotonicTime deadline;
  Placement placement;  // this node is a replica or a fallback node
  uint64_t epoch = 0;   // of the topology that placed it
  // The bucket is linearizable: nobody stands in for an owner, and nothing is merged.
  bool one_order = false;
  // Instead of that: it is linearizable by a replicated log (node/features/log/), and has plain
  // records.
  bool logged = false;
  bool is_cache = false;  // a replica with a full disk evicts to store its writes
  bool shows_metadata = false;
  bool ignores_metadata = false;  // as in storage::PutVerb
  bool is_blind = false;          // of an edit, as in types::EditTerms
  bool serves_delete = false;     // of DEL and its reads: what they find is about to be removed
  // Of a read by such a log's leader, whose disk has failed or is late. A majority stores every
  // record that has left the log, so the read need not include this replica.
  bool any_majority_suffices = false;
  // Of a write that was sent before and may have been done: when that was first.
  std::optional<MonotonicTime> repeats_since = {};
  uint64_t done_below = 0;  // as in wire::ClientRequest
  // Of an edit: its client wants the context of what it has made, and not its reply.
  bool shows_context = false;
  // Likewise: it begins a round (model/record/round.h), as nothing else does that waits with it.
  bool new_round = false;
  // What its client has seen of the key, if it is in a session.
  std::optional<lattice::Seen> seen = {};

  bool linearizable() const { return one_order || logged; }
  // For the reply to one who now has seen `more` as well; empty: its client is in no session.
  std::string SeenWith(const lattice::Seen& more) const;
};

// Instead of an answer to a read that needs `bytes`, which is more than its origin allows.
void HandBackRead(OpContext& context, const Coordination& coordination, wire::GetAction action,
                  size_t bytes);

}  // namespace eddy::node
