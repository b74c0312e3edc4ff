// A node of the ring: coordinator and replica (Dynamo, sections 4.5 and 4.6), as a pure value
// machine. Time, requests, messages and storage results come in; effects go out. It knows no
// socket, disk, clock or thread, so the same class runs in eddyd over libuv and RocksDB and in the
// simulator over virtual time.
//
// The caller's part:
//   - calls from one thread, with `now.monotonic` never going back;
//   - takes the effects after every call (or after a batch of calls) and performs all of them:
//     sends may be lost, repeated or late, but those to one peer over one connection keep their
//     order; store verbs are executed in order and completed as storage/store.h says; every request
//     submitted is answered exactly once;
//   - calls Tick again within TickPeriod, which may get shorter with every other call.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/table_size.h"
#include "base/time.h"
#include "model/types/chunks/chunks.h"
#include "node/background/background_budget.h"
#include "node/cluster/view.h"
#include "node/effects.h"
#include "node/features/commands/programs/program.h"
#include "node/features/log/messages/key_events.h"
#include "node/features/regions/regions_report.h"
#include "node/health/link_state.h"
#include "node/health/store_state.h"
#include "node/hinted_handoff/hint_book.h"
#include "node/routing/bucket.h"
#include "node/routing/staleness.h"
#include "ring/layout.h"
#include "ring/member.h"
#include "storage/identity.h"
#include "storage/store.h"
#include "wire/hello.h"
#include "wire/key_list.h"

