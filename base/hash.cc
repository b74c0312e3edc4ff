#include "base/hash.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#ifdef EDDY_XXHASH_DISPATCH
// From xxh_x86dispatch.h, which cannot be included beside the inlined functions.
extern "C" XXH64_hash_t XXH3_64bits_withSeed_dispatch(const void*, size_t, XXH64_hash_t);
extern "C" XXH128_hash_t XXH3_128bits_dispatch(const void*, size_t);
#endif

namespace eddy {

// From this size on, the library's choice of vector instructions pays for the call.
[[maybe_unused]] constexpr size_t kDispatchedBytesMin = 512;

uint64_t Hash64(std::string_view bytes, uint64_t seed) {
#ifdef EDDY_XXHASH_DISPATCH
  if (bytes.size() >= kDispatchedBytesMin) {
    return XXH3_64bits_withSeed_dispatch(bytes.data(), bytes.size(), seed);
  }
#endif
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

Digest Hash128(std::string_view bytes) {
  const auto digest = [](XXH128_hash_t hash) { return Digest{hash.high64, hash.low64}; };
#ifdef EDDY_XXHASH_DISPATCH
  if (bytes.size() >= kDispatchedBytesMin) {
    return digest(XXH3_128bits_dispatch(bytes.data(), bytes.size()));
  }
#endif
  return digest(XXH3_128bits(bytes.data(), bytes.size()));
}

}  // namespace eddy
