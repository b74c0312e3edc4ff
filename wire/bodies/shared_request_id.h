// The id of a write that anybody may send again without saying so, as a proxy or an HTTP library
// does. A node cannot take such a write for a first try, so the key records its outcome like that
// of a resent command (wire::CommandId), and every copy looks for that record.
//
//   sequence = 0xff number(40 bits) 0(16 bits)
//
// The last 16 bits are a command's connection (storage/features/voted/command_order.h). A node of
// version 0.6 takes the id for that of a native client. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>

#include "base/ids.h"

namespace eddy::wire {

inline constexpr uint64_t kSharedNumberMax = (uint64_t{1} << 40) - 1;
// An older retry may have outlived the record of its first try (storage::Outcomes::kKeptFor).
inline constexpr std::chrono::minutes kSharedRetryAgeMax{3};

// Has a row for each attempt of a command (server/api/rows/command_attempts.h). It is not the
// command's own bucket, because Redis databases and caches have no rows.
inline constexpr std::string_view kAttemptsBucket = "~attempts";

// Requires a number up to kSharedNumberMax.
constexpr uint64_t SharedSequence(uint64_t number) {
  return (uint64_t{0xff} << 56) | (number << 16);
}

constexpr bool IsShared(RequestId id) {
  return (id.sequence & ~(kSharedNumberMax << 16)) == SharedSequence(0);
}

}  // namespace eddy::wire
