// Writes that this node has taken recently, by request id, so that a client's retry makes no second
// dot: it is recognised here, or handed to the node that will recognise it. Bounded: the oldest are
// forgotten first.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/ids.h"
#include "model/vector_clock/dot.h"
#include "node/health/peers.h"
#include "node/origin.h"
#include "wire/client_message.h"

namespace eddy::node {

struct RecentWrite {
  enum class State : uint8_t {
    kUnderWay,  // `op` runs
    kDone,      // acknowledged
    kUnknown,   // stored here, but not by as many as were needed: a retry replicates it again
    kHandedOn,  // `to` coordinates it
  };
  State state = State::kUnderWay;
  uint64_t op = 0;
  lattice::Dot dot;  // of a put; none of a delete
  // Of a write that is done: what its reply said.
  uint8_t needed = 0;
  uint8_t answered = 0;
  uint8_t primaries = 0;
  std::string context;
  PeerIndex to;          // of one that was handed on
  bool is_edit = false;  // then `context` is what its command has answered
  bool is_blind = false;

  void Complete(uint8_t w, uint8_t replicas, uint8_t primary_replicas, std::string shown,
                bool shows_reply);
};

class RecentRequests {
 public:
  explicit RecentRequests(size_t requests_max) : requests_max_(requests_max) {}

  // Null for an id never seen, forgotten, or none. Until the next call of Begin.
  RecentWrite* Find(RequestId id);
  // Requires that `id` is not known; does nothing for the id none.
  void Begin(RequestId id, uint64_t op, lattice::Dot dot, bool is_edit = false) {
    Add(id, {.op = op, .dot = dot, .is_edit = is_edit});
  }
  // It was handed to `to`. What was begun here before is remembered as that.
  void HandedOn(RequestId id, PeerIndex to);
  // The run or transaction `op` has answered the request so.
  void End(RequestId id, uint64_t op, const wire::ClientReply& reply);
  // Another run serves it from now on.
  void Move(RequestId id, uint64_t from, uint64_t to) {
    RecentWrite* const recent = Find(id);
    if (recent != nullptr && recent->op == from) recent->op = to;
  }
  // Nothing was done: a retry is a new write.
  void Forget(RequestId id);
  size_t size() const { return requests_.size(); }

  struct Retry {
    Origin origin;
    MonotonicTime deadline;
  };
  // The write is under way here, and this retry of it waits for the same answer.
  void AddRetry(Retry retry) {
    retry.origin.answers_retries = false;
    retries_[retry.origin.request].push_back(retry);
  }
  bool has_retries() const { return !retries_.empty(); }
  std::vector<Retry> TakeRetries(RequestId id) {
    auto waiting = retries_.extract(id);
    return waiting ? std::move(waiting.mapped()) : std::vector<Retry>();
  }
  std::vector<Retry> TakeRetriesIf(const std::function<bool(const Retry&)>& is_wanted);

 private:
  static constexpr size_t kChainsMin = 256;

  struct Request {
    RequestId id;  // none: forgotten
    uint64_t before = 0;
    RecentWrite write;
  };

  // Clients may number their requests in any way. The upper bits of the product depend on all bits
  // of the factor.
  uint64_t& ChainOf(RequestId id) {
    return chains_[((id.client + id.sequence) * 0x9e3779b97f4a7c15 >> 32) & (chains_.size() - 1)];
  }
  // What is remembered of a client: most of its requests are newer than all before, and that takes
  // no look at the chains, which are too many for a processor's cache.
  struct Client {
    uint64_t newest = 0;  // no sequence is greater
    size_t requests = 0;
  };

  Request* Seek(RequestId id);
  void Add(RequestId id, RecentWrite write);
  // Makes it one of nobody's.
  void Release(Request* request);
  void Grow();

  const size_t requests_max_;
  // In the order in which they came, numbered from 1 on.
  std::deque<Request> requests_;
  uint64_t forgotten_ = 0;  // the number of the last one that is here no more
  // The newest request of each chain; `before` leads to older ones and ends at what is forgotten,
  // so nothing has to be unchained. A power of two of them, or none.
  std::vector<uint64_t> chains_;
  std::unordered_map<uint64_t, Client> clients_;  // lookup only
  std::map<RequestId, std::vector<Retry>> retries_;
};

}  // namespace eddy::node
