// What the connections of one RESP door know of one another: who is there (CLIENT LIST, CLIENT
// KILL) and how much was asked (INFO). Loop thread only; outlives the sessions.
#pragma once

#include <bitset>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "base/time.h"
#include "server/api/client_turns.h"
#include "server/api/redis/commands/counting_limit.h"
#include "server/api/redis/commands/resp_keyspace.h"
#include "server/api/redis/commands/stream_failures.h"
#include "server/api/redis/connection/resp_writer.h"
#include "server/api/redis/control/replica_waits.h"
#include "server/api/redis/control/resp_sentinel.h"
#include "server/api/redis/programs/resp_batch.h"
#include "server/api/redis/programs/resp_libraries.h"
#include "server/api/redis/programs/resp_scripts.h"
#include "server/api/redis/pubsub/leader_watch.h"
#include "server/api/redis/pubsub/resp_channels.h"
#include "server/api/redis/pubsub/resp_events.h"
#include "server/api/redis/pubsub/resp_monitors.h"
#include "server/api/redis/pubsub/resp_tracking.h"
#include "server/api/redis/pubsub/subscription_queue.h"
#include "server/api/redis/resp_pause.h"
#include "server/api/redis/resp_port.h"
#include "server/api/redis/resp_size_limits.h"
#include "server/api/redis/resp_statistics.h"
#include "server/api/redis/resp_times.h"
#include "server/config/script_time_limit.h"
#include "wire/peer_message.h"

namespace eddy::server {

class Outlet;
class RespPipeline;
class RespProgramDoor;
struct RespScriptBatch;
struct RespTransaction;
struct RespWait;

// What REPLCONF has asked SYNC to send (resp_snapshot.cc).
enum class RespTransfer : uint8_t { kNone, kReplica, kAll, kFunctions };

// One connection, as its commands see and change it.
struct RespClient {
  uint64_t id = 0;  // given by RespClients
  std::string peer_address;
  std::string local_address;
  std::string user = "default";  // as which it is logged in; empty: it has not logged in
  bool is_forwarded = false;     // it stands for the client of a script, perhaps at another node
  RespPort port = RespPort::kCluster;
  uint32_t database = 0;  // see RespDatabaseAt
  std::string name;
  std::string library_name;
  std::string library_version;
  bool no_evict = false;
  bool no_touch = false;
  bool is_monitor = false;
  bool asked_sentinel = false;  // it has sent a SENTINEL command
  bool left_sentinel = false;   // it has sent a command that is not for a Sentinel
  bool replies_off = false;     // CLIENT REPLY
  bool skips_reply = false;     // of the next command
  bool waits_for_replicas = false;
  RespTransfer transfer = RespTransfer::kNone;
  std::function<void()> on_resume = nullptr;  // see Session::Resume
  MonotonicTime connected_at;
  MonotonicTime active_at;
  std::string_view last_command = "NULL";  // of the command table
  RespPipeline* pipeline = nullptr;
  Outlet* outlet = nullptr;
  std::shared_ptr<RespTransaction> transaction = nullptr;  // from MULTI or WATCH on
  std::shared_ptr<RespWait> waits = nullptr;               // for its keys (resp_blocking.h)
  RespScriptBatch* batch = nullptr;                        // while its pipeline gathers
};

class RespClients {
 public:
  RespClients() = default;
  // With the clock by which scripts are limited.
  explicit RespClients(LuaInterpreter::Clock clock) : lua_({.clock = std::move(clock)}) {}

  // Gives the client its id; it stays where it is until Remove.
  void Add(RespClient* client);
  void Remove(RespClient* client) {
    subscriptions_.Leave(*client);
    channels_.Leave(client);
    monitors_.Remove(client);
    replica_waits_.Remove(client);
    tracking_.End(*client);
    clients_.erase(client->id);
  }

  // Ends a CLIENT PAUSE or WAIT, reports a new master to Sentinel clients, and takes samples.
  void Tick(Front* front);
  // Once a turn, after the sessions have run: tells the peers about subscribers.
  void SendNotices(MonotonicTime now, const std::function<void(const wire::Send&)>& send);
  // What another node, or a script, has published.
  void Deliver(const wire::Publication& publication);
  // A message of that time is lost. Only closing tells subscribers and tracking clients.
  void CloseSubscribers(MonotonicTime connected_by);
  // Also closes the connections that get their invalidations. Returns how many were chosen.
  size_t CloseIf(const std::function<bool(const RespClient&)>& is_chosen);
  // Sentinel's channels do not count, because their messages come from this node.
  bool IsSubscriber(const RespClient& client) const;

  // In the order in which they came.
  const std::map<uint64_t, RespClient*>& clients() const { return clients_; }
  uint64_t connections_total() const { return connections_total_; }

