// A write under way at its coordinator (Dynamo, sections 4.5 and 4.6): a put, a delete, or a record
// that is restored (which needs no verb before it goes to the others).
//
//   Begin ── store verb ──▶ applied ──▶ durable here ───────────┐
//                              │                                ├──▶ w of them: answer, then wait
//                              └── the joined record goes to the│    for the rest, until the
//                                  others: each says durable ───┘    deadline
//                                  │
//                                  └── one that cannot be reached, fails or says nothing for a
//                                      while: a stand-in keeps the record with a hint for it
//
// Each owner has a place in the placement, and a place counts once it is durable at the owner or at
// its stand-in; every live layout must find w of its places. Where no node is left to stand in, the
// coordinator keeps the hint: that brings the owner up to date later and counts for nothing now,
// since it is the same disk again.
//
// A write that w nodes have stored is acknowledged, in whichever order they answer. So a fallback
// node counts in every layout if nothing else makes the quorum. And if its replica stores the write
// after all, it gets a hint for another replica, because the first hint's delivery adds no copy.
//
// A command that its client's node may resend is a draft at first (node/quorum/drafts.h): this node
// stores its record, and its own hints, only once another node has received it. A command that no
// other node has seen is therefore on no disk, and can run again after a crash. One receiver
// confirms the arrival at once, so that this node's sync does not wait for another node's.
// Until then the draft uses no connection that is newer than its commands, because the node at the
// other end may have denied them in the meantime (node/features/leaders/outcome_op.h).
//
// In a cluster with zones, the quorum must span two of them if it can (node/quorum/second_zone.h).
//
// An overwrite that has missed something at a replica goes to all of them a second time before it
// is answered (node/quorum/overwrite.h).
//
// Reads do not ask the fallback node of a reachable replica, so they could miss a write that
// rests on one. An overloaded replica is therefore asked again, like a slow one is waited for; and
// the fallback node of one that refuses counts only if the other replicas cannot make the quorum.
//
// A write whose store has not answered by the deadline goes on until it has: only then is it known
// whether there is anything that a retry could complete.
//
// Not done: too few could be reached to begin with, or the verb was refused; nothing was written
// anywhere. From then on a write that finds fewer than w is of unknown outcome: it is stored on
// some replica and may stay.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "node/hinted_handoff/fallbacks.h"
#include "node/operation.h"
#include "node/quorum/batch_write.h"
#include "node/quorum/overwrite.h"
#include "node/quorum/second_zone.h"
#include "node/write_notes.h"
#include "storage/store.h"

namespace eddy::node {

// Asks the key leader to delete a large collection, unless that has changed since a read. Its
// argument is the context token of the read.
inline constexpr std::string_view kDeleteSeenCommand = "EDDY.DELSEEN";

class PutOp {
 public:
  // How the write ended for its client, for the table of recent requests.
  enum class Outcome : uint8_t { kOpen, kDone, kNotDone, kUnknown };

  // This node is a replica of the key, or stands in for one.
  explicit PutOp(Coordination&& coordination);

  // What is written.
  struct Put {
    storage::PutVerb verb;
    std::string shown_context;  // the token that the reply carries
  };
  struct Delete {
    storage::DeleteVerb verb;
    lattice::Dot newest;     // this node's last dot
    std::string token = {};  // of `verb.seen`
  };
  // Nothing is sent to others where the key is absent, and stays so.
  struct Edit {
    storage::EditVerb verb;
    bool uses_reserve = false;  // as in storage::StoreVerb, at every replica
    bool grows = false;         // its command may add data
  };
  // Edits of several records of one hash slot, which every replica stores whole or not at all.
  struct Batch {
    std::unique_ptr<BatchWrite> edits;
    bool uses_reserve = false;
    std::string receipts;  // of the commands whose result it is (node/features/leaders/receipts.h)
    bool grows = false;
    MonotonicTime since = MonotonicTime::max();  // when the first of those commands arrived
  };
  // An encoded record, to be joined with what every owner holds.
  struct Restore {
    std::string record;
  };
  // Records of one hash slot from another region, with ascending keys. The other replicas get what
  // this one holds after joining them, because what came may be older than a tombstone that is
  // about to be removed.
  struct Relay {
    std::span<wire::KeyedRecord> records;
  };
  // A client retries a put of unknown outcome: replicate what is stored again, without a new dot.
  // If this store did not keep `dot`, the outcome stays unknown.
  struct Retry {
    lattice::Dot dot;
  };
  using Payload = std::variant<Put, Delete, Edit, Batch, Restore, Relay, Retry>;

  // True: the operation has ended already.
  bool Begin(OpContext& context, Payload&& payload);

