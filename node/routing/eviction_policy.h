// What a bucket does at its size limit. The names and meanings are those of Redis's
// maxmemory-policy.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace eddy::node {

enum class EvictionPolicy : uint8_t {
  kAllKeysLru,
  kAllKeysLfu,
  kAllKeysRandom,
  kVolatileLru,
  kVolatileLfu,
  kVolatileRandom,
  kVolatileTtl,
  kNoEviction,
};

inline constexpr auto kEvictionPolicyNames = std::to_array<std::string_view>(
    {"allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru", "volatile-lfu",
     "volatile-random", "volatile-ttl", "noeviction"});

constexpr std::string_view NameOf(EvictionPolicy policy) {
  return kEvictionPolicyNames[static_cast<size_t>(policy)];
}

constexpr bool EvictsOnlyExpiring(EvictionPolicy policy) {
  return policy >= EvictionPolicy::kVolatileLru && policy <= EvictionPolicy::kVolatileTtl;
}

}  // namespace eddy::node
