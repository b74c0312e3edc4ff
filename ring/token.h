// Where a key lies in the one order that disk, ring and transfers share: 64 bits, of which the top
// 14 are the Redis Cluster slot of the key and the rest spread the keys of a slot. So any Redis
// Cluster client finds a replica from the slot alone, keys with the same {hash tag} lie together,
// and a partition, whatever its size, is one contiguous range of tokens. Pure functions.
#pragma once

#include <compare>
#include <cstdint>
#include <string_view>
#include <vector>

namespace eddy::ring {

inline constexpr unsigned kSlotBits = 14;
inline constexpr uint32_t kSlots = 1u << kSlotBits;

struct Token {
  uint64_t value = 0;

  friend auto operator<=>(const Token&, const Token&) = default;
};

// The slot as Redis Cluster has it: CRC16 (XMODEM) of the key modulo 16384, or of its hash tag,
// which is what lies between the first '{' and the first '}' after it, if that is not empty.
uint16_t SlotOf(std::string_view key);

// Buckets of this name lie in one slot each, that of the name, whatever their keys are called:
// those of Redis's databases 1 to 15, whose clients use several keys at once.
inline constexpr std::string_view kTogetherPrefix = "redis:";
// The slots of the colocated databases, by their numbers.
std::vector<uint16_t> ColocatedSlots();

// slot << 50 | XXH3(length-prefixed bucket and key) >> 14. Allocates only for keys beyond some 500
// bytes. All items of a table that share a partition key have one token (base/ordered_bucket.h).
// A row has the token of its key (base/rows/row_key.h).
Token TokenOf(std::string_view bucket, std::string_view key);

constexpr uint16_t SlotOf(Token token) {
  return static_cast<uint16_t>(token.value >> (64 - kSlotBits));
}

}  // namespace eddy::ring
