// How much may be on its way at once: so many requests, and so many bytes of what they carry or
// bring. One alone is let through whatever its size, or it could never be done. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace eddy::tools {

class ByteWindow {
 public:
  // What the smallest node takes from its clients at a time, a memory limit of 256 MiB given
  // (docs/reference/limits.md).
  static constexpr uint64_t kBytesMax = uint64_t{32} << 20;
  // Of writes half as much: large values that wait behind others are only given up the sooner.
  static constexpr uint64_t kWrittenBytesMax = kBytesMax / 2;

  explicit ByteWindow(size_t requests_max, uint64_t bytes_max = kBytesMax)
      : requests_max_(requests_max), bytes_max_(bytes_max) {}

  bool HasRoom(uint64_t bytes = 0) const {
    return requests_ == 0 || (requests_ < requests_max_ && bytes_ + bytes <= bytes_max_);
  }
  void Add(uint64_t bytes) {
    ++requests_;
    bytes_ += bytes;
  }
  void Remove(uint64_t bytes) {
    --requests_;
    bytes_ -= bytes;
  }

 private:
  const size_t requests_max_;
  const uint64_t bytes_max_;
  size_t requests_ = 0;
  uint64_t bytes_ = 0;
};

// What a value will have, of which nobody has said it: about as much as the largest lately.
class SizeGuess {
 public:
  uint64_t bytes() const { return bytes_; }
  void Saw(uint64_t bytes) { bytes_ = std::max(bytes, bytes_ - bytes_ / 8); }

 private:
  uint64_t bytes_ = uint64_t{8} << 20;
};

}  // namespace eddy::tools
