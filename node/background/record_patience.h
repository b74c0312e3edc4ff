// How long background work waits for a peer to exchange a record. The time grows with the size,
// because a record that is given up while a slow link carries it would be sent again for ever.
// docs/reference/limits.md gives the rates to users.
#pragma once

#include <chrono>
#include <cstddef>

#include "base/time.h"
#include "node/routing/topology.h"

namespace eddy::node {

// For the peer's store, and all the time that a small record gets.
inline constexpr Duration kRecordServiceMax = std::chrono::seconds(10);

// The slowest links. Within a region the rate is higher, because a large record holds the whole
// background budget until it is given up, even if an overloaded link has dropped it.
inline constexpr size_t kRegionBytesPerSecondMin = 1'000'000;
inline constexpr size_t kFarBytesPerSecondMin = 100'000;

inline Duration RecordPatience(const Topology& topology, PeerIndex peer, size_t bytes) {
  const bool is_far = topology.RegionOf(peer) != topology.region();
  const size_t rate = is_far ? kFarBytesPerSecondMin : kRegionBytesPerSecondMin;
  return kRecordServiceMax + std::chrono::seconds(bytes / rate);
}

}  // namespace eddy::node
