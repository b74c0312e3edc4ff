#include "node/core.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/check.h"
#include "base/limits.h"
#include "base/text/words.h"
#include "node/cluster/messages.h"
#include "node/features/listing/item_list.h"
#include "node/features/listing/key_list.h"
#include "node/routing/lost_data.h"
#include "ring/planner.h"
#include "ring/token.h"
#include "storage/features/voted/voted.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "wire/restore_request.h"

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

// Such a lease would keep clients from the key long after its restore has stopped.
bool HasOverlongRestoreLease(const wire::ClientRequest& request, WallTime now) {
  constexpr std::chrono::minutes kLeaseMax{10};
  const auto* const restore = std::get_if<wire::RestoreAction>(&request.action);
  if (restore == nullptr || !restore->chunk.empty()) return false;
  const auto record = storage::DecodeOutline(restore->record);
  return record && wire::IsBeingRestored(record->context(), now + kLeaseMax);
}

bool HasVotedRecord(const wire::WriteRequest& request) {
  const auto is_voted = [](const wire::KeyedRecord& each) { return storage::IsVoted(each.record); };
  return storage::IsVoted(request.record) || std::ranges::any_of(request.more, is_voted);
}

// It would change the item without an event.
Status CheckRestoreOfItem(const BucketTable& buckets, const wire::ClientRequest& request) {
  if (!std::holds_alternative<wire::RestoreAction>(request.action)) return {};
  const auto items = buckets.item_buckets().find(request.bucket);
  if (items == buckets.item_buckets().end() || !items->second.has_stream) return {};
  // A restore adds the backup's context to an item that it has just written with an event.
  if (request.restore_run != 0 && Writes::OnlyDeletes(request)) return {};
  return Fail(Code::kInvalidArgument,
              fmt::format("nothing restored: table {} has a stream, which would miss the change. "
                          "Restore again with this release's eddyctl, or disable the stream first",
                          items->second.table));
}

}  // namespace

Node::Core::Core(NodeOptions options, BucketTable bucket_table, ring::Member self,
                 cluster::View view, storage::Identity identity, Random random)
    : peers(identity.node),
      topology(Alone(std::move(self), options.partition_bits), &peers),
      budget(options.background),
      lease(identity.lease, identity.history, identity.round_floor),
      receipts(identity.resend.revoked),
      journal(lease.lease().boot, identity.resend.single_copy_buckets),
      outbox(lease.lease().boot, std::move(identity.outbox)),
      buckets(std::move(bucket_table)),
      background(options, topology, buckets, static_cast<uint32_t>(random.Next()), identity),
      options_(std::move(options)),
      random_(random),
      operations_(options_, static_cast<uint32_t>(random_.Next()),
                  [this](const std::string& key) { commands_.room().Change(key); }),
      leases_(services_, identity.node, std::move(identity.witnessed)),
      recovery_(services_, identity.resend) {
  for (const auto& [owner, usage] : identity.hints) hints.Note(owner);
  background.caches().SetLogs(&logs_);
  topology.Follow(buckets);
  may_have_returned_ = view.member && !identity.common_format.empty();
  Follow(Now{}, std::move(view));
}

bool Node::Core::Ready(std::string_view* reason) const {
  if (!exclusion.empty()) {
    *reason = exclusion;
    return false;
  }
  if (!view_.member) {
    *reason = view_.awaits;
    return false;
  }
  if (!leases_.confirmed()) *reason = "waiting for the other members to confirm its lease";
  if (recovery_.active()) *reason = "asking the other replicas about its last writes";
  return leases_.confirmed() && !recovery_.active();
}

// --- Requests
// -------------------------------------------------------------------------------------------------

