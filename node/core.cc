#include "node/core.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/text/words.h"
#include "node/cluster/messages.h"
#include "node/time_limit.h"
#include "ring/planner.h"
#include "ring/token.h"
#include "storage/features/voted/voted.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

bool IsDurability(uint8_t value) {
  return value >= static_cast<uint8_t>(storage::Durability::kSync) &&
         value <= static_cast<uint8_t>(storage::Durability::kMemory);
}

// The store relies on the keys of a batch being distinct, and having the same replicas.
bool HasSoundKeys(const wire::WriteRequest& request) {
  if (!storage::DecodeKey(request.key)) return false;
  const auto slot = [](std::string_view key) { return ring::SlotOf({storage::TokenOfKey(key)}); };
  std::string_view last = request.key;
  return std::ranges::all_of(request.more, [&](const wire::KeyedRecord& each) {
    return storage::DecodeKey(each.key) && slot(each.key) == slot(last) &&
           std::exchange(last, each.key) < each.key;
  });
}

// What a node goes by that knows no cluster: itself.
ring::Layout Alone(ring::Member self, unsigned partition_bits) {
  self.weight = std::max(self.weight, 1u);
  auto plan = ring::PlanLayout({.members = {std::move(self)}, .partition_bits = partition_bits});
  CHECK(plan.has_value());
  return std::move(plan->layout);
}

bool HasVotedRecord(const wire::WriteRequest& request) {
  const auto is_voted = [](const wire::KeyedRecord& each) { return storage::IsVoted(each.record); };
  return storage::IsVoted(request.record) || std::ranges::any_of(request.more, is_voted);
}

}  // namespace

Node::Core::Core(NodeOptions options, BucketTable bucket_table, ring::Member self,
                 cluster::View view, storage::Identity identity, Random random)
    : peers(identity.node),
      topology(Alone(std::move(self), options.partition_bits), &peers),
      budget(options.background),
      lease(identity.lease, identity.history, identity.round_floor),
      receipts(std::move(identity.revoked_lives)),
      outbox(lease.lease().boot, std::move(identity.outbox)),
      buckets(std::move(bucket_table)),
      background(options, topology, buckets, static_cast<uint32_t>(random.Next()), identity),
      options_(std::move(options)),
      random_(random),
      operations_(options_, static_cast<uint32_t>(random_.Next()),
                  [this](const std::string& key) { commands_.room().Change(key); }),
      leases_(quorum_services_, identity.node, std::move(identity.witnessed)),
      removals_(background.setting(), view_, identity),
      health_(services_,
              {peers, router.leadership(), readiness_, background.mender(), commands_.blocking(),
               regions_},
              view.member && !identity.common_format.empty()) {
  for (const auto& [owner, usage] : identity.hints) hints.NoteEverywhere(owner);
  background.caches().SetLogs(&logs_);
  topology.Follow(buckets);
  OpContext context = Context(Now{});
  layouts_.Follow(context, std::move(view));
  layouts_.mover().fence().Start();
  removals_.FollowView();
}

// --- Requests
// -------------------------------------------------------------------------------------------------

void Node::Core::Coordinate(Now now, const Origin& origin, wire::ClientRequest&& request) {
  OpContext context = Context(now);
  // A blocked client asks anew whenever its key changes.
  const bool is_new = origin.Is<ToBlockedClient>() && !origin.command;
  if (is_new && layouts_.RefusesWhileLeaving(context, origin)) return;
  Route(context, Origin(origin), std::move(request), {});
}

void Node::Core::BeginAdmittedWrites(Now now) {
  for (WriteCredit::Write& write : background.caches().TakeAdmitted()) {
    Coordinate(now, write.origin, std::move(write.request));
  }
}

void Node::Core::Resume(OpContext& context) {
  if (background.caches().has_admitted() || inbox_.HasResends() || commands_.HasWork(context) ||
      router.has_work() || regions_.active() || drafts.has_lost()) {
    ResumeWork(context);
  }
}

