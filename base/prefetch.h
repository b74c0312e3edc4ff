// Memory that is needed soon is fetched ahead into the processor's cache, so that several waits for
// it overlap. Only a hint: any address will do.
#pragma once

#include <cstddef>

namespace eddy {

inline constexpr size_t kCacheLineBytes = 64;

inline void Prefetch(const void* begin, size_t bytes) {
  // Without a side effect, g++ may drop the calls of a function that only prefetches.
  __asm__("");
  for (size_t at = 0; at < bytes; at += kCacheLineBytes) {
    __builtin_prefetch(static_cast<const char*>(begin) + at);
  }
}

// An object need not begin at a line, so it may reach into one more.
template <class Object>
void PrefetchObject(const Object& object) {
  Prefetch(&object, sizeof(Object));
  __builtin_prefetch(reinterpret_cast<const char*>(&object) + sizeof(Object) - 1);
}

}  // namespace eddy
