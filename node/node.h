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
#include "node/cluster/view.h"
#include "node/effects.h"
#include "node/features/commands/programs/program.h"
#include "node/features/log/messages/key_events.h"
#include "node/features/regions/regions_report.h"
#include "node/health/link_state.h"
#include "node/health/store_state.h"
#include "node/hinted_handoff/hint_book.h"
#include "node/node_options.h"
#include "node/node_report.h"
#include "node/routing/bucket.h"
#include "node/routing/staleness.h"
#include "ring/layout.h"
#include "ring/member.h"
#include "storage/identity.h"
#include "storage/store.h"
#include "wire/hello.h"
#include "wire/key_list.h"

namespace eddy::node {

class Node {
 public:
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
  // Like Block, for a program that returns what another has taken for a client that has gone. It
  // never waits for its keys, and is repeated for as long as it is refused and this node runs.
  void PutBack(Now now, uint64_t ticket, wire::ClientRequest request);
  // Whether a leader has found nothing for it, so that it sees every write from now on.
  bool HasWaited(uint64_t ticket) const;
  // Sends a message to the subscribers of the other members that `wants` accepts, without a log
  // (node/features/log/messages/direct_messages.h).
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
  // Send this first on each new connection, before any effect of the cluster or of PeerUp. It
  // tells the peer whether it may believe the rest (node/tombstones/removal_rounds.h).
  std::optional<wire::RemovalNotice> GreetingFor(NodeId peer) const;
  // Whether the peer's disk and this one disagree on the removals of tombstones. One of them has
  // another history, so the cluster must take nothing but gossip from that peer.
  bool Distrusts(NodeId peer) const;
  // What the transport knows: whether messages to `peer` have a way now.
  void PeerUp(Now now, NodeId peer);
  // `closed`: by the peer's machine, after all that it has sent over the connection was received.
  void PeerDown(Now now, NodeId peer, bool closed = false);
  // The peer's process runs, although its event loop has been busy for long.
  void PeerBusy(Now now, NodeId peer);
  // A long message to or from the peer has made progress.
  void PeerTransfers(Now now, NodeId peer);
  // A script has kept this node or a peer busy until now
  // (node/routing/excused_time.h). Unlike all other functions, this one may be
  // called from within the program runner.
  void NoteScriptTime(Now now, MonotonicTime since);
  // Whether the store refuses what needs room (storage/store.h): clients' puts then go to another
  // owner, which finds a stand-in for this one, and this node resigns as a key leader.
  // Caches stop growing then; they shrink if the store refuses `caches_too`.
  void NoRoom(bool refused, bool caches_too = false);
  // Replaces the rate limit for background work that the options gave.
  void SetBackgroundRate(uint64_t bytes_per_second);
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
  // While this is true (server/memory/admission.h), a client's write without a timeout gets five
  // default deadlines. When it becomes true, the clocks of all such requests stop for four.
  void NoteLoad(Now now, bool is_loaded);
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
  HealthFigures health_figures() const;
  NodeReport Describe() const;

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
  // For how long a flush or another range delete in a log that it leads has waited for its sweep.
  Duration SweepAge(WallTime now) const;
  // Each is within its bound after every call, or the node is wrong.
  static constexpr size_t kTables = 10;
  std::array<TableSize, kTables> Tables() const;
  // The oldest moment at which one of the other owners of one of this node's partitions was last
  // found to hold the same as this node; nullopt: one never was, or nobody compares.
  std::optional<MonotonicTime> equal_since() const;
  // Of the partition's keys and records here; nullopt: not counted yet.
  std::optional<uint64_t> BytesOfPartition(uint32_t partition) const;
  // What background work may use now of its rate, in percent: less than 100 while clients feel it.
  unsigned background_percent() const;
  // One for each partition, ascending.
  std::vector<SyncState> SyncStates() const;
  // Compares the partition, or all, as soon as may be, with those other owners with whom it is for
  // this node to begin: how many comparisons that are.
  size_t StartSync(Now now, std::optional<uint32_t> partition);
  // What StartSync began goes back to its usual turn, but for what is under way at this moment: how
  // many comparisons that were left.
  size_t StopSyncs(Now now);
  // Whether this node has all that the other replicas of its partitions in this region held at
  // `since`. If not, it copies from them, even with anti-entropy off. Call it until it is true.
  bool CopyFromReplicas(Now now, MonotonicTime since);
  // While repairs are held, damaged hash slots serve no reads, even if no replica has more.
  void HoldRepairs(bool is_held);
  // For whom there may be hints here, numbered anew in each life of the node.
  const HintBook& hint_book() const;
  // A random number of this start.
  uint64_t life() const;
  // The layout that reads go by; this node alone, before it knows a cluster. While partitions use
  // several, it is their ring::Layout::Blend.
  const ring::Layout& layout() const;
  // nullopt: no data moves, or all partitions move together.
  std::optional<NodeMoves> Moves() const;
  NodeFilling Filling() const;
  // Whether nothing is held here any more that others should hold.
  bool handed_over() const;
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
  // How many replicas of any key of the bucket can store a write now, at least.
  uint8_t AvailableReplicasOf(Now now, std::string_view bucket);
  // Whether this node refuses the bucket, because its side of a cut does not hold the vote.
  bool LacksVote(std::string_view bucket) const;
  // Lets it serve such buckets until its side has the vote again. False: it has the vote now.
  bool Promote();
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
  // Whether the bucket has the property `metadata`.
  bool KeepsMetadata(std::string_view bucket) const;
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
