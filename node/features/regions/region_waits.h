// Answers to writes that wait until other regions have the write too: because the bucket has
// `w_regions`, or because their client is about to be served by another region and must find its
// own writes there. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>

#include "node/features/regions/outbox.h"
#include "node/features/regions/region_lag.h"
#include "node/inbox.h"

namespace eddy::node {

class RegionWaits {
 public:
  // The regions that have all writes of this node from before that page of its outbox; or, if
  // `only_urgent`, those to buckets with `w_regions`.
  using ArrivedAt = std::function<ring::RegionMask(uint64_t page, bool only_urgent)>;

  // The pointers outlive it.
  RegionWaits(const Topology* topology, const Outbox* outbox, const RegionLag* lag,
              ArrivedAt arrived_at)
      : topology_(*topology), outbox_(*outbox), lag_(*lag), arrived_at_(std::move(arrived_at)) {}

  // Must be called after each event, and so before TakeInbox.
  void FollowLife(MonotonicTime now) {
    if (life_ != outbox_.life()) life_began_at_ = now;
    life_ = outbox_.life();
  }
  // Takes Inbox::await_regions.
  void TakeInbox(OpContext& context);
  // Gives the answers whose regions have the write, or whose time is over.
  void Review(OpContext& context);

  size_t size() const { return waits_.size(); }

 private:
  struct Wait {
    LocalAnswer answer;
    uint64_t life = 0;  // of the outbox; 0: the write may have been noted elsewhere or earlier
    uint64_t page = 0;
    MonotonicTime stored_at;
    MonotonicTime until;
  };

  ring::RegionMask RegionsWithWrite(MonotonicTime now, const Wait& wait) const;
  // True: it has been answered.
  bool Settle(OpContext& context, Wait* wait) const;

  const Topology& topology_;
  const Outbox& outbox_;
  const RegionLag& lag_;
  const ArrivedAt arrived_at_;
  uint64_t life_ = outbox_.life();
  MonotonicTime life_began_at_ = MonotonicTime::min();
  std::deque<Wait> waits_;
};

}  // namespace eddy::node
