// The context of a large collection covers only the key's own record, and not its chunks
// (model/types/chunks/chunks.h). So its token also carries the collection's revision, as a mark
// like those of wire/context_token.h, and the key leader refuses a write with an outdated one.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/hash.h"
#include "model/vector_clock/causal_context.h"
#include "wire/context_token.h"

namespace eddy::wire {

// The counters of all other marks are lower.
inline constexpr uint64_t kRevisionMarkMin = uint64_t{3} << 62U;

// `revision`: what EDDY.REVISION has answered.
inline lattice::Interval RevisionMark(std::string_view revision) {
  const uint64_t counter = kRevisionMarkMin + (Hash64(revision) >> 16U);
  return {.actor = kNoValueMark.actor, .after = counter - 1, .last = counter};
}

// The counter of its RevisionMark; 0: it has none.
inline uint64_t RevisionMarkIn(const lattice::CausalContext& marked) {
  const uint64_t counter = marked.LastOf(kNoValueMark.actor).last;
  return counter >= kRevisionMarkMin ? counter : 0;
}

}  // namespace eddy::wire
