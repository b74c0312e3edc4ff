// Makes KEYS and DBSIZE serial in a database with a replicated log. A walk over the replicas'
// records takes many requests, between which other clients write. So the leader notes the keys that
// change from the walk's beginning on, and these correct its result at one point of the log. Pure.
//
// Stopping all writes during the walk would be simpler, but one client could then block the
// database for minutes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace eddy::node {

// What has happened since a listing began.
struct KeyChanges {
  bool is_flushed = false;                             // nothing that the walk has found counts
  std::map<std::string, bool, std::less<>> keys = {};  // whether each exists now

  // Makes the keys that the walk has found those that exist now and are wanted.
  void Correct(const std::function<bool(std::string_view key)>& is_wanted,
               std::vector<std::string>* found) const;
};

// The leader's answer to each wire::ListAction::Step.
struct ListingReply {
  uint64_t flush_generation = 0;           // of a flush that is not swept yet
  uint64_t listing = 0;                    // that has begun; 0: ask again
  NodeId complete_replica = {};            // the leader, if it stores all records
  std::optional<KeyChanges> changes = {};  // of one that has ended; nullopt: begin again
  // The records hold all that the log has acknowledged or will acknowledge.
  bool may_lose_log = false;

  std::string Encode() const;
  // The empty reply of an older version gives the defaults.
  static ListingReply Decode(std::string_view encoded);
};

// The listings that are open in one term.
class Listings {
 public:
  bool empty() const { return open_.empty(); }
  // Requires a random id, which no other leader knows.
  void Begin(uint64_t id, MonotonicTime now);
  // Nullopt: no such listing is open.
  std::optional<KeyChanges> ChangesOf(uint64_t id) const;
  void End(uint64_t id);
  // Ends those whose clients seem to have gone.
  void Expire(MonotonicTime now);

  // All three are encoded. `before` may be empty if it is not known.
  void NoteChange(std::string_view key, std::string_view before, std::string_view after,
                  WallTime now);
  void NoteFlush();

 private:
  struct Listing {
    uint64_t since = 0;  // the number of the last change before it
    MonotonicTime expires_at;
    bool is_flushed = false;
  };
  struct Change {
    uint64_t number = 0;
    bool exists = false;
  };

  // Ends the listings that need the older half of the changes.
  void EndOlderHalf();
  void ForgetOldChanges();

  std::map<uint64_t, Listing> open_;
  std::map<std::string, Change> changes_;  // the last one of each key
  size_t bytes_ = 0;                       // of those
  uint64_t changes_made_ = 0;
};

}  // namespace eddy::node
