// The inside of a Node: it owns the parts, and routes each event to the one that handles it. See
// node/node.h for the contract.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "base/hybrid_clock.h"
#include "node/background.h"
#include "node/background/background_budget.h"
#include "node/cluster/gossiper.h"
#include "node/cluster/view.h"
#include "node/features/commands/commands.h"
#include "node/features/leaders/batch_journal.h"
#include "node/features/leaders/crash_recovery.h"
#include "node/features/leaders/hang_detector.h"
#include "node/features/leaders/receipts.h"
#include "node/features/leaders/resender.h"
#include "node/features/leaders/write_router.h"
#include "node/features/log/database_logs.h"
#include "node/features/log/messages/direct_messages.h"
#include "node/features/log/move_holds.h"
#include "node/features/regions/outbox.h"
#include "node/features/regions/regions.h"
#include "node/health/link_monitor.h"
#include "node/health/node_health.h"
#include "node/hinted_handoff/hint_book.h"
#include "node/inbox.h"
#include "node/node.h"
#include "node/operation.h"
#include "node/operations.h"
#include "node/quorum/actor_lease.h"
#include "node/quorum/lease_keeper.h"
#include "node/quorum/writes.h"
#include "node/routing/parked_requests.h"
#include "node/routing/staleness.h"
#include "node/routing/topology.h"
#include "node/services.h"
#include "node/tombstones/fences.h"
#include "storage/records/key.h"

namespace eddy::node {

class Node::Core final : public Router {
 public:
  Core(NodeOptions options, BucketTable buckets, ring::Member self, cluster::View view,
       storage::Identity identity, Random random);

  void Coordinate(Now now, const Origin& origin, wire::ClientRequest&& request) override {
    // A blocked client asks anew whenever its key changes.
    if (origin.Is<ToBlockedClient>() && !origin.command && RefusesWhileLeaving(now, origin)) return;
    Route(now, origin, std::move(request), {});
  }
  std::optional<PeerIndex> LeaderOf(const Placement& placement) const override {
    return router.leadership().LeaderOf(placement);
  }
  Result<Topology::Placed> PlaceNow(const wire::ClientRequest& request) const override {
    return regions_.PlaceNow(request);
  }
  void List(OpContext& context, const Origin& origin, wire::ClientRequest&& request) override;
  void Receive(Now now, NodeId from, wire::PeerMessage&& message);
  void Complete(Now now, storage::StoreResult&& result);
  void StoreFailed(const Error& error);
  void Follow(Now now, cluster::View view);
  void Follow(Now now, BucketTable table);
  void PeerUp(Now now, PeerIndex peer);
  void PeerDown(Now now, PeerIndex peer, bool closed);
  void Tick(Now now);
  void BeginStop();
  // Tells the leadership how fit this node is now.
  void UpdateStanding();
  // Continues the commands and writes that the last event has unblocked.
  void Resume(OpContext& context);
  // As in Node.
  bool LacksLeader(std::string_view database) const;
  HealthFigures Figures() const;

  // Whether the time of one who waits is over before the next of two idle ticks.
  bool EndsSoon() const {
    return commands_.blocking().clients().next_end() < ticked_at_ + 2 * kIdleTickPeriod;
  }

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
  WriteRouter router{&peers, lease.lease().boot};
  HangDetector hangs;
  ScriptTime scripts;
  NodeHealth health;
  LinkMonitor links{&peers};
  Receipts receipts;
  BatchJournal journal;
  Outbox outbox;
  BucketTable buckets;
  Background background;
  std::string exclusion;        // as in Node::Exclude; empty: none
  bool no_room = false;         // the store refuses puts
  uint32_t read_bytes_max = 0;  // Node::LimitReads

