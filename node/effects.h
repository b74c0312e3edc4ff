// What the node wants done: its only way to act. The shell sends, stores and replies; the simulator
// does the same on virtual time.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "storage/store.h"
#include "wire/client_message.h"
#include "wire/peer_message.h"
#include "wire/send.h"

namespace eddy::node {

// Whom an answer waited for last, and how long since that one was asked. None: nobody's answer
// brought it about, but the passing of time, say.
struct AwaitedLast {
  NodeId node;  // this one: its store
  Duration took{};
};

struct ClientAnswer {
  uint64_t ticket;  // as given to Node::Submit
  wire::ClientReply reply;
  AwaitedLast awaited = {};
};

// A write has left its key with many siblings: whoever writes it does not resolve them.
struct Crowded {
  std::string bucket;
  std::string key;
  uint32_t siblings = 0;  // 0: the write was refused because of them
};

// Who is to get the answer to a request.
struct Requester {
  NodeId forwarder;  // none: a client of this node
  uint64_t id = 0;   // the client's ticket, or the forwarder's operation

  friend auto operator<=>(const Requester&, const Requester&) = default;
};

// A read that was stopped without an answer, because it needs more than Node::LimitReads allowed.
// The shell submits it again, or refuses it.
struct OversizedRead {
  Requester requester;
  wire::ClientRequest request;
  MonotonicTime deadline;
  size_t bytes = 0;      // that it needs
  bool patient = false;  // its client has set no timeout
};

// A request that deletes a key for which its cache has no room (node/features/caches/evictor.h).
struct Eviction {
  wire::ClientRequest request;
  uint64_t bytes = 0;
};

struct Effects {
  std::vector<wire::Send> sends;
  std::vector<Crowded> crowded;  // for people
  std::vector<storage::StoreVerb> verbs;
  std::vector<ClientAnswer> answers;
  // For the subscribers at all nodes; with Kind::kLogged, only for those at this one.
  std::vector<wire::Publication> published;
  std::vector<OversizedRead> oversized;

  bool empty() const {
    return sends.empty() && crowded.empty() && verbs.empty() && answers.empty() &&
           published.empty() && oversized.empty();
  }
  void clear() {
    sends.clear();
    crowded.clear();
    verbs.clear();
    answers.clear();
    published.clear();
    oversized.clear();
  }
};

}  // namespace eddy::node
