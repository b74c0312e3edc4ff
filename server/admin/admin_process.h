// The admin calls about the process rather than the node: what it runs on, its configuration, its
// log. They answer whether the node is ready or not. Loop thread only.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include "base/random.h"
#include "base/time.h"
#include "node/cluster/cluster.h"
#include "node/node.h"
#include "node/routing/read_choice.h"
#include "ring/member.h"
#include "server/api/admin_table.h"
#include "server/config/config.h"
#include "server/insight/keys/hidden_names.h"
#include "server/metrics/key_samples.h"
#include "server/metrics/key_tracer.h"
#include "server/metrics/latencies.h"
#include "server/metrics/slow_operations.h"
#include "server/monitor/event_log.h"
#include "server/runtime/log_sink.h"
#include "storage/engine.h"
#include "storage/features/undo/undo_log.h"
#include "storage/hints/hint_ledger.h"
#include "wire/admin.h"

namespace eddy::server {

class Authority;
class FullKeys;
class LastBackup;
class RequestHistory;
class SpaceReclaimer;
class TableService;

// What the calls look at.
struct ProcessSubject {
  cluster::Cluster& cluster;
  const node::Node& node;
  storage::Engine& engine;
  const Config& config;
  const node::BucketTable& buckets;  // in force
  Random& random;
  LineLog* levels = nullptr;  // null: the level cannot be changed
  Now now;
  MonotonicTime started_at;
  size_t clients_max = 0;  // at all doors, as the limit of open files allows
  std::map<std::string, ring::Doors> founded_apart;       // see PeerTransport::FoundedApart
  std::map<std::string, std::string> second_copies = {};  // see PeerTransport::SecondCopies
  std::map<std::string, std::string> tunnels = {};        // see PeerTransport::Tunnels
  const Latencies* latencies = nullptr;                   // null: it has no clients
  const SlowOperations* slow = nullptr;
  const Authority* authority = nullptr;  // null: users are read from the settings
  const KeySamples* keys = nullptr;
  const FullKeys* full_keys = nullptr;
  KeyTracer* tracer = nullptr;
  const node::ReadChoice* reads = nullptr;
  const EventLog* events = nullptr;
  const RequestHistory* history = nullptr;
  SpaceReclaimer* reclaimer = nullptr;  // null: the node has no files
  TableService* tables = nullptr;       // null: it serves no tables
  // Only for a change of the bucket redis (server/admin/settings/database_use.h).
  std::set<std::string> unwritten_databases = {};
  storage::UndoLog* undo = nullptr;
  const storage::HintLedger* hints = nullptr;  // null: it has no store
  LastBackup* last_backup = nullptr;
};

// As people call it; its id where no layout knows it any more.
std::string NameOfMember(const cluster::Cluster& cluster, NodeId id);
// Transactions and scripts run under a name that nobody types.
std::string_view ShownCommand(std::string_view command);
// Adds `table` and `item`, for people, to an entry about a row of a table or an index.
void NameItem(const insight::HiddenNames& names, std::string_view bucket, std::string_view key,
              nlohmann::ordered_json* entry);

AdminAnswer ShowProcess(const ProcessSubject& process, const nlohmann::ordered_json& arguments);
AdminAnswer ShowSettings(const ProcessSubject& process, const nlohmann::ordered_json& arguments);
AdminAnswer ShowBucketRules(const ProcessSubject& process, const nlohmann::ordered_json& arguments);
AdminAnswer ShowRequests(const ProcessSubject& process, const nlohmann::ordered_json& arguments);
AdminAnswer ShowEvents(const ProcessSubject& process, const nlohmann::ordered_json& arguments);
AdminAnswer LevelOfLog(const ProcessSubject& process, const nlohmann::ordered_json& arguments);

// Requires a call with a ProcessHandler (server/api/admin_table.h).
wire::AdminReply RunProcessCall(const ProcessSubject& process, const wire::AdminRequest& request);

}  // namespace eddy::server
