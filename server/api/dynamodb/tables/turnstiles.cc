#include "server/api/dynamodb/tables/turnstiles.h"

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
    const std::function<void(Turn)> next = std::move(queue->second.front().resume);
    queue->second.pop_front();
    next(Turn(queues, queue->first));
  }
}

Future<Turnstiles::Turn> Turnstiles::Enter(const std::string& name,
                                           std::weak_ptr<TableTransaction> transaction) {
  Future<Turn> turn;
  const auto [queue, is_free] = queues_->waiting.try_emplace(name);
  if (is_free) {
    turn.Callback()(Turn(queues_, name));
  } else {
    queue->second.push_back({.resume = turn.Callback(), .transaction = std::move(transaction)});
  }
  return turn;
}

std::vector<std::shared_ptr<TableTransaction>> Turnstiles::WaitingTransactions(
    std::string_view name) const {
  constexpr size_t kListedWaitersMax = 32;
  std::vector<std::shared_ptr<TableTransaction>> found;
  const auto queue = queues_->waiting.find(name);
  if (queue == queues_->waiting.end()) return found;
  for (const Waiter& waiter : queue->second) {
    if (auto transaction = waiter.transaction.lock()) found.push_back(std::move(transaction));
    if (found.size() == kListedWaitersMax) break;
  }
  return found;
}

}  // namespace eddy::server