void Node::Core::ResumeWork(OpContext& context) {
  if (drafts.has_lost()) ForgetLostDrafts();
  if (background.caches().has_admitted()) BeginAdmittedWrites(context.now);
  if (inbox_.HasResends()) resender_.TakeInbox(context);
  commands_.Advance(context);
  while (router.has_work()) {
    std::vector<ParkedWrite> due = router.TakeDue(context, topology.others());
    for (ParkedWrite& write : due) {
      // A context of its own, so that no answer is blamed on the peer that was heard last.
      OpContext own = Context(context.now);
      Route(own, Origin(write.origin), std::move(write.request), std::move(write.routing));
    }
    commands_.Advance(context);
    if (due.empty()) break;
  }
  if (regions_.active()) regions_.Resume(context);
}

void Node::Core::EndTurnOfRegions() {
  OpContext context = Context(regions_.last_event());
  regions_.EndTurn(context);
}

void Node::Core::EndTurnOfCaches() {
  OpContext context = Context(background.caches().last_event());
  background.caches().EndTurn(context);
}

void Node::Core::EndTurnOfMessages() {
  OpContext context = Context(*direct_messages_.added_at());
  direct_messages_.Send(context);
}

// --- Messages
// -------------------------------------------------------------------------------------------------

void Node::Core::Receive(Now now, NodeId from, wire::PeerMessage&& message) {
  const auto peer = peers.Meet(from);
  if (!peer || *peer == kSelf) return counters.Add(Count::kRefusedMalformed);
  OpContext context = Context(now);
  health_.NoticeStall(now.monotonic);
  const bool was_reachable = peers.Reachable(*peer);
  peers.Heard(*peer);
  if (!was_reachable && peers.Reachable(*peer)) {
    commands_.blocking().NoteNewLeaders();
    context.Send(*peer,
                 wire::FailureNotice{.kind = wire::FailureNotice::Kind::kHung, .node = from});
  }
  health_.hangs().Heard(now.monotonic, *peer);
  if (readiness_.Refuses(context, *peer, message)) {
    // A later record of the key may bring the write's effect.
    if (std::holds_alternative<wire::WriteRequest>(message)) receipts.NoteGap(now.monotonic, from);
    return;
  }
  std::visit(
      [&]<class Body>(Body& body) {
        if constexpr (cluster::kIsOfCluster<Body>) {
          counters.Add(Count::kRefusedMalformed);
        } else if (!view_.member || !topology.IsMember(*peer)) {
          counters.Add(Count::kRefusedStranger);
        } else {
          Handle(context, *peer, std::move(body));
        }
      },
      message);
  Resume(context);
}

bool Node::Core::IsOutdated(ring::Epoch epoch, ring::PartitionId partition) {
  if (!layouts_.mover().fence().Refuses(epoch, partition)) return false;
  counters.Add(Count::kRefusedOutdated);
  return true;
}

// Hints are kept for members alone, so there are no more owners of hints than members.
bool Node::Core::MayBeHintedFor(NodeId owner) const {
  if (owner.IsNone()) return true;
  const auto peer = peers.Find(owner);
  return peer && topology.IsKnown(*peer);
}

// For whom a read of this replica must look into the hints as well.
std::vector<NodeId> Node::Core::HintOwnersOf(const OpContext& context,
                                             const storage::RecordKey& key) const {
  if (hints.empty()) return {};
  const BucketProperties& bucket = buckets.Find(key.bucket);
  const auto placed = topology.Place(ring::Token{key.token}, bucket, {});
  return placed ? context.HintOwners(placed->placement, bucket.one_order()) : std::vector<NodeId>();
}

void Node::Core::Handle(OpContext& context, PeerIndex from, wire::ReadRequest&& request) {
  const auto key = storage::DecodeKey(request.key);
  if (!key) {
    counters.Add(Count::kRefusedMalformed);
  } else if (request.budget <= Duration{}) {
    counters.Add(Count::kDroppedTooLate);
  } else if (operations_.full()) {
    counters.Add(Count::kRefusedBusy);
    context.Send(from, wire::ReadReply{.op = request.op,
                                       .error = Error{Code::kBusy, "too many operations"},
                                       .same = false,
                                       .record = {}});
  } else if (IsOutdated(request.epoch, request.key)) {
    context.Send(from, wire::ReadReply{.op = request.op, .error = OutdatedEpoch(), .record = {}});
  } else {
    if (request.promise) {
      leases_.NoteVote();
      logs_.NotePromise(request.key);
    }
    const uint64_t op = operations_.NextId();
    std::vector<NodeId> hint_owners =
        request.as_owner ? std::vector<NodeId>() : HintOwnersOf(context, *key);
    operations_.Make<ServedRead>(context, op, from, std::move(request), std::move(hint_owners));
  }
}

