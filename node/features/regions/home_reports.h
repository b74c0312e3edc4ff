// What the other nodes have said about the buckets with a home (node/features/regions/homes.h). The
// reports travel with the lag (node/features/regions/region_lag.h): each neighbour speaks for
// itself, and one member of each other region for that whole region.
//
// A neighbour without a report is *missing*. It may be dead or run behind a cut, and neither gossip
// nor a closed connection can tell which. But it votes and holds a lease only while most of the
// region answers it (node/features/regions/vote_lease.h). So each request names the missing nodes,
// and each neighbour reports as if it had itself voted and run buckets for as long as its answers
// to them count. docs/internals/decisions/regions.md has the whole argument. On the node's thread.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "node/routing/topology.h"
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
  // The nodes report at different times. These two bounds tell what was true of all of them at
  // `as_of`: the last vote for a silent region, and the last end of a run under a lease.
  MonotonicTime voted_at = MonotonicTime::min();
  MonotonicTime stopped_at = MonotonicTime::min();

  // `asked_at`: when the request was sent.
  static HomeSummary Of(const wire::LagReply& reply, MonotonicTime asked_at, MonotonicTime now);
  // Of nodes that do not report, and can have voted and run buckets until that time.
  static HomeSummary OfMissing(MonotonicTime now, MonotonicTime active_until);
  // Whether `buckets` shows every run under a lease at `as_of`.
  bool is_complete() const { return stopped_at < as_of; }
  wire::HomeReport ToReport(MonotonicTime now) const;
  HomeUse UseOf(uint64_t bucket) const;
  void Join(const HomeSummary& other);
};

class HomeReports {
 public:
  static constexpr Duration kKeptFor = std::chrono::seconds(3);

  // `topology` outlives it.
  explicit HomeReports(const Topology* topology) : topology_(*topology) {}

  void Receive(MonotonicTime now, MonotonicTime asked_at, PeerIndex from,
               const wire::LagReply& reply);
  // Forgets the neighbours that have become unreachable, and returns the buckets of which they may
  // have had unsent writes. Other replicas send those.
  std::vector<uint64_t> ForgetLostNeighbours(const Peers& peers);
  size_t neighbour_count() const { return neighbours_.size(); }

  // Updates `missing`. The result is incomplete until the others have been asked about those.
  HomeSummary OfNeighbours(MonotonicTime now, const Peers& peers);
  const std::vector<NodeId>& missing() const { return missing_; }
  // Null: it has not answered lately.
  const HomeSummary* OfRegion(MonotonicTime now, ring::RegionId region) const;

 private:
  struct FarReport {
    HomeSummary summary;
    MonotonicTime asked_at;
  };

  bool AreMostOfRegion(const std::vector<PeerIndex>& members) const;

  const Topology& topology_;
  std::map<PeerIndex, HomeSummary> neighbours_;
  std::vector<NodeId> missing_;  // ascending
  MonotonicTime missing_grew_at_ = MonotonicTime::min();
  std::array<std::optional<FarReport>, ring::kRegionsMax> regions_;
};

}  // namespace eddy::node
