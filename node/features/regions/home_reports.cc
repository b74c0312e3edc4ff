#include "node/features/regions/home_reports.h"

#include <algorithm>
#include <utility>

#include "node/features/regions/vote_lease.h"

namespace eddy::node {

HomeSummary HomeSummary::Of(const wire::LagReply& reply, MonotonicTime asked_at,
                            MonotonicTime now) {
  if (!reply.homes) return {};
  HomeSummary summary{.silent_regions = reply.homes->silent_regions};
  if (reply.homes->age) summary.as_of = asked_at - *reply.homes->age;
  // From the arrival, so that a delay makes these later, and `as_of` earlier.
  if (reply.homes->voted_ago) summary.voted_at = now - *reply.homes->voted_ago;
  if (reply.homes->stopped_ago) summary.stopped_at = now - *reply.homes->stopped_ago;
  for (const wire::HomeReport::Bucket& bucket : reply.homes->buckets) {
    summary.buckets[bucket.name_hash] = {.roles = bucket.roles, .unsent = bucket.unsent};
  }
  return summary;
}

HomeSummary HomeSummary::OfMissing(MonotonicTime now, MonotonicTime active_until) {
  HomeSummary summary{.as_of = now, .voted_at = active_until, .stopped_at = active_until};
  if (now >= active_until + VoteLease::kSilenceTime) summary.silent_regions = UINT8_MAX;
  return summary;
}

wire::HomeReport HomeSummary::ToReport(MonotonicTime now) const {
  const auto ago = [now](MonotonicTime time) -> std::optional<Duration> {
    if (time == MonotonicTime::min()) return std::nullopt;
    return now - std::min(now, time);
  };
  wire::HomeReport report{.age = ago(as_of),
                          .silent_regions = silent_regions,
                          .voted_ago = ago(voted_at),
                          .stopped_ago = ago(stopped_at)};
  for (const auto& [name_hash, use] : buckets) {
    report.buckets.push_back({.name_hash = name_hash, .roles = use.roles, .unsent = use.unsent});
  }
  return report;
}

HomeUse HomeSummary::UseOf(uint64_t bucket) const {
  const auto found = buckets.find(bucket);
  return found == buckets.end() ? HomeUse() : found->second;
}

void HomeSummary::Join(const HomeSummary& other) {
  for (const auto& [bucket, use] : other.buckets) buckets[bucket].Join(use);
  as_of = std::min(as_of, other.as_of);
  silent_regions &= other.silent_regions;
  voted_at = std::max(voted_at, other.voted_at);
  stopped_at = std::max(stopped_at, other.stopped_at);
}

void HomeReports::Receive(MonotonicTime now, MonotonicTime asked_at, PeerIndex from,
                          const wire::LagReply& reply) {
  HomeSummary summary = HomeSummary::Of(reply, asked_at, now);
  const ring::RegionId region = topology_.RegionOf(from);
  if (region == topology_.region()) {
    neighbours_[from] = std::move(summary);
    return;
  }
  // The members of a region answer in turn, and one of them may be slow or know too little.
  std::optional<FarReport>& last = regions_[region.value];
  if (!last || summary.as_of >= last->summary.as_of || asked_at >= last->asked_at + kKeptFor / 3) {
    last = {.summary = std::move(summary), .asked_at = asked_at};
  }
}

std::vector<uint64_t> HomeReports::ForgetLostNeighbours(const Peers& peers) {
  std::vector<uint64_t> orphans;
  std::erase_if(neighbours_, [&](const auto& neighbour) {
    if (peers.Reachable(neighbour.first) && topology_.IsMember(neighbour.first)) return false;
    for (const auto& [bucket, use] : neighbour.second.buckets) {
      if (use.Has(wire::HomeReport::kRuns) || use.unsent != 0) orphans.push_back(bucket);
    }
    return true;
  });
  return orphans;
}

bool HomeReports::AreMostOfRegion(const std::vector<PeerIndex>& members) const {
  if (members.empty()) return false;
  std::vector<PeerIndex> all(topology_.neighbours().begin(), topology_.neighbours().end());
  if (topology_.IsMember(kSelf)) all.push_back(kSelf);
  return 2 * topology_.CountMachines(members) > topology_.CountMachines(all);
}

HomeSummary HomeReports::OfNeighbours(MonotonicTime now, const Peers& peers) {
  HomeSummary all{.as_of = now, .silent_regions = UINT8_MAX};
  std::vector<PeerIndex> unheard;
  std::vector<NodeId> ids;
  for (const PeerIndex peer : topology_.neighbours()) {
    if (const auto report = neighbours_.find(peer); report != neighbours_.end()) {
      all.Join(report->second);
    } else {
      unheard.push_back(peer);
      ids.push_back(peers.IdOf(peer));
    }
  }
  std::ranges::sort(ids);
  if (!std::ranges::includes(missing_, ids)) missing_grew_at_ = now;
  missing_ = std::move(ids);
  all.stopped_at = std::max(all.stopped_at, missing_grew_at_);
  if (AreMostOfRegion(unheard)) all.Join(HomeSummary::OfMissing(now, now));
  return all;
}

const HomeSummary* HomeReports::OfRegion(MonotonicTime now, ring::RegionId region) const {
  const std::optional<FarReport>& last = regions_[region.value];
  return last && now < last->asked_at + kKeptFor ? &last->summary : nullptr;
}

}  // namespace eddy::node
