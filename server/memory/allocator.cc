#include "server/memory/allocator.h"

#include <sys/mman.h>
#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <new>
#include <optional>
#include <string>

// Null unless the program is linked with jemalloc (eddy_allocator in tools/cmake/eddy.cmake).
// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" [[gnu::weak]] int mallctl(const char* name, void* old, size_t* old_size, void* fresh,
                                     size_t fresh_size);

namespace eddy::server {

namespace {

// The setting for how long the arena of large buffers keeps freed pages.
struct ArenaDecay {
  std::string name;
  ssize_t usual_ms = 0;
};

std::optional<ArenaDecay> FindDecayOfLargeBuffers() {
  constexpr size_t kSampleBytes = size_t{16} << 20;
  void* sample = ::operator new(kSampleBytes);
  unsigned arena = 0;
  size_t size = sizeof(arena);
  const int failed =
      mallctl("arenas.lookup", &arena, &size, static_cast<void*>(&sample), sizeof(void*));
  ::operator delete(sample);
  if (failed != 0) return std::nullopt;
  ArenaDecay decay{.name = "arena."};
  decay.name.append(std::to_string(arena)).append(".dirty_decay_ms");
  size = sizeof(decay.usual_ms);
  if (mallctl(decay.name.c_str(), &decay.usual_ms, &size, nullptr, 0) != 0) return std::nullopt;
  return decay;
}

// Any arena returns freed memory at once when it has merged with its neighbours into a range of
// 8 MiB, which two values of 4 MB or a flushed memtable make.
void KeepMergedBuffers(bool keeps) {
  unsigned arenas = 0;
  size_t bytes = 0;
  size_t arenas_size = sizeof(arenas);
  size_t bytes_size = sizeof(bytes);
  if (mallctl("opt.narenas", &arenas, &arenas_size, nullptr, 0) != 0 ||
      mallctl("opt.oversize_threshold", &bytes, &bytes_size, nullptr, 0) != 0 || bytes == 0) {
    return;
  }
  if (keeps) bytes = SIZE_MAX;
  for (unsigned arena = 0; arena < arenas; ++arena) {
    const std::string name = std::string("arena.").append(std::to_string(arena));
    mallctl((name + ".oversize_threshold").c_str(), nullptr, nullptr, &bytes, sizeof(bytes));
    // The arena of an idle thread would never get round to it.
    if (!keeps) mallctl((name + ".purge").c_str(), nullptr, nullptr, nullptr, 0);
  }
}

}  // namespace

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

void KeepLargeBuffers(bool keeps) {
  if (mallctl == nullptr) return;
  KeepMergedBuffers(keeps);
  static const std::optional<ArenaDecay> kDecay = FindDecayOfLargeBuffers();
  if (!kDecay) return;
  // With any finite time, jemalloc would still return such buffers at once.
  ssize_t ms = keeps ? -1 : kDecay->usual_ms;
  mallctl(kDecay->name.c_str(), nullptr, nullptr, &ms, sizeof(ms));
}

void ReturnFreedMemory() {
  if (mallctl == nullptr) return;
  mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);  // 4096: of all arenas
}

}  // namespace eddy::server
