// The inside of a Node: the table of operations, and who handles what. See node/node.h for the
// contract.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "base/hybrid_clock.h"
#include "node/actor_lease.h"
#include "node/cluster/gossiper.h"
#include "node/cluster/view.h"
#include "node/hint_book.h"
#include "node/node.h"
#include "node/operation.h"
#include "node/operation_table.h"
#include "node/program.h"
#include "node/requests/blocked_clients.h"
#include "node/requests/chunk_books.h"
#include "node/requests/chunk_scan.h"
#include "node/requests/digest_read.h"
#include "node/requests/edit_queue.h"
#include "node/requests/elect_op.h"
#include "node/requests/finish_op.h"
#include "node/requests/forward_op.h"
#include "node/requests/get_op.h"
#include "node/requests/large_key.h"
#include "node/requests/program_op.h"
#include "node/requests/put_op.h"
#include "node/requests/recent_requests.h"
#include "node/requests/served_op.h"
#include "node/requests/transaction_op.h"
#include "node/requests/waiting_room.h"
#include "node/staleness.h"
#include "node/topology.h"
#include "node/transaction_pause.h"
#include "node/upkeep/background.h"
#include "node/upkeep/background_budget.h"
#include "node/upkeep/fences.h"
#include "storage/key.h"

namespace eddy::node {

class Node::Core {
 public:
  Core(NodeOptions options, BucketTable buckets, ring::Member self, cluster::View view,
       storage::Identity identity, Random random);

  void Coordinate(Now now, const Origin& origin, wire::ClientRequest&& request);
  void Block(Now now, uint64_t ticket, wire::ClientRequest&& request, Duration wait_max);
  void Unblock(Now now, uint64_t ticket);
  void Receive(Now now, NodeId from, wire::PeerMessage&& message);
  void Complete(Now now, storage::StoreResult&& result);
  void StoreFailed(const Error& error);
  void Follow(Now now, cluster::View view);
  void Follow(Now now, BucketTable table);
  void PeerUp(Now now, PeerIndex peer);
  void PeerDown(Now now, PeerIndex peer);
  void Tick(Now now);
  void BeginStop();

  // Before the effects are taken: no more keys join them.
  void SendDigestReads();
  // Likewise: what is to be stored may be what somebody waits for.
  void NoteChanges() {
    if (!room_.empty()) room_.Note(effects.verbs);
  }
  // Whether the time of one who waits is over before the next of two idle ticks.
  bool EndsSoon() const { return blocked_.next_end() < ticked_at_ + 2 * kIdleTickPeriod; }

  bool Ready(std::string_view* reason) const;

  Effects effects;
  NodeCounters counters;
  Peers peers;
  Topology topology;
  HintBook hints;
  BackgroundBudget budget;
  HedgeBudget hedges;
  Staleness staleness;
  ActorLease lease;
  BucketTable buckets;
  Background background;
  bool no_room = false;  // the store refuses puts
  bool reads_singly = false;
  TransactionPause pause;
  ProgramRunner run_program;  // null: there is none

  void Expect(uint64_t op) const { operations_.Fetch(op); }
  size_t operations() const { return operations_.size() + unsettled_.size() + pause.size(); }
  PauseState PauseStateAt(MonotonicTime now);
  std::array<TableSize, kTables> Tables() const;
  NodeId id() const { return peers.IdOf(kSelf); }
  const NodeOptions& options() const { return options_; }
  const cluster::Report& report() const { return report_; }

 private:
  // A new block of the lease on its way to the disk.
  struct LeaseRow {
    storage::Lease lease;
  };
  using Operation =
      std::variant<GetOp, PutOp, ElectOp, ProgramOp, ChunkScan, TransactionOp, FinishOp, ForwardOp,
                   DigestRead, ServedRead, ServedDigests, ServedWrite, ServedLease, LeaseRow>;

  // One of the writes of a program.
  struct Part {
    EditQueue::Edit edit;
    OpenedKey opened;                    // what it builds on
    types::ChunkedKey* large = nullptr;  // whose record it writes
  };

  // What a member has said of our lease.
  struct Witness {
    bool granted = false;
    MonotonicTime announced_at;
  };

