// The replicated log of one colocated database, as its leader keeps it
// (docs/internals/decisions/replicated-log.md). Commands run at once, on what earlier ones have
// left. Their changes and replies wait here, in entries, until a majority has voted for them:
//
//   open entries ──▶ being voted on ──▶ decided ──▶ applied to the records of a majority
//                                       (replies leave)    (by the next vote)
//
//   closed ── a read ──▶ electing ──▶ recovering ──▶ open ── a vote fails ──▶ closed
//
// Invariants: one vote is in flight at a time. A replica's records hold only decided changes. The
// row that is voted on holds every change that a majority has not applied. Part of the node, on its
// thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "model/record/round.h"
#include "node/features/log/listings.h"
#include "node/features/log/log_entry.h"
#include "node/features/log/messages/log_messages.h"
#include "node/features/log/messages/log_pages.h"
#include "node/features/log/messages/page_reads.h"
#include "node/features/log/messages/reply_records.h"
#include "node/features/log/recent_programs.h"
#include "node/features/log/replica_backlog.h"
#include "node/inbox.h"
#include "node/services.h"
#include "storage/features/log/clearings.h"
#include "storage/features/log/log_outcomes.h"

namespace eddy::node {

// The encoded key of the database's row (storage/features/log/log_row.h).
std::string LogKeyOf(std::string_view database);
// The replicas that vote on that row, also after the database has lost its log.
Result<Topology::Placed> PlaceLog(const Services& node, const std::string& database);

inline Error LeaderOfLogIsChanging() {
  return {Code::kBusy, "the database's leader is changing; try again", Reason::kSuperseded};
}

class DatabaseLog {
 public:
  DatabaseLog(const Services& services, std::string database);

  const std::string& key() const { return key_; }  // of its row, encoded
  // Differs after each election and each flush; 0: it is not open. What was read in one term is not
  // valid in the next.
  uint64_t term() const { return state_ == State::kOpen ? term_ : 0; }

  // Whether keys may be read now.
  bool MayRead() const { return state_ == State::kOpen && confirmed_ == ConfirmationsNeeded(); }
  // Likewise. Otherwise the key comes back as `unread` in Inbox::opened when
  // they may, or with an error. `run`: as in OpenedKey::program.
  bool MayRead(OpContext& context, const Coordination& read, uint64_t run);
  // The key's record if a majority may not have it yet, and else null. Valid until the next call
  // that changes the log.
  const std::string* Unapplied(std::string_view key) const;
  // The names of such records among the chunks of this key.
  std::vector<std::string> UnappliedChunksOf(const std::string& key) const;
  // Whether this node's own replica has all other records, so that they need no quorum read.
  bool has_all_records() const;
  // Since when the node has to copy what the other replicas hold for that; nullopt: it need not.
  std::optional<MonotonicTime> copies_since() const;
  void NoteCopied() { copies_since_.reset(); }
  // The records have been written without the log, so nothing that this term has read is valid.
  void ForgetRecords(MonotonicTime now) {
    ++term_;
    copies_since_ = now;
  }

  // The entry that takes the next changes, which is valid until the next call that changes the log.
  // All four require an open log.
  LogEntry& OpenEntry();
  storage::LogOutcomes& outcomes() { return outcomes_; }
  RecentPrograms& programs() { return programs_; }
  // For types::EditTerms::new_round: greater than any earlier one of this database.
  uint64_t NextLockNumber(OpContext& context);
  size_t replies_waiting() const;
  // These two add to `entry`, so that they are decided together with their command's changes.
  void AddOutcome(const storage::LogOutcomes::Request& request, std::string_view reply,
                  WallTime now, LogEntry* entry);
  void AddMessages(std::vector<wire::Publication> published, WallTime now, LogEntry* entry);
  // Answers a request whose outcome is LogOutcomes::kInRecord.
  void AnswerFromRecord(OpContext& context, RequestId request, const Coordination& resent);
  // Takes the messages of another leader, or what a member confirms to this one.
  void Receive(OpContext& context, PeerIndex from, const wire::Publication& notice);

  // The time for the next command. It stands still while this node's clock is behind that of an
  // earlier command, so that nothing returns that was seen to have expired.
  WallTime TimeAt(WallTime clock);
  // The next leader starts from this time. Only votes that sync advance it.
  WallTime voted_time() const { return voted_time_; }

  // Puts the change of a record into `entry`, and returns `after` with its generation. Both
  // records are encoded.
  const std::string& Change(WallTime now, LogEntry& entry, std::string key, std::string before,
                            std::string after);

  // Every record of the database has to pass through these before a command sees it.
  const storage::Clearings& clearings() const { return clearings_; }
  // Deletes the clearing's range in `entry`, apart from the records that change later.
  void Clear(OpContext& context, LogEntry& entry, storage::Clearing clearing);
  Listings& listings() { return listings_; }

  // For node/features/log/clearing_sweeps.h.
  uint64_t newest_entry() const { return entries_begun_; }
  bool HasApplied(uint64_t entry) const;
  void ApplySoon() { wants_vote_ = true; }
  void EndClearing(uint64_t generation);
  bool HasOtherLeader() const;
  // Between these two, HasChanged tells whether a read may have missed a change of the key.
  void BeginWatch();
  void EndWatch() { watched_.reset(); }
  bool HasChanged(const std::string& key) const { return !watched_ || watched_->contains(key); }

