// How many replicas the keys of a bucket have. Where that was changed, they had another number in
// the layouts before the one that came with the change, and as long as such a layout is live both
// count. Owners compare keys of one such pair by themselves (node/anti_entropy/anti_entropy.h), so
// it has a name of one byte, which hash trees go by and messages carry: n itself where it never
// changed. Keys whose buckets are stored in different regions have different trees too. A plain
// value.
#pragma once

#include <compare>
#include <cstdint>

#include "ring/layout.h"

namespace eddy::node {

class ReplicaCount {
 public:
  constexpr ReplicaCount() = default;
  // Requires 1 to ring::kWalkMax.
  constexpr explicit ReplicaCount(uint8_t n) : before_(n), now_(n) {}
  // `spread`: a Spread::Id (node/routing/bucket_regions.h), or 0 for n replicas in every region.
  constexpr ReplicaCount(uint8_t before, uint8_t now, uint64_t spread = 0)
      : before_(before), now_(now), spread_(spread) {}

  constexpr uint8_t before() const { return before_; }
  constexpr uint8_t now() const { return now_; }
  constexpr uint64_t spread() const { return spread_; }
  constexpr bool changed() const { return before_ != now_; }

  // With 16 numbers there are as many pairs as bytes: 16 that are equal are 1 to 16, and of the
  // others the upper half says how they differ, where the one that would be 16 as well is 0.
  constexpr uint8_t byte() const {
    if (!changed()) return now_;
    const auto pair = static_cast<uint8_t>((((before_ - 1) ^ (now_ - 1)) << 4) | (now_ - 1));
    return pair == ring::kWalkMax ? 0 : pair;
  }
  static constexpr ReplicaCount OfByte(uint8_t byte) {
    if (byte >= 1 && byte <= ring::kWalkMax) return ReplicaCount(byte);
    const uint8_t pair = byte == 0 ? ring::kWalkMax : byte;
    const uint8_t now = pair & 0xf;
    return {static_cast<uint8_t>(((pair >> 4) ^ now) + 1), static_cast<uint8_t>(now + 1)};
  }
  // The name of its hash trees: the byte, and the spread above it.
  constexpr uint64_t tree() const { return spread_ << 8 | byte(); }
  static constexpr ReplicaCount OfTree(uint64_t tree) {
    const ReplicaCount count = OfByte(static_cast<uint8_t>(tree));
    return {count.before_, count.now_, tree >> 8};
  }

  friend constexpr auto operator<=>(const ReplicaCount&, const ReplicaCount&) = default;

 private:
  static_assert(ring::kWalkMax == 16);

  uint8_t before_ = 3;
  uint8_t now_ = 3;
  uint64_t spread_ = 0;
};

}  // namespace eddy::node