  OpContext Context(Now now) {
    return OpContext{now,
                     options_,
                     peers,
                     counters,
                     clock_,
                     hints,
                     budget,
                     hedges,
                     staleness,
                     effects,
                     inbox_,
                     router,
                     hangs,
                     receipts,
                     journal,
                     outbox,
                     operations_.recent(),
                     parked_,
                     scripts};
  }
  Commands& commands() { return commands_; }
  DatabaseLogs& logs() { return logs_; }
  Regions& regions() { return regions_; }
  const Regions& regions() const { return regions_; }
  // Must be called before the effects are taken.
  void EndTurn() {
    commands_.EndTurn(peers, &effects);
    journal.EndTurn(&effects);
    outbox.EndTurn(&effects);
    if (regions_.active()) [[unlikely]]
      EndTurnOfRegions();
    if (background.caches().is_busy()) [[unlikely]]
      EndTurnOfCaches();
    if (direct_messages_.added_at()) [[unlikely]]
      EndTurnOfMessages();
  }
  DirectMessages& direct_messages() { return direct_messages_; }
  // True: the node is about to be removed, and has refused this new request of a client.
  bool RefusesWhileLeaving(Now now, const Origin& origin) {
    return closing_ && RefuseIfAboutToLeave(now, origin);
  }
  void Expect(uint64_t op) const { operations_.table().Fetch(op); }
  void ExpectReply(uint64_t op) const { operations_.table().FetchWhole(op); }
  void ExpectRequest() const { operations_.table().FetchWhole(operations_.NextId()); }
  size_t operations() const {
    return operations_.size() + commands_.size() + logs_.size() + parked_.size() +
           regions_.requests() + background.caches().waiting() + router.parked() +
           (router.leadership().handing_over() ? 1 : 0);
  }
  std::array<TableSize, kTables> Tables() const;
  NodeId id() const { return peers.IdOf(kSelf); }
  const NodeOptions& options() const { return options_; }
  const cluster::Report& report() const { return report_; }

 private:
  bool RefuseIfAboutToLeave(Now now, const Origin& origin);
  // Not inlined, because every turn would pay for its stack frame.
  [[gnu::noinline]] void EndTurnOfRegions();
  [[gnu::noinline]] void EndTurnOfCaches();
  [[gnu::noinline]] void EndTurnOfMessages();
  // True: it has taken the request, which waits for a MOVE of one of its keys.
  [[gnu::noinline]] bool AwaitsMove(OpContext& context, const Origin& origin,
                                    wire::ClientRequest* request, MonotonicTime deadline);
  [[gnu::noinline]] void ResumeWork(OpContext& context);
  void BeginAdmittedWrites(Now now);
  void Handle(OpContext& context, PeerIndex from, wire::ReadRequest&& request);
  void Handle(OpContext& context, PeerIndex from, wire::ReadReply&& reply);
  void Handle(OpContext& context, PeerIndex from, wire::DigestRequest request);
  void Handle(OpContext& context, PeerIndex from, wire::DigestReply reply);
  void Handle(OpContext& context, PeerIndex from, wire::WriteRequest&& request);
  void Handle(OpContext& context, PeerIndex from, const wire::WriteReply& reply);
  void Handle(OpContext& context, PeerIndex from, wire::SegmentRequest request);
  void Handle(OpContext& context, PeerIndex from, wire::SegmentReply reply);
  void Handle(OpContext& context, PeerIndex from, wire::ForwardRequest&& request);
  void Handle(OpContext& context, PeerIndex from, wire::ForwardReply&& reply);
  void Handle(OpContext& context, PeerIndex from, const wire::WaitNotice& notice);
  void Handle(OpContext& context, PeerIndex from, const wire::LeaseAnnouncement& announced);
  void Handle(OpContext& context, PeerIndex from, const wire::LeaseAnswer& answer);
  void Handle(OpContext& context, PeerIndex from, const wire::LeaderNotice& notice);
  void Handle(OpContext& context, PeerIndex from, const wire::FailureNotice& notice);
  void Handle(OpContext& context, PeerIndex from, wire::OutcomeRequest request) {
    resender_.Receive(context, from, std::move(request));
  }
  void Handle(OpContext& context, PeerIndex from, wire::OutcomeReply reply) {
    resender_.Receive(context, from, std::move(reply));
  }
  void Handle(OpContext& context, PeerIndex from, const wire::Publication& notice) {
    if (notice.channel.empty() && notice.is_of_log())
      return direct_messages_.Receive(context, from, notice);
    logs_.Receive(context, from, notice);
  }
  void Handle(OpContext& context, PeerIndex from, wire::Parcel parcel) {
    regions_.Receive(context, from, parcel);
  }
  void Handle(OpContext& context, PeerIndex from, wire::ParcelReply reply) {
    regions_.Receive(context, from, reply);
  }
  void Handle(OpContext& context, PeerIndex from, wire::LagRequest request) {
    regions_.Receive(context, from, request);
  }
  void Handle(OpContext& context, PeerIndex from, wire::LagReply reply) {
    regions_.Receive(context, from, reply);
  }
  // What is about forgetting the dead.
  void Handle(OpContext& context, PeerIndex from, const wire::QuietRequest& request);
  void Handle(OpContext& context, PeerIndex from, const wire::QuietReply& reply);
  void Handle(OpContext& context, PeerIndex from, const wire::FencePassed& passed);
  // What is about a partition as a whole.
  template <class Message>
  void Handle(OpContext& context, PeerIndex from, Message message) {
    background.Receive(context, from, std::move(message));
  }

