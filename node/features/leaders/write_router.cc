#include "node/features/leaders/write_router.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "base/hash.h"
#include "base/text/words.h"
#include "model/types/key_steps.h"
#include "node/quorum/writes.h"
#include "node/routing/coordinator_choice.h"
#include "node/routing/forward_op.h"
#include "ring/token.h"
#include "storage/features/log/log_outcomes.h"

namespace eddy::node {

namespace {

bool NeedsLeader(const WriteRouter::Target& target, const wire::ClientRequest& request) {
  if (target.linearizable) return true;
  if (target.colocated) return !std::holds_alternative<wire::RestoreAction>(request.action);
  if (std::holds_alternative<wire::EditAction>(request.action)) return !request.is_plain_batch;
  // A delete has no rank, so it would not remove a value that the leader derives meanwhile.
  return target.overwrites && std::holds_alternative<wire::DeleteAction>(request.action);
}

// The same for all keys whose writes are ordered among each other.
uint64_t OrderOf(const WriteRouter::Target& target, std::string_view key, uint64_t connection = 0) {
  if (target.logged)
    return Hash64({}, ring::SlotOf({target.token}) ^ (connection << ring::kSlotBits));
  return Hash64(key, target.token ^ connection);
}

// OrderOf the key that records the request's outcome. For a transaction that is the key of its
// first step, which need not be the one that it is routed by.
uint64_t RecordingKeyOf(const WriteRouter::Target& target, const wire::ClientRequest& request) {
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  if (!target.logged && edit != nullptr && FirstWord(edit->words) == types::kStepsCommand) {
    if (const auto steps = types::UnpackSteps(edit->words)) {
      const types::KeyStep& first = steps->front();
      return Hash64(first.key, ring::TokenOf(first.bucket, first.key).value);
    }
  }
  return OrderOf(target, request.key);
}

bool WasTakenHere(const WriteRouter::Target& target) {
  return target.known != nullptr && target.known->state != RecentWrite::State::kHandedOn;
}

// How long a write rests before it asks for the leader again. It grows so that a long handover
// does not flood the new leader.
Duration RestOf(const OpContext& context, const Origin& origin) {
  return std::clamp<Duration>((context.now.monotonic - origin.since) / 4,
                              std::chrono::milliseconds(1), context.options.deadline_default / 4);
}

// Whether an earlier try may have taken effect, so that a refusal would not be the answer.
bool IsUndecided(const OpContext& context, const Origin& origin, const Routing& routing) {
  return origin.command.repeated && AwaitsDecision(origin, routing, context.now.monotonic);
}

// Between two tries of such a write, unless it follows a new leader.
constexpr Duration kUndecidedRest = std::chrono::milliseconds(50);

void GiveUpRouting(OpContext& context, const Origin& origin, Routing* routing, Error otherwise) {
  if (routing->refusal) return Answer(context, origin, *std::move(routing->refusal));
  AnswerError(context, origin, std::move(otherwise), 0, 0);
}

// After a partition the connections return one by one, so that a node reaches the key's second
// replica a moment before its leader.
bool IsReconnecting(const OpContext& context, PeerIndex peer) {
  const std::optional<MonotonicTime> up_at = context.peers.UpAt(peer);
  return up_at && context.now.monotonic < *up_at + Leadership::kHandoverMax;
}

Error LeaderIsChanging() {
  return {Code::kBusy, "nothing done: the key's leader is changing; try again"};
}

Error ParkedTooLong() {
  return {Code::kBusy,
          "nothing done: the deadline passed while the request waited for a new key leader, a new "
          "home region or earlier writes; try again"};
}

// Whether a forwarder routes its request again after this error.
bool SendsBack(const Error& error) {
  return error.reason == Reason::kSuperseded || error.code == Code::kUnknownOutcome ||
         (error.code == Code::kUnavailable && error.reason != Reason::kDiskFull);
}

}  // namespace

std::optional<PeerIndex> WriteRouter::Route(OpContext& context, const Target& target,
                                            Origin* origin, wire::ClientRequest* request,
                                            MonotonicTime deadline, Routing* routing) {
  const bool needs_leader = NeedsLeader(target, *request);
  std::optional<PeerIndex> to;
  if (origin->forwarder()) {
    to = AcceptForwarded(context, target, *origin, *routing, needs_leader);
    if (!to) return std::nullopt;
    if (target.logged && routing->round != 0) lanes_.Number(routing->round, &origin->position);
  } else {
    to = Choose(context, target, *request, needs_leader, routing);
    if (!to && IsUndecided(context, *origin, *routing)) {
      Park(context, {*origin, std::move(*request), deadline, {.has_log = true}}, kUndecidedRest);
      return std::nullopt;
    }
    if (!to) {
      GiveUpRouting(context, *origin, routing, NoReplicaReachable());
      return std::nullopt;
    }
    routing->has_log = target.logged;
    if (origin->position.serial == 0) {
      const bool is_ordered =
          request->connection != 0 && origin->has_client() && !origin->waits_since;
      lanes_.Number(is_ordered ? OrderOf(target, request->key, request->connection) : 0,
                    &origin->position);
    }
    // A retry belongs to the node that has its first try, whichever replica leads by now.
    const bool is_retry = WasTakenHere(target) && target.placement.linearizable;
    const bool may_run =
        (!needs_leader || *to != kSelf || is_retry ||
         leadership_.MayLead(target.placement, routing->passed_over.value_or(0))) &&
        (target.runs_here || WasTakenHere(target));
    const bool awaits_outcomes =
        target.logged && request->IsWrite() && !origin->command &&
        command_ids_.Unconfirmed(OrderOf(target, request->key)) >= storage::LogOutcomes::kOfNodeMax;
    const bool rests = awaits_outcomes || target.awaits_home || (*to == kSelf && !may_run);
    const bool may_write_twice =
        target.overwrites || (!target.linearizable && Writes::DeletesAll(*request));
    const auto round = rests ? std::nullopt : lanes_.Enter(&origin->position, *to, may_write_twice);
    if (!round) {
      Park(context, {*origin, std::move(*request), deadline, std::move(*routing)},
           rests ? RestOf(context, *origin) : Duration{});
      return std::nullopt;
    }
    routing->round = *round;
  }
  // A handover does not wait for a vote in several regions, which is safe with two leaders.
  if ((needs_leader || target.has_home) && *to == kSelf && !target.placement.votes_across_regions) {
    leadership_.End(origin->ticket);
    origin->ticket =
        leadership_.Begin(deadline, target.colocated ? request->bucket : std::string_view());
  }
  return to;
}

std::optional<PeerIndex> WriteRouter::AcceptForwarded(OpContext& context, const Target& target,
                                                      const Origin& origin, const Routing& routing,
                                                      bool needs_leader) {
  const auto [from, op] = *origin.forwarder();
  const bool asks_leader = needs_leader && routing.passed_over && leadership_.Announces(from);
  if ((asks_leader || target.has_home) && !WasTakenHere(target)) {
    uint64_t& redirected = redirected_[from];
    // A log or Paxos is safe with two leaders.
    const bool is_trusted = target.linearizable || !IsReconnecting(context, from);
    const PlaceMask passed_over = is_trusted ? routing.passed_over.value_or(0) : 0;
    const bool leads =
        !asks_leader ||
        (leadership_.LeaderOf(target.placement, passed_over).value_or(kSelf) == kSelf &&
         leadership_.MayLead(target.placement, passed_over));
    if (!leads || !target.runs_here || (routing.round != 0 && routing.round <= redirected)) {
      redirected = std::max(redirected, routing.round);
      context.Send(from,
                   wire::ForwardReply{.op = op,
                                      .reply = {.id = origin.request, .error = LeaderIsChanging()},
                                      .redirected = true});
      return std::nullopt;
    }
  }
  if (IsReader(target.placement) || MayActAsFallback(target.placement, target.sloppy)) return kSelf;
  AnswerError(context, origin, NotAReplica(), 0, 0);
  return std::nullopt;
}

std::optional<PeerIndex> WriteRouter::Choose(OpContext& context, const Target& target,
                                             const wire::ClientRequest& request, bool needs_leader,
                                             Routing* routing) const {
  if (WasTakenHere(target) && IsReader(target.placement)) return kSelf;
  const auto leader = needs_leader ? ChooseLeader(target, routing) : std::nullopt;
  if (target.known != nullptr && !WasTakenHere(target) && !routing->redirected) {
    // That node recognises the retry.
    const PeerIndex before = target.known->to;
    if (context.peers.Reachable(before) && (needs_leader || !context.peers.Silent(before)) &&
        std::ranges::count(routing->refused_by, before) == 0) {
      return before;
    }
  }
  if (leader) return leader;
  const bool needs_room = request.is_plain_batch ||
                          std::holds_alternative<wire::PutAction>(request.action) ||
                          std::holds_alternative<wire::RestoreAction>(request.action);
  const bool avoids_self =
      target.damaged || (target.no_room && needs_room) || target.known != nullptr;
  return ChooseReplica(context, target.placement,
                       {.sloppy = target.sloppy, .avoids_self = avoids_self}, routing->refused_by);
}

std::optional<PeerIndex> WriteRouter::ChooseLeader(const Target& target, Routing* routing) const {
  const Placement& placement = target.placement;
  PlaceMask passed_over = leadership_.GivenUp(placement);
  for (const PeerIndex peer : routing->refused_by) {
    if (placement.IsReplica(peer)) passed_over |= PlaceBit(placement.PlaceOf(peer));
  }
  // A damaged replica may have forgotten its promises, so it does not vote.
  if (target.damaged && target.linearizable && IsReader(placement)) {
    passed_over |= PlaceBit(placement.PlaceOf(kSelf));
  }
  routing->passed_over = passed_over;
  routing->is_by_majority = placement.linearizable;
  return leadership_.LeaderOf(placement, passed_over);
}

void WriteRouter::Park(OpContext& context, ParkedWrite&& write, Duration rest) {
  if (lanes_.parked() < context.options.operations_max) {
    return lanes_.Park(std::move(write), context.now.monotonic + rest);
  }
  context.counters.Add(Count::kRefusedBusy);
  AnswerError(context, write.origin,
              {Code::kBusy, "nothing done: too many writes wait on this node; slow down"}, 0, 0);
}

void WriteRouter::Refused(OpContext& context, ParkedWrite&& write, PeerIndex by,
                          wire::ForwardReply&& reply) {
  Routing& routing = write.routing;
  // Two nodes can both lead for a moment, for example while a partition heals.
  if (reply.redirected || reply.reply.error->reason == Reason::kSuperseded) {
    routing.redirected = true;
    const Duration rest = RestOf(context, write.origin);
    return Park(context, std::move(write), rest);
  }
  if (reply.reply.error->code == Code::kBusy && IsUndecided(context, write.origin, routing)) {
    return Park(context, std::move(write), kUndecidedRest);
  }
  // An overloaded leader remains the leader, or the key would have two. Without handovers a
  // stopping leader says the same to a blocking command.
  const bool may_be_stopping = !leadership_.Announces(by) && write.origin.waits_since;
  const Error& error = *reply.reply.error;
  if (routing.passed_over && !may_be_stopping &&
      (error.code == Code::kBusy || error.reason == Reason::kDiskFull)) {
    return Answer(context, write.origin, std::move(reply.reply));
  }
  // A vote that misses one command's deadline fails all commands that wait for it. Passing over the
  // leader would then depose it, so only a second refusal counts, as from a damaged replica.
  if (!routing.is_by_majority || routing.refusal) routing.refused_by.push_back(by);
  routing.refusal = std::move(reply.reply);
  Park(context, std::move(write), {});
}

void WriteRouter::Identify(PeerIndex to, const Target& target, const wire::ClientRequest& request,
                           Origin* origin, Routing* routing) {
  routing->is_recorded = target.linearizable;
  routing->leader_life = leadership_.LifeOf(to);
  const uint64_t order = target.linearizable ? RecordingKeyOf(target, request) : 0;
  if (target.logged) confirmations_.NoteLeader(order, request.bucket, to);
  if (origin->command) return;
  origin->command =
      target.linearizable ? command_ids_.Open(order, origin->position.lane) : command_ids_.Next();
}

void WriteRouter::Close(const wire::CommandId& command, size_t reply_bytes) {
  if (const auto done = command_ids_.Close(command, reply_bytes)) confirmations_.Add(*done);
}

void WriteRouter::Resend(OpContext& context, ParkedWrite&& write, bool may_be_done) {
  context.counters.Add(Count::kCommandsResent);
  wire::CommandId& command = write.origin.command;
  // The new leader may first have to release the old one's locks. A client that has asked for a
  // short deadline keeps it.
  const Duration usual = context.options.deadline_default;
  if (!command.repeated && write.deadline - write.origin.since > usual / 2) {
    write.deadline = std::max(write.deadline, context.now.monotonic + 2 * usual);
  }
  const Duration rest =
      IsUndecided(context, write.origin, write.routing) ? kUndecidedRest : Duration{};
  if (may_be_done) {
    command.repeated = true;
  } else {
    Close(std::exchange(command, {}), 0);
  }
  if (IsUndecided(context, write.origin, write.routing)) {
    write.deadline = std::max(write.deadline, write.origin.since + kDecisionWaitMax);
  }
  write.routing = {.has_log = write.routing.has_log};
  Park(context, std::move(write), rest);
}

bool WriteRouter::RoutesAgain(OpContext& context, const Origin& origin,
                              const wire::ClientReply& reply) {
  if (!reply.error) return false;
  const bool is_superseded = reply.error->reason == Reason::kSuperseded;
  const bool is_unknown = reply.error->code == Code::kUnknownOutcome;
  const bool is_done = reply.error->reason == Reason::kReplyLost;
  const bool is_undecided = (is_unknown || origin.command.repeated) && !is_done &&
                            AwaitsDecision(origin, {.has_log = true}, context.now.monotonic);
  if (!is_superseded && !is_undecided) return false;
  auto kept = kept_.extract(origin.position.serial);
  if (kept.empty()) return false;
  // Only a write with a command id can be repeated after it may have taken effect.
  if (is_unknown && !origin.command && kept.mapped().request.IsWrite()) return false;
  ParkedWrite write{
      origin, std::move(kept.mapped().request), kept.mapped().deadline, {.has_log = true}};
  leadership_.End(std::exchange(write.origin.ticket, 0));
  if (is_unknown || !is_superseded) {
    Resend(context, std::move(write), true);
  } else {
    write.routing.redirected = true;
    Park(context, std::move(write), RestOf(context, origin));
  }
  return true;
}

// Its forwarder has routed it again since, or has restarted and counts its rounds anew.
bool WriteRouter::IsAbandoned(const Origin& forwarded) const {
  const auto reset = serials_at_reset_.find(forwarded.forwarder()->peer);
  return reset != serials_at_reset_.end() && forwarded.position.serial < reset->second;
}

bool WriteRouter::WouldOvertake(const Origin& origin) const {
  if (origin.position.lane == 0) return false;
  const ToForwarder* const from = origin.forwarder();
  if (from == nullptr) return lanes_.IsBehindParked(origin.position);
  if (IsAbandoned(origin)) return true;
  const auto round = redirected_.find(from->peer);
  return round != redirected_.end() && origin.position.lane <= round->second;
}

void WriteRouter::Answered(const Origin& origin, const wire::ClientReply& reply) {
  // Most reads were never routed here.
  if (origin.position.serial == 0 && origin.ticket == 0 && !origin.command) return;
  if (const ToForwarder* const from = origin.forwarder();
      from != nullptr && origin.position.lane != 0 && reply.error &&
      (SendsBack(*reply.error) || Redirects(origin, reply)) && !IsAbandoned(origin)) {
    uint64_t& round = redirected_[from->peer];
    round = std::max(round, origin.position.lane);
  }
  if (!kept_.empty()) kept_.erase(origin.position.serial);
  if (origin.command && !origin.forwarder()) {
    Close(origin.command, reply.result.size() + reply.context.size());
  }
  leadership_.End(origin.ticket);
  lanes_.Leave(origin.position, !reply.error || reply.error->code == Code::kUnknownOutcome);
}

bool WriteRouter::Redirects(const Origin& origin, const wire::ClientReply& reply) const {
  return origin.ticket != 0 && leadership_.resigning() && reply.error &&
         reply.error->code == Code::kUnavailable;
}

void WriteRouter::Reset(PeerIndex peer) {
  leadership_.Reset(peer);
  redirected_.erase(peer);
  LanePosition now;
  lanes_.Number(0, &now);
  serials_at_reset_[peer] = now.serial;
}

void WriteRouter::Tick(OpContext& context, std::span<const PeerIndex> members) {
  if (leadership_.Advance(context.now.monotonic, members, &context.effects.sends)) lanes_.Wake();
  for (ParkedWrite& write : lanes_.Tick(context)) {
    GiveUpRouting(context, write.origin, &write.routing, ParkedTooLong());
  }
}

std::vector<ParkedWrite> WriteRouter::TakeDue(OpContext& context,
                                              std::span<const PeerIndex> members) {
  const MonotonicTime now = context.now.monotonic;
  if (leadership_.handing_over() && leadership_.Advance(now, members, &context.effects.sends)) {
    lanes_.Wake();
  }
  std::vector<ParkedWrite> due;
  for (ParkedWrite& write : lanes_.TakeDue(now)) {
    if (write.overtaken || context.IsLate(write)) {
      GiveUpRouting(context, write.origin, &write.routing,
                    write.overtaken ? LeaderIsChanging() : ParkedTooLong());
      continue;
    }
    write.request.deadline = context.DeadlineOf(write.origin, write.deadline) - now;
    due.push_back(std::move(write));
  }
  return due;
}

}  // namespace eddy::node