void Node::Core::Handle(OpContext& context, PeerIndex from, wire::WriteRequest&& request) {
  if (request.hint_for == id()) request.hint_for = {};
  // Also if the write is refused, because a later record of the key may bring its effect.
  const uint64_t receipt =
      request.receipts.empty()
          ? 0
          : receipts.Note(context.now.monotonic, peers.IsReplaced(from, context.now.monotonic),
                          &request);
  if (request.confirmer == id()) {
    // A draft may be made of earlier ones, which a fallback node need not have received.
    if (!request.hint_for.IsNone()) receipts.NoteGap(context.now.monotonic, peers.IdOf(from));
    if (request.op != 0) context.Send(from, wire::WriteReply{.op = request.op, .is_arrival = true});
  }
  if (!HasSoundKeys(request) || !IsDurability(request.durability) ||
      !MayBeHintedFor(request.hint_for)) {
    counters.Add(Count::kRefusedMalformed);
  } else if (request.budget <= Duration{}) {
    counters.Add(Count::kDroppedTooLate);
  } else if (operations_.full()) {
    counters.Add(Count::kRefusedBusy);
    context.Send(from, wire::WriteReply{.op = request.op,
                                        .error = Error{Code::kBusy, "too many operations"}});
  } else if ((request.hint_for.IsNone() || topology.IsLeaving(kSelf)) &&
             IsOutdated(request.epoch, request.key)) {
    // A hint is delivered by its key, so any node that stays may take it.
    if (request.op != 0) {
      context.Send(from, wire::WriteReply{.op = request.op, .error = OutdatedEpoch()});
    }
  } else {
    if (HasVotedRecord(request)) leases_.NoteVote();
    commands_.transactions().NoteWrite(context.now.monotonic, request);
    std::optional<WrittenTo> to;
    if (request.hint_for.IsNone()) to = background.handover().NoteWrite(request.key);
    const uint64_t op = operations_.NextId();
    operations_.Make<ServedWrite>(context, op, from, std::move(request), to, receipt);
    return;
  }
  receipts.Settle(receipt, false);
}

void Node::Core::Handle(OpContext& context, PeerIndex from, wire::ReadReply&& reply) {
  if (Background::IsMine(reply.op)) return background.Receive(context, from, std::move(reply));
  if (Regions::IsMine(reply.op)) return regions_.Receive(context, from, std::move(reply));
  if (operations_.Find<ElectOp>(reply.op) != nullptr) {
    return With<ElectOp>(
        reply.op, [&](ElectOp& op) { return op.OnReadReply(context, from, std::move(reply)); });
  }
  With<GetOp>(reply.op, [&](GetOp& op) { return op.OnReadReply(context, from, std::move(reply)); });
}

void Node::Core::Handle(OpContext& context, PeerIndex from, wire::DigestReply reply) {
  With<DigestRead>(
      reply.op, [&](DigestRead& op) { return op.OnDigestReply(context, from, std::move(reply)); });
}

void Node::Core::Handle(OpContext& context, PeerIndex from, wire::TreeRequest request) {
  // An old disk may lack records without knowing it, so it must not pass for an undamaged source.
  const bool may_be_old = !leases_.MayVote() || readiness_.has_missed_removal();
  if (!may_be_old && !IsOutdated(request.epoch, ring::PartitionId{request.partition})) {
    return background.Receive(context, from, request);
  }
  context.Send(from, wire::TreeReply{.op = request.op, .question = request.question});
}

void Node::Core::Handle(OpContext& context, PeerIndex from, wire::CountRequest request) {
  // A partition that this node has given up would count as empty.
  if (!layouts_.mover().fence().IsBelowFloor(request.epoch)) {
    return background.Receive(context, from, std::move(request));
  }
  counters.Add(Count::kRefusedOutdated);
  context.Send(from, wire::CountReply{.op = request.op, .refused = true, .counts = {}});
}

