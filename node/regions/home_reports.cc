#include "node/regions/home_reports.h"

#include <algorithm>
#include <utility>

namespace eddy::node {

HomeSummary HomeSummary::Of(const wire::LagReply& reply, MonotonicTime asked_at) {
  if (!reply.homes) return {};
  HomeSummary summary{.silent_regions = reply.homes->silent_regions};
  if (reply.homes->age) summary.as_of = asked_at - *reply.homes->age;
  for (const wire::HomeReport::Bucket& bucket : reply.homes->buckets) {
    summary.buckets[bucket.name_hash] = {.roles = bucket.roles, .unsent = bucket.unsent};
  }
  return summary;
}

wire::HomeReport HomeSummary::ToReport(MonotonicTime now) const {
  wire::HomeReport report{.silent_regions = silent_regions};
  if (as_of != MonotonicTime::min()) report.age = now - as_of;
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
}

void HomeReports::Receive(MonotonicTime asked_at, PeerIndex from, const wire::LagReply& reply) {
  HomeSummary summary = HomeSummary::Of(reply, asked_at);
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

std::vector<uint64_t> HomeReports::ForgetLostNeighbours(MonotonicTime now, const Peers& peers) {
  std::vector<uint64_t> orphans;
  std::erase_if(neighbours_, [&](const auto& neighbour) {
    if (peers.Reachable(neighbour.first) && topology_.IsMember(neighbour.first)) return false;
    for (const auto& [bucket, use] : neighbour.second.buckets) {
      if (use.Has(wire::HomeReport::kRuns) || use.unsent != 0) orphans.push_back(bucket);
    }
    lost_at_[neighbour.first] = now;
    restarted_.erase(neighbour.first);
    return true;
  });
  return orphans;
}

bool HomeReports::MayBeRunning(MonotonicTime now, PeerIndex peer, const Peers& peers,
                               const cluster::View& view) {
  if (peers.Reachable(peer)) return true;
  const NodeId id = peers.IdOf(peer);
  if (!view.present.contains(id)) return false;
  if (!peers.HasClosed(peer)) return true;
  const auto lost = lost_at_.find(peer);
  if (view.LivenessOf(id) == gossip::Liveness::kAlive &&
      (lost == lost_at_.end() || now >= lost->second + kRestartSuspectedAfter)) {
    restarted_.insert(peer);
  }
  return restarted_.contains(peer);
}

HomeSummary HomeReports::OfNeighbours(MonotonicTime now, const Peers& peers,
                                      const cluster::View& view) {
  HomeSummary all{.as_of = now, .silent_regions = UINT8_MAX};
  for (const PeerIndex peer : topology_.neighbours()) {
    if (const auto report = neighbours_.find(peer); report != neighbours_.end()) {
      all.Join(report->second);
    } else if (MayBeRunning(now, peer, peers, view)) {
      all.Join(HomeSummary());
    }
  }
  return all;
}

const HomeSummary* HomeReports::OfRegion(MonotonicTime now, ring::RegionId region) const {
  const std::optional<FarReport>& last = regions_[region.value];
  return last && now < last->asked_at + kKeptFor ? &last->summary : nullptr;
}

}  // namespace eddy::node
