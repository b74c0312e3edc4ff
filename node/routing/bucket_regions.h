// The property `regions` of a bucket: which regions store it, and with how many replicas, as in
// "eu:3,us:2". Plain values and pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ring/layout.h"

namespace eddy::node {

struct RegionShare {
  std::string region;  // as layouts store it (ring/region.h)
  uint8_t n = 0;       // 0: the bucket's n
  // While the region is being renamed, layouts may still have this name for it.
  std::optional<std::string> former_name = {};

  bool Names(std::string_view name) const { return name == region || name == former_name; }
  // Null: the layout has no such region.
  const ring::Layout::Region* FindIn(const ring::Layout& layout) const {
    const ring::Layout::Region* const found = layout.FindRegion(region);
    return found == nullptr && former_name ? layout.FindRegion(*former_name) : found;
  }

  friend bool operator==(const RegionShare&, const RegionShare&) = default;
};

// In the order of preference. Empty: every region that holds data, or for a linearizable bucket the
// first of them.
using RegionShares = std::vector<RegionShare>;

// Spaces around names and counts are ignored. nullopt: a name is malformed or repeated, or a count
// is out of range.
std::optional<RegionShares> ParseRegionShares(std::string_view text);
std::string FormatRegionShares(const RegionShares& shares);

// What decides the regions of a key, before and after the last change
// (node/routing/replica_count.h).
struct Spread {
  RegionShares before;
  RegionShares now;
  // Its replicas in all regions form one quorum.
  bool linearizable = false;

  // Of 56 bits, and never 0.
  uint64_t Id() const;
};

}  // namespace eddy::node