void Node::Core::Route(Now now, Origin origin, wire::ClientRequest&& request, Routing&& routing) {
  OpContext context = Context(now);
  NoticeStall(now.monotonic);
  const auto refuse = [&](Error error) { AnswerError(context, origin, std::move(error), 0, 0); };
  if (std::string_view reason; !Ready(&reason)) {
    return refuse(
        {Code::kUnavailable,
         fmt::format("nothing done: this node is {} ({}); try again in a moment, or "
                     "another node",
                     view_.member && exclusion.empty() ? "starting" : "not a member", reason)});
  }
  if (auto ok = CheckKey(request.bucket, request.key); !ok) return refuse(ok.error());
  // Only where a client's request arrives, because a restore causes requests between nodes.
  if (const ring::BucketLoss* const loss = buckets.LossOf(request.bucket);
      loss != nullptr && !origin.forwarder() && !origin.Is<ToNobody>()) {
    if (auto ok = CheckNotLost(*loss, request); !ok) return refuse(ok.error());
  }
  const bool is_table = IsOrderedBucket(request.bucket);
  if (is_table) {
    if (auto ok = buckets.CheckTable(request.bucket); !ok) return refuse(ok.error());
    if (auto ok = CheckRestoreOfItem(buckets, request); !ok) return refuse(ok.error());
  }
  if (const auto* const list = std::get_if<wire::ListAction>(&request.action)) {
    const bool awaits_log = origin.has_client() && buckets.Find(request.bucket).log;
    if (list->step != wire::ListAction::Step::kPage && !awaits_log) {
      return Answer(context, origin, {});
    }
    return awaits_log ? logs_.List(context, origin, std::move(request))
                      : List(context, origin, std::move(request));
  }
  const ring::Token token = ring::TokenOf(request.bucket, request.key);
  const BucketProperties& bucket = buckets.Find(request.bucket);
  const bool has_regions = topology.spans_regions();
  const Duration wait = request.deadline == Duration{}
                            ? options_.deadline_default
                            : std::min(request.deadline, options_.deadline_max);
  MonotonicTime deadline = now.monotonic + wait;
  origin.patient |= origin.Is<ToClient>() && request.deadline == Duration{};
  HomeState home = HomeState::kNone;
  if (has_regions && origin.has_client()) [[unlikely]] {
    home = regions_.HomeStateOf(context, request.bucket);
    if (!regions_.Admit(context, home, origin, &request, &deadline, &routing)) return;
  }
  const auto placed = has_regions ? regions_.Place(&origin, bucket, request)
                                  : topology.Place(token, bucket, request.quorum);
  if (!placed) return refuse(placed.error());
  if (bucket.w_regions > 1 && request.IsWrite()) {
    if (auto ok = regions_.CanMeetRegionQuorum(bucket); !ok) return refuse(ok.error());
  }
  if (operations_.full()) {
    counters.Add(Count::kRefusedBusy);
    return refuse({Code::kBusy, fmt::format("nothing done: {} operations are in flight on this "
                                            "node; slow down, or try another node",
                                            operations_.size())});
  }
  const uint64_t op = operations_.NextId();
  const Placement& placement = placed->placement;
  if (bucket.is_cache() && !origin.forwarder()) {
    background.caches().NoteUse(context, request, token, placement, bucket);
  }
  RecentWrite* const known = request.IsWrite() ? operations_.recent().Find(request.id) : nullptr;
  const bool handed_on = known != nullptr && known->state == RecentWrite::State::kHandedOn;
  const bool sloppy = placed->quorum.sloppy;
  const bool damaged = background.mender().Holds(token.value);
  const auto forward = [&](PeerIndex to) {
    auto& made = operations_.Make<ForwardOp>(op, origin, std::move(request), deadline, placement,
                                             sloppy, to, std::move(routing));
    operations_.Settle(op, made, made.Begin(context));
  };
  if (request.IsWrite() || bucket.log) {
    const WriteRouter::Target target{
        .placement = placement,
        .token = token.value,
        .sloppy = sloppy,
        .linearizable = bucket.one_order() && !(is_table && IsIndexBucket(request.bucket)),
        .colocated = request.bucket.starts_with(ring::kTogetherPrefix),
        .logged = bucket.log,
        .overwrites = Writes::Overwrites(bucket, request),
        .damaged = damaged,
        .no_room = no_room,
        .known = known,
        .has_home = home != HomeState::kNone,
        .runs_here = home == HomeState::kNone || home == HomeState::kHere,
        .awaits_home = home == HomeState::kLeaving};
    const auto to = router.Route(context, target, &origin, &request, deadline, &routing);
    if (!to) return;
    if (*to != kSelf && !request.IsWrite()) return forward(*to);
    if (*to != kSelf) {
      origin.awaited_regions = 0;  // the coordinator waits
      operations_.recent().HandedOn(request.id, *to);
      if (resender_.Covers(origin, request, bucket, placed->quorum)) {
        router.Identify(*to, target, request, &origin, &routing);
      }
      return forward(*to);
    }
    if (logs_.IsConverting(request.bucket)) {
      Awaited conversion{Awaited::Kind::kConversion, request.bucket};
      return parked_.Park(context, std::move(conversion), {origin, std::move(request), deadline});
    }
    if (bucket.log && AwaitsMove(context, origin, &request, deadline)) return;
    if (bucket.log && origin.has_client() && !origin.forwarder()) {
      const bool is_resendable =
          request.IsWrite() && resender_.Covers(origin, request, bucket, placed->quorum);
      if (is_resendable) router.Identify(kSelf, target, request, &origin, &routing);
      router.Keep(origin, request, deadline);
    }
    if (bucket.log && IsReadRun(request)) {
      return commands_.read_runs().Begin(context, origin, std::move(request), deadline);
    }
  } else if (IsReadRun(request)) {
    return commands_.read_runs().Begin(context, origin, std::move(request), deadline);
  } else if (const auto here = ReadsHere(context, origin, placement, sloppy, damaged); !here) {
    return refuse(here.error());
  } else if (!*here) {
    routing.may_lose_home = home != HomeState::kNone && regions_.MayLoseHome(bucket, placement);
    return forward(kSelf);
  }
  if ((known == nullptr || handed_on) && commands_.pause().Stops(now.monotonic, origin, request)) {
    request.deadline = wait;
    return parked_.Park(context, {Awaited::Kind::kEndOfPause},
                        {origin, std::move(request), deadline});
  }
  Coordination coordination{
      .op = op,
      .origin = origin,
      .bucket = std::move(request.bucket),
      .client_key = std::move(request.key),
      .key = {},
      .quorum = placed->quorum,
      .asked = request.quorum,
      .conflict = bucket.conflict,
      .durability = bucket.one_order() ? storage::Durability::kSync
                                       : bucket.durability.value_or(options_.durability),
      .deadline = deadline,
      .placement = placed->placement,
      .epoch = topology.epoch(),
      .one_order = bucket.votes_on_keys(),
      .logged = bucket.log,
      .done_below = request.done_below,
  };
  if (request.sent_ago > Duration{}) {
    coordination.repeats_since = now.monotonic - request.sent_ago;
  }
  coordination.key =
      storage::EncodeKey({token.value, coordination.bucket, coordination.client_key});
  if (!request.seen.empty()) {
    auto seen = lattice::Seen::Decode(request.seen);
    if (!seen) return refuse(seen.error());
    coordination.seen = *std::move(seen);
  }
  if (auto* get = std::get_if<wire::GetAction>(&request.action)) {
    if (wire::IsRestoreRead(request)) wire::MakeOrdinaryRead(get);
    if (bucket.log) return commands_.Begin(context, std::move(coordination), std::move(*get));
    auto& made = operations_.Make<GetOp>(std::move(coordination), std::move(*get));
    return operations_.Settle(op, made, made.Begin(context));
  }
  if (bucket.one_order() && HasOverlongRestoreLease(request, context.now.wall)) {
    return refuse(Error{Code::kInvalidArgument,
                        "nothing restored: the key's lease is too long; check the nodes' clocks"});
  }
  coordination.origin.answers_retries = !request.id.IsNone();
  if (known != nullptr && !handed_on && RecogniseRetry(context, &coordination, known)) return;
  if (handed_on) operations_.recent().Forget(coordination.origin.request);
  CoordinateWrite(context, bucket, std::move(coordination), std::move(request));
}