  static constexpr Duration kAnnounceEvery = std::chrono::milliseconds(250);
  static constexpr size_t kWitnessedMax = 4096;

  OpContext Context(Now now) {
    return OpContext{now,       options_, peers,   counters, clock_,     hints,  budget, hedges,
                     staleness, effects,  opened_, parts_,   unsettled_, large_, pages_};
  }

  void Handle(OpContext& context, PeerIndex from, wire::ReadRequest&& request);
  void Handle(OpContext& context, PeerIndex from, wire::ReadReply&& reply);
  void Handle(OpContext& context, PeerIndex from, wire::DigestRequest request);
  void Handle(OpContext& context, PeerIndex from, wire::DigestReply reply);
  void Handle(OpContext& context, PeerIndex from, wire::WriteRequest&& request);
  void Handle(OpContext& context, PeerIndex from, const wire::WriteReply& reply);
  void Handle(OpContext& context, PeerIndex from, wire::SegmentReply reply);
  void Handle(OpContext& context, PeerIndex from, wire::ForwardRequest&& request);
  void Handle(OpContext& context, PeerIndex from, wire::ForwardReply&& reply);
  void Handle(OpContext& context, PeerIndex from, const wire::WaitNotice& notice);
  void Handle(OpContext& context, PeerIndex from, const wire::LeaseAnnouncement& announced);
  void Handle(OpContext& context, PeerIndex from, const wire::LeaseAnswer& answer);
  // What is about forgetting the dead.
  void Handle(OpContext& context, PeerIndex from, const wire::QuietRequest& request);
  void Handle(OpContext& context, PeerIndex from, const wire::QuietReply& reply);
  void Handle(OpContext& context, PeerIndex from, const wire::FencePassed& passed);
  void Handle(OpContext& context, PeerIndex from, wire::ReapRequest request);
  // What is about a partition as a whole.
  template <class Message>
  void Handle(OpContext& context, PeerIndex from, Message message) {
    background.Receive(context, from, std::move(message));
  }

  void CoordinateWrite(OpContext& context, const BucketProperties& bucket,
                       Coordination&& coordination, wire::ClientRequest&& request);
  // A retry of a write that is known: true if it was dealt with.
  bool RecogniseRetry(OpContext& context, Coordination* retry, RecentWrite* recent);
  // Whether a write had better be handed to another owner, since this node's store takes longer to
  // begin with it than that one's to end.
  bool OwnStoreIsSlow(MonotonicTime now, const Placement& placement);
  // What a client says that it has seen of the key. kInvalidArgument for a token that this cluster
  // has not made.
  Result<lattice::CausalContext> DecodeSeen(const Coordination& coordination,
                                            std::string_view token) const;
  Error ValueTooLarge(const wire::PutAction& put) const;
  std::optional<Error> CannotRestore(std::string_view record) const;
  void BeginPut(OpContext& context, const BucketProperties& bucket, Coordination&& coordination,
                wire::PutAction&& action);
  void BeginDelete(OpContext& context, Coordination&& coordination,
                   const wire::DeleteAction& action);
  void BeginRestore(OpContext& context, Coordination&& coordination, wire::RestoreAction&& action);

  // Makes an operation in the table, under the id that it gives next.
  template <class Op, class... Args>
  Op& Make(Args&&... args) {
    return operations_.Emplace<Op>(std::forward<Args>(args)...);
  }
  // A step of the operation was run: it is erased if that has ended it.
  template <class Op>
  void Settle(uint64_t id, Op& op, bool ended);
  // Runs a handler on an operation of type Op; one that is gone or another kind makes the message
  // late.
  template <class Op, class Run>
  void With(uint64_t id, Run run);
  // After any handler of a write: what retries will be told, and to whom they will be handed.
  void RememberOutcome(PutOp& op);
  void RememberCoordinator(ForwardOp& op);

