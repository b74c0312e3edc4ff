// This node's clients whose programs wait for their keys
// (node/features/commands/blocking/waiting_room.h), wherever that is now:
//
//                 ┌── called, or the leader has changed or knows nothing of the client ──┐
//                 ▼                                                                      │
//   asks the leader ── nothing there ──▶ waits there ────────────────────────────────────┤
//     │    ▲                                                                             ▼
//     │    └── a second later ── not done                        timed out, or has gone: leaves
//     └── something is there ──▶ answer                                                  ▼
//                                                                               answer: nothing
//
// A client that leaves waits only briefly for the leader to confirm that, because the leader may be
// frozen. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "base/time.h"
#include "node/health/peers.h"
#include "wire/client_message.h"

namespace eddy::node {

class BlockedClients {
 public:
  enum class Stage : uint8_t { kAsks, kWaits, kLeaves, kLost };

  struct Client {
    wire::ClientRequest request;
    MonotonicTime since;
    MonotonicTime until = MonotonicTime::max();
    MonotonicTime leaves_until = MonotonicTime::max();  // while it leaves
    Stage stage = Stage::kAsks;
    PeerIndex at = kSelf;     // where he waits, or leaves
    bool has_waited = false;  // so a refusal is no answer to him any more
    bool puts_back = false;   // it is no client, but a write for Node::PutBack
    bool ends = false;        // he is to be answered, with nothing if need be
  };

  void Add(uint64_t ticket, Client client);
  // Null: is none of them.
  Client* Find(uint64_t ticket);
  void Remove(uint64_t ticket);
  void Become(uint64_t ticket, Stage stage);

  // Whose time is over, each once.
  std::vector<uint64_t> TakeExpired(MonotonicTime now);
  // MonotonicTime::max(): nobody's ever is.
  MonotonicTime next_end() const {
    return ends_.empty() ? MonotonicTime::max() : ends_.begin()->first;
  }
  // Of whom nothing may ever be heard unless somebody asks again: the next `most`, in turn.
  std::vector<uint64_t> NextUnsettled(size_t most);

  const std::map<uint64_t, Client>& clients() const { return clients_; }
  size_t size() const { return clients_.size(); }
  bool empty() const { return clients_.empty(); }

 private:
  std::map<uint64_t, Client> clients_;                 // by ticket
  std::set<std::pair<MonotonicTime, uint64_t>> ends_;  // of those with an end of their own
  std::set<uint64_t> unsettled_;                       // who leave or are lost
  uint64_t next_unsettled_ = 0;
};

}  // namespace eddy::node