  // Its deadline has passed, and this node's store has not said yet whether it takes the write.
  bool AwaitsStore() const { return outcome_ == Outcome::kUnknown && !replicated_; }
  // A retry of such a write: it has until its own deadline, and gets the answer.
  void Reopen(const Coordination& retry);

  bool OnStore(OpContext& context, storage::StoreResult&& result);
  bool OnWriteReply(OpContext& context, PeerIndex from, const wire::WriteReply& reply);
  bool OnPeerDown(OpContext& context, PeerIndex peer);
  bool OnTick(OpContext& context);

  // Of the records that it keeps after its answer, for replicas that have not stored them yet.
  size_t lingering_bytes() const {
    if (outcome_ != Outcome::kDone) return 0;
    return batch_ ? batch_->bytes() : record_.size();
  }
  // The next tick hands those replicas over to hints, and ends the operation.
  void StopLingering(MonotonicTime now) { coordination_.deadline = ExcusedTime::SurelyPast(now); }

  Outcome outcome() const { return outcome_; }
  // Whether the executor's run that has begun it still waits for the outcome.
  bool HasWaitingRun() const {
    return batch_ && !coordination_.origin.has_client() && told_ == Outcome::kOpen;
  }
  // Whether the outcome is another one than when this was asked last, or the operation reopened.
  bool TakeOutcomeNews() { return std::exchange(told_, outcome_) != outcome_; }
  uint64_t epoch() const { return coordination_.epoch; }
  uint64_t id() const { return coordination_.op; }
  const std::string& key() const { return coordination_.key; }
  RequestId request() const { return coordination_.origin.request; }
  uint8_t needed() const { return coordination_.quorum.w; }
  uint8_t answered() const {
    return placement().Fewest(owners_.acked, &Placement::WriteSet::w, fallbacks_.acked());
  }
  uint8_t primaries() const { return coordination_.placement.Fewest(owners_.acked); }
  const std::string& shown_context() const { return shown_context_; }
  // It is a command, and that is what it answers.
  bool shows_reply() const { return kind_ == Kind::kCommand && !coordination_.shows_context; }

 private:
  // How the payload differs from here on. A batch is a command.
  enum class Kind : uint8_t { kPut, kDelete, kCommand, kRestore, kRelay, kRetry };
  // kPossible: the store has not answered yet. kHeld: no other node is known to have the record.
  enum class Draft : uint8_t { kNone, kPossible, kHeld, kBeingStored };
  // Which places were asked and have not answered, and which are durable.
  struct Places {
    PlaceMask asked = 0;
    PlaceMask acked = 0;
  };

  const Placement& placement() const { return coordination_.placement; }
  WriteNotes::Write write() const { return {coordination_, batch_.get()}; }
  PlaceMask Acked() const { return owners_.acked | fallbacks_.acked(); }
  bool Suffices(PlaceMask owners, PlaceMask stand_ins) const;
  PlaceMask ReachableOwners(const OpContext& context) const;
  // Whether the places that can be reached are enough, if all of them did their part.
  bool CanSuffice(const OpContext& context) const;
  // Whether too few of them have disk space for an eventually consistent write. Storing it here
  // alone would make the key unreadable, because no read could repair the others.
  bool LacksRoom(const OpContext& context, const storage::StoreVerb& verb) const;

