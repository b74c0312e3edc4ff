#include "node/features/regions/homes.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <utility>

#include "base/hash.h"
#include "node/features/leaders/write_router.h"

namespace eddy::node {

namespace {

using HomeRole = wire::HomeReport::Role;

// A region hands a bucket over only once the lag is this small, and takes it back if its writes
// have not arrived in that time.
constexpr Duration kHandOverLagMax = std::chrono::seconds(1);
constexpr Duration kHandOverMax = std::chrono::seconds(2);
constexpr Duration kHandOverRetryPause = std::chrono::seconds(7);
constexpr Duration kHomeReviewPeriod = std::chrono::milliseconds(25);

// Only a home in the bucket defaults can bring so many. Beyond half of it, idle ones are forgotten.
constexpr size_t kHomesMax = 4096;
constexpr Duration kHomeIdleAfter = std::chrono::seconds(10);

bool IsArbiter(const ring::Layout& layout, const ring::Layout::Region& region) {
  return !region.holds_data() && std::ranges::none_of(layout.members(), [&](const auto& member) {
    return member.leaving && member.region == region.name();
  });
}

}  // namespace

// --- Requests

HomeState Homes::StateOf(OpContext& context, std::string_view bucket) {
  const MonotonicTime now = context.now.monotonic;
  auto found = homes_.find(bucket);
  if (found == homes_.end()) {
    if (homes_.size() >= kHomesMax) return HomeState::kLeaving;
    found = homes_.emplace(bucket, Home{.name_hash = Hash64(bucket), .used_at = now}).first;
  }
  Home& home = found->second;
  home.used_at = now;
  const bool is_current =
      home.runs ? HasLease(now, home) : home.region && node_.topology.IsAvailable(*home.region);
  if (!is_current || home.state == HomeState::kNoVote) Review(context, bucket, &home);
  return home.state;
}

std::optional<ring::RegionId> Homes::RegionOf(std::string_view bucket) const {
  const auto found = homes_.find(bucket);
  return found == homes_.end() ? std::nullopt : found->second.region;
}

bool Homes::NeedsVote(const BucketProperties& bucket) const {
  return bucket.failover == Failover::kVote && !vote_.is_promoted() &&
         std::popcount(node_.topology.RegionsOf(bucket.replicas())) > 1;
}

bool Homes::LacksVote(std::string_view bucket) const {
  const BucketProperties& properties = node_.buckets.Find(bucket);
  return BucketTable::HasHome(bucket, properties) && NeedsVote(properties) && !vote_.IsInReach();
}

bool Homes::HasLease(MonotonicTime now, const Home& home) const {
  return !home.needs_vote || vote_.IsHeldSince(now, *home.claimed_at);
}

// --- Reports

HomeUse Homes::OwnUseOf(MonotonicTime now, const Home& home) const {
  HomeUse use;
  if (home.claimed_at) use.roles = home.runs ? HomeRole::kRuns : HomeRole::kClaims;
  if (home.yielded_at && now < *home.yielded_at + kHandOverMax) use.roles |= HomeRole::kYields;
  if (const auto stop = stops_.find(home.name_hash); stop != stops_.end()) {
    use.unsent = stop->second.unsent;
  }
  return use;
}

HomeUse Homes::UseIn(MonotonicTime now, ring::RegionId region, const Home& home) const {
  const bool is_own = region == node_.topology.region();
  const HomeSummary* const summary = is_own ? &neighbours_ : reports_.OfRegion(now, region);
  if (summary == nullptr) return {};
  HomeUse use = summary->UseOf(home.name_hash);
  if (is_own) use.Join(OwnUseOf(now, home));
  return use;
}

HomeSummary Homes::OwnSummary(MonotonicTime now, const std::vector<NodeId>& missing) const {
  const ring::RegionMask silent = vote_.SilentRegions(now);
  HomeSummary summary{.as_of = now,
                      .silent_regions = silent,
                      .voted_at = vote_.LastVoteFor(now, silent),
                      .stopped_at = std::max(stopped_at_, vote_.StartedAt(now))};
  if (missing.empty()) return summary;
  const Duration counts_for = lag_.SilenceMax() + VoteLease::kDriftMargin;
  summary.Join(HomeSummary::OfMissing(now, vote_.LastAnswerTo(now, missing) + counts_for));
  return summary;
}

HomeSummary Homes::RegionSummary(OpContext& context) {
  HomeSummary summary = reports_.OfNeighbours(context.now.monotonic, context.peers);
  summary.Join(OwnSummary(context.now.monotonic, reports_.missing()));
  return summary;
}

void Homes::Answer(OpContext& context, PeerIndex from, const wire::LagRequest& request,
                   wire::LagReply* reply) {
  const MonotonicTime now = context.now.monotonic;
  const ring::RegionId asker = node_.topology.RegionOf(from);
  const bool is_far = asker != node_.topology.region();
  const bool gives_vote = is_far && request.wants_vote && vote_.SpeaksForRegion(now);
  if (gives_vote) vote_.GiveVote(now, asker);
  if (!is_far) vote_.NoteAnswer(now, context.peers.IdOf(from));
  HomeSummary summary{.as_of = now, .silent_regions = UINT8_MAX};
  for (auto& [name, home] : homes_) {
    if (home.runs && !HasLease(now, home)) Review(context, name, &home);
    if (const HomeUse use = OwnUseOf(now, home); use.roles != 0) {
      summary.buckets[home.name_hash] = use;
    }
  }
  for (const auto& [name_hash, stop] : stops_) summary.buckets[name_hash].unsent = stop.unsent;
  summary.Join(is_far ? RegionSummary(context) : OwnSummary(now, request.missing));
  if (is_far) {
    if (!summary.is_complete() || !vote_.SpeaksForRegion(now)) summary.as_of = MonotonicTime::min();
    summary.stopped_at = MonotonicTime::min();
  }
  reply->replaced_homes |= replaced();
  reply->homes = summary.ToReport(now);
  reply->homes->gives_vote = gives_vote;
  reply->homes->is_promoted = vote_.is_promoted();
}

void Homes::Receive(OpContext& context, MonotonicTime asked_at, PeerIndex from,
                    const wire::LagReply& reply) {
  reports_.Receive(context.now.monotonic, asked_at, from, reply);
  if (!reply.homes) return;
  const ring::RegionId region = node_.topology.RegionOf(from);
  if (reply.homes->gives_vote) vote_.TakeVote(context.now.monotonic, asked_at, region);
  // So a promotion outlasts the restart of a node.
  if (reply.homes->is_promoted && region == node_.topology.region()) vote_.Promote();
}

ring::RegionMask Homes::replaced() const {
  ring::RegionMask homes = 0;
  for (const auto& [name, home] : homes_) {
    if (home.region && *home.region != home.order[0]) homes |= ring::RegionBit(home.order[0]);
  }
  return homes;
}

// --- Decisions

bool Homes::Tick(OpContext& context) {
  vote_.Tick(context.now.monotonic, lag_.HearsMostOfRegionUntil());
  if (context.now.monotonic >= review_at_) Review(context);
  return std::exchange(has_changed_, false);
}

void Homes::Review(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  review_at_ = now + kHomeReviewPeriod;
  const size_t reporting = reports_.neighbour_count();
  for (const uint64_t name_hash : reports_.ForgetLostNeighbours(context.peers)) {
    stops_[name_hash] = {.ticket = context.router.leadership().next_ticket()};
  }
  // The neighbour may have been removed, and then no request names it as missing.
  if (reports_.neighbour_count() < reporting) vote_.AssumeVotesUntil(now + lag_.SilenceMax());
  ReviewStops(context);
  awaits_reports_ = false;
  neighbours_ = RegionSummary(context);
  for (auto each = homes_.begin(); each != homes_.end();) {
    Home& home = each->second;
    if (2 * homes_.size() > kHomesMax && now >= home.used_at + kHomeIdleAfter) {
      StopRunning(context, &home);
      each = homes_.erase(each);
    } else {
      Review(context, each->first, &home);
      ++each;
    }
  }
}

void Homes::Review(OpContext& context, std::string_view name, Home* home) {
  const MonotonicTime now = context.now.monotonic;
  const Topology& topology = node_.topology;
  const ring::RegionId own = topology.region();
  const BucketProperties& bucket = node_.buckets.Find(name);
  const auto before = std::pair(home->state, home->region);
  home->order =
      BucketTable::HasHome(name, bucket) ? topology.OrderOf(bucket) : decltype(home->order)();
  home->needs_vote = NeedsVote(bucket);
  const auto is_listed = [&](ring::RegionId region) {
    return std::ranges::count(home->order, region) > 0;
  };
  if (!is_listed(own) || (home->runs && !HasLease(now, *home))) StopRunning(context, home);
  if (home->region && !is_listed(*home->region)) home->region.reset();
  if (home->order.empty()) {
    home->state = HomeState::kNone;
    return;
  }
  const auto* const available = std::ranges::find_if(
      home->order, [&](ring::RegionId region) { return topology.IsAvailable(region); });
  const ring::RegionId best =
      available != home->order.end() ? *available : home->region.value_or(home->order[0]);
  if (home->runs && best != own && ShouldYield(now, best, *home)) {
    StopRunning(context, home);
    home->yielded_at = now;
  }
  home->region = home->runs ? own : ChooseRegion(now, best, home);
  Claim(now, home);
  if (home->runs) {
    home->state = HomeState::kHere;
  } else if (home->region == own) {
    home->state = LacksVote(name) ? HomeState::kNoVote : HomeState::kArriving;
  } else {
    const bool has_unsent = ring::HasRegion(UseIn(now, own, *home).unsent, *home->region);
    home->state = has_unsent && topology.IsAvailable(*home->region) ? HomeState::kLeaving
                                                                    : HomeState::kElsewhere;
  }
  awaits_reports_ |= IsChanging(home->state);
  has_changed_ |= before != std::pair(home->state, home->region);
  if (before.second && before.second != home->region) context.counters.Add(Count::kHomeChanges);
}

bool Homes::ShouldYield(MonotonicTime now, ring::RegionId best, const Home& home) const {
  // All nodes of the region have to stop, so the first one decides for them.
  if (neighbours_.UseOf(home.name_hash).Has(HomeRole::kYields)) return true;
  if (home.yielded_at && now < *home.yielded_at + kHandOverRetryPause) return false;
  const std::optional<Duration> lag = lag_.LagOf(now, node_.topology.region(), best);
  return lag && *lag <= kHandOverLagMax;
}

void Homes::StopRunning(OpContext& context, Home* home) {
  home->claimed_at.reset();
  if (!std::exchange(home->runs, false)) return;
  if (home->needs_vote) stopped_at_ = context.now.monotonic;
  stops_[home->name_hash] = {.ticket = context.router.leadership().next_ticket()};
}

void Homes::ReviewStops(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  const ring::RegionMask receivers =
      ring::WithoutRegion(node_.topology.NewestRegionsOf(ReplicaCount()), node_.topology.region());
  for (auto& [name_hash, stop] : stops_) {
    if (!stop.commands_ended_at && context.router.leadership().HaveEndedBefore(stop.ticket)) {
      stop.commands_ended_at = now;
    }
    stop.unsent &= receivers;
    for (ring::RegionId region; region.value < ring::kRegionsMax; ++region.value) {
      if (stop.commands_ended_at && lag_.OwnArrivedUntil(now, region) > stop.commands_ended_at) {
        stop.unsent = ring::WithoutRegion(stop.unsent, region);
      }
    }
  }
  std::erase_if(stops_, [](const auto& each) { return each.second.unsent == 0; });
}

ring::RegionId Homes::ChooseRegion(MonotonicTime now, ring::RegionId best, Home* home) const {
  const Topology& topology = node_.topology;
  std::optional<ring::RegionId> running;
  std::optional<ring::RegionId> ahead;
  for (const ring::RegionId region : home->order) {
    if (!topology.IsAvailable(region)) continue;
    const HomeUse use = UseIn(now, region, *home);
    // If two regions run it after a cut, clients stay where their writes are.
    if (use.Has(HomeRole::kRuns) && (!running || region == topology.region())) running = region;
    if (!ahead && region != best && ring::HasRegion(use.unsent, best)) ahead = region;
  }
  if (running || !ahead) {
    home->stalled_since.reset();
    return running.value_or(best);
  }
  if (!home->stalled_since) home->stalled_since = now;
  return now < *home->stalled_since + kHandOverMax ? best : *ahead;
}

void Homes::Claim(MonotonicTime now, Home* home) const {
  const Topology& topology = node_.topology;
  if (home->runs) {
    // So it goes on under the lease when a promotion ends, or the bucket begins to need the vote.
    if (!home->needs_vote) home->claimed_at = now;
    return;
  }
  const HomeUse nearby = UseIn(now, topology.region(), *home);
  if (home->region != topology.region() || nearby.Has(HomeRole::kYields)) {
    return home->claimed_at.reset();
  }
  if (!home->claimed_at || !HasLease(now, *home)) home->claimed_at = now;
  if (!HasLease(now, *home)) return;
  const bool joins_neighbour =
      nearby.Has(HomeRole::kRuns) && neighbours_.as_of >= *home->claimed_at;
  home->runs =
      joins_neighbour || std::ranges::all_of(topology.newest().regions(), [&](const auto& other) {
        return other.id() == topology.region() || IsArbiter(topology.newest(), other) ||
               IsOutOfTheWay(now, other.id(), *home);
      });
}

bool Homes::IsOutOfTheWay(MonotonicTime now, ring::RegionId other, const Home& home) const {
  if (!home.needs_vote && !node_.topology.ReachesMostOf(other)) return true;
  const HomeSummary* const report = reports_.OfRegion(now, other);
  if (report != nullptr && report->as_of >= *home.claimed_at) {
    const HomeUse use = UseIn(now, other, home);
    return !use.Has(HomeRole::kClaims | HomeRole::kRuns) &&
           !ring::HasRegion(use.unsent, node_.topology.region());
  }
  return home.needs_vote ? HasLostLease(now, other, *home.claimed_at)
                         : now >= *home.claimed_at + HomeReports::kKeptFor;
}

bool Homes::HasLostLease(MonotonicTime now, ring::RegionId other, MonotonicTime since) const {
  const Topology& topology = node_.topology;
  ring::RegionMask witnesses = 0;
  MonotonicTime silent_from = MonotonicTime::min();
  MonotonicTime silent_until = now;
  for (const ring::Layout::Region& region : topology.newest().regions()) {
    const bool is_own = region.id() == topology.region();
    const HomeSummary* const report = is_own ? &neighbours_ : reports_.OfRegion(now, region.id());
    if (report != nullptr && report->is_complete() && report->as_of >= since &&
        ring::HasRegion(report->silent_regions, other)) {
      witnesses |= ring::RegionBit(region.id());
      silent_from = std::max(silent_from, report->voted_at);
      silent_until = std::min(silent_until, report->as_of);
    }
  }
  // Witnesses that were silent one after the other could have kept the lease alive in turn.
  return topology.newest().IsMajorityOfRegions(witnesses) &&
         silent_from + VoteLease::kLeaseTime + VoteLease::kDriftMargin <= silent_until;
}

}  // namespace eddy::node
