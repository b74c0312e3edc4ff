#include "server/net/client_memory.h"

#include <algorithm>
#include <functional>
#include <numeric>

namespace eddy::server {

std::vector<size_t> ClientMemory::ChooseToClose(std::span<const Consumer> consumers) const {
  std::vector<size_t> largest_first(consumers.size());
  std::iota(largest_first.begin(), largest_first.end(), size_t{0});
  std::ranges::stable_sort(largest_first, std::greater(),
                           [&](size_t index) { return consumers[index].bytes; });
  std::vector<size_t> chosen;
  size_t total = bytes();
  size_t spared = 0;
  const bool grows = total > bytes_before_;
  for (const size_t index : largest_first) {
    if (total <= bytes_max() + spared) break;
    const Consumer& consumer = consumers[index];
    const size_t others = total - std::min(total, consumer.bytes);
    if (spared == 0 && consumer.pace != Pace::kStalled && others <= bytes_max()) break;
    const bool far_over = std::min(total, bytes_before_) > 2 * bytes_max();
    if (consumer.pace == Pace::kStalled || (grows && (consumer.pace == Pace::kSlow || far_over))) {
      chosen.push_back(index);
      total = others;
    } else {
      spared += consumer.bytes;
    }
  }
  return chosen;
}

}  // namespace eddy::server
