// A region is a group of members that are close to each other, usually one datacenter. Each region
// has its own replicas of every partition (docs/concepts/regions.md). Plain values.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace eddy::ring {

inline constexpr size_t kRegionsMax = 8;
// What people call the region of members that name none. Layouts store it as the empty name.
inline constexpr std::string_view kDefaultRegion = "default";

// Below kRegionsMax. It stays the same in all layouts that have the region, also after a rename.
struct RegionId {
  uint8_t value = 0;

  friend auto operator<=>(const RegionId&, const RegionId&) = default;
};

// A set of regions, one bit for each id.
using RegionMask = uint8_t;
static_assert(kRegionsMax <= 8);

constexpr RegionMask RegionBit(RegionId region) {
  return static_cast<RegionMask>(1U << region.value);
}
constexpr bool HasRegion(RegionMask regions, RegionId region) {
  return (regions & RegionBit(region)) != 0;
}
constexpr RegionMask WithoutRegion(RegionMask regions, RegionId region) {
  return static_cast<RegionMask>(regions & ~RegionBit(region));
}

// Between the name that people use and the one that layouts store.
inline std::string ShownRegionName(std::string_view stored) {
  return std::string(stored.empty() ? kDefaultRegion : stored);
}
inline std::string StoredRegionName(std::string_view shown) {
  return std::string(shown == kDefaultRegion ? std::string_view() : shown);
}

}  // namespace eddy::ring