  // Whom commands that depend on what a key holds are for.
  std::optional<PeerIndex> FirstOwner(const Placement& placement) const;
  void CoordinateEdit(OpContext& context, Coordination&& coordination, wire::EditAction&& action);
  void Queue(OpContext& context, EditQueue::Edit&& edit);
  // A put, delete or record to restore, of a linearizable bucket: as an edit.
  void CoordinateVoted(OpContext& context, Coordination&& coordination,
                       wire::ClientRequest&& request);
  // The owners of a key of such a bucket differ, and only a change makes them equal.
  // `promised`: the number of the greatest round that one of them knows of.
  void Level(OpContext& context, std::string_view key, uint64_t promised);
  // Those of which that was found, each now and then; then reads that have met one begin anew.
  void LevelDue(OpContext& context);
  void Differs(const std::string& key, uint64_t promised) {
    Difference& difference = differing_[key];
    difference.promised = std::max(difference.promised, promised);
    difference.due = true;
  }
  // The read that the queue of a key waits for (core_opening.cc): with others, or else alone.
  void ReadForEdits(OpContext& context, const Coordination& read);
  // Of `key`, which lies where that of `read` does. `program`: as in OpenedKey. False: it cannot.
  bool ReadWithOthers(OpContext& context, const Coordination& read, std::string_view key,
                      uint64_t program);
  // Asks the others again for a key whose read is under way, where that costs little.
  void CheckForEdits(OpContext& context, const Coordination& read);
  // Adds the key to a digest read that has not left yet, and returns its id; 0: none can take it.
  uint64_t AskDigests(OpContext& context, const Coordination& read, std::string_view key,
                      DigestRead::Purpose purpose);
  void ReadAlone(OpContext& context, Coordination read, uint64_t program);
  static Error TooManyOperations() {
    return {Code::kBusy, "too many operations are in flight on this node; slow down"};
  }
  bool HasEnded() const {
    return !opened_.empty() || !parts_.empty() || !large_.empty() || !pages_.empty() ||
           room_.HasChanged();
  }
  // What waited for reads and parts that have ended goes on. After whatever may have ended one.
  void GoOn(OpContext& context) {
    if (HasEnded()) BeginOpened(context);
  }
  void BeginOpened(OpContext& context);
  // How the store knows the request again; nullopt for those that have no id.
  std::optional<storage::EditVerb::Request> RequestOf(Now now,
                                                      const Coordination& coordination) const;
  // `opened`: as the key was read; what it has told one edit, the next one finds here. Returns the
  // terms that it is made on; nullopt: it has got no dots, and is answered.
  std::optional<types::EditTerms> BeginEdit(OpContext& context, EditQueue::Edit&& edit,
                                            OpenedKey* opened);

  // `words`: kProgramCommand, its bytes, and its keys.
  void CoordinateProgram(OpContext& context, Coordination&& coordination,
                         std::span<const std::string_view> words);
  // Has its keys read, and lets them go after that.
  void OpenKeys(OpContext& context, uint64_t program);
  void LetGo(OpContext& context, uint64_t program);
  void RunProgram(OpContext& context, uint64_t program);
  void WriteProgram(OpContext& context, uint64_t program);
  void EndPart(OpContext& context, EndedPart&& part);
  void EndProgram(OpContext& context, uint64_t program, wire::ClientReply&& reply);
  // It is no more, and that has come of it.
  void AnswerProgram(OpContext& context, uint64_t program, const std::vector<Origin>& origins,
                     wire::ClientReply&& reply);

  // --- Transactions. See TransactionOp and FinishOp.

  // `coordination`: of its first key.
  void CoordinateTransaction(OpContext& context, Coordination&& coordination,
                             std::vector<Origin> origins, std::string program,
                             const std::vector<std::string>& keys, bool across_buckets);
  // `words`: see model/types/key_steps.h.
  void CoordinateSteps(OpContext& context, Coordination&& coordination, std::string&& words);
  // A program in a linearizable bucket needs these as well.
  void MakeTransaction(OpContext& context, uint64_t program, const std::vector<std::string>& more);
  Status AddKey(TransactionOp* transaction, std::string_view name);
  // Another try.
  void BeginTransaction(OpContext& context, uint64_t id);
  void GoOnWithTransaction(OpContext& context, uint64_t id);
  void RunTransaction(OpContext& context, uint64_t id);
  void EndTransaction(OpContext& context, uint64_t id);
  void TickTransactions(OpContext& context);
  void ResumeTransactions(OpContext& context);
  void SendAsks(OpContext& context, uint64_t id, std::vector<Ask>&& asks, Duration left);
  // Whether it was one of these.
  bool AnsweredAsk(OpContext& context, EndedPart* part);