void Node::Core::Handle(OpContext& context, PeerIndex from, wire::SegmentRequest request) {
  if (IsOutdated(request.epoch, ring::PartitionId{request.partition})) {
    return context.Send(from, wire::SegmentReply{.op = request.op, .error = OutdatedEpoch()});
  }
  const auto chunk = storage::DecodeKey(request.from);
  // A damaged replica may have lost chunks, so it cannot be one of a majority.
  const bool is_unfit = request.chunks && chunk && buckets.Find(chunk->bucket).one_order() &&
                        background.mender().Holds(chunk->token);
  if (!is_unfit) return background.Receive(context, from, request);
  context.Send(from, wire::SegmentReply{.op = request.op,
                                        .error = Error{Code::kUnavailable, "being repaired"}});
}

void Node::Core::Handle(OpContext& context, PeerIndex from, wire::SegmentReply reply) {
  if (Background::IsMine(reply.op)) return background.Receive(context, from, std::move(reply));
  With<RangePage>(
      reply.op, [&](RangePage& op) { return op.OnSegmentReply(context, from, std::move(reply)); });
}

void Node::Core::Handle(OpContext& context, PeerIndex from, const wire::WriteReply& reply) {
  if (Background::IsMine(reply.op)) return background.Receive(context, from, reply);
  if (operations_.Find<GetOp>(reply.op) != nullptr) {
    With<GetOp>(reply.op, [&](GetOp& op) { return op.OnWriteReply(context, from, reply); });
  } else if (operations_.Find<AppendOp>(reply.op) != nullptr) {
    With<AppendOp>(reply.op, [&](AppendOp& op) { return op.OnWriteReply(context, from, reply); });
  } else if (operations_.Find<ServedOutcome>(reply.op) != nullptr) {
    With<ServedOutcome>(reply.op,
                        [&](ServedOutcome& op) { return op.OnWriteReply(context, from, reply); });
  } else {
    With<PutOp>(reply.op, [&](PutOp& op) { return op.OnWriteReply(context, from, reply); });
  }
}

void Node::Core::Handle(OpContext& context, PeerIndex from, wire::ForwardRequest&& request) {
  if (request.request.deadline <= Duration{}) {
    counters.Add(Count::kDroppedTooLate);
    return;
  }
  const Origin origin{.to = ToForwarder{from, request.op},
                      .request = request.request.id,
                      .since = context.now.monotonic - request.request.age,
                      .patient = request.patient,
                      .read_bytes_max = read_bytes_max,
                      .waits_since = request.waited
                                         ? std::optional(context.now.monotonic - *request.waited)
                                         : std::nullopt,
                      .command = request.command};
  Route(context, Origin(origin), std::move(request.request),
        {.passed_over = request.passed_over, .round = request.round});
}

void Node::Core::Handle(OpContext& context, PeerIndex from, const wire::LeaderNotice& notice) {
  health_.Receive(context.now.monotonic, from, notice);
}

void Node::Core::Handle(OpContext& context, PeerIndex from, const wire::FailureNotice& notice) {
  // The sender has done without this node.
  if (notice.kind == wire::FailureNotice::Kind::kHung && notice.node == id()) {
    health_.NoteMissedBy(context.now.monotonic, from);
    return lease.EndRounds();
  }
  health_.Receive(context, from, notice);
  resender_.Receive(context, notice);
}

void Node::Core::Handle(OpContext& context, PeerIndex from, wire::ForwardReply&& reply) {
  if (commands_.blocking().TakeLateAnswer(context, from, &reply)) return;
  const auto forwarded = [&](ForwardOp& op) {
    return op.OnForwardReply(context, from, std::move(reply));
  };
  if (operations_.With<ForwardOp>(reply.op, forwarded) || reply.queued_for > Duration{}) return;
  With<CopyCount>(reply.op,
                  [&](CopyCount& op) { return op.OnForwardReply(context, from, reply.reply); });
}

void Node::Core::Handle(OpContext& context, PeerIndex from, const wire::WaitNotice& notice) {
  commands_.blocking().Receive(context, from, notice);
}

void Node::Core::Handle(OpContext& context, PeerIndex from, wire::DigestRequest request) {
  const auto keys = UnpackWords(request.keys);
  const auto is_key = [](std::string_view key) { return storage::DecodeKey(key).has_value(); };
  const auto moves = [this](std::string_view key) {
    return !topology.IsSettled(topology.newest().PartitionOf({storage::TokenOfKey(key)}));
  };
  if (!keys || keys->size() > wire::kDigestKeysMax || !std::ranges::all_of(*keys, is_key)) {
    counters.Add(Count::kRefusedMalformed);
  } else if (operations_.full() || layouts_.mover().fence().IsBelowFloor(request.epoch) ||
             (!topology.settled() && std::ranges::any_of(*keys, moves))) {
    // While data moves, some of what this node holds of a key may lie in hints.
    context.Send(from, wire::DigestReply{.op = request.op, .digests = {}});
  } else {
    const uint64_t op = operations_.NextId();
    operations_.Make<ServedDigests>(context, op, from, std::move(request));
  }
}