  void Route(Now now, Origin origin, wire::ClientRequest&& request, Routing&& routing);
  void CoordinateWrite(OpContext& context, const BucketProperties& bucket,
                       Coordination&& coordination, wire::ClientRequest&& request);
  // A retry of a write that is known: true if it was dealt with.
  bool RecogniseRetry(OpContext& context, Coordination* retry, RecentWrite* recent);
  // Runs a handler on an operation of type Op; one that is gone or another kind makes the message
  // late.
  template <class Op, class Handler>
  void With(uint64_t id, Handler handler) {
    if (!operations_.With<Op>(id, handler)) counters.Add(Count::kLateReplies);
  }

  // Whether the answer could count towards the majority of a linearizable key.
  bool AsksForVote(const wire::PeerMessage& message) const;
  // Whether a message must not be served while the stored records are in doubt; refuses it then.
  bool RefusesWhileRecovering(OpContext& context, PeerIndex from, const wire::PeerMessage& message);
  // Background work and leadership wait until the node is ready.
  void FollowReadiness();
  // Writes that the peer relayed from another region may be lost with a connection.
  void NoteConnectionChanged(PeerIndex peer);
  // Call it before an event is handled.
  void NoticeStall(MonotonicTime now) {
    if (now >= stalled_from_) Retake(now);
  }
  void Retake(MonotonicTime now);
  void TickHangs(OpContext& context);

  void TickHealth(MonotonicTime now);
  void MeasureLink(MonotonicTime now, PeerIndex peer, const wire::LeaderNotice& notice);
  void FindLeaderless(MonotonicTime now);
  void FollowLeaderSettings();
  // The peer has done without this node for a while.
  void NoteMissedBy(MonotonicTime now, PeerIndex peer);
  // These give the penalties for losing the majority, and for starting into a running cluster.
  void JudgeReach(MonotonicTime now);
  void JudgeRestart(MonotonicTime now, const wire::LeaderNotice& notice);

  bool MayBeHintedFor(NodeId owner) const;
  std::vector<NodeId> HintOwnersOf(const OpContext& context, const storage::RecordKey& key) const;

  // Of the others' health what is news in this view.
  void Believe(MonotonicTime now, const cluster::View& view);
  // What Believe has put off.
  void BelieveSilentNeighbours(MonotonicTime now);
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

  const NodeOptions options_;
  Random random_;
  HybridClock clock_;

  cluster::View view_;
  Inbox inbox_;
  ParkedRequests parked_;
  MoveHolds moves_;
  DirectMessages direct_messages_{lease.lease().boot};
  Operations operations_;
  Fences fences_;
  const Services services_{*this, options_,    buckets, topology, view_,  no_room,
                           lease, operations_, fences_, logs_,    random_};
  DatabaseLogs logs_{services_, &background};
  LeaseKeeper leases_;
  CrashRecovery recovery_;
  Resender resender_{services_};
  Writes writes_{services_};
  Commands commands_{services_};
  Regions regions_{services_, &outbox, &background};
  MonotonicTime ticked_at_;
  MonotonicTime stalled_from_ = MonotonicTime::max();  // unless there is a tick before
  bool started_ = false;
  bool stops_ = false;

  std::optional<MonotonicTime> first_tick_at_;
  std::optional<MonotonicTime> ready_at_;
  MonotonicTime tick_due_at_;
  bool may_have_returned_ =
      false;  // it was a member before this start, and has no penalty for that
  std::map<PeerIndex, MonotonicTime> missed_until_;
  std::map<std::string, MonotonicTime, std::less<>> leaderless_since_;  // by logged database
  MonotonicTime find_leaderless_at_;
  uint64_t leaders_version_ = 0;
  bool is_avoided_ = false;
  std::vector<uint16_t> moved_here_;  // as in wire::Candidacy

  cluster::Report report_;
  // Something that was placed by an older topology may be under way still.
  bool draining_ = false;
  // Since when this node, which leaves by that layout, has handed over all that it held.
  struct Closing {
    uint64_t version = 0;
    MonotonicTime since;
  };
  std::optional<Closing> closing_;
  uint64_t reading_ = 0;
  uint64_t read_elsewhere_ = 0;  // the newest version that a leader notice has named
  // What the topology goes by: the oldest and newest live versions, which of them reads go by, and
  // whether this node is a member.
  std::optional<std::tuple<uint64_t, uint64_t, uint64_t, bool>> going_by_;
  std::optional<uint64_t> filling_;  // the version that this node is being filled for
};

}  // namespace eddy::node
