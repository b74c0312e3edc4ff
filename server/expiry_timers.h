// When to check whether keys have expired (server/key_watch.h). A key has one timer, however often
// it is renewed. Pure.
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

  // Beyond this, further keys get no timer.
  static constexpr size_t kBytesMax = size_t{64} << 20;
  // Concurrent renewals may be answered in another order than they take effect, so a key keeps
  // this many of the last ones.
  static constexpr size_t kExpiriesPerKeyMax = 8;

  // The key is checked at its expiry, but not before `not_before`. False: there is no room.
  bool Add(const Expiry& expiry, WallTime not_before = {}) {
    auto key = keys_.find(expiry.place);
    if (key != keys_.end()) {
      due_.erase(key->second.due);
    } else if (bytes_ < kBytesMax) {
      bytes_ += BytesOf(expiry.place);
      key = keys_.try_emplace(expiry.place).first;
    } else {
      return false;
    }
    std::vector<WallTime>& times = key->second.times;
    std::erase(times, expiry.at);
    if (times.size() == kExpiriesPerKeyMax) times.erase(times.begin());
    times.push_back(expiry.at);
    key->second.due = due_.emplace(std::max(std::ranges::min(times), not_before), &key->first);
    return true;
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

  // Calls `visit(place, time)` for each expiry, beginning with the key that is due first.
  template <class Visit>
  void ForEach(Visit visit) const {
    for (const auto& [due, place] : due_) {
      for (const WallTime at : keys_.at(*place).times) visit(*place, at);
    }
  }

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
