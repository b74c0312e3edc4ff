// What is written and read in this benchmark, the same bytes for the store and for the bare
// programs: keys as they lie on disk, drawn from one sequence, and values.
#pragma once

#include <cstdint>
#include <string>

#include "base/hash.h"
#include "base/random.h"
#include "storage/records/key.h"

namespace eddy::bench {

inline constexpr uint64_t kKeys = 100'000;
inline constexpr size_t kClients = 64;

// What a store is filled with, and the limit of the memory that it and its caches have.
struct Data {
  uint64_t keys = kKeys;
  size_t value_bytes = 100;
  uint64_t memory_limit = uint64_t{256} << 20;
};
// Six times what all caches hold.
inline constexpr Data kCold{
    .keys = 300'000, .value_bytes = 1'000, .memory_limit = uint64_t{96} << 20};

inline std::string KeyAt(uint64_t number) {
  const std::string name = "user" + std::to_string(10'000'000 + number);
  return storage::EncodeKey({.token = Hash64(name), .bucket = "redis", .key = name});
}

class KeySequence {
 public:
  explicit KeySequence(uint64_t keys = kKeys, uint64_t seed = 1) : keys_(keys), random_(seed) {}
  std::string Next() { return KeyAt(random_.Below(keys_)); }

 private:
  const uint64_t keys_;
  Random random_;
};

// How much was done, and what it took.
struct Measured {
  uint64_t operations = 0;
  double seconds = 0;
  double cpu_seconds = 0;  // of the whole process, all threads
};

}  // namespace eddy::bench
