#include "server/tables/turnstiles.h"

#include <utility>

namespace eddy::server {

Turnstiles::Turn::~Turn() {
  const std::shared_ptr<Queues> queues = queues_.lock();
  if (queues == nullptr || queues->context->is_closed()) return;
  queues->ended.push_back(std::move(name_));
  // A task may end its turn at once. A loop keeps a long queue of those from using up the stack.
  if (queues->ended.size() > 1) return;
  for (; !queues->ended.empty(); queues->ended.pop_front()) {
    const auto queue = queues->waiting.find(queues->ended.front());
    if (queue->second.empty()) {
      queues->waiting.erase(queue);
      continue;
    }
    const std::function<void(Turn)> next = std::move(queue->second.front());
    queue->second.pop_front();
    next(Turn(queues, queue->first));
  }
}

Future<Turnstiles::Turn> Turnstiles::Enter(const std::string& name) {
  Future<Turn> turn;
  const auto [queue, is_free] = queues_->waiting.try_emplace(name);
  if (is_free) {
    turn.Callback()(Turn(queues_, name));
  } else {
    queue->second.emplace_back(turn.Callback());
  }
  return turn;
}

}  // namespace eddy::server
