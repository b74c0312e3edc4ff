#include "server/memory/large_reads.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace eddy::server {

namespace {

// As stored, decoded, as a reply, and in the format of its port.
constexpr size_t kCopiesOfLargeRead = 4;

}  // namespace

void LargeReads::Add(node::OversizedRead read) {
  Ended(read.requester);
  waiting_.push_back(std::move(read));
}

std::optional<node::OversizedRead> LargeReads::Next(const std::function<bool(NodeId)>& has_room) {
  if (running_bytes_ >= bytes_max_) return std::nullopt;
  // Asked once for each receiver, because there may be thousands of reads and of connections.
  std::vector<NodeId> full;
  for (auto read = waiting_.begin(); read != waiting_.end(); ++read) {
    const NodeId forwarder = read->requester.forwarder;
    if (std::ranges::find(full, forwarder) != full.end()) continue;
    if (!has_room(forwarder)) {
      full.push_back(forwarder);
      continue;
    }
    node::OversizedRead next = std::move(*read);
    waiting_.erase(read);
    const Charge charge{.bytes = kCopiesOfLargeRead * next.bytes, .until = next.deadline};
    if (running_.emplace(next.requester, charge).second) running_bytes_ += charge.bytes;
    return next;
  }
  return std::nullopt;
}

void LargeReads::Ended(const node::Requester& requester) {
  if (const auto ended = running_.extract(requester)) running_bytes_ -= ended.mapped().bytes;
}

std::vector<node::OversizedRead> LargeReads::TakeExpired(MonotonicTime now) {
  std::erase_if(running_, [&](const auto& read) {
    const bool is_over = !read.first.forwarder.IsNone() && read.second.until <= now;
    if (is_over) running_bytes_ -= read.second.bytes;
    return is_over;
  });
  const auto late = std::ranges::stable_partition(
      waiting_, [now](const node::OversizedRead& read) { return read.deadline > now; });
  std::vector<node::OversizedRead> expired(std::make_move_iterator(late.begin()),
                                           std::make_move_iterator(late.end()));
  waiting_.erase(late.begin(), late.end());
  return expired;
}

}  // namespace eddy::server
