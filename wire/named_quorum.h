// The names `one`, `quorum` and `all` for r, w, pr and pw. The last two depend on the key's number
// of replicas, so they travel as values that no number can have, and the coordinator resolves them.
// Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/status.h"
#include "wire/client_message.h"

namespace eddy::wire {

inline constexpr uint8_t kMajorityOfReplicas = 254;
inline constexpr uint8_t kAllReplicas = 255;

constexpr bool IsNamedQuorum(uint8_t size) { return size >= kMajorityOfReplicas; }

// The number that `size` means for a key with so many replicas.
constexpr uint8_t ResolveQuorumSize(uint8_t size, uint8_t replicas) {
  if (!IsNamedQuorum(size)) return size;
  return size == kAllReplicas ? replicas : static_cast<uint8_t>(replicas / 2 + 1);
}

// A name, in any case, or a number. kInvalidArgument says what is expected.
[[nodiscard]] Result<uint8_t> ParseQuorumSize(std::string_view text);

}  // namespace eddy::wire
