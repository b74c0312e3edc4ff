// The client side of a node: the native, HTTP and Redis ports, their connections, and the state
// that those share, such as subscriptions and scripts. Each protocol reaches the node through a
// Front (server/api/front.h) that this class implements. Loop thread only.
//
// Open and Serve are separate steps, because the ports are bound before the node exists.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "node/cluster/settings.h"
#include "node/cluster/view.h"
#include "ring/partition.h"
#include "server/api/changes/cache_feed.h"
#include "server/api/changes/change_hub.h"
#include "server/api/front.h"
#include "server/api/http/http_door.h"
#include "server/api/native/native_door.h"
#include "server/api/quorum_view.h"
#include "server/api/redis/events/key_watch.h"
#include "server/api/redis/pubsub/held_events.h"
#include "server/api/redis/resp_clients.h"
#include "server/auth/authority.h"
#include "server/config/memory_plan.h"
#include "server/metrics/slow_limits.h"
#include "server/net/client_memory.h"
#include "server/net/connection_batch.h"
#include "server/net/exposure.h"
#include "server/net/input_age.h"
#include "server/net/tcp_listener.h"
#include "server/net/tls_gates.h"
#include "server/runtime/process_context.h"
#include "server/shard/shard.h"

namespace eddy::server {

class PeerNetwork;
class TableService;

class Listeners {
 public:
  // The pointers outlive the listeners.
  struct Options {
    wire::Hello hello;
    uint64_t files_max;  // that the process may open
    size_t clients_max;  // on all ports together
    const MemoryPlan* memory;
    InputAge* input_age;
    Authority* authority;
    const Exposure* exposure;
    const TlsGates* tls;
    std::function<void()> on_script_busy;  // LuaInterpreter::set_on_busy
  };
  // Where requests go. All of it lives until Close, and the run of the loop after it.
  struct Backend {
    Shard* shard = nullptr;
    PeerNetwork* peers = nullptr;
    TableService* tables = nullptr;
    ChangeHub* changes = nullptr;
    CallRelay* relay = nullptr;
    // As the methods of Front. Admin calls and the monitor answer them, and both are built on the
    // listeners.
    std::function<void(wire::AdminRequest, Front::Answered)> admin = {};
    std::function<void(wire::KeyListRequest, Front::Listed)> list_keys = {};
    std::function<void(Front::Synced)> sync_settings = {};
    std::function<void(std::string_view command, std::string_view by)> note_flush = {};
    std::function<wire::NodeStatus()> status = {};
    std::function<std::optional<std::string>()> why_not_ready = {};
    std::function<std::optional<insight::BucketRules>()> bucket_rules = {};
    std::function<std::string(bool with_names)> metrics = {};
  };

  Listeners(const ProcessContext& context, Options options);
  ~Listeners();
  Listeners(const Listeners&) = delete;
  Listeners& operator=(const Listeners&) = delete;

  // Binds every port that is not 0; errors as TcpListener::Listen.
  [[nodiscard]] Status Open();
  // Before the loop runs.
  void Serve(const Backend& backend);

  // Applies users, keyspace events and functions. Requires that the shard has the new buckets.
  void Follow(const cluster::Settings& settings);
  void Follow(const cluster::View& view);
  // Applies changed rights to the open connections.
  void ReviewConnections(const RevokedUsers& revoked);

  // To the subscribers of this node; and to those of all nodes.
  void Deliver(const wire::Publication& publication);
  void Broadcast(wire::Publication publication);
  // From another node.
  void Receive(NodeId from, const wire::Publication& publication);
  // That node has sent the message here, so it may have to learn that nobody needs it.
  void NoteMessage(NodeId from, const wire::Publication& publication);
  ShardInterest& shard_interest() { return resp_clients_.channels().interest(); }
  SubscriberCounts& subscriber_counts() { return resp_clients_.channels().counts(); }

  void ReadInput(const std::function<void()>& after_each) { batch_.Read(after_each); }
  // A turn lets the sessions continue that have woken, and ends with one write per connection.
  void RunWoken();
  void Flush() { tcp_.Flush(); }
  bool has_woken() const { return !tcp_.woken.empty(); }
  void Tick(Now now);
  // Ends connections that have timed out, and retries a port that ran out of file descriptors.
  void CheckTimes(MonotonicTime now);
  // Logs when clients wait or are refused for lack of file descriptors.
  void ReportFileShortage();

  // The steps of a stop, as in TcpListener. The loop must run once more after Close.
  void StopConsuming();
  void CloseGently();
  void Close();
  bool empty() const;

  // For the reads that change feeds make on behalf of their subscribers.
  Front* http_front();
  const SlowLimits* slow_limits() { return &resp_clients_.times().limits(); }
  const std::vector<std::unique_ptr<TcpListener>>& ports() const { return ports_; }
  const TcpShared& tcp() const { return tcp_; }
  const MemoryAccount& state_memory() const { return state_memory_; }
  size_t change_subscribers() const;
  TableService* tables() const { return backend_.tables; }
  const CallRelay* relay() const { return native_.relay(); }  // null before Serve
  const HttpDoor& http() const { return *http_; }             // from Serve on
  const CountingLimit& counting_limit() const { return resp_clients_.counting_limit; }
  const ScriptTimeLimit& script_time() const { return resp_clients_.script_time(); }
  const ClientTurns& turns() const { return resp_clients_.turns(); }
  const SubscriptionQueue& subscriptions() const { return resp_clients_.subscriptions(); }
  const RespTracking& tracking() const { return resp_clients_.tracking(); }
  KeyWatch& key_watch() { return key_watch_; }
  const KeyWatch& key_watch() const { return key_watch_; }

 private:
  class PortFront;

  Status OpenRedisPort(RespPort port, const std::string& name, uint16_t number);
  Status OpenPort(ListenerOptions options, TcpListener::MakeSession make_session);
  std::unique_ptr<Session> MakeNativeSession(TcpConnection* connection);
  // As wire/port_switch.h describes it.
  void SwitchPort(TcpConnection* connection, std::string_view preamble);
  std::unique_ptr<Session> MakeRedisSession(RespPort port, TcpConnection* connection);
  bool IsMasterOf(std::string_view key);
  void SendToPeers(wire::Publication publication, const std::function<bool(NodeId)>& wants);
  bool IsInRegions(NodeId peer, ring::RegionMask regions) const;
  // nullopt: this node is not a member of a cluster, or lacks the vote that the bucket needs.
  std::optional<QuorumView> QuorumOf(std::string_view bucket, bool counts_suspects) const;
  void LogEviction(const TcpConnection& connection, size_t bytes, std::string_view reason);

  const ProcessContext context_;
  const Options options_;
  Backend backend_;
  cluster::View view_;

  const std::unique_ptr<PortFront> native_front_;
  const std::unique_ptr<PortFront> http_front_;
  const std::unique_ptr<PortFront> resp_front_;
  const std::unique_ptr<PortFront> own_front_;  // for scripts, transactions and expiry checks

  ClientMemory client_memory_;
  MemoryAccount state_memory_;  // transactions and subscriptions
  ConnectionBatch batch_;
  TcpShared tcp_;
  NativeDoor native_;
  std::optional<HttpDoor> http_;  // from Serve on
  RespClients resp_clients_;
  // The slots that this node is master of, cached because every keyspace event asks.
  std::vector<ring::SlotRange> own_slots_;
  MonotonicTime own_slots_until_;
  HeldEvents held_events_;
  KeyWatch key_watch_;
  std::optional<CacheFeed> cache_feed_;  // from Serve on
  std::vector<std::unique_ptr<TcpListener>> ports_;
};

}  // namespace eddy::server