bool Node::Core::AwaitsMove(OpContext& context, const Origin& origin, wire::ClientRequest* request,
                            MonotonicTime deadline) {
  auto hold = origin.has_client() ? moves_.Admit(context.now.monotonic, *request) : std::nullopt;
  if (!hold) return false;
  parked_.Park(context, {Awaited::Kind::kMove, *std::move(hold)},
               {origin, std::move(*request), deadline});
  return true;
}

void Node::Core::List(OpContext& context, const Origin& origin, wire::ClientRequest&& request) {
  auto& list = std::get<wire::ListAction>(request.action);
  const Duration wait = std::max<Duration>(request.deadline, options_.deadline_default);
  const MonotonicTime deadline = context.now.monotonic + std::min(wait, options_.deadline_max);
  if (list.count) {
    return background.CountKeys(context, origin, std::move(request.bucket), deadline,
                                list.complete_replica);
  }
  const BucketProperties& bucket = buckets.Find(request.bucket);
  const unsigned partition_bits = topology.layout().partition_bits();
  RangePage::Range range = list.end.empty()
                               ? RangeOfKeys(list, partition_bits)
                               : RangeOfItems(request.bucket, std::move(list), options_);
  auto placed = topology.Place({storage::TokenOfKey(range.from)}, bucket, request.quorum);
  if (placed && operations_.full()) placed = std::unexpected(TooManyOperations());
  if (!placed) return AnswerError(context, origin, placed.error(), 0, 0);
  const uint64_t op = operations_.NextId();
  auto& page = operations_.Make<RangePage>(Coordination{.op = op,
                                                        .origin = origin,
                                                        .bucket = std::move(request.bucket),
                                                        .quorum = placed->quorum,
                                                        .deadline = deadline,
                                                        .placement = placed->placement,
                                                        .epoch = topology.epoch(),
                                                        .one_order = bucket.votes_on_keys()},
                                           std::move(range), bucket.replicas(), partition_bits);
  operations_.Settle(op, page, page.Begin(context));
}

