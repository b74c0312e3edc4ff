#include "node/requests/large_key.h"

#include <fmt/core.h>

namespace eddy::node {

std::optional<Error> WhyTooFar(const types::ChunkedKey::Reached& reached,
                               const types::ChunkLimits& limits) {
  // However large chunks are, one element can be moved from one collection to another.
  constexpr size_t kChunksAlways = 2 * types::kChunkLevelsMax;
  if (reached.bytes <= limits.reach_bytes || reached.chunks <= kChunksAlways) return std::nullopt;
  return Error{Code::kTooLarge,
               fmt::format("nothing done: its elements lie in {} MiB or more of a collection, and "
                           "a node holds {} MiB for one command, transaction or script (an eighth "
                           "of memory_limit, or 64 MiB): take fewer at a time, or raise the limit",
                           reached.bytes >> 20, limits.reach_bytes >> 20)};
}

}  // namespace eddy::node