namespace eddy::node {

struct NodeOptions {
  // Of the ring that it goes by while it knows no cluster.
  unsigned partition_bits = ring::kPartitionBitsDefault;
  Duration deadline_default = std::chrono::seconds(2);
  Duration deadline_max = std::chrono::seconds(60);
  // When a read asks one more replica: after what 19 in 20 take another one, within these.
  Duration hedge_min = std::chrono::milliseconds(5);
  Duration hedge_max = std::chrono::milliseconds(200);
  // Who usually takes more than twice as long as another one that could be asked instead, and this
  // besides, is asked after that one: far enough that noise does not move the load about, and that
  // zones which are close share it.
  Duration slack = std::chrono::milliseconds(1);
  // Among equally good replicas, a read prefers one that other reads have asked in the same turn.
  bool gathers_reads = true;
  // How long a request waits for a reachable replica before it uses a fallback node in its place.
  // That replica may be only slow, and then quorums with the fallback node need not overlap.
  Duration stand_in_after = std::chrono::milliseconds(1400);
  // How long a starting node waits for its peers to confirm its lease before it goes on without
  // them.
  Duration lease_wait = std::chrono::seconds(1);
  // How long a blocked client waits for its leader to confirm that it has left.
  Duration leave_wait = std::chrono::milliseconds(250);
  size_t operations_max = 64 * 1024;       // in flight; beyond: kBusy
  size_t recent_requests_max = 64 * 1024;  // remembered for retries
  size_t value_bytes_max = 16 * 1024 * 1024;
  types::ChunkLimits chunks;       // of collections
  uint32_t range_rows_max = 1024;  // that a replica lists of a table at once
  // Of what running scripts write beyond the size of their keys
  // (node/features/commands/programs/growth_gate.h), and as much again of their large replies
  // (node/features/commands/programs/reply_gate.h).
  size_t script_growth_bytes_max = size_t{4} << 20;
  // Of the records of all keys of one transaction or script, which are in memory together.
  size_t program_record_bytes_max = size_t{128} << 20;
  // Of the records of answered writes that still wait for a slow replica, besides the largest.
  // Beyond, that replica gets hints.
  size_t lingering_bytes_max = size_t{32} << 20;
  // Of a record with so many bytes an edit sends only what has changed
  // (storage/records/record_patch.h).
  size_t patch_bytes_min = 384;
  // A longer reply does not go into the row of a replicated log
  // (node/features/log/messages/reply_records.h).
  size_t row_reply_bytes_max = size_t{16} << 10;
  // Of the old replies and messages in that row. More go into pages
  // (node/features/log/messages/log_pages.h), and so many pages are rewritten as one.
  size_t row_kept_bytes_max = size_t{4} << 10;
  size_t log_pages_max = 256;
  // So many reads for edits in a turn go each by itself, and the others together
  // (node/features/commands/digest_read.h). Where turns have more than that, only in some of them.
  size_t lone_reads = 1;
  storage::Durability durability = storage::Durability::kSync;
  BackgroundBudget::Options background;
  // How often each pair of owners compares each partition; zero: never.
  Duration anti_entropy_period = std::chrono::seconds(60);
  // How long a deleted or expired key is seen to be dead before it is forgotten, when all members
  // can be reached (node/tombstones/reaper.h); zero: never.
  Duration reap_after = std::chrono::hours(1);
  // Of each of the census's schedules of garbage (storage/census/token_schedule.h).
  size_t garbage_entries_max = 32 * 1024;
  // Keys of caches whose last use is remembered (node/features/caches/key_uses.h).
  size_t key_uses_max = 128 * 1024;
  // Of the census's lists of the keys of caches (storage/census/live_keys.h).
  size_t cache_lists_bytes_max = size_t{16} << 20;
  // The part of a size limit that all nodes together may write between two counts of the bucket
  // (node/features/caches/write_credit.h).
  uint64_t cache_credit_percent = 5;
  // How often all that is stored is read, and so checked; zero: only after a start.
  Duration scrub_period = std::chrono::days(7);
  // How old a hash tree becomes before it is built anew; zero: any age.
  Duration tree_age_max = std::chrono::days(7);
  // Of the notes that wait for one region. Beyond, they are dropped
  // (node/features/regions/outbox.h).
  uint64_t outbox_bytes_max = uint64_t{1} << 30;
  // Of the records that are on their way to one region (node/features/regions/parcel_sender.h).
  size_t parcel_bytes_max = size_t{16} << 20;
};

// A partition that this node shares with other owners.
struct SyncState {
  uint32_t partition = 0;
  // Of the owner and number of replicas that was found equal least lately; nullopt: one never was.
  std::optional<MonotonicTime> equal_at;
  // Of those with whom it is for this node to begin; MonotonicTime::max() if there are none.
  std::optional<MonotonicTime> begun_equal_at;
  bool under_way = false;
};

// What this node copies from one that held it before, because the newest layout gives it to this
// one. A partition is compared with each of those that held it, and for each number of replicas
// that buckets have.
struct FillSource {
  NodeId from;
  size_t comparisons = 0;
  size_t copied = 0;   // of them, after which all was here that the other one had
  size_t checked = 0;  // likewise, when nobody could write past this node any more
  uint64_t records = 0;
  uint64_t bytes = 0;
};
struct NodeFilling {
  std::optional<MonotonicTime> since;  // nullopt: nothing is to be filled
  std::vector<FillSource> sources;
  size_t partitions = 0;
  size_t copied = 0;              // of them, that one of the former owners has given whole
  size_t checked = 0;             // that all have, when nobody could write past this node any more
  std::vector<uint32_t> missing;  // the partitions that are not copied
};

// The builds of the Merkle trees that this node lacks.
struct TreeProgress {
  size_t failing = 0;                          // partitions whose builds fail again and again
  std::optional<MonotonicTime> began_at = {};  // of the build that runs; nullopt: none does
  uint64_t token = 0;                          // that it has reached
};

// How long another member's answers usually take this node of late, or its own store; nothing where
// clients have had no need of it lately.
struct AnswerTimes {
  std::optional<Duration> read;
  std::optional<Duration> write;  // until it is durable there; of its own store, until it is taken
  // Others are asked before it, since one of these takes so much longer than theirs.
  bool slow = false;
};

// Of a pause of transactions (node/features/commands/transactions/transaction_pause.h).
struct PauseState {
  bool paused = false;
  uint64_t running = 0;  // transactions and scripts that this node runs or finishes
  // Changes whenever it begins one of them, and with a restart. A reader that meets a lock makes it
  // finish a transaction even during a pause.
  uint64_t activity = 0;
};

class Node {
 public:
  // While something is under way, so that deadlines and hedges are met; and else, when there is
  // only gossip to keep up and background work to begin.
  static constexpr Duration kTickPeriod = std::chrono::milliseconds(5);
  static constexpr Duration kIdleTickPeriod = std::chrono::milliseconds(50);