void Node::Core::CoordinateWrite(OpContext& context, const BucketProperties& bucket,
                                 Coordination&& coordination, wire::ClientRequest&& request) {
  if (bucket.one_order()) leases_.NoteVote();
  if (bucket.closed && !Writes::OnlyDeletes(request)) {
    return AnswerError(context, coordination.origin,
                       {Code::kInvalidArgument,
                        fmt::format("nothing done: bucket {} is closed, or being dropped: it takes "
                                    "nothing but deletes",
                                    coordination.bucket)},
                       0, 0);
  }
  if (auto* const edit = std::get_if<wire::EditAction>(&request.action)) {
    commands_.Begin(context, std::move(coordination), std::move(*edit));
    return;
  }
  // An overwrite takes its turn, or it would land between a command's read and its write.
  const bool takes_turn = !commands_.executor().IsFree(coordination.key) &&
                          Writes::Overwrites(bucket, request) && !coordination.repeats_since;
  // An index entry is written once and removed once, so it needs no vote.
  if ((!coordination.linearizable() || IsIndexBucket(coordination.bucket)) && !takes_turn) {
    return writes_.Begin(context, bucket, std::move(coordination), std::move(request));
  }
  auto command = writes_.AsCommand(coordination, request);
  if (!command) return AnswerError(context, coordination.origin, command.error(), 0, 0);
  command->only_deletes = Writes::OnlyDeletes(request);
  if (takes_turn) {
    commands_.Begin(context, std::move(coordination), wire::EditAction{std::move(command->words)});
  } else {
    commands_.Begin(context, std::move(coordination), *std::move(command));
  }
}

bool Node::Core::RecogniseRetry(OpContext& context, Coordination* retry, RecentWrite* recent) {
  if (recent->state != RecentWrite::State::kUnderWay) return writes_.Repeat(context, retry, recent);
  counters.Add(Count::kRetriesRecognised);
  context.recent.AddRetry(retry->origin);
  return true;
}

