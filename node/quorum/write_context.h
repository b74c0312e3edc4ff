// The context that the reply to a put carries. Pure.
//
// It begins as the client's context plus the put's own dot. A node numbers the writes of all keys
// in one sequence, so a client that passes each reply's context on would gain an interval with
// every write. Two steps keep it small:
//
//   1. A gap between two intervals is closed if the coordinator's record has seen all of it and
//      holds no sibling in it. Such dots were replaced already, or belong to other keys, so the
//      next write replaces exactly the same values.
//   2. If more than kWriteContextIntervalsMax remain, the oldest are left out. The put has replaced
//      their values, and its record says so to every replica that joins it.
//
// A context never covers a sibling that its client has not seen, and always covers the put.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "model/record/record.h"
#include "model/vector_clock/causal_context.h"

namespace eddy::node {

// As text, such a context has less than 1,000 characters.
inline constexpr size_t kWriteContextIntervalsMax = 24;

// The context of a read and one write on three replicas is shorter, and is not worth decoding.
inline constexpr size_t kShortTokenBytes = 96;

// `record`: the coordinator's, after the put.
lattice::CausalContext CompactWriteContext(const lattice::CausalContext& context,
                                           const lattice::Record& record);

// The same for a token (wire/context_token.h) and an encoded record.
std::string CompactWriteToken(std::string token, std::string_view record, std::string_view bucket,
                              std::string_view key);

}  // namespace eddy::node
