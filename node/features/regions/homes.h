// Decides which region runs the commands of a bucket with a home. Queues need one place, because
// two regions that both pop would hand out the same job.
//
//   idle ── the bucket belongs here ──▶ claims ── no other region claims or runs it, ──▶ runs
//     ▲                                           and their writes have arrived           │
//     └── its commands have ended, and their writes have arrived ◀── stops ◀──────────────┘
//
// A node says that it claims a bucket before it looks at the others' reports, so of two regions
// that claim at once, at least one sees the other. A node stops when a region that comes earlier in
// the bucket's order is available and nearly up to date. That one rule covers a home that returns
// and one that the operator moves.
//
// A region that does not answer is passed over: with failover = "any" once it is unreachable, and
// with "vote" once its lease has ended (node/features/regions/vote_lease.h). On the node's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/features/regions/home_reports.h"
#include "node/features/regions/region_lag.h"
#include "node/features/regions/vote_lease.h"
#include "node/services.h"

namespace eddy::node {

// What this node may do with a request.
enum class HomeState : uint8_t {
  kNone,       // the bucket has no home
  kHere,       // it may run the request
  kArriving,   // it will run the bucket, but not yet
  kLeaving,    // another region will, and still lacks writes from here
  kElsewhere,  // another region runs it
  kNoVote,     // it would run the bucket, but its side of a cut does not hold the vote
};

inline bool IsChanging(HomeState state) {
  return state == HomeState::kArriving || state == HomeState::kLeaving;
}

class Homes {
 public:
  // `node` and `lag` outlive it.
  Homes(const Services& node, const RegionLag* lag) : node_(node), lag_(*lag) {}

  // These two require a bucket with a home. Call StateOf first.
  HomeState StateOf(OpContext& context, std::string_view bucket);
  std::optional<ring::RegionId> RegionOf(std::string_view bucket) const;
  // Whether the bucket needs a vote that this node's side does not hold.
  bool LacksVote(std::string_view bucket) const;

  // Adds this node's part to the answer to a lag request.
  void Answer(OpContext& context, PeerIndex from, const wire::LagRequest& request,
              wire::LagReply* reply);
  void Receive(OpContext& context, MonotonicTime asked_at, PeerIndex from,
               const wire::LagReply& reply);
  // Call it when the layouts, the buckets or a connection have changed.
  void Review(OpContext& context);
  // True: the state or the region of some bucket has changed.
  bool Tick(OpContext& context);

  VoteLease& vote() { return vote_; }
  const VoteLease& vote() const { return vote_; }
  // Some bucket waits for the others' next reports.
  bool awaits_reports() const { return awaits_reports_; }
  const std::vector<NodeId>& missing_neighbours() const { return reports_.missing(); }
  // The homes whose commands this node sends elsewhere.
  ring::RegionMask replaced() const;

 private:
  struct Home {
    uint64_t name_hash = 0;
    MonotonicTime used_at;
    Topology::RegionOrder order = {};
    bool needs_vote = false;
    std::optional<ring::RegionId> region = {};  // where its commands go
    HomeState state = HomeState::kArriving;

    std::optional<MonotonicTime> claimed_at = {};
    bool runs = false;
    // When this node last stopped for the sake of a better region.
    std::optional<MonotonicTime> yielded_at = {};
    // Since then nobody runs it, and the best region lacks writes.
    std::optional<MonotonicTime> stalled_since = {};
  };
  // A bucket that this node, or a neighbour that is gone, has stopped running.
  struct Stop {
    // of the first command that began afterwards (node/features/leaders/leadership.h)
    uint64_t ticket = 0;
    std::optional<MonotonicTime> commands_ended_at = {};
    ring::RegionMask unsent = UINT8_MAX;
  };

  bool NeedsVote(const BucketProperties& bucket) const;
  bool HasLease(MonotonicTime now, const Home& home) const;
  HomeUse OwnUseOf(MonotonicTime now, const Home& home) const;
  // This node's report without its buckets. It also answers for those neighbours.
  HomeSummary OwnSummary(MonotonicTime now, const std::vector<NodeId>& missing) const;
  // Of this node's region, without this node's buckets.
  HomeSummary RegionSummary(OpContext& context);
  // Of the whole region, which may be this node's.
  HomeUse UseIn(MonotonicTime now, ring::RegionId region, const Home& home) const;

  void Review(OpContext& context, std::string_view name, Home* home);
  bool ShouldYield(MonotonicTime now, ring::RegionId best, const Home& home) const;
  void StopRunning(OpContext& context, Home* home);
  void ReviewStops(OpContext& context);
  ring::RegionId ChooseRegion(MonotonicTime now, ring::RegionId best, Home* home) const;
  void Claim(MonotonicTime now, Home* home) const;
  bool IsOutOfTheWay(MonotonicTime now, ring::RegionId other, const Home& home) const;
  bool HasLostLease(MonotonicTime now, ring::RegionId other, MonotonicTime since) const;

  const Services& node_;
  const RegionLag& lag_;
  VoteLease vote_{&node_.topology};
  HomeReports reports_{&node_.topology};
  HomeSummary neighbours_;                           // RegionSummary at the last review
  std::map<std::string, Home, std::less<>> homes_;   // of the buckets that were used here
  std::map<uint64_t, Stop> stops_;                   // by the hash of the name
  MonotonicTime stopped_at_ = MonotonicTime::min();  // as in HomeSummary
  MonotonicTime review_at_;
  bool awaits_reports_ = false;
  bool has_changed_ = false;
};

}  // namespace eddy::node
