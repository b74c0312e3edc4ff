#include "server/config/memory_plan.h"

#include <algorithm>

#include <fmt/core.h>

#include "storage/rocks/rocks_engine.h"
#include "storage/trees/hash_tree.h"

namespace eddy::server {

namespace {

constexpr uint64_t kMiB = uint64_t{1} << 20;
// What a node without data and clients has, and a part of the limit for what the allocator keeps.
constexpr uint64_t kProcess = 20 * kMiB;
constexpr uint64_t kProcessPart = 16;
constexpr uint64_t kChangesPart = 8;
constexpr uint64_t kRequestsMin = 3 * kMiB;
constexpr uint64_t kPeerBytesMin = 3 * kMiB;
constexpr uint64_t kEngineMin = storage::RocksEngine::kMemoryLimitBytesMin;
// More of these helps nobody.
constexpr uint64_t kRequestsMax = 512 * kMiB;
constexpr uint64_t kPeerBytesMax = 512 * kMiB;

constexpr uint64_t kLimitDefaultMin = 256 * kMiB;

}  // namespace

// They are saved with the trees, so larger ones would lengthen the journal that a start replays.
size_t MemoryPlan::tree_filters() const { return std::min<size_t>(limit / 64, 16 * kMiB); }

size_t MemoryPlan::ExtraTrees(uint64_t partitions, size_t replica_counts) const {
  return std::max<size_t>(partitions * replica_counts * sizeof(storage::HashTree), trees) - trees;
}

size_t MemoryPlan::command_chunks() const { return std::max<size_t>(limit / 8, 64 * kMiB); }

size_t MemoryPlan::client_buffers() const {
  return std::clamp<size_t>(limit / 4, 32 * kMiB, 1024 * kMiB);
}

// At least enough for one transaction of the largest size.
size_t MemoryPlan::client_state() const { return std::max<size_t>(limit / 8, 48 * kMiB); }

size_t MemoryPlan::parcels() const { return std::min<size_t>(limit / 24, 32 * kMiB); }

Result<MemoryPlan> PlanMemory(const MemoryNeeds& needs) {
  const uint64_t trees = needs.partitions * needs.replica_counts * sizeof(storage::HashTree);
  const uint64_t least = (kProcess + trees + kRequestsMin + kPeerBytesMin + kEngineMin) *
                         kProcessPart / (kProcessPart - 1);
  if (needs.limit_bytes < least) {
    return Fail(Code::kInvalidArgument,
                fmt::format("memory_limit is {} MiB, and must be {} MiB at least, {} of them for "
                            "the Merkle trees of {} partitions",
                            needs.limit_bytes / kMiB, (least + kMiB - 1) / kMiB,
                            (trees + kMiB - 1) / kMiB, needs.partitions));
  }
  const uint64_t process = kProcess + needs.limit_bytes / kProcessPart;
  const uint64_t shared_out = needs.limit_bytes - process - trees;
  // With little to share out the engine goes before the cache in front of it.
  const uint64_t sixth = std::min(shared_out / 6, (shared_out - kEngineMin) / 2);
  MemoryPlan plan{.limit = needs.limit_bytes,
                  .process = process,
                  .changes = process / kChangesPart,
                  .trees = trees,
                  .requests = std::clamp(sixth, kRequestsMin, kRequestsMax),
                  .peers = std::clamp(sixth, kPeerBytesMin, kPeerBytesMax)};
  const uint64_t rest = shared_out - plan.requests - plan.peers;
  plan.records = std::min(shared_out / 6, rest - kEngineMin);
  plan.engine = rest - plan.records;
  return plan;
}

uint64_t MemoryLimitFor(uint64_t machine_bytes) {
  if (machine_bytes == 0) return kLimitDefaultMin;
  return std::clamp(kLimitDefaultMin, machine_bytes / 4, machine_bytes / 2) / kMiB * kMiB;
}

}  // namespace eddy::server