  // `self`: this process as a member of a cluster, its id that of `identity`.
  Node(NodeOptions options, BucketTable buckets, ring::Member self, cluster::View view,
       storage::Identity identity, Random random);
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // A client's request. Answered under `ticket` in some later effects: done, not done, or outcome
  // unknown.
  void Submit(Now now, uint64_t ticket, wire::ClientRequest&& request);
  // For the requests that are submitted or forwarded here from now on: a read that would load more
  // bytes is not answered, but comes back in Effects::oversized. Zero, as at first: no limit.
  void LimitReads(uint32_t bytes_max);
  // A program (node/features/commands/programs/program.h) that may wait until there is something in
  // its keys: so long at most; zero: for ever. Answered likewise; with wire::Waiting::kOver where
  // it has done nothing, since its time is over or after Unblock. `ticket` is never used again.
  void Block(Now now, uint64_t ticket, wire::ClientRequest request, Duration wait_max);
  // Nobody waits for it any longer: it is answered soon, as it may have been already.
  void Unblock(Now now, uint64_t ticket);
  // Whether a leader has found nothing for it, so that it sees every write from now on.
  bool HasWaited(uint64_t ticket) const;
  // Sends a message to the subscribers of the other members that `wants` accepts, without a log
  // (node/features/log/messages/direct_messages.h). Requires storage::kFormatOfOrderedMessages.
  void Publish(Now now, const wire::Publication& message, const std::function<bool(NodeId)>& wants);
  // Programs wait for this call, so that those which arrive together share one batch
  // (node/features/commands/programs/program_queues.h). While has_groups(), the caller is to submit
  // the input that it has at hand, and then to call this.
  void BeginGroups(Now now);
  bool has_groups() const;
  // A message from a member, none of the cluster's own (node/cluster/messages.h). Anything
  // malformed is counted and dropped.
  void Receive(Now now, NodeId from, wire::PeerMessage&& message);
  // A result of a store verb that this node asked for.
  void Complete(Now now, storage::StoreResult&& result);
  // Such a result comes soon: the memory of its operation is fetched meanwhile. Changes nothing.
  void Expect(const storage::StoreResult& result) const;
  // Likewise before a peer's reply, for which any id will do, and before a client's request.
  void ExpectReply(uint64_t op) const;
  void ExpectRequest() const;
  // Whether every key is read by messages of its own from now on, so that a trace can follow them.
  void ReadSingly(bool singly);
  // A verb of somebody else has failed: the store may have forgotten what it took from this node.
  void StoreFailed(const Error& error);
  // From now on this node goes by that view, and says how far it has come.
  void Follow(Now now, cluster::View view);
  const cluster::Report& report() const;
  // And by these buckets: before any view with the layout that their numbers of replicas count from
  // (BucketTable::replicas_since).
  void Follow(Now now, BucketTable buckets);
  // What the transport knows: whether messages to `peer` have a way now.
  void PeerUp(Now now, NodeId peer);
  // `closed`: by the peer's machine, after all that it has sent over the connection was received.
  void PeerDown(Now now, NodeId peer, bool closed = false);
  // The peer's process runs, although its event loop has been busy for long.
  void PeerBusy(Now now, NodeId peer);
  // A script has kept this node or a peer busy until now
  // (node/features/commands/programs/script_time.h). Unlike all other functions, this one may be
  // called from within the program runner.
  void NoteScriptTime(Now now, MonotonicTime since);
  // Whether the store refuses what needs room (storage/store.h): clients' puts then go to another
  // owner, which finds a stand-in for this one, and this node resigns as a key leader.
  // Caches stop growing then; they shrink if the store refuses `caches_too`.
  void NoRoom(bool refused, bool caches_too = false);
  // False if there is no other member, or one of them has said that its disk is full.
  bool OthersHaveRoom() const;
  // Whether that member, which may be this node, has said that its disk is full.
  bool IsFull(NodeId member) const;
  // Replaces the expired values that this node holds by tombstones now, so that their disk space
  // can be freed (Reaper::ReleaseExpired); and whether that is still going on.
  void ReleaseExpired();
  bool releases_expired() const;
  // The caller submits each eviction at once, because writers may be waiting for it, and calls
  // EvictionEnded with its reply.
  bool has_evictions() const;
  std::vector<Eviction> TakeEvictions();
  void EvictionEnded(uint64_t bytes, bool deleted);
  // Who runs what comes to this node as the first owner of several keys
  // (node/features/commands/programs/program.h).
  void SetProgramRunner(ProgramRunner runner);
  // Borrows it. Null: no keyspace events are wanted.
  void SetKeyEvents(KeyEvents* events);
  LoggedEvents LoggedEventsOf(std::string_view bucket) const;
  // Optional: without it a program finds one undeclared key in each run.
  void SetLocalReader(LocalReader reader);
  // Without one, the leader of a replicated log reads every key from a quorum.
  void SetReplicaReader(ReplicaReader reader);
  // Without one, a program reads all its keys at once, however large they are.
  void SetSizeEstimator(SizeEstimator estimate);
  // Without one, only the replies that have not left the node delay the next large one.
  void SetReplyRoom(ReplyRoom has_room);
  // New transactions and scripts wait so long; zero: they wait no longer.
  void PauseTransactions(Now now, Duration length);
  PauseState pause_state(Now now) const;
  // Deadlines, hedges, lease renewal.
  void Tick(Now now);
  // The most that may pass from now to the next Tick.
  Duration TickPeriod() const;

