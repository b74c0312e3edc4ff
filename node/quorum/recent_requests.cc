#include "node/quorum/recent_requests.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace eddy::node {

void RecentWrite::Complete(uint8_t w, uint8_t replicas, uint8_t primary_replicas, std::string shown,
                           bool shows_reply) {
  state = State::kDone;
  needed = w;
  answered = replicas;
  primaries = primary_replicas;
  context = std::move(shown);
  is_edit = shows_reply;
}

RecentRequests::Request* RecentRequests::Seek(RequestId id) {
  const auto client = clients_.find(id.client);
  if (client == clients_.end() || id.sequence > client->second.newest) return nullptr;
  for (uint64_t number = ChainOf(id); number > forgotten_;) {
    Request& request = requests_[number - forgotten_ - 1];
    if (request.id == id) return &request;
    number = request.before;
  }
  return nullptr;
}

void RecentRequests::Release(Request* request) {
  if (request->id.IsNone()) return;
  const auto client = clients_.find(std::exchange(request->id, {}).client);
  if (--client->second.requests == 0) clients_.erase(client);
}

RecentWrite* RecentRequests::Find(RequestId id) {
  Request* found = Seek(id);
  return found == nullptr ? nullptr : &found->write;
}

void RecentRequests::Add(RequestId id, RecentWrite write) {
  if (id.IsNone() || requests_max_ == 0) return;
  while (requests_.size() >= requests_max_) {
    Release(&requests_.front());
    requests_.pop_front();
    ++forgotten_;
  }
  // So that few requests share a chain.
  if (2 * requests_.size() >= chains_.size()) Grow();
  uint64_t& newest = ChainOf(id);
  requests_.push_back({.id = id, .before = newest, .write = std::move(write)});
  newest = forgotten_ + requests_.size();
  Client& client = clients_[id.client];
  client.newest = std::max(client.newest, id.sequence);
  ++client.requests;
}

void RecentRequests::HandedOn(RequestId id, PeerIndex to) {
  const RecentWrite write{
      .state = RecentWrite::State::kHandedOn, .dot = {}, .context = {}, .to = to};
  RecentWrite* known = Find(id);
  if (known == nullptr) {
    Add(id, write);
  } else if (known->state == RecentWrite::State::kHandedOn) {
    known->to = to;
  }
}

void RecentRequests::End(RequestId id, uint64_t op, const wire::ClientReply& reply) {
  RecentWrite* const recent = Find(id);
  if (recent == nullptr || recent->op != op) return;
  if (!reply.error && reply.waiting == wire::Waiting::kNo) {
    recent->Complete(reply.needed, reply.answered, reply.primaries, reply.result, true);
  } else if (reply.error && reply.error->code == Code::kUnknownOutcome) {
    recent->state = RecentWrite::State::kUnknown;
  } else {
    Forget(id);
  }
}

std::vector<RecentRequests::Retry> RecentRequests::TakeRetriesIf(
    const std::function<bool(const Retry&)>& is_wanted) {
  std::vector<Retry> taken;
  for (auto& [id, waiting] : retries_) {
    std::ranges::copy_if(waiting, std::back_inserter(taken), is_wanted);
    std::erase_if(waiting, is_wanted);
  }
  std::erase_if(retries_, [](const auto& each) { return each.second.empty(); });
  return taken;
}

void RecentRequests::Grow() {
  chains_.assign(std::max(kChainsMin, 2 * chains_.size()), 0);
  uint64_t number = forgotten_;
  for (Request& request : requests_) {
    uint64_t& newest = ChainOf(request.id);
    request.before = newest;
    newest = ++number;
  }
}

void RecentRequests::Forget(RequestId id) {
  if (Request* found = Seek(id)) Release(found);
}

}  // namespace eddy::node