  RespChannels& channels() { return channels_; }
  const RespChannels& channels() const { return channels_; }
  SubscriptionQueue& subscriptions() { return subscriptions_; }
  const SubscriptionQueue& subscriptions() const { return subscriptions_; }
  RespScripts& scripts() { return scripts_; }
  const RespScripts& scripts() const { return scripts_; }
  RespLibraries& libraries() { return libraries_; }
  LuaInterpreter& lua() { return lua_; }
  const LuaInterpreter& lua() const { return lua_; }
  ScriptTimeLimit& script_time() { return script_time_; }
  const ScriptTimeLimit& script_time() const { return script_time_; }
  RespKeyspace& keyspace() { return keyspace_; }
  RespMonitors& monitors() { return monitors_; }
  RespPause& pause() { return pause_; }
  ReplicaWaits& replica_waits() { return replica_waits_; }
  RespSentinel& sentinel() { return sentinel_; }
  const RespSentinel& sentinel() const { return sentinel_; }
  RespSizeLimits& size_limits() { return size_limits_; }
  const RespSizeLimits& size_limits() const { return size_limits_; }
  RespStatistics& statistics() { return statistics_; }
  const RespStatistics& statistics() const { return statistics_; }
  StreamFailures& stream_failures() { return stream_failures_; }
  RespTimes& times() { return times_; }
  const RespTimes& times() const { return times_; }
  RespTracking& tracking() { return tracking_; }
  const RespTracking& tracking() const { return tracking_; }
  ClientTurns& turns() { return turns_; }
  const ClientTurns& turns() const { return turns_; }
  LeaderWatch& leader_watch() { return leader_watch_; }
  // What is told of keys, as the members have decided.
  RespEvents& events() { return events_; }

  // Null until a program has run.
  std::shared_ptr<RespProgramDoor>& program_door() { return program_door_; }
  // The databases that are known not to be linearizable: a program there stays in one hash slot.
  std::set<uint32_t> eventual_databases;
  std::bitset<node::BucketTable::kStandaloneDatabase + 1> logged_databases;
  // Those whose replicas acknowledge a write before they have synced it.
  std::bitset<node::BucketTable::kStandaloneDatabase + 1> unsynced_databases;
  // Those that accept only reads and deletes. Their logs take no messages either.
  std::bitset<node::BucketTable::kStandaloneDatabase + 1> closed_databases;
  RespBatchLimits batch_limits;
  bool sends_read_runs = false;  // off where a test follows single reads
  CountingLimit counting_limit;
  // They live as long as this object.
  const RespBatchLimits* BatchingOf(uint32_t database) {
    return size_limits_.Of(database).bytes > 0 ? BatchingOfCache(database) : &batch_limits;
  }
  std::function<void(const std::string& text)> warn;  // in the node's log; may be null
  // Scripts from this size on are sent to their key leader by name.
  size_t named_script_bytes_min = SIZE_MAX;
  bool is_rdb_for_valkey = false;  // CONFIG SET rdb-format
  size_t clients_max = 0;          // of one port, for INFO

  void CountCommand() { ++commands_total_; }
  uint64_t commands_total() const { return commands_total_; }
  void ResetFigures() {
    connections_total_ = commands_total_ = 0;
    statistics_.Reset();
    times_.ForgetFigures();
  }

 private:
  const RespBatchLimits* BatchingOfCache(uint32_t database);

  std::map<uint64_t, RespClient*> clients_;
  RespChannels channels_;
  RespScripts scripts_;
  RespLibraries libraries_;
  LuaInterpreter lua_;
  ScriptTimeLimit script_time_;
  RespKeyspace keyspace_;
  RespMonitors monitors_;
  RespPause pause_;
  ReplicaWaits replica_waits_;
  RespSentinel sentinel_;
  RespSizeLimits size_limits_;
  RespStatistics statistics_;
  StreamFailures stream_failures_;
  RespTimes times_;
  ClientTurns turns_;
  RespTracking tracking_{&clients_, &channels_};
  SubscriptionQueue subscriptions_{this};
  LeaderWatch leader_watch_{this};
  std::map<uint32_t, RespBatchLimits> cache_batch_limits_;
  RespEvents events_;
  std::shared_ptr<RespProgramDoor> program_door_;
  uint64_t last_id_ = 0;
  uint64_t connections_total_ = 0;
  uint64_t commands_total_ = 0;
};

// Whether commands about the whole keyspace cover only the slots that this node is master of.
inline bool RespSeesOneShard(const RespClient& client) {
  return client.port == RespPort::kShard && client.database == 0;
}

// A line of CLIENT LIST, without its end.
std::string RespClientLine(const RespClient& client, const RespChannels& channels,
                           MonotonicTime now);

}  // namespace eddy::server
