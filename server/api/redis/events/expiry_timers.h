// When to check whether keys have expired (server/api/redis/events/key_watch.h). A key has one
// timer, however often it is renewed. Its owner bounds its size
// (server/api/redis/events/timer_queue.h). Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"

namespace eddy::server {

class ExpiryTimers {
 public:
  using Place = std::pair<std::string, std::string>;  // bucket and key
  struct Expiry {
    Place place;
    WallTime at;
  };

  // Concurrent renewals may be answered in another order than they take effect, so a key keeps
  // this many of the last ones.
  static constexpr size_t kExpiriesPerKeyMax = 8;

  // The key is checked at its expiry, but not before `not_before`.
  void Add(const Expiry& expiry, WallTime not_before = {}) {
    auto key = keys_.find(expiry.place);
    if (key != keys_.end()) {
      due_.erase(key->second.due);
    } else {
      bytes_ += BytesOf(expiry.place);
      key = keys_.try_emplace(expiry.place).first;
    }
    std::vector<WallTime>& times = key->second.times;
    std::erase(times, expiry.at);
    if (times.size() == kExpiriesPerKeyMax) times.erase(times.begin());
    times.push_back(expiry.at);
    key->second.due = due_.emplace(std::max(std::ranges::min(times), not_before), &key->first);
  }

  // Removes the earliest expiry that is due at `now`.
  std::optional<Expiry> TakeDue(WallTime now) {
    if (due_.empty() || due_.begin()->first > now) return std::nullopt;
    const auto key = keys_.find(*due_.begin()->second);
    Expiry expiry{key->first, std::ranges::min(key->second.times)};
    Remove(expiry);
    return expiry;
  }

  void Remove(const Expiry& expiry) {
    const auto key = keys_.find(expiry.place);
    if (key == keys_.end()) return;
    std::vector<WallTime>& times = key->second.times;
    if (std::erase(times, expiry.at) == 0) return;
    due_.erase(key->second.due);
    if (times.empty()) {
      bytes_ -= BytesOf(expiry.place);
      keys_.erase(key);
    } else {
      key->second.due = due_.emplace(std::ranges::min(times), &key->first);
    }
  }

  bool empty() const { return keys_.empty(); }
  size_t bytes() const { return bytes_; }

  // Both require a timer. An expiry of the key that is checked last, and the time of that check.
  Expiry Last() const {
    const Place& place = *due_.rbegin()->second;
    return {place, std::ranges::max(keys_.at(place).times)};
  }
  WallTime last_due() const { return due_.rbegin()->first; }

 private:
  using Due = std::multimap<WallTime, const Place*>;
  struct Timer {
    std::vector<WallTime> times;  // in the order in which they were added
    Due::iterator due;
  };

  static size_t BytesOf(const Place& place) {
    constexpr size_t kOverheadBytes = 256;
    return place.first.size() + place.second.size() + kOverheadBytes;
  }

  std::map<Place, Timer> keys_;
  Due due_;
  size_t bytes_ = 0;
};

}  // namespace eddy::server
