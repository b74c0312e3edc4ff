// Programs (node/program.h) that have found nothing in their keys, at the first owner of these:
// each waits until one of them has changed, and then looks again.
//
//   enters ──▶ looks ── found something, or is to leave ──▶ leaves
//                │ ▲
//   nothing here │ │ a key has changed, and it is the first in line of its rivals
//                ▼ │
//              sleeps
//
// Rivals would take away what the others wait for, so only the first of them looks, and when it has
// taken something, which is a change again, the next. Whoever has waited longest, wherever, comes
// first.
//
// Invariant: a change that a program has not seen wakes somebody, also while that program still
// runs. So it is in here from before it reads first until it has ended. Part of the node, on its
// thread.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "node/operation.h"
#include "storage/key.h"
#include "storage/verb.h"
#include "wire/client_message.h"

namespace eddy::node {

class WaitingRoom {
 public:
  struct Waiter {
    Origin origin;                       // with waits_since
    wire::ClientRequest request{};       // brings the program anew
    std::vector<std::string> keys = {};  // encoded
    std::string rivals = {};             // empty: has none, or has not slept yet
    bool looks = true;                   // its program runs, or is about to
    uint64_t program = 0;                // then: the operation
    bool missed = false;                 // a key has changed since that began
    bool leaves = false;                 // its client has asked for the end since that began
    bool told = false;                   // its node knows that it waits here
  };

  // Comes in, and looks for the first time. Requires that the request is not in here.
  void Enter(Waiter waiter);
  // Null: is not in here.
  Waiter* Find(RequestId request);
  // Has found nothing, and is brought back by `again`.
  void Sleep(RequestId request, wire::ClientRequest again, std::vector<std::string> keys,
             std::string rivals);
  // Is in here no more. `took`: it changes its keys, which wakes the next by itself.
  void Leave(RequestId request, bool took);
  // Likewise, and somebody is about to change its keys for it. In case nobody does, the next in
  // line looks at the first Tick from `until` on.
  void LeaveToTake(RequestId request, MonotonicTime until);
  void Tick(MonotonicTime now);
  // Its node is gone: whoever has come from there sleeps for nobody, and whoever looks is to leave.
  void LeaveFrom(PeerIndex node);

  // Every read finds another record there from now on. `row`: the key's own, or one of its chunks.
  void Change(const std::string& row) {
    const std::string key = storage::ChunkIn(row).empty() ? row : storage::KeyWithoutChunk(row);
    if (lines_.contains(key)) changed_.insert(key);
  }
  // What other nodes have written, as the store is told of it.
  void Note(const std::vector<storage::StoreVerb>& verbs);
  bool HasChanged() const { return !changed_.empty(); }
  // Who is to look now, and does so from here on.
  std::vector<RequestId> Wake();
  // Of those that `node` has brought; nullopt: this one.
  std::vector<RequestId> From(std::optional<PeerIndex> node) const;

  size_t size() const { return waiters_.size(); }
  bool empty() const { return waiters_.empty(); }

 private:
  // Those of one key, by rivals and then by how long they have waited.
  using Place = std::pair<MonotonicTime, RequestId>;
  using Line = std::map<std::string, std::set<Place>>;

  void StandInLine(const Waiter& waiter);
  void LeaveLine(const Waiter& waiter);
  void ChangeAll(const std::vector<std::string>& keys);
  // Adds him where he slept.
  void WakeOne(RequestId request, std::vector<RequestId>* woken);

  std::map<RequestId, Waiter> waiters_;
  std::unordered_map<std::string, Line> lines_;    // lookup only, by key
  std::set<std::string> changed_;                  // keys with a line
  std::map<std::string, MonotonicTime> reserved_;  // of those; until they change
};

}  // namespace eddy::node
