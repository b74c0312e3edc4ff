#include "node/features/commands/blocking/blocked_clients.h"

#include <algorithm>

namespace eddy::node {

void BlockedClients::Add(uint64_t ticket, Client client) {
  if (client.until != MonotonicTime::max()) ends_.emplace(client.until, ticket);
  clients_.emplace(ticket, std::move(client));
}

BlockedClients::Client* BlockedClients::Find(uint64_t ticket) {
  const auto found = clients_.find(ticket);
  return found == clients_.end() ? nullptr : &found->second;
}

void BlockedClients::Remove(uint64_t ticket) {
  const auto found = clients_.find(ticket);
  ends_.erase({found->second.until, ticket});
  unsettled_.erase(ticket);
  clients_.erase(found);
}

void BlockedClients::Become(uint64_t ticket, Stage stage) {
  clients_.at(ticket).stage = stage;
  if (stage == Stage::kLeaves || stage == Stage::kLost) {
    unsettled_.insert(ticket);
  } else {
    unsettled_.erase(ticket);
  }
}

std::vector<uint64_t> BlockedClients::TakeExpired(MonotonicTime now) {
  std::vector<uint64_t> expired;
  while (next_end() <= now && !ends_.empty()) {
    expired.push_back(ends_.begin()->second);
    ends_.erase(ends_.begin());
  }
  return expired;
}

std::vector<uint64_t> BlockedClients::NextUnsettled(size_t most) {
  std::vector<uint64_t> next;
  auto at = unsettled_.lower_bound(next_unsettled_);
  for (size_t left = std::min(most, unsettled_.size()); left > 0; --left, ++at) {
    if (at == unsettled_.end()) at = unsettled_.begin();
    next.push_back(*at);
  }
  next_unsettled_ = next.empty() ? 0 : next.back() + 1;
  return next;
}

}  // namespace eddy::node
