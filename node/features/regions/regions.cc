#include "node/features/regions/regions.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <utility>

#include <fmt/core.h>

#include "node/routing/parked_requests.h"
#include "node/time_limit.h"
#include "ring/token.h"

namespace eddy::node {

namespace {

// Beyond this lag, anti-entropy with that region waits for the outbox.
constexpr Duration kOutboxIsBehind = std::chrono::seconds(5);
constexpr Duration kCloseGapsPeriod = std::chrono::milliseconds(250);

// Of keys with n replicas in every region that holds data.
constexpr ReplicaCount kEverywhere;

}  // namespace

Regions::Regions(const Services& node, Outbox* outbox, Background* background)
    : node_(node),
      outbox_(*outbox),
      background_(*background),
      lag_(node,
           [this](ring::RegionId region) {
             const ParcelSender* const sender = SenderTo(region);
             return sender != nullptr ? &sender->queue() : nullptr;
           }),
      waits_(&node.topology, outbox, &lag_, [this](uint64_t page, bool only_urgent) {
        ring::RegionMask arrived = 0;
        ForEachSender([&](ring::RegionId region, const ParcelSender& sender) {
          const RegionQueue& queue = sender.queue();
          const uint64_t below = only_urgent ? queue.urgent_arrived_below() : queue.arrived_below();
          if (below >= page) arrived |= ring::RegionBit(region);
        });
        return arrived;
      }) {}

template <class Visit>
void Regions::ForEachSender(Visit visit) const {
  for (ring::RegionId region; active_ && region.value < ring::kRegionsMax; ++region.value) {
    if (ParcelSender* const sender = SenderTo(region)) visit(region, *sender);
  }
}

// --- Requests

HomeState Regions::HomeStateOf(OpContext& context, std::string_view bucket) {
  const bool has_home =
      node_.topology.spans_regions() && BucketTable::HasHome(bucket, node_.buckets.Find(bucket));
  return has_home ? homes_.StateOf(context, bucket) : HomeState::kNone;
}

bool Regions::Admit(OpContext& context, HomeState home, const Origin& origin,
                    wire::ClientRequest* request, MonotonicTime* deadline, Routing* routing) const {
  if (home == HomeState::kNone) return true;
  if (home == HomeState::kNoVote) {
    AnswerError(context, origin,
                {Code::kUnavailable,
                 fmt::format("{}, which the bucket needs (failover = vote): use the other side of "
                             "the cut, or if that is down, run 'eddyctl region promote'",
                             kNoVoteError)},
                0, 0);
    return false;
  }
  const ToForwarder* const from = origin.forwarder();
  const Duration usual = node_.options.deadline_default;
  const bool is_patient = from == nullptr && origin.patient;
  const MonotonicTime until = is_patient ? origin.since + TimeLimit::Patience(usual) : *deadline;
  if (request->IsWrite()) {
    *deadline = std::max(*deadline, std::min(context.now.monotonic + usual, until));
    return true;
  }
  if (from != nullptr && home != HomeState::kHere && home != HomeState::kArriving) {
    const Error moved{Code::kBusy, "nothing done: the bucket's home has moved; try again"};
    context.Send(from->peer, wire::ForwardReply{.op = from->op,
                                                .reply = {.id = origin.request, .error = moved},
                                                .redirected = true});
    return false;
  }
  if (IsChanging(home)) {
    Awaited awaited{Awaited::Kind::kHome, request->bucket};
    context.parked.Park(context, std::move(awaited), {origin, std::move(*request), until});
    return false;
  }
  routing->follows_home_until = until;
  return true;
}

bool Regions::MayLoseHome(const BucketProperties& bucket, const Placement& placement) const {
  const Topology& topology = node_.topology;
  if (placement.replicas.empty()) return false;
  const ring::RegionId home = topology.RegionOf(placement.replicas[0]);
  return home != topology.region() &&
         std::ranges::any_of(topology.OrderOf(bucket), [&](ring::RegionId region) {
           return region != home && topology.IsAvailable(region);
         });
}

Result<Topology::Placed> Regions::PlaceNow(const wire::ClientRequest& request) const {
  const Topology& topology = node_.topology;
  const BucketProperties& bucket = node_.buckets.Find(request.bucket);
  const ring::Token token = ring::TokenOf(request.bucket, request.key);
  if (topology.spans_regions() && BucketTable::HasHome(request.bucket, bucket)) {
    if (const auto region = homes_.RegionOf(request.bucket)) {
      return topology.PlaceIn(*region, token, bucket, request.quorum);
    }
    const Topology::RegionOrder order = topology.OrderOf(bucket);
    if (!order.empty()) return topology.PlaceIn(order[0], token, bucket, request.quorum);
  }
  return topology.Place(token, bucket, request.quorum);
}

Result<Topology::Placed> Regions::Place(Origin* origin, const BucketProperties& bucket,
                                        const wire::ClientRequest& request) const {
  const Topology& topology = node_.topology;
  // The forwarder has chosen this region, perhaps by a layout that this node has not switched to.
  const bool stays = origin->forwarder() &&
                     ring::HasRegion(topology.RegionsOf(bucket.replicas()), topology.region());
  auto placed =
      stays ? topology.PlaceIn(topology.region(), ring::TokenOf(request.bucket, request.key),
                               bucket, request.quorum)
            : PlaceNow(request);
  if (placed && request.IsWrite() && origin->has_client()) {
    AwaitRegions(bucket, placed->placement, origin);
  }
  return placed;
}

void Regions::AwaitRegions(const BucketProperties& bucket, const Placement& placement,
                           Origin* origin) const {
  const Topology& topology = node_.topology;
  origin->regions_needed = static_cast<uint8_t>(bucket.w_regions - 1);
  origin->awaited_regions = origin->regions_needed > 0 ? placement.other_regions : 0;
  if (topology.settled() || origin->regions_needed > 0) return;
  const ring::RegionMask next = topology.NewestRegionsOf(bucket.replicas());
  const ring::RegionId client =
      topology.RegionOf(origin->forwarder() ? origin->forwarder()->peer : kSelf);
  ring::RegionMask serves_next = ring::HasRegion(next, topology.region()) ? 0 : next;
  if (ring::HasRegion(next, client)) serves_next = ring::RegionBit(client);
  origin->awaited_regions = serves_next & placement.other_regions;
}

Status Regions::CanMeetRegionQuorum(const BucketProperties& bucket) const {
  const Topology& topology = node_.topology;
  const auto available =
      std::ranges::count_if(topology.OrderOf(bucket),
                            [&](ring::RegionId region) { return topology.IsAvailable(region); });
  if (available >= bucket.w_regions) return {};
  return Fail(Code::kUnavailable,
              fmt::format("nothing written: the bucket has w_regions = {}, and {} of its regions "
                          "can be reached; repair the link, or lower w_regions",
                          bucket.w_regions, available));
}

// --- Events

void Regions::Follow(OpContext& context) {
  const Topology& topology = node_.topology;
  // Once active it stays so, to finish what is under way.
  active_ |= topology.spans_regions();
  if (!active_) return;
  last_event_ = context.now;
  const ring::RegionMask others =
      ring::WithoutRegion(topology.RegionsOf(kEverywhere), topology.region());
  for (ring::RegionId region; region.value < ring::kRegionsMax; ++region.value) {
    std::unique_ptr<ParcelSender>& sender = senders_[region.value];
    if (!ring::HasRegion(others, region) || topology.newest().FindRegion(region) == nullptr) {
      sender.reset();
    } else if (!sender) {
      sender = std::make_unique<ParcelSender>(node_, &outbox_, &codec_, region);
    }
  }
  ring::RegionMask lost = others;
  for (const auto& region : topology.newest().regions())
    lost = ring::WithoutRegion(lost, region.id());
  // The last writes of a lost region may have reached only one of the others.
  if ((lost & ~std::exchange(lost_, lost)) != 0) {
    ForEachSender([&](ring::RegionId /*region*/, ParcelSender& sender) {
      sender.queue().OpenGap(context.now.monotonic);
    });
  }
  lag_.Follow();
  homes_.Review(context);
}

void Regions::Resume(OpContext& context) {
  last_event_ = context.now;
  if (!context.inbox.relayed.empty()) receiver_.TakeInbox(context);
  waits_.FollowLife(context.now.monotonic);
  if (!context.inbox.await_regions.empty()) waits_.TakeInbox(context);
  PassMissingRecords(context);
}

void Regions::PassMissingRecords(OpContext& context) {
  bool has_ended = false;
  ForEachSender([&](ring::RegionId /*region*/, ParcelSender& sender) {
    for (const auto& [exchange, has_arrived] : sender.TakeEndedMissing()) {
      background_.syncing().RowEnded(context, exchange, 0, has_arrived);
      has_ended = true;
    }
  });
  if (has_ended) background_.Run(context);
  for (MissingAbroad& missing : std::exchange(context.inbox.missing_abroad, {})) {
    if (ParcelSender* const sender = SenderTo(missing.region)) {
      sender->AddMissing(std::move(missing.key), missing.exchange);
    }
  }
}

void Regions::EndTurn(OpContext& context) {
  const bool is_awaited = waits_.size() > 0;
  ForEachSender([&](ring::RegionId /*region*/, ParcelSender& sender) {
    sender.EndTurn(context);
    if (!paused_ && (!stops_ || is_awaited)) sender.Advance(context, is_awaited);
  });
}

bool Regions::Tick(OpContext& context) {
  storage::OutboxCursors cursors;
  ring::RegionMask behind = 0;
  ForEachSender([&](ring::RegionId region, ParcelSender& sender) {
    sender.Tick(context);
    cursors[region.value] = sender.queue().cursor();
    const auto arrived = sender.queue().ArrivedUntil(context.now.monotonic);
    if (!arrived || context.now.monotonic > *arrived + kOutboxIsBehind) {
      behind |= ring::RegionBit(region);
    }
  });
  if (node_.view.member && !stops_) outbox_.Tick(context, cursors);
  if (!active_) return false;
  receiver_.Tick(context);
  background_.anti_entropy().PauseFar(behind);
  CloseGaps(context);
  const bool has_news = homes_.Tick(context);
  if (node_.topology.spans_regions() && node_.view.member) {
    lag_.Tick(context, homes_.awaits_reports(),
              homes_.vote().SpeaksForRegion(context.now.monotonic), homes_.missing_neighbours());
  }
  waits_.Review(context);
  return has_news;
}

void Regions::CloseGaps(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  if (now < close_gaps_at_) return;
  close_gaps_at_ = now + kCloseGapsPeriod;
  ForEachSender([&](ring::RegionId region, ParcelSender& sender) {
    RegionQueue& queue = sender.queue();
    queue.dropped_hints().ForgetIf([&](PeerIndex peer) { return !node_.topology.IsMember(peer); });
    if (const auto until = queue.ArrivedUntil(now))
      queue.dropped_hints().NoteProgress(kSelf, *until);
    if (queue.TakeNewGap()) background_.anti_entropy().CatchUp(now, region);
    if (queue.has_gap() && background_.anti_entropy().TakeCaughtUp(region)) queue.CloseGap();
  });
}

void Regions::Complete(OpContext& context, storage::StoreResult&& result) {
  if (IsAmongIds(result.id, kOutboxIds)) return outbox_.Complete(result);
  if (ParcelSender* const sender = SenderTo(ParcelSender::RegionOfId(result.id))) {
    sender->Complete(context, std::move(result));
  }
}

void Regions::Receive(OpContext& context, PeerIndex from, wire::ReadReply&& reply) {
  if (ParcelSender* const sender = SenderTo(ParcelSender::RegionOfId(reply.op))) {
    sender->Receive(context, from, std::move(reply));
  }
}

void Regions::Receive(OpContext& context, PeerIndex from, const wire::Parcel& parcel) {
  receiver_.Receive(context, from, parcel, active_ && !paused_ && !stops_);
}

void Regions::Receive(OpContext& context, PeerIndex from, const wire::ParcelReply& reply) {
  if (ParcelSender* const sender = SenderTo(ParcelSender::RegionOfId(reply.op))) {
    sender->Receive(context, from, reply);
    waits_.Review(context);
  }
}

void Regions::Receive(OpContext& context, PeerIndex from, const wire::LagRequest& request) {
  const MonotonicTime now = context.now.monotonic;
  const Topology& topology = node_.topology;
  const bool is_neighbour = topology.RegionOf(from) == topology.region();
  wire::LagReply reply{.op = request.op};
  homes_.Answer(context, from, request, &reply);
  if (is_neighbour) {
    reply.life = outbox_.life();
  } else {
    reply.replaced_homes |= lag_.ReplacedByNeighbours(now);
  }
  ForEachSender([&](ring::RegionId region, const ParcelSender& sender) {
    const auto age = [now](std::optional<MonotonicTime> until) {
      return until.transform([now](MonotonicTime time) { return now - time; });
    };
    const RegionQueue& queue = sender.queue();
    if (!is_neighbour) {
      return reply.to.push_back(
          {.region = region, .lag = age(lag_.ArrivedUntil(now, topology.region(), region))});
    }
    reply.to.push_back({.region = region,
                        .arrived_below = queue.arrived_below(),
                        .lag = age(queue.AllArrivedUntil(now)),
                        .own_lag = age(queue.ArrivedUntil(now))});
  });
  context.Send(from, std::move(reply));
}

void Regions::Receive(OpContext& context, PeerIndex from, const wire::LagReply& reply) {
  const std::optional<MonotonicTime> asked_at = lag_.Receive(context.now.monotonic, from, reply);
  if (!asked_at) return;
  homes_.Receive(context, *asked_at, from, reply);
  if (reply.life == 0) return;
  for (const wire::LagReply::To& to : reply.to) {
    if (ParcelSender* const sender = SenderTo(to.region)) {
      sender->queue().Confirm(context.now.monotonic, reply.life, to.arrived_below);
      if (const std::optional<Duration> lag = to.own_lag ? to.own_lag : to.lag) {
        sender->queue().dropped_hints().NoteProgress(from, *asked_at - *lag);
      }
    }
  }
}

void Regions::PeerDown(OpContext& context, PeerIndex peer) {
  ForEachSender(
      [&](ring::RegionId /*region*/, ParcelSender& sender) { sender.PeerDown(context, peer); });
  if (active_) homes_.Review(context);
}

// --- State

std::vector<uint64_t> Regions::Carriers() const {
  std::vector<uint64_t> ids;
  ForEachSender([&](ring::RegionId /*region*/, const ParcelSender& sender) {
    for (const uint64_t id : sender.Carriers()) ids.push_back(id);
  });
  return ids;
}

bool Regions::Lives(uint64_t id) const {
  const ParcelSender* const sender = SenderTo(ParcelSender::RegionOfId(id));
  return sender != nullptr && sender->Lives(id);
}

bool Regions::is_busy() const {
  return active_ &&
         std::ranges::any_of(senders_, [](const auto& each) { return each && each->is_busy(); });
}

bool Regions::all_sent() const {
  return std::ranges::all_of(senders_, [&](const auto& each) {
    return !each || each->queue().cursor() == storage::OutboxCursor{.page = outbox_.next_page()};
  });
}

bool Regions::HasSentBefore(uint64_t page) const {
  return std::ranges::all_of(
      senders_, [&](const auto& each) { return !each || each->queue().cursor().page >= page; });
}

bool Regions::has_gap() const {
  return std::ranges::any_of(senders_,
                             [](const auto& each) { return each && each->queue().has_gap(); });
}

bool Regions::LacksVote(std::string_view bucket) const {
  return node_.topology.spans_regions() && homes_.LacksVote(bucket);
}

bool Regions::Promote() {
  if (node_.topology.spans_regions()) homes_.vote().Promote();
  return homes_.vote().is_promoted();
}

std::vector<RegionCopy> Regions::CopiesOf(MonotonicTime now, std::string_view bucket) const {
  const Topology& topology = node_.topology;
  std::vector<RegionCopy> copies;
  if (!topology.spans_regions()) return copies;
  const BucketProperties& properties = node_.buckets.Find(bucket);
  const auto placed = PlaceNow({.bucket = std::string(bucket)});
  if (!placed || properties.one_order()) return copies;
  const ring::RegionId source = topology.RegionOf(placed->placement.replicas[0]);
  // Regions without a copy read that of the first region.
  auto without_copy = static_cast<ring::RegionMask>(
      ~(topology.RegionsOf(properties.replicas()) | ring::RegionBit(topology.region())));
  for (const ring::RegionId region : topology.OrderOf(properties)) {
    const auto readers =
        static_cast<ring::RegionMask>(ring::RegionBit(region) | std::exchange(without_copy, 0));
    if (region == source) continue;
    // A region that gives the bucket up gets no catch-up after an overflow, so it may lack a write
    // that its lag has passed.
    const bool stays = ring::HasRegion(topology.NewestRegionsOf(properties.replicas()), region);
    const auto quorum = topology.LeastWriteQuorum(properties, ring::RegionBit(region));
    copies.push_back(
        {.region = region,
         .replicas = stays ? quorum.value_or(0) : uint8_t{0},
         .readers = BucketTable::HasHome(bucket, properties) ? ring::RegionMask{0} : readers,
         .arrived_until = lag_.ArrivedUntil(now, source, region)});
  }
  return copies;
}

RegionsReport Regions::Report(MonotonicTime now) const {
  const Topology& topology = node_.topology;
  RegionsReport report;
  if (!topology.spans_regions()) return report;
  report.replaced_homes = homes_.replaced() | lag_.ReplacedByNeighbours(now);
  const ring::RegionMask holders = topology.RegionsOf(kEverywhere);
  for (const ring::Layout::Region& from : topology.newest().regions()) {
    for (const ring::Layout::Region& to : topology.newest().regions()) {
      if (&from == &to || !ring::HasRegion(holders, from.id()) ||
          !ring::HasRegion(holders, to.id())) {
        continue;
      }
      RegionsReport::Link& link = report.links.emplace_back(RegionsReport::Link{
          .from = from.id(), .to = to.id(), .lag = lag_.LagOf(now, from.id(), to.id())});
      if (from.id() != topology.region()) continue;
      const storage::OutboxCursor cursor = SenderTo(to.id())->queue().cursor();
      link.outbox_bytes = outbox_.BytesFrom(cursor.page);
      link.has_gap = cursor.has_gap || cursor.has_dropped_hints;
    }
  }
  return report;
}

}  // namespace eddy::node
