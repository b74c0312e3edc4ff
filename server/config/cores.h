// A node with `cores = N` is N members of one zone, a process each. The first is the node as it is
// with one core; the others follow from it:
//
//   core   name       ports   data
//   1      n1         7400    DIR
//   2      n1.core2   7500    DIR/core2
//
// Pure functions.
//
// Members share no state, so this needs no locks, and a crash affects one core. Threads with one
// RocksDB database each write no faster, and threads that share a database write more slowly.
// Quorums and votes count machines (ring/machine.h), because a machine that is cut off could
// otherwise form a quorum by itself. They still count replicas too, which makes them overlap.
//
// Costs:
//   - Each core syncs its own write-ahead log, so the disk must be able to overlap syncs.
//   - Every member connects to every other, so the design suits clusters of up to a few hundred
//     cores.
//   - Changing the number of cores moves data. The default is 1, so that a larger machine moves
//     nothing.
//   - A request that arrives at the wrong core is forwarded over TCP.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/config/config.h"

namespace eddy::server {

inline constexpr unsigned kCoresMax = 64;
// The standalone port grows by 1 instead, because 6379 would reach 7379 with the eleventh core.
inline constexpr unsigned kPortsPerCore = 100;

// `core`: from 1 on. `node` is complete. Limits of the whole node are shared out.
Config ConfigOfCore(Config node, unsigned core);
// The default size of the ring: more partitions for more cores, as far as each core's memory
// allows. Requires memory_limit.
unsigned PartitionBitsForCores(const Config& node);
// What speaks against its number of cores.
std::vector<ConfigError> CheckCores(const Config& node);
// "n1" of "n1.core2", and of "n1".
std::string_view NodeOfCore(std::string_view member);

}  // namespace eddy::server
