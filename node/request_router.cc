#include "node/request_router.h"

#include <algorithm>
#include <utility>
#include <variant>

#include <fmt/core.h>

#include "base/limits.h"
#include "base/ordered_bucket.h"
#include "base/text/text.h"
#include "base/text/words.h"
#include "node/features/listing/item_list.h"
#include "node/features/listing/key_list.h"
#include "node/features/listing/row_list.h"
#include "node/features/log/database_logs.h"
#include "node/routing/lost_data.h"
#include "node/routing/row_rules.h"
#include "node/time_limit.h"
#include "ring/token.h"
#include "storage/identity.h"
#include "storage/records/key.h"
#include "storage/records/lifetime.h"
#include "wire/conditional_put.h"
#include "wire/releases.h"
#include "wire/rows/row_page.h"

namespace eddy::node {

namespace {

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

bool WritesMetadata(const wire::ClientRequest& request) {
  if (const auto* const put = std::get_if<wire::PutAction>(&request.action)) {
    return !put->metadata.empty();
  }
  if (const auto* const edit = std::get_if<wire::EditAction>(&request.action)) {
    const std::string_view command = FirstWord(edit->words);
    return command == wire::kPutIfWithMetadata || command == wire::kPutWithMetadata;
  }
  const auto* const restore = std::get_if<wire::RestoreAction>(&request.action);
  return restore != nullptr && storage::HasMetadata(restore->record);
}

Status CheckMetadataIsKept(const Services& node, const wire::ClientRequest& request) {
  const bool restores = std::holds_alternative<wire::RestoreAction>(request.action);
  if (restores || node.buckets.Find(request.bucket).KeepsMetadata(node.view.common_format))
    return {};
  return Fail(Code::kInvalidArgument,
              fmt::format("nothing written: bucket {} keeps no metadata; give it the property "
                          "metadata=true with 'eddyctl bucket set'",
                          Quoted(request.bucket)));
}

}  // namespace

RequestRouter::RequestRouter(const Services& services, const Parts& parts)
    : node_(services),
      readiness_(parts.readiness),
      regions_(parts.regions),
      background_(parts.background),
      steps_(services, &parts.writes, &parts.resender, &parts.leases),
      leader_path_(&steps_, &parts.writes, &parts.commands),
      log_path_(&steps_, &leader_path_, &parts.commands),
      quorum_path_({services.operations, steps_, parts.writes, leader_path_,
                    parts.commands.read_runs(), parts.regions}) {}

void RequestRouter::Route(OpContext& context, Origin* origin, wire::ClientRequest&& request,
                          Routing* routing) {
  const auto refuse = [&](Error error) { AnswerError(context, *origin, std::move(error), 0, 0); };
  if (auto ok = Check(*origin, request); !ok) return refuse(ok.error());
  if (std::holds_alternative<wire::ListAction>(request.action))
    return RouteListing(context, *origin, std::move(request));
  if (IsRequestForCopies(request)) [[unlikely]]
    return BeginCopyCount(context, *origin, request);

  Duration wait = node_.options.deadline_default;
  if (request.deadline != Duration{}) {
    wait = std::min(request.deadline, node_.options.deadline_max);
  } else if (is_loaded_ && request.IsWrite() && origin->has_client()) {
    // A write that times out has an unknown outcome, and a pop then loses its element.
    wait = std::min(TimeLimit::Patience(wait), node_.options.deadline_max);
  }
  MonotonicTime deadline = context.now.monotonic + wait;
  origin->patient |= origin->Is<ToClient>() && request.deadline == Duration{};

  const ring::Token token = ring::TokenOf(request.bucket, request.key);
  const BucketProperties& bucket = node_.buckets.Find(request.bucket);
  const bool has_regions = node_.topology.spans_regions();
  HomeState home = HomeState::kNone;
  if (has_regions && origin->has_client()) [[unlikely]] {
    home = regions_.HomeStateOf(context, request.bucket);
    if (!regions_.Admit(context, home, *origin, &request, &deadline, routing)) return;
  }
  const auto place = has_regions ? regions_.Place(origin, bucket, request)
                                 : node_.topology.Place(token, bucket, request.quorum);
  if (!place) return refuse(place.error());
  if (auto ok = CheckCapacity(context, bucket, request); !ok) return refuse(ok.error());
  if (bucket.is_cache() && !origin->forwarder()) {
    background_.caches().NoteUse(context, request, token, place->placement, bucket);
  }

  if (std::holds_alternative<wire::RangeAction>(request.action)) [[unlikely]] {
    return ListRows(context, *origin, request, *place, deadline);
  }
  RecentWrite* const known = request.IsWrite() ? context.recent.Find(request.id) : nullptr;
  PlacedRequest placed{
      .origin = *origin,
      .request = request,
      .routing = *routing,
      .bucket = bucket,
      .placement = place->placement,
      .quorum = place->quorum,
      .token = token,
      .wait = wait,
      .deadline = deadline,
      .op = node_.operations.NextId(),
      .known = known,
      .was_handed_on = known != nullptr && known->state == RecentWrite::State::kHandedOn,
      .damaged = background_.mender().Holds(token.value),
      .home = home};
  if (bucket.log) return log_path_.Serve(context, placed);
  if (!request.IsWrite()) return quorum_path_.Read(context, placed);
  if (LeaderPath::Takes(placed)) return leader_path_.Write(context, placed);
  quorum_path_.Write(context, placed);
}

Status RequestRouter::Check(const Origin& origin, const wire::ClientRequest& request) const {
  if (std::string_view reason; !readiness_.Ready(&reason)) {
    return Fail(Code::kUnavailable,
                fmt::format("nothing done: this node is {} ({}); try again in a moment, or "
                            "another node",
                            readiness_.is_member() ? "starting" : "not a member", reason));
  }
  if (auto ok = CheckKey(request.bucket, request.key); !ok) return ok;
  // Only where a client's request arrives, because a restore causes requests between nodes.
  if (const ring::BucketLoss* const loss = node_.buckets.LossOf(request.bucket);
      loss != nullptr && !origin.forwarder() && !origin.Is<ToNobody>()) {
    if (auto ok = CheckNotLost(*loss, request); !ok) return ok;
  }
  // Likewise, because another node may learn of the property a moment later.
  if (WritesMetadata(request) && !origin.forwarder()) [[unlikely]] {
    if (auto ok = CheckMetadataIsKept(node_, request); !ok) return ok;
  }
  if (!IsOrderedBucket(request.bucket)) {
    if (!UsesRows(request) || !origin.Is<ToClient>()) return {};
    return CheckUseOfRows(node_.buckets.Find(request.bucket), node_.view.common_format, request,
                          UseOfRows::kAtNode);
  }
  if (auto ok = node_.buckets.CheckTable(request.bucket); !ok) return ok;
  return CheckRestoreOfItem(node_.buckets, request);
}

Status RequestRouter::CheckCapacity(OpContext& context, const BucketProperties& bucket,
                                    const wire::ClientRequest& request) const {
  if (bucket.w_regions > 1 && request.IsWrite()) {
    if (auto ok = regions_.CanMeetRegionQuorum(bucket); !ok) return ok;
  }
  if (!node_.operations.full()) return {};
  context.counters.Add(Count::kRefusedBusy);
  return Fail(Code::kBusy, fmt::format("nothing done: {} operations are in flight on this "
                                       "node; slow down, or try another node",
                                       node_.operations.size()));
}

void RequestRouter::RouteListing(OpContext& context, const Origin& origin,
                                 wire::ClientRequest&& request) {
  if (origin.has_client() && node_.buckets.Find(request.bucket).log) {
    return node_.logs.List(context, origin, std::move(request));
  }
  // Only a log keeps state between the pages of a listing.
  const bool is_page =
      std::get<wire::ListAction>(request.action).step == wire::ListAction::Step::kPage;
  is_page ? List(context, origin, std::move(request)) : Answer(context, origin, {});
}

void RequestRouter::BeginCopyCount(OpContext& context, const Origin& origin,
                                   const wire::ClientRequest& request) {
  auto begin = [this, origin, request](OpContext& later, wire::ClientReply applied) {
    if (node_.view.common_format <= wire::kPreviousRelease.format) {
      applied.error = Error{Code::kUnsupported, "copies are counted once the upgrade is finished"};
    }
    if (!applied.error && node_.operations.full()) applied.error = TooManyOperations();
    if (applied.error) return AnswerError(later, origin, *applied.error, 0, 0);
    const uint64_t op = node_.operations.NextId();
    auto& count = node_.operations.Make<CopyCount>(op, origin, request, &node_);
    node_.operations.Settle(op, count, count.Begin(later));
  };
  // The vote that applies a log's entries also goes to the replicas that earlier votes left out.
  if (origin.forwarder() || !node_.buckets.Find(request.bucket).log) return begin(context, {});
  node_.logs.AwaitApply(context, request.bucket, {}, std::move(begin));
}

void RequestRouter::ListRows(OpContext& context, const Origin& origin,
                             const wire::ClientRequest& request, const Topology::Placed& placed,
                             MonotonicTime deadline) {
  if (std::get<wire::RangeAction>(request.action).range.empty()) {
    return Answer(context, origin, {.result = wire::RowPage().Encode()});
  }
  const BucketProperties& bucket = node_.buckets.Find(request.bucket);
  const uint64_t op = node_.operations.NextId();
  auto& page = node_.operations.Make<RangePage>(
      Coordination{.op = op,
                   .origin = origin,
                   .bucket = request.bucket,
                   .quorum = placed.quorum,
                   .conflict = bucket.conflict,
                   .deadline = deadline,
                   .placement = placed.placement,
                   .epoch = node_.topology.epoch(),
                   .one_order = bucket.votes_on_keys(),
                   .shows_metadata = bucket.metadata != false,
                   .ignores_metadata = !bucket.metadata.has_value()},
      RangeOfRows(request), bucket.replicas(), node_.topology.layout().partition_bits());
  node_.operations.Settle(op, page, page.Begin(context));
}

void RequestRouter::List(OpContext& context, const Origin& origin, wire::ClientRequest&& request) {
  auto& list = std::get<wire::ListAction>(request.action);
  const Duration wait = std::max<Duration>(request.deadline, node_.options.deadline_default);
  const MonotonicTime deadline = context.now.monotonic + std::min(wait, node_.options.deadline_max);
  if (list.count) {
    return background_.CountKeys(context, origin, std::move(request.bucket), deadline, list);
  }
  const BucketProperties& bucket = node_.buckets.Find(request.bucket);
  const unsigned partition_bits = node_.topology.layout().partition_bits();
  RangePage::Range range = list.end.empty()
                               ? RangeOfKeys(request.bucket, list, partition_bits)
                               : RangeOfItems(request.bucket, std::move(list), node_.options);
  auto placed = node_.topology.Place({storage::TokenOfKey(range.from)}, bucket, request.quorum);
  if (placed && node_.operations.full()) placed = std::unexpected(TooManyOperations());
  if (!placed) return AnswerError(context, origin, placed.error(), 0, 0);
  const uint64_t op = node_.operations.NextId();
  auto& page =
      node_.operations.Make<RangePage>(Coordination{.op = op,
                                                    .origin = origin,
                                                    .bucket = std::move(request.bucket),
                                                    .quorum = placed->quorum,
                                                    .deadline = deadline,
                                                    .placement = placed->placement,
                                                    .epoch = node_.topology.epoch(),
                                                    .one_order = bucket.votes_on_keys()},
                                       std::move(range), bucket.replicas(), partition_bits);
  node_.operations.Settle(op, page, page.Begin(context));
}

}  // namespace eddy::node
