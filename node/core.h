// The inside of a Node: it owns the parts, and routes each event to the one that handles it. See
// node/node.h for the contract.
#pragma once

#include <array>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "base/hybrid_clock.h"
#include "node/background.h"
#include "node/background/background_budget.h"
#include "node/cluster/gossiper.h"
#include "node/cluster/view.h"
#include "node/features/commands/commands.h"
#include "node/features/leaders/receipts.h"
#include "node/features/leaders/resender.h"
#include "node/features/leaders/write_router.h"
#include "node/features/log/database_logs.h"
#include "node/features/log/messages/direct_messages.h"
#include "node/features/regions/outbox.h"
#include "node/features/regions/regions.h"
#include "node/health_keeper.h"
#include "node/hinted_handoff/hint_book.h"
#include "node/inbox.h"
#include "node/layout_follower.h"
#include "node/node.h"
#include "node/operation.h"
#include "node/operations.h"
#include "node/quorum/actor_lease.h"
#include "node/quorum/drafts.h"
#include "node/quorum/lease_keeper.h"
#include "node/quorum/writes.h"
#include "node/readiness.h"
#include "node/request_router.h"
#include "node/routing/parked_requests.h"
#include "node/routing/staleness.h"
#include "node/routing/topology.h"
#include "node/services.h"
#include "node/tombstone_witness.h"
#include "node/tombstones/fences.h"
#include "storage/records/key.h"

namespace eddy::node {

class Node::Core final : public Router {
 public:
  Core(NodeOptions options, BucketTable buckets, ring::Member self, cluster::View view,
       storage::Identity identity, Random random);

  void Coordinate(Now now, const Origin& origin, wire::ClientRequest&& request) override;
  // As RequestRouter::Route.
  void Route(OpContext& context, Origin&& origin, wire::ClientRequest&& request,
             Routing&& routing) {
    health_.NoticeStall(context.now.monotonic);
    requests_.Route(context, &origin, std::move(request), &routing);
  }
  std::optional<PeerIndex> LeaderOf(const Placement& placement) const override {
    return router.leadership().LeaderOf(placement);
  }
  Result<Topology::Placed> PlaceNow(const wire::ClientRequest& request) const override {
    return regions_.PlaceNow(request);
  }
  void List(OpContext& context, const Origin& origin, wire::ClientRequest&& request) override {
    requests_.List(context, origin, std::move(request));
  }
  void Receive(Now now, NodeId from, wire::PeerMessage&& message);
  void Complete(Now now, storage::StoreResult&& result);
  void StoreFailed(const Error& error);
  void PeerUp(Now now, PeerIndex peer);
  void PeerDown(Now now, PeerIndex peer, bool closed);
  void Tick(Now now);
  void NoteLoad(Now now, bool is_loaded);
  void BeginStop();
  // Continues the commands and writes that the last event has unblocked.
  void Resume(OpContext& context);

  // Whether the time of one who waits is over before the next of two idle ticks.
  bool EndsSoon() const {
    return commands_.blocking().clients().next_end() < health_.ticked_at() + 2 * kIdleTickPeriod;
  }

