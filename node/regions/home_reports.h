// What the other nodes have said about the buckets with a home (node/regions/homes.h). The reports
// travel with the lag (node/regions/region_lag.h): each neighbour speaks for itself, and one member
// of each other region for that whole region. Part of the node, on its thread.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "node/cluster/view.h"
#include "node/topology.h"
#include "wire/peer_message.h"

namespace eddy::node {

// What some nodes do with one bucket.
struct HomeUse {
  uint8_t roles = 0;            // of wire::HomeReport::Role
  ring::RegionMask unsent = 0;  // the regions that may lack writes from when they ran it

  bool Has(uint8_t role) const { return (roles & role) != 0; }
  void Join(const HomeUse& other) {
    roles |= other.roles;
    unsent |= other.unsent;
  }
};

// The reports of one or more nodes together.
struct HomeSummary {
  std::map<uint64_t, HomeUse> buckets = {};  // by the hash of the name
  // Each node has reported at this time or later. The minimum: some node has not reported.
  MonotonicTime as_of = MonotonicTime::min();
  ring::RegionMask silent_regions = 0;  // as in VoteLease, at each of them

  // `asked_at`: when the request was sent.
  static HomeSummary Of(const wire::LagReply& reply, MonotonicTime asked_at);
  wire::HomeReport ToReport(MonotonicTime now) const;
  HomeUse UseOf(uint64_t bucket) const;
  void Join(const HomeSummary& other);
};

class HomeReports {
 public:
  static constexpr Duration kKeptFor = std::chrono::seconds(3);
  // A neighbour whose process has ended, and which gossip still calls alive after so long, may have
  // restarted where this node cannot reach it. The votes that it is assumed to give last longer.
  static constexpr Duration kRestartSuspectedAfter = std::chrono::seconds(2);

  // `topology` outlives it.
  explicit HomeReports(const Topology* topology) : topology_(*topology) {}

  void Receive(MonotonicTime asked_at, PeerIndex from, const wire::LagReply& reply);
  // Forgets the neighbours that have become unreachable, and returns the buckets of which they may
  // have had unsent writes. Other replicas send those.
  std::vector<uint64_t> ForgetLostNeighbours(MonotonicTime now, const Peers& peers);
  size_t neighbour_count() const { return neighbours_.size(); }

  // Of all that can be reached. It is incomplete while only other nodes reach some neighbour,
  // because that one may hear most of the region too, and give votes or run buckets.
  HomeSummary OfNeighbours(MonotonicTime now, const Peers& peers, const cluster::View& view);
  // Null: it has not answered lately.
  const HomeSummary* OfRegion(MonotonicTime now, ring::RegionId region) const;

 private:
  struct FarReport {
    HomeSummary summary;
    MonotonicTime asked_at;
  };

  bool MayBeRunning(MonotonicTime now, PeerIndex peer, const Peers& peers,
                    const cluster::View& view);

  const Topology& topology_;
  std::map<PeerIndex, HomeSummary> neighbours_;
  std::map<PeerIndex, MonotonicTime> lost_at_;  // when each was last forgotten
  // Lost neighbours that seem to run again. A suspicion does not take one out, because gossip
  // suspects a node behind a cut time and again.
  std::set<PeerIndex> restarted_;
  std::array<std::optional<FarReport>, ring::kRegionsMax> regions_;
};

}  // namespace eddy::node