  // The reply leaves when a majority has applied every change that was acknowledged before. Its
  // result is `result`, or the default one if it has to wait for an election.
  void AwaitApply(OpContext& context, LogReply reply, ListingReply result = {});
  // Likewise, but first it waits a moment for the sweep of a flush.
  void AwaitSweep(OpContext& context, LogReply reply);
  // Like AwaitApply. For some time from the reply on, entries publish the keys that they change.
  void Track(OpContext& context, LogReply reply);
  // Another node may lead the database now, so a vote has to precede the next read.
  void NeedConfirmation() { ++confirmations_needed_; }
  // A replica has promised a later round, and so stores nothing of this term. If that lasts
  // although the others vote, its candidate has lost, and this node elects itself again.
  void NoteRefusal(MonotonicTime now);

  bool is_voting() const { return voting_.has_value(); }
  // Whether Vote would begin one.
  bool has_due_vote() const;
  void Vote(OpContext& context);
  // False from both: it is the result of another log's operation.
  bool Take(OpContext& context, const OpenedKey& opened);
  bool Take(OpContext& context, const AppendResult& result);
  void Tick(OpContext& context);

  // Of the last vote; 0 unless this node leads.
  size_t row_bytes() const { return state_ == State::kOpen && !HasOtherLeader() ? row_.size() : 0; }
  bool is_idle() const;
  bool HasAppliedAll() const { return HasApplied(entries_begun_); }

 private:
  enum class State : uint8_t { kClosed, kElecting, kRecovering, kOpen };
  struct WaitingRead {
    std::string key;
    uint64_t run = 0;
    MonotonicTime deadline;
  };
  // What the vote in flight does besides deciding its entry.
  struct Voting {
    LogEntry entry;
    bool applies = false;
    uint64_t confirms = 0;    // ConfirmationsNeeded() when it began
    uint64_t last_entry = 0;  // whose outcomes and messages the row holds
  };

  uint64_t ConfirmationsNeeded() const {
    return confirmations_needed_ + node_.lease.rounds().begin;
  }
  bool has_waiters() const { return !reads_.empty() || !barriers_.replies.empty(); }
  // Whether replies wait until their entry is applied.
  bool WritesThrough() const { return !node_.buckets.Find(database_).keeps_log(); }
  Result<Topology::Placed> Place() const;
  void Elect(OpContext& context);
  // Takes the result of the election, or of the read of a page.
  Status ContinueElection(OpContext& context, const OpenedKey& opened);
  Status Recover(OpContext& context, const PageReads& found);
  void Open(OpContext& context);
  // Begins or ends the invalidations with this entry, which has to be the newest.
  void ReviewTracking(Now now, LogEntry* entry);
  LogEntry TakeNextEntry(OpContext& context);
  // Whether the entry is applied by a vote of its own, which leaves the row as it is. That costs a
  // sync, and saves every replica from writing the entry's values into a second row.
  bool AppliesAlone(const LogEntry& entry) const;
  // Appends the log's row to the records of the vote that begins.
  void AppendRow(std::vector<AppendOp::Row>* rows);
  std::string NextRow(const LogEntry& entry, uint64_t last_entry);
  // Fails the entries. Reads wait for the next election, unless another node should lead.
  void Close(OpContext& context, const AppendResult& why);
  void EndSweepWaits(OpContext& context);
  void EndReads(OpContext& context, const std::optional<Error>& error);
  void EndWaiting(OpContext& context, const std::optional<Error>& error);

  const Services node_;
  const std::string database_;
  const std::string key_;

  State state_ = State::kClosed;
  uint64_t term_ = 0;
  uint64_t epoch_ = 0;  // of the topology at the last tick
  uint64_t op_ = 0;     // the election or the vote in flight; 0: none
  uint32_t failures_ = 0;
  MonotonicTime elects_at_;
  MonotonicTime election_deadline_;
  std::optional<PageReads> page_reads_;  // the last part of an election
  MonotonicTime heeds_refusals_at_;
  uint64_t confirmations_needed_ = 0;
  uint64_t confirmed_ = 0;
  std::vector<WaitingRead> reads_;
  LogEntry barriers_;  // replies of AwaitApply, until the log is open
  ReplyRecords reply_records_{node_, database_};
  LogMessages messages_{database_};
  MonotonicTime tracked_until_ = MonotonicTime::min();
  WallTime time_;
  std::vector<LogReply> sweep_waits_;

  // Of the term.
  lattice::Ballot ballot_;
  std::string row_;  // as last sent; empty: none was
  bool row_has_changes_ = false;
  bool row_has_messages_ = false;
  WallTime voted_time_;
  uint64_t lock_number_ = 0;
  storage::LogOutcomes outcomes_;
  LogPages pages_{&database_, &node_.options, &outcomes_, &messages_};
  storage::Clearings clearings_;
  Listings listings_;
  std::optional<std::set<std::string>> watched_;  // encoded keys
  RecentPrograms programs_;
  uint64_t entries_begun_ = 0;
  std::deque<LogEntry> open_;
  std::optional<Voting> voting_;
  LogEntry decided_;  // not yet applied
  ReplicaBacklog backlog_;
  MonotonicTime voted_at_;
  bool wants_vote_ = false;  // although no entry is open
  std::optional<MonotonicTime> refused_since_;
  bool wants_new_round_ = false;
  std::optional<MonotonicTime> copies_since_;
  lattice::Author author_;  // when the copying began
};

}  // namespace eddy::node
