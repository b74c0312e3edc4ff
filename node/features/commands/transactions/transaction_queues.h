// Lets the transactions that name the same key first begin one after the other. Side by side they
// would mostly meet each other's locks, and start again after a pause. Nothing but speed depends on
// it: a transaction may begin before its turn. Part of the node, on its thread.
//
// A transaction begins anyway if its queue makes no progress, because the first may be stuck on
// another key. In a long queue that does move, it fails with busy when a quarter of its deadline is
// left, because beginning later risks an unknown outcome.
//
// A table transaction queues at the leader of one item: the item that it had to wait for on its own
// node, or else one that it updates. Those that wait at one node share a commit
// (server/api/dynamodb/tables/transaction_group.h).
//
// In a colocated database, up to 64 of those that have waited run as one transaction, and each sees
// the results of those before it. If that transaction fails, each runs again alone.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <list>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"

namespace eddy::node {

class TransactionQueues {
 public:
  enum class Advice : uint8_t { kWait, kBegin, kRefuse };

  // True: it is the transaction's turn.
  bool Enter(MonotonicTime now, const std::string& key, uint64_t transaction) {
    const auto queue = queues_.try_emplace(key).first;
    std::list<uint64_t>& ids = queue->second.ids;
    places_[transaction] = {queue, ids.insert(ids.end(), transaction), now};
    return ids.size() == 1;
  }
  // The transaction has shown that its queue is not stuck.
  void NoteProgress(MonotonicTime now, uint64_t transaction) {
    const auto place = places_.find(transaction);
    if (place != places_.end()) place->second.queue->second.progress_at = now;
  }
  // For a transaction that has not begun. If its queue has made no progress for a quarter of its
  // time, the first one may be stuck on a key that this one does not need. In a queue that is only
  // long, beginning would cause conflicts, and beginning late an unknown outcome.
  Advice Advise(MonotonicTime now, uint64_t transaction, MonotonicTime deadline) const {
    const auto found = places_.find(transaction);
    if (found == places_.end()) return Advice::kBegin;
    const Place& place = found->second;
    const auto quarter = (deadline - place.since) / 4;
    if (now >= std::max(place.since, place.queue->second.progress_at) + quarter) {
      return Advice::kBegin;
    }
    return now < deadline - quarter ? Advice::kWait : Advice::kRefuse;
  }
  // The transaction has ended, and this operation releases its keys. It takes over its place.
  void Replace(uint64_t transaction, uint64_t finish) {
    auto place = places_.extract(transaction);
    if (place.empty()) return;
    place.key() = *place.mapped().entry = finish;
    places_.insert(std::move(place));
  }
  // The transaction has ended, and its sender will continue it with another one. True: it had the
  // turn, and keeps its place until Resume or Leave.
  bool Reserve(uint64_t transaction, MonotonicTime until) {
    const auto place = places_.find(transaction);
    if (place == places_.end()) return false;
    if (place->second.queue->second.ids.front() != transaction) return false;
    reserved_[transaction] = until;
    return true;
  }
  // True: the key's turn was reserved, and this transaction has it now.
  bool Resume(const std::string& key, uint64_t transaction) {
    const auto queue = queues_.find(key);
    if (queue == queues_.end() || reserved_.erase(queue->second.ids.front()) == 0) return false;
    Replace(queue->second.ids.front(), transaction);
    return true;
  }
  // Those whose reservations have run out. They have to Leave.
  std::vector<uint64_t> Lapsed(MonotonicTime now) const {
    std::vector<uint64_t> lapsed;
    for (const auto& [id, until] : reserved_) {
      if (now >= until) lapsed.push_back(id);
    }
    return lapsed;
  }
  // Returns who has the turn now because of that; 0: nobody.
  uint64_t Leave(uint64_t id) {
    reserved_.erase(id);
    const auto place = places_.extract(id);
    if (place.empty()) return 0;
    std::list<uint64_t>& ids = place.mapped().queue->second.ids;
    const bool was_first = place.mapped().entry == ids.begin();
    ids.erase(place.mapped().entry);
    if (!ids.empty()) return was_first ? ids.front() : 0;
    queues_.erase(place.mapped().queue);
    return 0;
  }
  // Those that wait behind the transaction, in their order, and so many at most.
  std::vector<uint64_t> Behind(uint64_t transaction, size_t most) const {
    std::vector<uint64_t> behind;
    const auto place = places_.find(transaction);
    if (place == places_.end()) return behind;
    const auto end = place->second.queue->second.ids.end();
    for (auto next = std::next(place->second.entry); next != end && behind.size() < most; ++next) {
      behind.push_back(*next);
    }
    return behind;
  }
  // Ends the queue if it is this transaction's turn, and returns all that were in it.
  std::list<uint64_t> Dissolve(uint64_t transaction) {
    const auto place = places_.find(transaction);
    if (place == places_.end() || place->second.queue->second.ids.front() != transaction) return {};
    std::list<uint64_t> all = std::move(queues_.extract(place->second.queue).mapped().ids);
    for (const uint64_t id : all) places_.erase(id);
    return all;
  }

 private:
  struct Queue {
    std::list<uint64_t> ids;
    MonotonicTime progress_at = MonotonicTime::min();
  };
  using Queues = std::map<std::string, Queue, std::less<>>;  // by encoded key
  struct Place {
    Queues::iterator queue;
    std::list<uint64_t>::iterator entry;
    MonotonicTime since;
  };

  Queues queues_;
  std::map<uint64_t, Place> places_;
  std::map<uint64_t, MonotonicTime> reserved_;  // each is the first of its queue
};

}  // namespace eddy::node