void Node::Core::BeginAdmittedWrites(Now now) {
  for (WriteCredit::Write& write : background.caches().TakeAdmitted()) {
    Coordinate(now, write.origin, std::move(write.request));
  }
}

void Node::Core::Resume(OpContext& context) {
  if (background.caches().has_admitted() || inbox_.HasResends() || commands_.HasWork(context) ||
      router.has_work() || regions_.active()) {
    ResumeWork(context);
  }
}

void Node::Core::ResumeWork(OpContext& context) {
  if (background.caches().has_admitted()) BeginAdmittedWrites(context.now);
  if (inbox_.HasResends()) resender_.TakeInbox(context);
  commands_.Advance(context);
  while (router.has_work()) {
    std::vector<ParkedWrite> due = router.TakeDue(context, topology.others());
    for (ParkedWrite& write : due) {
      Route(context.now, write.origin, std::move(write.request), std::move(write.routing));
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
  NoticeStall(now.monotonic);
  const bool was_reachable = peers.Reachable(*peer);
  peers.Heard(*peer);
  if (!was_reachable && peers.Reachable(*peer)) {
    commands_.blocking().NoteNewLeaders();
    context.Send(*peer,
                 wire::FailureNotice{.kind = wire::FailureNotice::Kind::kHung, .node = from});
  }
  hangs.Heard(now.monotonic, *peer);
  const bool is_early = recovery_.active() || (!leases_.MayVote() && AsksForVote(message));
  if (is_early && RefusesWhileRecovering(context, *peer, message)) return;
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
  const auto placed = topology.Place(ring::Token{key.token}, buckets.Find(key.bucket), {});
  return placed ? context.HintOwners(placed->placement) : std::vector<NodeId>();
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
  if (!HasSoundKeys(request) || !IsDurability(request.durability) ||
      !MayBeHintedFor(request.hint_for)) {
    counters.Add(Count::kRefusedMalformed);
  } else if (request.budget <= Duration{}) {
    counters.Add(Count::kDroppedTooLate);
  } else if (operations_.full()) {
    counters.Add(Count::kRefusedBusy);
    context.Send(from, wire::WriteReply{.op = request.op,
                                        .error = Error{Code::kBusy, "too many operations"}});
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
  if (recovery_.active() && operations_.Find<RollbackOp>(reply.op) != nullptr) {
    return With<RollbackOp>(
        reply.op, [&](RollbackOp& op) { return op.OnReadReply(context, from, std::move(reply)); });
  }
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

void Node::Core::Handle(OpContext& context, PeerIndex from, wire::SegmentRequest request) {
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
                      .since = context.now.monotonic,
                      .patient = request.patient,
                      .read_bytes_max = read_bytes_max,
                      .waits_since = request.waited
                                         ? std::optional(context.now.monotonic - *request.waited)
                                         : std::nullopt,
                      .command = request.command};
  Route(context.now, origin, std::move(request.request),
        {.passed_over = request.passed_over, .round = request.round});
}

void Node::Core::Handle(OpContext& context, PeerIndex from, const wire::LeaderNotice& notice) {
  Leadership& leadership = router.leadership();
  const wire::Fitness before = leadership.FitnessOf(from);
  leadership.Receive(context.now.monotonic, from, notice);
  MeasureLink(context.now.monotonic, from, notice);
  JudgeRestart(context.now.monotonic, notice);
  if (leadership.FitnessOf(from) != before) commands_.blocking().NoteNewLeaders();
  // The sender takes over keys by that layout when this node acknowledges, which may be before
  // gossip has brought the news.
  if (notice.layout > reading_) {
    read_elsewhere_ = std::max(read_elsewhere_, notice.layout);
    FollowLayouts(context);
  }
}

void Node::Core::Handle(OpContext& context, PeerIndex from, wire::ForwardReply&& reply) {
  if (commands_.blocking().TakeLateAnswer(context, from, &reply)) return;
  With<ForwardOp>(
      reply.op, [&](ForwardOp& op) { return op.OnForwardReply(context, from, std::move(reply)); });
}

void Node::Core::Handle(OpContext& context, PeerIndex from, const wire::WaitNotice& notice) {
  commands_.blocking().Receive(context, from, notice);
}

void Node::Core::Handle(OpContext& context, PeerIndex from, wire::DigestRequest request) {
  const auto keys = UnpackWords(request.keys);
  const auto is_key = [](std::string_view key) { return storage::DecodeKey(key).has_value(); };
  if (!keys || keys->size() > wire::kDigestKeysMax || !std::ranges::all_of(*keys, is_key)) {
    counters.Add(Count::kRefusedMalformed);
  } else if (operations_.full() || !topology.settled()) {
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
  recovery_.Receive(context, from, answer);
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
  commands_.executor().chunks().NoteMissedWrites();
}

void Node::Core::Complete(Now now, storage::StoreResult&& result) {
  OpContext context = Context(now);
  if (result.hint_owner) hints.Note(*result.hint_owner);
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
  if (topology.IsMember(peer)) lease.EndRounds();
  NoteConnectionChanged(peer);
  hangs.Heard(now.monotonic, peer);
  recovery_.PeerUp(context, peer);
  FollowReadiness();
  router.Reset(peer);
  commands_.blocking().NoteNewLeaders();
  if (topology.IsMember(peer)) leases_.PeerUp(context, peer);
  background.PeerUp(context, peer);
  Resume(context);
}

void Node::Core::PeerDown(Now now, PeerIndex peer, bool closed) {
  OpContext context = Context(now);
  peers.Down(peer, closed);
  NoteMissedBy(now.monotonic, peer);
  NoteConnectionChanged(peer);
  resender_.PeerDown(context, peer);
  router.Reset(peer);
  background.PeerDown(context, peer);
  operations_.OnPeerDown(context, peer);
  commands_.blocking().PeerDown(context, peer);
  regions_.PeerDown(context, peer);
  Resume(context);
}

void Node::Core::BeginStop() {
  stops_ = true;
  UpdateStanding();
  commands_.blocking().BeginStop();
  regions_.BeginStop();
  background.BeginStop();
}

void Node::Core::Tick(Now now) {
  OpContext context = Context(now);
  TickHangs(context);
  TickHealth(now.monotonic);
  ticked_at_ = now.monotonic;
  receipts.Tick(now.monotonic);
  journal.Tick(now.monotonic, stops_, !hints.empty(), &effects);
  commands_.unsettled().Tick(context);
  operations_.OnTick(context);
  logs_.Tick(context);
  commands_.Tick(context);
  ReportProgress(context);
  background.Tick(context);
  leases_.Tick(context);
  recovery_.Tick(context);
  budget.Tick(now.monotonic);
  background.Run(context);
  BelieveSilentNeighbours(now.monotonic);
  if (regions_.Tick(context)) {
    commands_.blocking().NoteNewLeaders();
    router.Wake();
  }
  logs_.EndConversions(router.leadership());
  direct_messages_.Tick(context, topology.others());
  moves_.Tick(now.monotonic);
  parked_.Tick(context, this, [&](const Awaited& awaited) {
    if (awaited.kind == Awaited::Kind::kMove) return moves_.Lasts(awaited.name);
    if (awaited.kind == Awaited::Kind::kConversion) return logs_.IsConverting(awaited.name);
    if (awaited.kind == Awaited::Kind::kHome)
      return IsChanging(regions_.HomeStateOf(context, awaited.name));
    return awaited.kind == Awaited::Kind::kEndOfPause && commands_.pause().Lasts(now.monotonic);
  });
  TickReaping(context);
  FollowReadiness();
  router.Tick(context, topology.others());
  Resume(context);
  tick_due_at_ = now.monotonic + (operations() == 0 ? kIdleTickPeriod : kTickPeriod);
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
