#include "server/memory/allocator.h"

#include <sys/mman.h>

#include <cstddef>
#include <new>

// Null unless the program is linked with jemalloc (eddy_allocator in tools/cmake/eddy.cmake).
// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" [[gnu::weak]] int mallctl(const char* name, void* old, size_t* old_size, void* fresh,
                                     size_t fresh_size);

namespace eddy::server {

// Large buffers have an arena of their own, which keeps and reuses its address ranges. So the
// advice outlives this buffer, whose pages are never touched.
void UseHugePagesForLargeBuffers() {
  if (mallctl == nullptr) return;
  constexpr size_t kRangeBytes = size_t{1} << 30;
  constexpr std::align_val_t kHugePage{size_t{2} << 20};
  void* const range = ::operator new(kRangeBytes, kHugePage, std::nothrow);
  if (range == nullptr) return;
  madvise(range, kRangeBytes, MADV_HUGEPAGE);
  ::operator delete(range, kHugePage);
}

void ReturnFreedMemory() {
  if (mallctl == nullptr) return;
  mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);  // 4096: of all arenas
}

}  // namespace eddy::server
