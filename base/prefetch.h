// Memory that is needed soon is fetched ahead into the processor's cache, so that several waits for
// it overlap. Only a hint: any address will do.
#pragma once

#include <cstddef>

namespace eddy {

inline constexpr size_t kCacheLineBytes = 64;

inline void Prefetch(const void* begin, size_t bytes) {
  for (size_t at = 0; at < bytes; at += kCacheLineBytes) {
    __builtin_prefetch(static_cast<const char*>(begin) + at);
  }
}

}  // namespace eddy