void Node::Core::Handle(OpContext& context, PeerIndex from,
                        const wire::LeaseAnnouncement& announced) {
  leases_.Receive(context, from, announced);
}

void Node::Core::Handle(OpContext& context, PeerIndex from, const wire::LeaseAnswer& answer) {
  leases_.Receive(context, from, answer);
  FollowReadiness();
}

// --- Storage
// -------------------------------------------------------------------------------------------------

// What the engine could not write or read may be forgotten now; what was refused never was.
void Node::Core::StoreFailed(const Error& error) {
  if (error.code != Code::kIo && error.code != Code::kCorruption) return;
  counters.Add(Count::kHistoriesBegun);
  lease.BeginHistory();
  outbox.BeginLife();
  layouts_.mover().NoteStoreFailure();
  commands_.executor().chunks().NoteMissedWrites();
}

// As after a failed write, other replicas may have dots of this node that its store lacks.
void Node::Core::ForgetLostDrafts() {
  counters.Add(Count::kHistoriesBegun);
  lease.BeginHistory();
  outbox.BeginLife();
  for (const std::string& key : drafts.TakeLost()) {
    commands_.executor().chunks().InvalidateIndex(storage::KeyWithoutChunk(key));
  }
}

void Node::Core::Complete(Now now, storage::StoreResult&& result) {
  OpContext context = Context(now);
  if (result.hint_owner) hints.Note(*result.hint_owner, result.hint_range);
  if (result.damage) background.mender().Found(context, *result.damage);
  // What another node has written may come long after the key's own record has said so.
  if (result.chunk_changed) commands_.executor().chunks().NoteChanged(result.reply);
  bool lost_actor = false;
  if (!result.record) {
    const Code code = result.record.error().code;
    const bool lacks_space = no_room && code == Code::kUnavailable && !result.damage;
    if (code == Code::kInvalidArgument) {
      counters.Add(Count::kRefusedMalformed);  // a record that somebody sent
    } else if (code != Code::kBusy && code != Code::kTooLarge && !lacks_space) {
      counters.Add(Count::kStoreErrors);
    }
    // A twin wrote under our actor's name. One that was given up meanwhile cannot be lost again.
    lost_actor = result.twin_of == lease.actor();
    // Of a row that is bad the store knows itself (storage/store.h).
    if (!result.damage) StoreFailed(result.record.error());
  }
  if (result.promised != 0) commands_.unsettled().Note(result.reply, result.promised);
  const uint64_t id = result.id;
  if (Background::IsMine(id)) {
    background.Complete(context, std::move(result));
  } else if (auto* const operation = operations_.Find(id)) {
    if (const auto* const row = std::get_if<LeaseRow>(operation)) {
      leases_.Stored(context, row->lease, result.record.has_value());
    }
    // A batch has a result for each record, and ends with the last one.
    const auto* const write = std::get_if<ServedWrite>(operation);
    const std::optional<WrittenTo> to = write == nullptr ? std::nullopt : write->to();
    operations_.OnStore(context, operation, std::move(result));
    if (to && operations_.Find(id) == nullptr) background.handover().NoteWritten(*to);
  } else if (Regions::IsMine(id)) {
    regions_.Complete(context, std::move(result));
  }
  Resume(context);
  if (lost_actor) leases_.LoseActor(context);
}

// --- Peers and time
// -------------------------------------------------------------------------------------------------

void Node::Core::NoteConnectionChanged(PeerIndex peer) {
  if (std::ranges::count(topology.neighbours(), peer) == 0) return;
  commands_.executor().chunks().NoteMissedWrites();
}

void Node::Core::PeerUp(Now now, PeerIndex peer) {
  OpContext context = Context(now);
  peers.Up(peer, now.monotonic);
  if (topology.IsMember(peer)) {
    removals_.PeerUp(context, peer);
    lease.EndRounds();
  }
  NoteConnectionChanged(peer);
  health_.hangs().Heard(now.monotonic, peer);
  FollowReadiness();
  router.Reset(peer);
  commands_.blocking().NoteNewLeaders();
  if (topology.IsMember(peer)) {
    leases_.PeerUp(context, peer);
    layouts_.mover().notices().PeerUp(context, peer);
  }
  background.PeerUp(context, peer);
  Resume(context);
}

