#include "node/request_steps.h"

#include <chrono>
#include <utility>
#include <variant>

#include <fmt/core.h>

#include "base/ordered_bucket.h"
#include "node/features/log/database_logs.h"
#include "node/routing/parked_requests.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "wire/bodies/shared_request_id.h"
#include "wire/restore_request.h"

namespace eddy::node {

namespace {

// Such a lease would keep clients from the key long after its restore has stopped.
bool HasOverlongRestoreLease(const wire::ClientRequest& request, WallTime now) {
  constexpr std::chrono::minutes kLeaseMax{10};
  const auto* const restore = std::get_if<wire::RestoreAction>(&request.action);
  if (restore == nullptr || !restore->chunk.empty()) return false;
  const auto record = storage::DecodeOutline(restore->record);
  return record && wire::IsBeingRestored(record->context(), now + kLeaseMax);
}

bool RefuseRequest(OpContext& context, const Origin& origin, Error error) {
  AnswerError(context, origin, std::move(error), 0, 0);
  return false;
}

bool DecodeSession(OpContext& context, const PlacedRequest& placed, Coordination* coordination) {
  auto seen = lattice::Seen::Decode(placed.request.seen);
  if (!seen) return RefuseRequest(context, placed.origin, seen.error());
  coordination->seen = *std::move(seen);
  return true;
}

}  // namespace

WriteRouter::Target RequestSteps::TargetOf(const PlacedRequest& placed) const {
  const wire::ClientRequest& request = placed.request;
  return {.placement = placed.placement,
          .token = placed.token.value,
          .sloppy = placed.quorum.sloppy,
          .linearizable = placed.bucket.one_order() && !IsIndexBucket(request.bucket),
          .colocated = request.bucket.starts_with(ring::kTogetherPrefix),
          .logged = placed.bucket.log,
          .overwrites = Writes::Overwrites(placed.bucket, request),
          .damaged = placed.damaged,
          .no_room = node_.no_room,
          .known = placed.known,
          .has_home = placed.home != HomeState::kNone,
          .runs_here = placed.home == HomeState::kNone || placed.home == HomeState::kHere,
          .awaits_home = placed.home == HomeState::kLeaving};
}

bool RequestSteps::CoordinatesHere(OpContext& context, PlacedRequest& placed,
                                   const WriteRouter::Target& target) {
  wire::ClientRequest& request = placed.request;
  const auto to = context.router.Route(context, target, &placed.origin, &request, placed.deadline,
                                       &placed.routing);
  if (!to) return false;
  if (*to != kSelf) {
    if (request.IsWrite()) {
      placed.origin.awaited_regions = 0;  // the coordinator waits
      context.recent.HandedOn(request.id, *to);
      Identify(context, placed, target, *to);
    }
    Forward(context, placed, *to);
    return false;
  }
  if (!node_.logs.IsConverting(request.bucket)) return true;
  Awaited conversion{Awaited::Kind::kConversion, request.bucket};
  context.parked.Park(context, std::move(conversion),
                      {placed.origin, std::move(request), placed.deadline});
  return false;
}

void RequestSteps::Forward(OpContext& context, PlacedRequest& placed, PeerIndex coordinator) {
  auto& forward = node_.operations.Make<ForwardOp>(
      placed.op, placed.origin, std::move(placed.request), placed.deadline, placed.placement,
      placed.quorum.sloppy, coordinator, std::move(placed.routing));
  node_.operations.Settle(placed.op, forward, forward.Begin(context));
}

void RequestSteps::Identify(OpContext& context, PlacedRequest& write,
                            const WriteRouter::Target& target, PeerIndex coordinator) const {
  if (resender_.Covers(write.origin, write.request, write.bucket, write.quorum)) {
    context.router.Identify(coordinator, target, write.request, &write.origin, &write.routing);
  }
}

Coordination RequestSteps::CoordinationOf(const OpContext& context, PlacedRequest& placed) const {
  wire::ClientRequest& request = placed.request;
  const BucketProperties& bucket = placed.bucket;
  std::string key = storage::EncodeKey({placed.token.value, request.bucket, request.key});
  Coordination coordination{
      .op = placed.op,
      .origin = placed.origin,
      .bucket = std::move(request.bucket),
      .client_key = std::move(request.key),
      .key = std::move(key),
      .quorum = placed.quorum,
      .asked = request.quorum,
      .conflict = bucket.conflict,
      .durability = bucket.one_order() ? storage::Durability::kSync
                                       : bucket.durability.value_or(node_.options.durability),
      .deadline = placed.deadline,
      .placement = placed.placement,
      .epoch = node_.topology.epoch(),
      .one_order = bucket.votes_on_keys(),
      .logged = bucket.log,
      .is_cache = bucket.is_cache(),
      // A restore compares what is stored with the backup, whatever the bucket shows.
      .shows_metadata = bucket.metadata != false || request.restore_run != 0,
      .ignores_metadata = !bucket.metadata.has_value(),
      .done_below = request.done_below,
  };
  const bool is_retry = request.sent_ago > Duration{};
  if (coordination.one_order && wire::IsShared(request.id) &&
      request.sent_ago <= wire::kSharedRetryAgeMax) {
    coordination.origin.command = {request.id, request.done_below, is_retry};
  } else if (is_retry) {
    coordination.repeats_since = context.now.monotonic - request.sent_ago;
  }
  return coordination;
}

bool RequestSteps::AcceptsRead(OpContext& context, PlacedRequest& read,
                               Coordination* coordination) {
  if (!read.request.seen.empty() && !DecodeSession(context, read, coordination)) return false;
  if (wire::IsRestoreRead(read.request)) {
    wire::MakeOrdinaryRead(&std::get<wire::GetAction>(read.request.action));
  }
  return true;
}

bool RequestSteps::AcceptsWrite(OpContext& context, PlacedRequest& write,
                                Coordination* coordination) {
  if (!write.request.seen.empty() && !DecodeSession(context, write, coordination)) return false;
  if (write.bucket.one_order() && HasOverlongRestoreLease(write.request, context.now.wall)) {
    return RefuseRequest(
        context, write.origin,
        {Code::kInvalidArgument,
         "nothing restored: the key's lease is too long; check the nodes' clocks"});
  }
  coordination->origin.answers_retries = !write.request.id.IsNone();
  if (write.IsRetry() && RecogniseRetry(context, coordination, write.known)) return false;
  if (write.was_handed_on) context.recent.Forget(coordination->origin.request);
  if (write.bucket.one_order()) leases_.NoteVote();
  if (!write.bucket.closed || Writes::OnlyDeletes(write.request)) return true;
  return RefuseRequest(context, coordination->origin,
                       {Code::kInvalidArgument,
                        fmt::format("nothing done: bucket {} is closed, or being dropped: it takes "
                                    "nothing but deletes",
                                    coordination->bucket)});
}

bool RequestSteps::RecogniseRetry(OpContext& context, Coordination* retry, RecentWrite* recent) {
  if (recent->state != RecentWrite::State::kUnderWay) return writes_.Repeat(context, retry, recent);
  context.counters.Add(Count::kRetriesRecognised);
  context.recent.AddRetry({retry->origin, retry->deadline});
  return true;
}

}  // namespace eddy::node
