// In a database with a log, a large collection's own record does not show whether clients have
// changed its chunks. So a restore sends chunks to a live key only if an interrupted one has left
// this mark in the key's context: a dot whose counter is twice the time in milliseconds, plus one.
// The next dot ends it. Pure.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "base/time.h"
#include "model/record/causal_context.h"
#include "storage/voted/chunk_log.h"

namespace eddy::tools {

// The context to add to `context` before the first chunk is sent.
inline lattice::CausalContext BeginOfRestore(const lattice::CausalContext& context, WallTime now) {
  const uint64_t after = std::max(2 * static_cast<uint64_t>(now.time_since_epoch().count()),
                                  (context.LastOf(storage::kRestoreActor).last | 1U) + 1);
  lattice::CausalContext mark;
  mark.Add({storage::kRestoreActor, after, after + 1});
  return mark;
}

// Likewise after the last one.
inline lattice::CausalContext EndOfRestore(const lattice::CausalContext& context) {
  const uint64_t after = context.LastOf(storage::kRestoreActor).last;
  lattice::CausalContext mark;
  mark.Add({storage::kRestoreActor, after, after + 1});
  return mark;
}

// When a restore began that has not ended.
inline std::optional<WallTime> UnfinishedRestoreIn(const lattice::CausalContext& context) {
  const uint64_t last = context.LastOf(storage::kRestoreActor).last;
  if (last % 2 == 0) return std::nullopt;
  return WallTime(std::chrono::milliseconds(static_cast<int64_t>(last / 2)));
}

}  // namespace eddy::tools