void Node::Core::PeerDown(Now now, PeerIndex peer, bool closed) {
  OpContext context = Context(now);
  peers.Down(peer, closed);
  removals_.PeerDown(context, peer);
  health_.NoteMissedBy(now.monotonic, peer);
  NoteConnectionChanged(peer);
  resender_.PeerDown(context, peer);
  router.Reset(peer);
  background.PeerDown(context, peer);
  operations_.OnPeerDown(context, peer);
  commands_.blocking().PeerDown(context, peer);
  regions_.PeerDown(context, peer);
  Resume(context);
}

void Node::Core::FollowReadiness() {
  if (readiness_.TakeStart()) background.Begin();
  background.Pause(readiness_.has_missed_removal());
  regions_.Pause(!readiness_.has_started() || readiness_.has_missed_removal());
  health_.UpdateStanding();
}

void Node::Core::BeginStop() {
  readiness_.BeginStop();
  health_.UpdateStanding();
  commands_.blocking().BeginStop();
  regions_.BeginStop();
  background.BeginStop();
}

void Node::Core::NoteLoad(Now now, bool is_loaded) {
  // The requests in flight have only the default deadline, but the load delays them as much as
  // later ones. So their clocks stop until they have had as much time.
  if (is_loaded && !requests_.is_loaded()) {
    const Duration usual = options_.deadline_default;
    excused.Note(now.monotonic, now.monotonic + TimeLimit::Patience(usual) - usual);
  }
  requests_.NoteLoad(is_loaded);
}

void Node::Core::Tick(Now now) {
  OpContext context = Context(now);
  removals_.Tick(context);
  health_.Tick(context);
  receipts.Tick(now.monotonic);
  commands_.unsettled().Tick(context);
  operations_.OnTick(context);
  logs_.Tick(context);
  commands_.Tick(context);
  layouts_.ReportProgress(context, operations() == 0);
  background.Tick(context);
  leases_.Tick(context);
  resender_.Tick(now.monotonic);
  budget.Tick(now.monotonic);
  background.Run(context);
  layouts_.BelieveSilentNeighbours(now.monotonic);
  if (regions_.Tick(context)) {
    commands_.blocking().NoteNewLeaders();
    router.Wake();
  }
  logs_.EndConversions(router.leadership());
  direct_messages_.Tick(context, topology.others());
  requests_.moves().Tick(now.monotonic);
  parked_.Tick(context, this, [&](const Awaited& awaited) {
    if (awaited.kind == Awaited::Kind::kMove) return requests_.moves().Lasts(awaited.name);
    if (awaited.kind == Awaited::Kind::kConversion) return logs_.IsConverting(awaited.name);
    return awaited.kind == Awaited::Kind::kHome &&
           IsChanging(regions_.HomeStateOf(context, awaited.name));
  });
  tombstones_.Tick(context);
  FollowReadiness();
  router.Tick(context, topology.others());
  Resume(context);
  health_.ExpectTickAt(now.monotonic + (operations() == 0 ? kIdleTickPeriod : kTickPeriod));
}

std::array<TableSize, Node::kTables> Node::Core::Tables() const {
  return {{
      // The row of its lease, which the node writes for itself, finds room in any case.
      {"operations", operations_.size(), options_.operations_max + 1},
      {"recent-requests", operations_.recent().size(), options_.recent_requests_max},
      {"edits-waiting", commands_.executor().queued(), options_.operations_max},
      {"blocked-clients", commands_.blocking().clients().size(), options_.operations_max},
      {"programs-waiting", commands_.room().size(), options_.operations_max},
      {"background-operations", background.in_flight(), Background::kErrandsMax},
      {"background-items", budget.items_in_flight(), options_.background.items_in_flight_max},
      {"fences", fences_.size(), Fences::kFencesMax},
      {"witnessed-leases", leases_.witnessed(), LeaseKeeper::kWitnessedMax},
      {"receipt-bytes", receipts.bytes(), Receipts::kBytesMax},
  }};
}

}  // namespace eddy::node
