// Orders this node's storage operations around its drafts. A draft is a write whose record the
// store has made, but does not keep until another node has received it (node/quorum/put_op.h).
//
//   Admit ──▶ held ── its join passes ──▶ being stored ── End
//               └── End, and the draft is lost
//
// A read of a key waits while the key has a held draft, so it finds every earlier write. A write
// waits until the key's drafts have ended, because its context would otherwise claim their dots
// without their effects. Only the writes of one event-loop iteration need not wait for each other:
// they form a series of drafts, each made of the one before. Joins never wait, so two leaders of a
// key cannot block each other. A request that needs no other node waits for half of its time, and
// then ends the drafts that are still held.
//
// Every waiting verb belongs to an operation, which bounds their number. Part of the node, on its
// thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/time.h"
#include "model/record/record.h"
#include "storage/verb.h"

namespace eddy::node {

class Drafts {
 public:
  // Takes the verbs that have to wait out of `verbs`, puts back those that need not any more, and
  // marks the drafts. Call it last before the effects are taken, with the node's present history.
  void Admit(std::vector<storage::StoreVerb>* verbs, lattice::History history);

  // The store has made the operation's draft, of commands that began to arrive at `since`. Returns
  // the same time for all commands whose effects it has.
  MonotonicTime NoteMade(uint64_t op, MonotonicTime since);
  // For a request that needs no other node, and may be waiting for the key's drafts.
  void Hurry(std::string_view key, MonotonicTime now, MonotonicTime since, MonotonicTime deadline);
  bool IsHurried(uint64_t op) const;

  // The operation's draft is stored, was refused, or is lost. Ignores an operation without one.
  void End(uint64_t op);
  // The key's draft will not be stored here, although other nodes may get it. A new history has to
  // begin before the next call of Admit.
  void NoteLost(std::string key) { lost_keys_.push_back(std::move(key)); }
  bool has_lost() const { return !lost_keys_.empty(); }
  std::vector<std::string> TakeLost();

 private:
  using Verbs = std::span<storage::StoreVerb>;  // one verb, or a batch

  // The drafts of one key. They all belong to one series.
  struct Line {
    uint32_t open = 0;
    uint32_t held = 0;  // of the open ones
    uint32_t series = 0;
    size_t last = 0;  // the place of the last one among the verbs that its series was admitted with
    MonotonicTime since = MonotonicTime::max();  // the least of NoteMade
    bool is_hurried = false;
  };
  struct Draft {
    std::vector<uint64_t> keys;
    bool is_held = true;
  };

  void Reorder(std::vector<storage::StoreVerb>* verbs, lattice::History history);
  // False: it has to wait. Otherwise it will follow the verbs that are `admitted` already.
  bool Passes(Verbs next, Verbs admitted);
  bool AdmitWrite(Verbs write, Verbs admitted);
  bool HidesWrite(std::string_view key) const;
  void Release(Draft* draft);

  // Keys are known by their hashes, because a collision only causes a needless wait.
  std::unordered_map<uint64_t, Line> lines_;  // lookup only
  // The keys of the waiting writes.
  std::unordered_set<uint64_t> awaited_;  // lookup only
  // By operation.
  std::unordered_map<uint64_t, Draft> drafts_;  // lookup only
  std::vector<storage::StoreVerb> waiting_;     // in their order
  uint32_t series_ = 0;
  bool has_freed_key_ = false;
  std::vector<std::string> lost_keys_;
  bool has_new_history_ = false;
};

}  // namespace eddy::node