  // Somebody has met a key that this transaction holds.
  void Meet(OpContext& context, const std::string& key, std::string_view holder);
  void Finish(OpContext& context, std::string record, bool committed,
              std::vector<std::string> keys);
  void Finish(OpContext& context, FinishOp&& finish);
  void GoOnToFinish(OpContext& context, uint64_t id);
  // Whether an edit has to wait until the key is let go, or was refused since it is held.
  bool HoldUp(OpContext& context, const OpenedKey& opened, EditQueue::Edit* edit);
  bool HoldUpProgram(OpContext& context, OpenedKey* opened, uint64_t program);
  // Whoever waits for that looks again.
  void LetOn(OpContext& context, const std::string& key);
  // Another owner has voted for that.
  void NoteHeld(MonotonicTime now, const wire::WriteRequest& request);

  // --- Programs that wait for their keys, at the node of their client. See BlockedClients.

  void AskFor(OpContext& context, uint64_t ticket);
  // What has become of one of them.
  void EndBlocked(OpContext& context, wire::ClientReply&& reply);
  void AnswerBlocked(uint64_t ticket, wire::ClientReply&& reply);
  // Of one who was told nothing else.
  wire::ClientReply Over(RequestId request) const;
  // An answer that comes after the one that he waits there; true: it is dealt with.
  bool TakeLateAnswer(OpContext& context, PeerIndex from, wire::ForwardReply* reply);
  // Nobody waits any longer for these; and asks where they wait to let them go.
  void EndClients(OpContext& context, const std::vector<uint64_t>& tickets);
  void TakeLeave(OpContext& context, const std::vector<uint64_t>& tickets);
  void LoseWaitingPlaces(OpContext& context, PeerIndex at);
  std::optional<PeerIndex> FirstOwnerFor(const wire::ClientRequest& request) const;
  void TickWaiting(OpContext& context);
  void ReviewBlocked(OpContext& context);

  // --- And at the first owner of the keys. See WaitingRoom.

  // False: the program is not to run, and that was answered.
  bool EnterRoom(OpContext& context, const ProgramOp& program);
  // It has found nothing.
  void SleepProgram(OpContext& context, uint64_t program, ProgramOutput&& output);
  void WakeWaiting(OpContext& context);
  // Answers what has become of it.
  void LeaveRoom(OpContext& context, std::optional<PeerIndex> from, RequestId name);
  void EmptyRoom(OpContext& context);

  // --- Large collections (core_large.cc).

  // What has come to such a key without knowing it goes on here.
  void TakeLarge(OpContext& context, LargeRequest&& request);
  // Whether these edits make one of the key, or it is one.
  bool IsLarge(const std::string& record, std::span<const EditQueue::Edit> edits) const;
  void BeginCommands(OpContext& context, OpenedKey&& opened, std::vector<EditQueue::Edit>&& edits);
  // False: it cannot tell without the others' chunks, and nothing was done.
  bool LookByNames(OpContext& context, const LargeRequest& request);
  void RunCommands(OpContext& context, uint64_t program);
  bool RunCommand(WallTime now, const ProgramOp::Key& key, LargeCommand* command);
  // Those for which their turn had no room are the first of the next one, if they have time left.
  void PutBackCommands(OpContext& context, ProgramOp& program);
  void EndCommands(OpContext& context, uint64_t program, wire::ClientReply&& reply);
  void OpenLarge(OpContext& context, ProgramOp& program, ProgramOp::Key* key);
  // What the operation's keys are lacking, or have to empty, is asked for; false: that is nothing.
  bool FetchChunks(OpContext& context, uint64_t program);
  bool ClearChunks(OpContext& context, uint64_t program);
  size_t ChunksAtOnce() const;
  void ReadChunks(OpContext& context, uint64_t program, std::span<const std::string> keys);
  void ReadChunkAlone(OpContext& context, uint64_t program, const std::string& key);
  void BeginScan(OpContext& context, uint64_t program, const std::string& key,
                 const std::string& from);
  void TakeChunk(OpContext& context, OpenedKey&& opened);
  void TakePage(OpContext& context, ChunkPage&& page);
  void UsePage(OpContext& context, ProgramOp& program, ChunkPage&& page);
  // All that was awaited has come.
  void GoOnLarge(OpContext& context, uint64_t program);
  // The writes of those of the operation's keys that are large.
  void AddLargeParts(OpContext& context, ProgramOp& program, std::vector<Part>* parts);
  void ReturnBooks(OpContext& context, ProgramOp& program);

