// In a queue that is bounded in bytes the largest item has room beside the bound. Else one large
// value, which is taken whatever its size, would have all refused that comes right behind it.
#pragma once

#include <algorithm>
#include <cstddef>

namespace eddy {

class LargestWaiting {
 public:
  // An item comes to a queue that holds `waiting` bytes.
  void Note(size_t waiting, size_t item) { bytes_ = std::max(Among(waiting), item); }
  // How much of what the queue holds counts against its bound.
  size_t Besides(size_t waiting) const { return waiting - Among(waiting); }

 private:
  // Where less waits than it has, it has left.
  size_t Among(size_t waiting) const { return waiting < bytes_ ? 0 : bytes_; }

  size_t bytes_ = 0;
};

}  // namespace eddy