  Effects effects;
  NodeCounters counters;
  Peers peers;
  Topology topology;
  HintBook hints{topology.layout().partition_bits()};
  BackgroundBudget budget;
  HedgeBudget hedges;
  Staleness staleness;
  ActorLease lease;
  WriteRouter router{&peers, lease.lease().boot};
  ExcusedTime excused;
  Receipts receipts;
  Drafts drafts;
  Outbox outbox;
  BucketTable buckets;
  Background background;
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
                     health_.hangs(),
                     receipts,
                     drafts,
                     outbox,
                     operations_.recent(),
                     parked_,
                     excused,
                     view_.common_format,
                     topology.ring_epoch()};
  }
  Readiness& readiness() { return readiness_; }
  HealthKeeper& health() { return health_; }
  const RemovalRounds& removals() const { return removals_; }
  LayoutFollower& layouts() { return layouts_; }
  Commands& commands() { return commands_; }
  DatabaseLogs& logs() { return logs_; }
  const Services& services() const { return services_; }
  Regions& regions() { return regions_; }
  const Regions& regions() const { return regions_; }
  // Must be called before the effects are taken.
  void EndTurn() {
    commands_.EndTurn(peers, &effects);
    outbox.EndTurn(&effects);
    if (regions_.active()) [[unlikely]]
      EndTurnOfRegions();
    if (background.caches().is_busy()) [[unlikely]]
      EndTurnOfCaches();
    if (direct_messages_.added_at()) [[unlikely]]
      EndTurnOfMessages();
    if (drafts.has_lost()) [[unlikely]]
      ForgetLostDrafts();
    drafts.Admit(&effects.verbs, lease.history());
  }
  DirectMessages& direct_messages() { return direct_messages_; }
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
  uint32_t common_format() const { return view_.common_format; }

 private:
  // Not inlined, because every turn would pay for its stack frame.
  [[gnu::noinline]] void EndTurnOfRegions();
  [[gnu::noinline]] void EndTurnOfCaches();
  [[gnu::noinline]] void EndTurnOfMessages();
  [[gnu::noinline]] void ResumeWork(OpContext& context);
  [[gnu::noinline]] void ForgetLostDrafts();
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
  void Handle(OpContext& context, PeerIndex from, const wire::QuietRequest& request) {
    tombstones_.Receive(context, from, request);
  }
  void Handle(OpContext& context, PeerIndex from, const wire::QuietReply& reply) {
    tombstones_.Receive(context, from, reply);
  }
  void Handle(OpContext& context, PeerIndex from, const wire::FencePassed& passed) {
    tombstones_.Receive(context, from, passed);
  }
  void Handle(OpContext& context, PeerIndex from, const wire::RemovalNotice& notice) {
    removals_.Receive(context, from, notice);
    FollowReadiness();
  }
  void Handle(OpContext& /*context*/, PeerIndex from, const wire::MoveNotice& notice) {
    layouts_.mover().notices().Receive(from, notice);
  }
  void Handle(OpContext& context, PeerIndex from, wire::TreeRequest request);
  void Handle(OpContext& context, PeerIndex from, wire::CountRequest request);
  // What is about a partition as a whole.
  template <class Message>
  void Handle(OpContext& context, PeerIndex from, Message message) {
    background.Receive(context, from, std::move(message));
  }

  // Runs a handler on an operation of type Op; one that is gone or another kind makes the message
  // late.
  template <class Op, class Handler>
  void With(uint64_t id, Handler handler) {
    if (!operations_.With<Op>(id, handler)) counters.Add(Count::kLateReplies);
  }

  // Background work and leadership wait until the node is ready.
  void FollowReadiness();
  // Writes that the peer relayed from another region may be lost with a connection.
  void NoteConnectionChanged(PeerIndex peer);

  // Whether a request of this epoch is refused, which is counted.
  bool IsOutdated(ring::Epoch epoch, ring::PartitionId partition);
  bool IsOutdated(ring::Epoch epoch, std::string_view key) {
    return layouts_.mover().fence().IsBelowFloor(epoch) &&
           IsOutdated(epoch, topology.newest().PartitionOf({storage::TokenOfKey(key)}));
  }
  bool MayBeHintedFor(NodeId owner) const;
  std::vector<NodeId> HintOwnersOf(const OpContext& context, const storage::RecordKey& key) const;

  const NodeOptions options_;
  Random random_;
  HybridClock clock_;

  cluster::View view_;
  Inbox inbox_;
  ParkedRequests parked_;
  DirectMessages direct_messages_{lease.lease().boot};
  Operations operations_;
  Fences fences_;
  const Services services_{*this, options_,    buckets, topology, view_,  no_room,
                           lease, operations_, fences_, logs_,    random_};
  const QuorumServices quorum_services_{options_, topology, view_, lease, operations_, random_};
  DatabaseLogs logs_{services_, &background};
  LeaseKeeper leases_;
  RemovalRounds removals_;
  Resender resender_{services_};
  Writes writes_{quorum_services_};
  Commands commands_{services_};
  Regions regions_{services_, &outbox, &background};
  Readiness readiness_{services_, &leases_, &removals_};
  HealthKeeper health_;
  LayoutFollower layouts_{
      services_,
      {view_, topology, buckets, peers, health_, leases_, background, commands_, regions_}};
  TombstoneWitness tombstones_{services_, &leases_, &removals_, &background, &commands_, &regions_};
  RequestRouter requests_{
      services_, {readiness_, writes_, resender_, leases_, commands_, regions_, background}};
};

}  // namespace eddy::node
