#include "node/features/commands/blocking/waiting_room.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/check.h"

namespace eddy::node {

namespace {

// The line of no key and no rivals: those who are to look for a change that was missed. To tell
// that change anew would make all others who look just then miss it in turn, without end.
constexpr const char* kCatchingUp = "";

}  // namespace

void WaitingRoom::StandInLine(const Waiter& waiter) {
  for (const std::string& key : waiter.keys) {
    lines_[key][waiter.rivals].emplace(*waiter.origin.waits_since, waiter.origin.request);
  }
}

void WaitingRoom::LeaveLine(const Waiter& waiter) {
  for (const std::string& key : waiter.keys) {
    const auto line = lines_.find(key);
    const auto rivals = line->second.find(waiter.rivals);
    rivals->second.erase({*waiter.origin.waits_since, waiter.origin.request});
    if (rivals->second.empty()) line->second.erase(rivals);
    if (!line->second.empty()) continue;
    lines_.erase(line);
    changed_.erase(key);
    reserved_.erase(key);
  }
}

void WaitingRoom::Enter(Waiter waiter) {
  const RequestId request = waiter.origin.request;
  const auto [at, fresh] = waiters_.emplace(request, std::move(waiter));
  CHECK(fresh);
  StandInLine(at->second);
}

WaitingRoom::Waiter* WaitingRoom::Find(RequestId request) {
  const auto found = waiters_.find(request);
  return found == waiters_.end() ? nullptr : &found->second;
}

bool WaitingRoom::Return(const Origin& origin, uint64_t run) {
  Waiter& waiter = waiters_.at(origin.request);
  // A repeated message must not take anything, because nobody waits for its answer.
  const bool is_repeated = origin.forwarder() && waiter.origin.forwarder() &&
                           *origin.forwarder() == *waiter.origin.forwarder();
  // Its place in the line stays the same.
  waiter.origin.waits_since = std::exchange(waiter.origin, origin).waits_since;
  if (!waiter.looks || waiter.run != 0 || is_repeated) return false;
  waiter.run = run;
  waiter.missed = false;
  return true;
}

void WaitingRoom::Sleep(RequestId request, std::vector<std::string> keys, std::string rivals) {
  Waiter& waiter = waiters_.at(request);
  LeaveLine(waiter);
  waiter.keys = std::move(keys);
  waiter.rivals = std::move(rivals);
  waiter.looks = false;
  waiter.run = 0;
  waiter.has_slept = true;
  StandInLine(waiter);
  if (!std::exchange(waiter.missed, false)) return;
  std::set<Place>& due = lines_[kCatchingUp][{}];
  for (const std::string& key : waiter.keys) {
    due.insert(waiter.rivals.empty() ? Place(*waiter.origin.waits_since, request)
                                     : *lines_.at(key).at(waiter.rivals).begin());
  }
  changed_.insert(kCatchingUp);
}

void WaitingRoom::Leave(RequestId request, bool took) {
  const auto found = waiters_.find(request);
  if (found == waiters_.end()) return;
  const Waiter waiter = std::move(found->second);
  waiters_.erase(found);
  if (waiters_.empty()) calls_.clear();
  LeaveLine(waiter);
  const bool was_due = lines_[kCatchingUp][{}].erase({*waiter.origin.waits_since, request}) > 0;
  // Whoever looked in place of its rivals has left what there is to the next.
  const bool hands_on = was_due || (waiter.looks && (waiter.missed || !took));
  if (hands_on && !waiter.rivals.empty()) ChangeAll(waiter.keys);
}

void WaitingRoom::LeaveToTake(RequestId request, MonotonicTime until) {
  const Waiter* const waiter = Find(request);
  if (waiter == nullptr) return;
  for (const std::string& key : waiter->keys) ChangeAt(key, until);
  Leave(request, true);
}

void WaitingRoom::ChangeAt(const std::string& key, MonotonicTime at) {
  MonotonicTime& due = reserved_.try_emplace(key, at).first->second;
  due = std::min(due, at);
}

void WaitingRoom::Tick(MonotonicTime now) {
  while (!calls_.empty() && calls_.front().first <= now) {
    const RequestId request = calls_.front().second;
    calls_.pop_front();
    const Waiter* const waiter = Find(request);
    const bool is_called = waiter != nullptr && waiter->looks && waiter->run == 0;
    if (is_called && waiter->called_until <= now) Leave(request, false);
  }
  for (const auto& [key, until] : reserved_) {
    if (until <= now) Change(key);
  }
}

void WaitingRoom::LeaveFrom(PeerIndex node) {
  for (const RequestId request : From(node)) {
    Waiter& waiter = waiters_.at(request);
    waiter.leaves = true;
    if (waiter.run == 0) Leave(request, false);
  }
}

void WaitingRoom::ChangeAll(const std::vector<std::string>& keys) {
  for (const std::string& key : keys) Change(key);
}

void WaitingRoom::Note(const std::vector<storage::StoreVerb>& verbs) {
  for (const storage::StoreVerb& verb : verbs) {
    if (storage::IsForeignJoin(verb) && !verb.hint_owner) {
      Change(verb.key);
    }
  }
}

void WaitingRoom::WakeOne(RequestId request, std::vector<RequestId>* woken) {
  Waiter& waiter = waiters_.at(request);
  if (waiter.looks) {
    waiter.missed = true;
    return;
  }
  waiter.looks = true;
  woken->push_back(request);
}

std::vector<RequestId> WaitingRoom::Wake(MonotonicTime until) {
  std::vector<RequestId> woken;
  // One look sees the changes of all its keys.
  std::set<RequestId> met;
  const auto wake = [&](RequestId request) {
    if (met.insert(request).second) WakeOne(request, &woken);
  };
  for (const std::string& key : std::exchange(changed_, {})) {
    reserved_.erase(key);
    for (const auto& [rivals, line] : lines_.at(key)) {
      if (!rivals.empty()) {
        wake(line.begin()->second);
        continue;
      }
      for (const auto& [since, request] : line) wake(request);
    }
  }
  lines_.erase(kCatchingUp);
  for (const RequestId request : woken) {
    waiters_.at(request).called_until = until;
    calls_.emplace_back(until, request);
  }
  return woken;
}

std::vector<RequestId> WaitingRoom::From(std::optional<PeerIndex> node) const {
  std::vector<RequestId> requests;
  for (const auto& [request, waiter] : waiters_) {
    const ToForwarder* const from = waiter.origin.forwarder();
    if ((from != nullptr ? std::optional(from->peer) : std::nullopt) == node)
      requests.push_back(request);
  }
  return requests;
}

}  // namespace eddy::node
