// Client-side caching (CLIENT TRACKING): which clients of this door may have kept which keys, and
// telling them to forget. As in Redis a key goes by its name in all databases, and a client is told
// once for each time that it has read. To tell too often costs a read, to tell too seldom leaves a
// stale value: in every doubt it tells. It hears of changes from the logs of the databases that its
// clients use, and otherwise from server/api/changes/cache_feed.h. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "server/api/front.h"
#include "server/api/redis/connection/resp_order.h"
#include "server/api/redis/pubsub/own_writes.h"
#include "server/api/redis/pubsub/resp_channels.h"

namespace eddy::server {

class Authority;
struct RespCall;
struct RespClient;

// As a client has asked for it.
struct RespTrackingMode {
  enum class Keys : uint8_t { kRead, kOptIn, kOptOut, kBroadcast };
  Keys keys = Keys::kRead;
  std::vector<std::string> prefixes = {};  // of kBroadcast, which has one at least
  uint64_t redirect = 0;                   // the client that is told in its place
  bool no_loop = false;
  bool opted = false;  // by CLIENT CACHING, for the next command or transaction
};

class RespTracking {
 public:
  static constexpr std::string_view kChannel = "__redis__:invalidate";

  // Both belong to the Redis ports, and outlive this.
  RespTracking(const std::map<uint64_t, RespClient*>* clients, const RespChannels* channels);

  // Of the keys that are remembered. Beyond it clients are told to forget some.
  void set_bytes_max(size_t bytes) { bytes_max_ = bytes; }
  size_t bytes() const { return bytes_; }
  uint64_t evictions() const { return evictions_; }

  // Answers the call once no change can escape.
  void Begin(const RespCall& call, RespTrackingMode mode);
  // Likewise, for a tracking client that has selected a database.
  void Select(const RespCall& call);
  void End(const RespClient& client);
  // Null: it does not track.
  RespTrackingMode* ModeOf(const RespClient& client);
  bool empty() const { return trackers_.empty(); }
  // After each command of any client, queued or begun.
  void Note(const RespCall& call);

  // Before Note: the command may block, so no invalidation waits for its reply.
  void BeginWait(const RespClient& client);
  // After its reply.
  void EndWait(uint64_t id);

  // A script's undeclared keys are known only with its reply, and may have changed by then.
  struct ScriptStart {
    uint64_t client = 0;
    uint64_t changes = 0;
    WallTime at = {};
  };
  // For a call that runs scripts. Nullopt: its client keeps no keys that they read.
  std::optional<ScriptStart> BeginScript(const RespCall& call);
  // Before the reply is written. No keys: they were too many to be named.
  void EndScript(const ScriptStart& start, uint32_t database,
                 std::span<const std::string_view> keys);

  OwnWrites& own_writes() { return own_writes_; }
  bool HasRead(const RespClient& client, const std::string& key) const;
  // Tells this one client, which then no longer counts as a reader of the key.
  void Invalidate(const OwnWrites::Key& key);

  // After its reply, the database's log publishes the keys that change, for some time.
  static wire::ClientRequest RequestForInvalidations(uint32_t database);
  // Whether the database's changes come from its log, in place of the change feed.
  void FollowLog(uint32_t database, bool follows);
  bool FollowsLog(uint32_t database) const { return (logs_ >> database & 1) != 0; }
  // The database with this bucket, if its log is followed.
  std::optional<uint32_t> LogNamed(std::string_view bucket) const;
  // A bit for each database that the client has used while it tracks.
  uint32_t DatabasesOf(const RespClient& client) const;
  bool DependsOnLog(const RespClient& client) const;

  // `database`: where its log or the change feed has reported it.
  void Changed(const std::string& key, std::optional<uint32_t> database = {});
  // Tells the clients that have used this database to empty their caches.
  void Flushed(std::string_view bucket);
  // Tells every client to empty its cache.
  void ForgetAll();
  void Expire(Now now);
  // From now on every change is heard of.
  void Fed();
  // Not so until the next Fed: clients forget all, now and then.
  void Starved();
  // And that will not come: connections end, on which every client library forgets all.
  void DisconnectAll();

 private:
  struct Touch {
    std::string key;
    bool reads;
    bool writes;
  };
  struct Tracker {
    RespTrackingMode mode;
    const Authority* authority = nullptr;
    Front* front = nullptr;
    std::vector<Touch> touched = {};  // by its command, or by its open transaction
    // Of its pipeline after its last read. That reply may show what has changed since, and would be
    // kept for ever if it came after the word of that.
    uint64_t read_places = 0;
    bool begins_wait = false;
    // The keys of its blocked read, and whether it has been told of each meanwhile.
    std::map<std::string, bool, std::less<>> awaited = {};
    uint32_t databases = 0;  // as in DatabasesOf; 0: it has not begun
    std::move_only_function<void()> begun = nullptr;
  };
  struct Kept {
    std::set<uint64_t> readers;  // some may have left
    uint32_t databases = 0;      // a bit for each in which its expiry was looked for
    WallTime expires_at = WallTime::max();
  };

  // Runs `then` in the call's place, once the changes of the client's database reach this node.
  using Entered = std::function<void(Tracker& tracker, RespFinish finish)>;
  void Enter(const RespCall& call, Entered then);
  // Whether the client is not told of this change now, because it may be its own.
  bool Hides(const OwnWrites::Key& key);
  // `read_at`: by default, now.
  void Remember(uint64_t id, uint32_t database, const std::string& key,
                std::optional<WallTime> read_at = {});
  void LookForExpiry(Front* front, uint32_t database, const std::string& key, WallTime read_at);
  void Expires(const std::string& key, WallTime at);
  // Returns who has read it.
  std::set<uint64_t> Forget(const std::string& key);
  void ReadDigest(const OwnWrites::Key& key, std::function<void(const std::string&)> done);
  // nullopt: of all keys.
  void Tell(uint64_t id, std::optional<std::string_view> key);

  const std::map<uint64_t, RespClient*>& clients_;
  const RespChannels& channels_;
  std::map<uint64_t, Tracker> trackers_;
  std::set<uint64_t> broadcast_;  // of them
  std::map<std::string, Kept> kept_;
  std::set<std::pair<WallTime, std::string_view>> expiries_;  // borrows the names from kept_
  OwnWrites own_writes_;
  size_t bytes_ = 0;
  size_t bytes_max_ = SIZE_MAX;
  uint64_t evictions_ = 0;
  // Changes are numbered. The last one of all keys, and by a hash of the key from the first script.
  uint64_t changes_ = 0;
  uint64_t last_change_of_all_ = 0;
  std::vector<uint64_t> last_changes_;
  bool fed_ = false;
  uint32_t logs_ = 0;  // a bit for each database whose log is followed
};

}  // namespace eddy::server