  bool MayBeHintedFor(NodeId owner) const;
  std::vector<NodeId> HintOwnersOf(const OpContext& context, const storage::RecordKey& key) const;

  // Of the others' health what is news in this view.
  void Believe(const cluster::View& view);
  // Goes by the layouts of the present view. Most news is of others' progress and changes nothing.
  void FollowLayouts(OpContext& context);
  // Which live version reads go by.
  uint64_t ReadingNow() const;
  // Says how far this node has come with the layouts.
  void ReportProgress(OpContext& context);

  // Nothing is kept here for others, and there is one layout; another number if that was not so
  // meanwhile.
  std::optional<uint64_t> QuietEpoch() const;
  void AnswerQuiet(OpContext& context, PeerIndex to, uint64_t id);
  void PassFence(MonotonicTime now, PeerIndex asker, uint64_t id, uint64_t version);
  void TickReaping(OpContext& context);

  void RenewLease(OpContext& context);
  void AnnounceLease(OpContext& context, PeerIndex to);
  void AnnounceLeaseToAll(OpContext& context);
  void LoseActor(OpContext& context);
  void ConfirmLease(Now now);

  const NodeOptions options_;
  Random random_;
  HybridClock clock_;

  OperationTable<Operation> operations_;
  RecentRequests recent_;
  EditQueue edits_;
  // Of keys that wait there: the number of a round that some owner has promised, greater than that
  // which this node may lead them by.
  std::map<std::string, uint64_t> contested_;
  std::vector<uint64_t> unsent_reads_;  // digest reads that this turn has begun
  size_t turn_reads_ = 0;               // for edits, in this turn
  size_t busy_turns_ = 0;               // in a row, with more of them than lone_reads
  std::vector<OpenedKey> opened_;
  std::vector<EndedPart> parts_;
  std::vector<LargeRequest> large_;
  std::vector<ChunkPage> pages_;
  ChunkBooks books_{options_.chunks};
  struct Difference {
    uint64_t promised = 0;
    bool due = false;
    MonotonicTime at;  // not before
  };
  std::map<std::string, Difference> differing_;  // by key
  std::vector<Unsettled> unsettled_;             // reads that are asked again at the next tick
  std::set<uint64_t> transactions_;
  uint64_t transactions_begun_ = 0;                         // or scripts; or begun to be finished
  std::map<std::string, uint64_t, std::less<>> finishing_;  // by record
  uint64_t asked_ = 0;                                      // names what operations ask
  // By that: what it is about, and of which try.
  std::map<uint64_t, std::pair<size_t, uint32_t>> asks_;
  // Keys that were held when this node has voted last, and when it looks what became of them.
  std::map<std::string, MonotonicTime> resting_;
  BlockedClients blocked_;
  WaitingRoom room_;
  bool first_owners_changed_ = false;  // perhaps, since the last review
  MonotonicTime review_waiting_at_;
  uint32_t reviews_ = 0;
  MonotonicTime ticked_at_;
  bool stops_ = false;
  Fences fences_;

  // Our lease as the other members see it.
  std::map<PeerIndex, Witness> witnesses_;
  uint64_t announcement_;  // names the lease announced last; an answer to another one says nothing
  std::optional<MonotonicTime> started_at_;  // as a member
  bool confirmed_ = false;

  cluster::View view_;
  cluster::Report report_;
  // Something that was placed by an older topology may be under way still.
  bool draining_ = false;
  uint64_t reading_ = 0;
  // What the topology goes by: the oldest and newest live versions, which of them reads go by, and
  // whether this node is a member.
  std::optional<std::tuple<uint64_t, uint64_t, uint64_t, bool>> going_by_;
  std::optional<uint64_t> filling_;  // the version that this node is being filled for

  // The others' leases as we have witnessed them.
  std::map<ActorId, storage::Lease> witnessed_;
};

}  // namespace eddy::node