  // Begins no more of what nobody waits for, so that what is under way can come to an end; clients
  // who wait for a key are answered, and those of others go elsewhere.
  void BeginStop();
  // Whether key leadership is passing from or to this node (node/features/leaders/leadership.h).
  // After BeginStop it should keep its connections until that is over.
  bool hands_over() const;
  // Call these two before each Tick. `used`: by this thread, since it started.
  void NoteStore(const StoreState& store);
  void NoteCpuTime(Duration used);
  // A member's verdict on itself (node/health/node_health.h); that of a healthy one if it is not
  // reached.
  wire::Candidacy CandidacyOf(NodeId member) const;
  // Of a logged database: the replica that a majority chooses, and the one that would follow it.
  struct Leaders {
    NodeId elected;    // none: this node knows of no majority
    NodeId successor;  // none: no other replica is fit to lead
    std::vector<NodeId> replicas;
  };
  // nullopt: the database has no log.
  std::optional<Leaders> LeadersOf(std::string_view database) const;
  // This node has reached no leader of the logged database for as long as requests wait for one.
  bool LacksLeader(std::string_view database) const;
  // The member has been silent for too long, although it may still count as reachable.
  bool IsOverdue(NodeId member) const;
  // Call it for each member of this region, at least once a second.
  LinkVerdict JudgeLink(MonotonicTime now, const LinkUse& use);
  struct HealthFigures {
    bool is_slow = false;  // unlike the penalty, this ends soon after its cause
    uint64_t link_stalls = 0;
    size_t leaderless_databases = 0;
  };
  HealthFigures health_figures() const;

  // Moves the effects out; `*effects` is cleared first, and its capacity reused.
  void TakeEffects(Effects* effects);
  // What they are so far.
  const Effects& effects() const;

