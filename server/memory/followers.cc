#include "server/memory/followers.h"

#include <algorithm>
#include <utility>

namespace eddy::server {

void Followers::Hold(uint64_t order) {
  if (order != 0) held_.try_emplace(order);
}

void Followers::Add(PendingRequest&& request) {
  share_.Add(request.WaitingBytes());
  ++memory_.parked_apart;
  Queue& queue = held_.at(request.order);
  queue.waiting.push_back(std::move(request));
}

PendingRequest Followers::TakeFirst(Queue* queue) {
  PendingRequest first = std::move(queue->waiting.front());
  queue->waiting.pop_front();
  share_.Take(first.WaitingBytes());
  --memory_.parked_apart;
  return first;
}

void Followers::RestartWaits(uint64_t order, MonotonicTime now) {
  if (const auto found = held_.find(order); found != held_.end()) found->second.restarted_at = now;
}

std::optional<PendingRequest> Followers::Advance(uint64_t order) {
  const auto found = held_.find(order);
  if (found == held_.end()) return std::nullopt;
  if (found->second.waiting.empty()) {
    held_.erase(found);
    return std::nullopt;
  }
  PendingRequest next = TakeFirst(&found->second);
  next.limit.Restart(found->second.restarted_at);
  return next;
}

std::vector<PendingRequest> Followers::TakeIf(
    const std::function<bool(const PendingRequest&)>& is_taken) {
  std::vector<PendingRequest> taken;
  for (auto& [order, queue] : held_) {
    if (std::ranges::none_of(queue.waiting, std::cref(is_taken))) continue;
    for (size_t left = queue.waiting.size(); left > 0; --left) {
      PendingRequest request = TakeFirst(&queue);
      is_taken(request) ? taken.push_back(std::move(request)) : Add(std::move(request));
    }
  }
  return taken;
}

}  // namespace eddy::server
