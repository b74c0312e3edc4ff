// Requests that wait only because an earlier one with their PendingRequest::order does. An order is
// held for as long as exactly one of its requests waits elsewhere. Loop thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/time.h"
#include "server/memory/pending_request.h"
#include "server/memory/request_memory.h"

namespace eddy::server {

class Followers {
 public:
  // Charges the followers to `memory`, which outlives it.
  explicit Followers(RequestMemory* memory) : memory_(*memory), share_(&memory->taken) {}

  // Ignores 0, and an order that is held already.
  void Hold(uint64_t order);
  bool IsHeld(uint64_t order) const { return held_.contains(order); }
  bool any_held() const { return !held_.empty(); }
  // Requires that its order is held.
  void Add(PendingRequest&& request);
  // As TimeLimit::Restart, for all followers in this order.
  void RestartWaits(uint64_t order, MonotonicTime now);
  // The first request waits no longer. Returns the one that takes its place, or frees the order.
  [[nodiscard]] std::optional<PendingRequest> Advance(uint64_t order);
  // Their orders stay held.
  [[nodiscard]] std::vector<PendingRequest> TakeIf(
      const std::function<bool(const PendingRequest&)>& is_taken);

 private:
  struct Queue {
    std::deque<PendingRequest> waiting;
    MonotonicTime restarted_at = MonotonicTime::min();
  };

  PendingRequest TakeFirst(Queue* queue);

  RequestMemory& memory_;
  MemoryShare share_;
  std::map<uint64_t, Queue> held_;  // by order
};

}  // namespace eddy::server
