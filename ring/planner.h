// Decides who holds which partition. A pure function: the same members give the same layout on
// every node, whatever order they are named in.
//
// Every member holds its weighted share (ring/quota.h) of the replicas rounded down or up, and owns
// its share of the partitions rounded down or up. Of all lists that are as even, and as far apart
// in zones, the plan has some that move the fewest replicas (ring/deal.h). Whoever takes over from
// another one, with its weight and zone, gets what that one had, and nothing else moves.
//
// One thing comes before even shares: a list takes a second core of a machine (ring/machine.h) only
// when every other machine of that zone is in it.
//
// Each region is planned by itself (ring/region_planner.h).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "ring/layout.h"
#include "ring/member.h"
#include "ring/partition.h"

namespace eddy::ring {

// `to` comes in the place of `from` and owns what that one owned.
struct Succession {
  NodeId from;
  NodeId to;
};

struct PlanRequest {
  std::vector<Member> members;  // in any order
  unsigned partition_bits = kPartitionBitsDefault;
  // How many owners each partition gets: 1 to kWalkMax. Whoever comes next, where more replicas are
  // kept, is found by a walk, which is less even and moves more.
  uint32_t n = 3;
  // The layout to start from, so that as little as possible moves; null to plan from nothing. Must
  // have the same number of partitions. Borrowed for the call.
  const Layout* previous = nullptr;
  // Who of `members` takes over from whom of the previous layout: see ring/layout_change.h.
  std::vector<Succession> successions = {};
  // In a first layout, the region that comes first if some member is in it.
  std::string first_region = {};
};

struct Plan {
  // Its version follows the previous one's, or is 1.
  Layout layout;
  // What the members cannot give, each a sentence for people. A plan is made all the same.
  std::vector<std::string> warnings;
};

// kInvalidArgument if the members break a rule of Layout::Make, or n or partition_bits are out of
// range; kUnsupported if the previous layout has another number of partitions.
Result<Plan> PlanLayout(PlanRequest request);

}  // namespace eddy::ring
