// What a node knows about replication between the regions, for people. Plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "ring/region.h"

namespace eddy::node {

// How the refusal of a bucket with failover = "vote" begins, on the side that has no vote.
inline constexpr std::string_view kNoVoteError = "nothing done: this region has no vote";

// A region that gets a bucket's writes afterwards, from the one that runs this node's requests.
struct RegionCopy {
  ring::RegionId region;
  uint8_t replicas = 0;          // that store a write before it counts as arrived
  ring::RegionMask readers = 0;  // the regions whose clients read this copy
  // It has all writes that were acknowledged before then; nullopt: unknown.
  std::optional<MonotonicTime> arrived_until = {};
};

struct RegionsReport {
  // The region `to` has every write that `from` acknowledged longer than `lag` ago.
  struct Link {
    ring::RegionId from;
    ring::RegionId to;
    std::optional<Duration> lag;  // nullopt: unknown
    // Of this node's own notes, if `from` is its region.
    uint64_t outbox_bytes = 0;
    bool has_gap = false;
  };

  std::vector<Link> links;  // for each pair of regions that hold data
  // The homes whose commands some member of this region sends elsewhere.
  ring::RegionMask replaced_homes = 0;
};

}  // namespace eddy::node
