#include "server/api/changes/cache_feed.h"

namespace eddy::server {

void CacheFeed::Tick(Now now) {
  if (tracking_.empty()) return Leave();
  if (followers_.empty()) return Follow();
  bool begun = true;
  for (uint32_t database = 0; database < followers_.size(); ++database) {
    ChangeTail& tail = hub_.TailOf(followers_[database]);
    if (tail.refused()) tracking_.DisconnectAll();
    // Where changes may have escaped, to forget all is less than to list all.
    if (tail.refused() || tail.lists()) return Leave();
    begun = begun && tail.begun();
    const auto page = tail.Next(now.monotonic);
    if (!page || tracking_.FollowsLog(database)) continue;
    for (const std::string& key : page->keys) tracking_.Changed(key, database);
  }
  if (begun) tracking_.Fed();
  tracking_.Expire(now);
}

void CacheFeed::Follow() {
  for (uint32_t database = 0; database <= node::BucketTable::kStandaloneDatabase; ++database) {
    const auto follower =
        hub_.Follow({.bucket = node::BucketTable::RedisBucket(database)}, std::nullopt, [](Now) {});
    if (!follower) {
      tracking_.DisconnectAll();
      return Leave();
    }
    followers_.push_back(*follower);
  }
}

void CacheFeed::Leave() {
  for (const uint64_t follower : followers_) hub_.Leave(follower);
  followers_.clear();
  tracking_.Starved();
}

}  // namespace eddy::server
