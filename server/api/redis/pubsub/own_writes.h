// Tells a client's own writes from those of others, for CLIENT TRACKING with NOLOOP, and for a
// script that writes a key and then reads it. The change
// feed does not say who wrote. So such a client's writes report a digest of what they leave in each
// key, and a reported change counts as the client's own if the key still has that digest:
//
//   Begin ──▶ End: the digest ──▶ Hides: the key is read ──▶ another digest: the client is told
//
// In every doubt the client is told. Loop thread only.
#pragma once

#include <compare>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/time.h"

namespace eddy::server {

// Of a key's value and expiry (model/types/whole.cc).
inline constexpr std::string_view kDigestCommand = "EDDY.DIGEST";

class OwnWrites {
 public:
  struct Key {
    uint64_t client = 0;
    uint32_t database = 0;
    std::string name;

    friend auto operator<=>(const Key&, const Key&) = default;
  };
  // Both are empty if they are not known.
  struct Digests {
    std::string before;
    std::string after;
  };
  // Reads the key's digest, and passes it on later.
  using Read = std::function<void(const Key& key, std::function<void(const std::string&)> done)>;
  using Tell = std::function<void(const Key& key)>;

  OwnWrites(Read read, Tell tell) : read_(std::move(read)), tell_(std::move(tell)) {}

  // End has to follow.
  void Begin(const Key& key);
  // `needs_history`: the client may build on what it has cached, so it has to hear of a change by
  // another client just before its own.
  void End(const Key& key, const Digests& digests, bool needs_history, MonotonicTime now);
  // The key has changed. False: the client has to be told now. Otherwise it may be told later.
  bool Hides(const Key& key);
  bool IsOpen(const Key& key) const {
    const auto entry = entries_.find(key);
    return entry != entries_.end() && entry->second.writes_open > 0;
  }
  void Expire(MonotonicTime now);

 private:
  struct Entry {
    std::string digest;  // that the client's writes have left; empty: unknown
    uint32_t writes_open = 0;
    uint64_t writes_begun = 0;
    bool has_changed = false;  // since the last read began
    bool is_read = false;
    MonotonicTime ended_at;
  };

  void Check(const Key& key);
  void TellOf(const Key& key, Entry* entry);

  const Read read_;
  const Tell tell_;
  std::map<Key, Entry> entries_;
  std::deque<std::pair<MonotonicTime, Key>> reviews_;  // of each entry, the last; in order
};

}  // namespace eddy::server