  // Whether requests are served: not before the lease is confirmed. `reason` says what is awaited.
  bool Ready(std::string_view* reason) const;
  // Another process is this member, so no request is served from now on.
  void Exclude(std::string_view reason);
  // For a clean stop, once nothing is in flight: what CloseIdentity records.
  lattice::History history() const;
  // Of requests and of what others ask of this node; what nobody waits for is apart.
  size_t operations_in_flight() const;
  // Whether a command, script or transaction has not ended, whichever node its client is at.
  bool runs_commands() const;
  // Of the records that those hold. Visits each that is running.
  size_t HeldRecordBytes() const;
  size_t score_order_bytes() const;  // of the sorted sets that it leads
  size_t log_row_bytes() const;      // the largest among the replicated logs that it leads
  // For how long a flush or another range delete in those has waited for the end of its sweep.
  Duration SweepAge(WallTime now) const;
  size_t background_in_flight() const;
  // Each is within its bound after every call, or the node is wrong.
  static constexpr size_t kTables = 10;
  std::array<TableSize, kTables> Tables() const;
  // The oldest moment at which one of the other owners of one of this node's partitions was last
  // found to hold the same as this node; nullopt: one never was, or nobody compares.
  std::optional<MonotonicTime> equal_since() const;
  // Whether it keeps hash trees and compares them; of how many partitions it knows them by now.
  bool compares() const;
  size_t trees_known() const;
  // Of how many partitions it wants them, and of how many of those it does not know them yet.
  size_t trees_wanted() const;
  size_t trees_missing() const;
  TreeProgress tree_progress() const;
  // Of the partition's keys and records here; nullopt: not counted yet.
  std::optional<uint64_t> BytesOfPartition(uint32_t partition) const;
  // The partition that the pass over all records (node/background/scrubber.h) has come to; nullopt:
  // there is none now.
  std::optional<uint32_t> scrubbing() const;
  // What background work may use now of its rate, in percent: less than 100 while clients feel it.
  unsigned background_percent() const;
  uint64_t background_bytes_per_second() const;  // 0: without a limit
  // One for each partition, ascending.
  std::vector<SyncState> SyncStates() const;
  // Compares the partition, or all, as soon as may be, with those other owners with whom it is for
  // this node to begin: how many comparisons that are.
  size_t StartSync(Now now, std::optional<uint32_t> partition);
  // What StartSync began goes back to its usual turn, but for what is under way at this moment: how
  // many comparisons that were left.
  size_t StopSyncs(Now now);
  // Of the comparisons that StartSync began since there were none: how many, and how many of them
  // have not ended equal yet.
  size_t syncs_asked() const;
  size_t syncs_left() const;
  // For whom there may be hints here, numbered anew in each life of the node.
  const HintBook& hint_book() const;
  // A random number of this start.
  uint64_t life() const;
  // The layout that reads go by; this node alone, before it knows a cluster.
  const ring::Layout& layout() const;
  // How many comparisons with former owners this node has to make before it holds what the newest
  // layout gives it, and how many of them are made.
  size_t fills() const;
  size_t filled() const;
  // Of how many partitions, and ranges of tokens in them (storage/damage.h), this replica has lost
  // something that it is being brought back from the others.
  size_t damaged_partitions() const;
  size_t damaged_ranges() const;
  // They are damaged because the node has started from an old copy of its data directory.
  bool has_outdated_disk() const;
  NodeFilling Filling() const;
  // Partitions still to be looked through for what others should hold; and whether nothing is held
  // here any more that they should.
  size_t partitions_to_hand_over() const;
  bool handed_over() const;
  // For whom there may be hints here (node/hinted_handoff/hint_book.h), in the order of their ids.
  std::vector<NodeId> HintOwners() const;
  // The colocated databases in which a client of this node has run a blocking command.
  std::vector<std::string> QueueDatabases() const;
  NodeId id() const;
  ActorId actor() const;
  bool Reachable(NodeId peer) const;
  AnswerTimes AnswerTimesOf(Now now, NodeId member) const;
  RegionsReport ReportRegions(Now now) const;
  // That it has sent to other regions, and received from them.
  uint64_t parcel_records() const;
  // As ParcelReceiver::Hold.
  void HoldParcels(bool holds);
  // None without regions, and for a linearizable bucket.
  std::vector<RegionCopy> CopiesOf(Now now, std::string_view bucket) const;
  // Whether this node refuses the bucket, because its side of a cut does not hold the vote.
  bool LacksVote(std::string_view bucket) const;
  // Lets it serve such buckets until its side has the vote again. False: it has the vote now.
  bool Promote();
  bool is_promoted() const;
  // Whether it would coordinate a command of this bucket with a home at this moment.
  bool RunsHomeOf(Now now, std::string_view bucket);
  // Whether its store may still have rows about keys that it had given away by that mark: records,
  // hints or notes of the outbox.
  uint64_t LeftoverMark() const;
  bool HasLeftovers(uint64_t mark) const;
  const BucketTable& buckets() const;
  // The members among which a read of the bucket finds its quorum, for this node's clients, and how
  // many of them hold each key.
  struct BucketMembers {
    std::vector<NodeId> members;
    size_t replicas = 0;
  };
  BucketMembers MembersOf(std::string_view bucket) const;
  // As in node/features/log/database_logs.h.
  bool MayLoseLog(std::string_view database) const;
  // Whether this node is the first reachable replica of the bucket's keys in that partition.
  // Replicas whose disks have failed or are full, and slow or avoided ones, come last.
  bool IsFirstReplica(std::string_view bucket, ring::PartitionId partition) const;
  // Whether several regions run the bucket's commands, each for its own clients.
  bool RunsInSeveralRegions(std::string_view bucket) const;
  // Of what this node has coordinated.
  const Staleness& staleness() const;
  // Why replicas may be further apart than that says, for people; empty: no reason is known.
  std::string_view WhyApart() const;
  // Likewise, but a member that has only answered late is no reason. That mark steers reads away
  // from the member, and can therefore outlast the delay for long.
  std::string_view WhyUnhealthy() const;
  // Totals since the start, by stable name.
  std::vector<wire::Counter> Counters() const;

 private:
  class Core;
  std::unique_ptr<Core> core_;
};

}  // namespace eddy::node
