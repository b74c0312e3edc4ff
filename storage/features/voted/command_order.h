// How the id of a command that a node may resend (wire::CommandId) tells a linearizable key which
// other commands it must not pass. Pure.
//
//   client   = the life of the client's node + the series (node/features/leaders/command_ids.h)
//   sequence = number(48 bits) connection(16 bits)
//
// `connection` is a hash, or 0 for a command that is ordered with no other. If two connections
// share it, a command that loses a race fails, and none has a wrong result.
#pragma once

#include <cstdint>

#include "base/ids.h"

namespace eddy::storage {

inline constexpr uint64_t kCommandSeriesMax = 4;
inline constexpr unsigned kConnectionBits = 16;
inline constexpr uint64_t kConnectionMask = (uint64_t{1} << kConnectionBits) - 1;

// `lane`: as in node/features/leaders/write_lanes.h.
inline uint64_t CommandSequence(uint64_t number, uint64_t lane) {
  return (number << kConnectionBits) | (lane == 0 ? 0 : 1 + (lane % kConnectionMask));
}

// Whether the connection that sent `command` sent `other` after it.
inline bool IsFollowedBy(RequestId command, RequestId other) {
  const uint64_t connection = command.sequence & kConnectionMask;
  const bool is_same_node = other.client - command.client < kCommandSeriesMax ||
                            command.client - other.client < kCommandSeriesMax;
  return is_same_node && connection != 0 && (other.sequence & kConnectionMask) == connection &&
         command.sequence < other.sequence;
}

}  // namespace eddy::storage
