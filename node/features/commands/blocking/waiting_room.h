// Blocking programs (node/features/commands/programs/program.h) that have found nothing in their
// keys, at the leader of those keys. Each sleeps until a key has changed. Then it is called, and
// its node sends it again.
//
//   enters ──▶ runs ── found something, or is to leave ──▶ leaves
//               │ ▲                                          ▲
//  nothing here │ └── returns ── called ── does not return ──┘
//               ▼                  ▲
//             sleeps ──────────────┘ a key has changed, and it is the first of its rivals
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
#include <deque>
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
#include "storage/records/key.h"
#include "storage/verb.h"

namespace eddy::node {

class WaitingRoom {
 public:
  struct Waiter {
    Origin origin;                       // with waits_since
    std::vector<std::string> keys = {};  // encoded
    std::string rivals = {};             // empty: has none, or has not slept yet
    bool looks = true;                   // it runs, or was called
    uint64_t run = 0;                    // 0: it sleeps, or was called
    MonotonicTime called_until = {};
    bool missed = false;  // a key has changed since it began to look
    bool leaves = false;  // its client has asked for the end since then
    bool has_slept = false;
  };

  // Comes in, and looks for the first time. Requires that the request is not in here.
  void Enter(Waiter waiter);
  // Null: is not in here.
  Waiter* Find(RequestId request);
  // The request of one who is in here has come again. True: it was called, and now has this run.
  bool Return(const Origin& origin, uint64_t run);
  // Has found nothing.
  void Sleep(RequestId request, std::vector<std::string> keys, std::string rivals);
  // Is in here no more. `took`: it changes its keys, which wakes the next by itself.
  void Leave(RequestId request, bool took);
  // Likewise, and somebody is about to change its keys for it. In case nobody does, the next in
  // line looks at the first Tick from `until` on.
  void LeaveToTake(RequestId request, MonotonicTime until);
  // Counts the key as changed at the first Tick from `at` on. Requires HasLine.
  void ChangeAt(const std::string& key, MonotonicTime at);
  bool HasLine(const std::string& key) const { return lines_.contains(key); }
  void Tick(MonotonicTime now);
  // Its node is gone: whoever has come from there sleeps for nobody, and whoever looks is to leave.
  void LeaveFrom(PeerIndex node);

  // Every read finds another record there from now on. `row`: the key's own, or one of its chunks.
  void Change(const std::string& row) {
    if (waiters_.empty()) return;
    const std::string key = storage::ChunkIn(row).empty() ? row : storage::KeyWithoutChunk(row);
    if (lines_.contains(key)) changed_.insert(key);
  }
  // What other nodes have written, as the store is told of it.
  void Note(const std::vector<storage::StoreVerb>& verbs);
  bool HasChanged() const { return !changed_.empty(); }
  // Who is called now. One who has not returned by `until` leaves its turn to the next.
  std::vector<RequestId> Wake(MonotonicTime until);
  // Of those that `node` has brought; nullopt: this one.
  std::vector<RequestId> From(std::optional<PeerIndex> node) const;

  // This node is stopping, so nobody is to enter.
  void Close() { closed_ = true; }
  bool closed() const { return closed_; }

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
  std::deque<Place> calls_;                        // by when they end
  bool closed_ = false;
};

}  // namespace eddy::node
