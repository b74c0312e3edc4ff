// What a node knows about replication between the regions, for people. Plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/time.h"
#include "ring/region.h"

namespace eddy::node {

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
