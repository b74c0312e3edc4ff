// How many reads of one connection may run at once, so that their replies take about kBytes. The
// size of a reply is unknown until it arrives, so this works like TCP's slow start: the window
// doubles with each round of small replies while it is in use, and a large reply shrinks it.
#pragma once

#include <algorithm>
#include <cstddef>

namespace eddy::server {

class ReplyWindow {
 public:
  static constexpr size_t kBytes = 2 * 1024 * 1024;
  static constexpr size_t kInitialSize = 4;

  // Whether one more may start. Always true when nothing is running.
  bool MayStart(size_t running) {
    size_max_ = std::max(size_max_, 2 * running);
    return running < size_;
  }
  void NoteReply(size_t bytes) {
    size_ = std::min({size_ + 1, size_max_, 1 + kBytes / (bytes + 1)});
  }

 private:
  size_t size_ = kInitialSize;
  size_t size_max_ = kInitialSize;  // twice the most that have run at once
};

}  // namespace eddy::server
