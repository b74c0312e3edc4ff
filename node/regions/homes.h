// Chooses the region that runs the commands of buckets with a home. Queues need one place, because
// two regions that both pop would hand out the same job.
//
//   at home ── the home is unavailable ──▶ at the next region of the bucket's list
//      ▲                                     │ the home is back, and nearly up to date
//      └── the home has all that was written ┴─ requests are held
//          there before they were held
//
// So a client that has written in the other region reads its writes at home. A node that starts
// joins the other region if that still runs the commands. Each node decides for its own clients.
// Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "node/regions/region_lag.h"
#include "node/services.h"

namespace eddy::node {

class Homes {
 public:
  using Order = Topology::RegionOrder;

  // `node` and `lag` outlive it.
  Homes(const Services& node, const RegionLag* lag) : node_(node), lag_(*lag) {}

  // Whether requests for buckets with this order have to wait now. Call it before RegionFor.
  bool Holds(OpContext& context, const Order& order);
  ring::RegionId RegionFor(const Order& order) const;

  // True: the region of some order has changed.
  bool Tick(OpContext& context);
  // The layouts have changed, so an id may have lost its region.
  void Follow();
  // The homes whose commands this node sends elsewhere.
  ring::RegionMask replaced() const;

 private:
  struct Choice {
    Order order;
    std::optional<ring::RegionId> region = {};  // nullopt: not chosen yet
    std::optional<MonotonicTime> held_since = {};
    MonotonicTime return_at = {};  // not before
  };

  // True: its region has changed.
  bool Review(MonotonicTime now, Choice* choice) const;
  std::optional<ring::RegionId> ChooseFirst(MonotonicTime now, const Choice& choice,
                                            ring::RegionId best) const;
  bool MayReturn(MonotonicTime now, ring::RegionId best, Choice* choice) const;

  const Services& node_;
  const RegionLag& lag_;
  std::vector<Choice> choices_;  // at most one for each bucket with properties
  bool has_changed_ = false;
};

}  // namespace eddy::node
