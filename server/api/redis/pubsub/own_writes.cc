#include "server/api/redis/pubsub/own_writes.h"

#include <chrono>
#include <cstddef>

namespace eddy::server {

namespace {

// Each replica reports a change, and a healthy one does so within this time.
constexpr Duration kOwnWriteKeptFor = std::chrono::seconds(2);
constexpr size_t kOwnWritesMax = 16'384;

}  // namespace

void OwnWrites::Begin(const Key& key) {
  const auto [entry, is_new] = entries_.try_emplace(key);
  if (is_new) reviews_.emplace_back(MonotonicTime(), key);
  ++entry->second.writes_open;
  ++entry->second.writes_begun;
}

void OwnWrites::End(const Key& key, const Digests& digests, bool needs_history, MonotonicTime now) {
  Entry& entry = entries_.at(key);
  --entry.writes_open;
  entry.ended_at = now;
  // A write that has changed nothing must not hide what others have written before it.
  if (digests.after.empty() || digests.after != digests.before) {
    const bool follows_own = !entry.digest.empty() && entry.digest == digests.before;
    entry.digest = follows_own || !needs_history ? digests.after : std::string();
  }
  Check(key);
}

bool OwnWrites::Hides(const Key& key) {
  const auto found = entries_.find(key);
  if (found == entries_.end()) return false;
  Entry& entry = found->second;
  if (entry.digest.empty() && entry.writes_open == 0) return false;
  entry.has_changed = true;
  Check(key);
  return true;
}

void OwnWrites::Check(const Key& key) {
  Entry& entry = entries_.at(key);
  if (!entry.has_changed || entry.is_read || entry.writes_open > 0) return;
  if (entry.digest.empty()) return TellOf(key, &entry);
  entry.has_changed = false;
  entry.is_read = true;
  read_(key, [this, key, writes = entry.writes_begun](const std::string& digest) {
    Entry& read = entries_.at(key);
    read.is_read = false;
    const bool is_outdated = read.writes_begun != writes;
    if (!is_outdated && digest != read.digest) return TellOf(key, &read);
    read.has_changed |= is_outdated;
    Check(key);
  });
}

void OwnWrites::TellOf(const Key& key, Entry* entry) {
  entry->digest.clear();
  entry->has_changed = false;
  tell_(key);
}

void OwnWrites::Expire(MonotonicTime now) {
  for (size_t left = reviews_.size(); left > 0; --left) {
    const bool is_full = entries_.size() > kOwnWritesMax;
    if (!is_full && now < reviews_.front().first + kOwnWriteKeptFor) return;
    Key key = std::move(reviews_.front().second);
    reviews_.pop_front();
    const Entry& entry = entries_.at(key);
    const bool is_recent = !is_full && now < entry.ended_at + kOwnWriteKeptFor;
    if (is_recent || entry.writes_open > 0 || entry.is_read) {
      reviews_.emplace_back(now, std::move(key));
    } else {
      entries_.erase(key);
    }
  }
}

}  // namespace eddy::server