  // Keeps what is needed of the payload, and returns the verb for this node's store.
  storage::StoreVerb Unpack(OpContext& context, Payload&& payload);
  Error TooFewReachable(const OpContext& context) const;
  storage::Drafting ChooseDrafting() const;
  // Another node has received the draft.
  void StoreDraft(OpContext& context);
  // No other node will say so any more.
  void AbandonDraft(OpContext& context);
  // `is_lost`: the record was made, and this node's store may lack it.
  void EndDraft(OpContext& context, bool is_lost);
  // Asks this node's store for its place.
  void StoreHere(OpContext& context, storage::StoreVerb&& verb);
  // `verb` is for this node's store. Of a batch it is the pattern for all verbs.
  void Store(OpContext& context, storage::StoreVerb&& verb);
  // Ends the operation before anything was sent: not done, or, when it was a retry, as unknown as
  // before.
  bool NotDone(OpContext& context, Error error);
  // What the store says after the deadline: the end.
  bool OnStoreLate(OpContext& context, const storage::StoreResult& result);
  // `patch`: of the record (storage/records/record_patch.h); empty: there is none.
  void Replicate(OpContext& context, std::string_view patch = {});
  void Ask(OpContext& context, std::span<const PeerIndex> peers, std::string_view record,
           uint64_t op, NodeId hint_for = {});
  // As OpContext::SendAll, for a draft that is held.
  void SendDraft(OpContext& context, std::span<const PeerIndex> peers, wire::WriteRequest request);
  // Has the record stored with a hint for the replica at this place. `count`: the answer is
  // awaited, to count towards w, and to ask the next node if this one has no room.
  void WriteHint(OpContext& context, size_t place, bool count);
  // Likewise, in this node's store.
  void KeepHint(OpContext& context, size_t place);
  // Likewise, at this fallback node, whose answer is always awaited.
  void AskFallback(OpContext& context, PeerIndex node, size_t place);
  // The places that have no copy, and from which none is expected.
  PlaceMask LackingPlaces() const;
  // Gives those places to the fallback nodes whose replicas have stored the write themselves.
  void ReuseFallbacks(OpContext& context);
  Fallbacks::Nodes fallback_nodes() const {
    return coordination_.quorum.sloppy ? Fallbacks::Nodes(placement().stand_ins)
                                       : Fallbacks::Nodes();
  }
  size_t FallbacksLeft(const OpContext& context) const {
    return fallbacks_.CountLeft(fallback_nodes(), context.peers);
  }
  // The peer's part is durable, or will not be.
  bool PeerSettled(OpContext& context, PeerIndex peer, bool acked);
  bool OwnerSettled(OpContext& context, size_t place, bool acked);
  bool StandInSettled(OpContext& context, size_t place, bool acked);
  void AskBusyAgain(OpContext& context);
  bool HasQuorum() const;
  bool MayReachQuorum() const;
  bool Progress(OpContext& context);
  // For a write that has its quorum. False: it waits for a second zone, or has failed without one.
  bool ReachSecondZone(OpContext& context);
  Overwrite FirstRound() const;
  // Whether a second round that rests on a guess still waits for replies that would settle it.
  bool AwaitsOtherReplicas(const OpContext& context) const;
  // Begins the second round of an overwrite; true: the operation has ended.
  bool WriteAgain(OpContext& context, SecondRound round);
  // Hands a delete to the key leader, which removes the chunks too and then answers.
  void DeleteChunks(OpContext& context);
  // A write that has not looked at the key was about a collection that lies in several records.
  void TellOfLarge(OpContext& context) const;
  void AnswerAll(OpContext& context, const std::optional<Error>& error);
  // Of a write that was done: which owners have it, and since when.
  void NoteOwner(MonotonicTime now);
  void TellStaleness(OpContext& context) const;

  Coordination coordination_;
  std::string shown_context_;  // or what its command answers
  std::string seen_token_;     // of a delete
  Kind kind_ = Kind::kPut;
  bool uses_reserve_ = false;
  bool grows_ = false;          // a full disk refuses it
  bool spares_chunks_ = false;  // of a delete: its context is of a key without chunks
  lattice::Dot retried_;        // the dot of the earlier try
  OverwriteRounds rounds_;
  bool own_first_round_open_ = false;  // the next result of the store belongs to the first round
  // Where this node stands: as an owner, or in the first owner's stead. Always the first one's,
  // whoever can be reached: all that a stand-in writes of a key under its own name must be in one
  // row, or a write to another row would claim to have seen it (model/record/record.h, History).
  // Only ReuseFallbacks changes it, which copies the finished record.
  size_t own_place_;
  bool own_stands_in_;

  Outcome outcome_ = Outcome::kOpen;
  Outcome told_ = Outcome::kOpen;
  bool replicated_ = false;
  std::string record_;                 // joined, encoded; once replicated
  std::unique_ptr<BatchWrite> batch_;  // takes the place of `record_`
  WriteNotes notes_;
  Draft draft_ = Draft::kNone;
  storage::JoinVerb::OfDraft of_draft_;  // of `record_`
  bool has_confirmer_ = false;
  MonotonicTime commands_since_;  // when the first command arrived whose effect the record has
  std::vector<std::pair<PeerIndex, wire::WriteRequest>> sends_after_draft_;
  PlaceMask hints_after_draft_ = 0;  // that this node keeps once it stores the draft
  std::string own_failure_;          // why this node's own store has not done it, in brackets
  MonotonicTime begun_at_;           // here
  MonotonicTime sent_at_;
  MonotonicTime done_at_;
  Staleness::Write known_;
  Places owners_;
  Fallbacks fallbacks_;
  SecondZone second_zone_;
  PlaceMask patched_ = 0;  // were sent a patch, and get the record if they refuse it
  PlaceMask busy_ = 0;     // have refused it for now, and are asked again at `ask_again_at_`
  PlaceMask refused_ = 0;  // are reachable, and have refused it for good
  MonotonicTime ask_again_at_;
  bool patient_ = true;  // owners that say nothing have no stand-ins yet
};

}  // namespace eddy::node
