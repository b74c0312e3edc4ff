// The HTTP door: for operators and their tools, and for clients that have nothing but HTTP.
//
//   GET /                 a page that shows the cluster to people (server/api/http/http_page.h)
//   GET /livez            200 while the process serves
//   GET /readyz           200 when requests are served, else 503 and the reason
//   GET /quorumz          the same, but also 503 without a quorum for tables, or for ?bucket=NAME
//   GET /metrics          what there is to measure, in Prometheus' text format
//   GET /admin/v1/status  the node and what it sees of the others, as JSON
//   /admin/v1/CALL        what eddyctl asks and orders, as JSON (server/api/http/http_admin.h)
//   GET PUT DELETE /kv/BUCKET/KEY  one key (server/api/http/http_kv.h)
//   GET /kv/BUCKET/                which keys there are (server/api/http/http_keys.h)
//   POST /kv/ /batch, /rows /index commands, batches, ranges (server/api/http/data/data_api.h)
//   GET /changes/BUCKET            what changes there, as it does (server/api/http/http_changes.h)
//   POST /txn                      several keys at one moment (server/api/http/http_transaction.h)
//   POST / with X-Amz-Target       DynamoDB's API (server/api/http/http_tables.h)
//
// Also answers HEAD. A connection's requests are answered one after the other. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "server/api/changes/change_hub.h"
#include "server/api/client_turns.h"
#include "server/api/front.h"
#include "server/api/http/http_hosts.h"
#include "server/api/http/http_message.h"
#include "server/auth/authority.h"
#include "server/memory/reply_memory.h"
#include "server/net/session.h"
#include "wire/hello.h"

namespace eddy::server {

class TableService;

struct HttpOptions {
  size_t value_bytes_max = kValueBytesMax;
  Authority* authority = nullptr;  // borrowed; null: everybody may do everything
  ChangeHub* followers = nullptr;  // borrowed; null: nobody can follow
  // Requests for others need a login, except for probes and metrics. nullopt: no check.
  std::optional<HttpHosts> hosts = {};
  // Likewise, of orders that a browser sends for somebody who is not logged in.
  std::optional<HttpHosts> hosts_of_orders = {};
  TableService* tables = nullptr;              // borrowed; null: there are none
  std::vector<std::string> cors_origins = {};  // whose pages may use DynamoDB's API
  const wire::Hello* identity = nullptr;       // borrowed; for the headers of /livez
  bool is_test_cluster = false;                // see server/api/http/http_test_cluster.h
  std::function<bool(std::string_view bucket)> is_linearizable = {};  // empty: none is
  // Whether every member recognises repeated writes (server/api/http/http_request_id.h).
  std::function<bool()> knows_request_ids = {};
  std::function<void(ReplyMemory::Admitted)> admit_reply = {};  // empty: there is no limit
  ClientTurns* turns = nullptr;  // borrowed; null: batches take no turns
};

class DataApi;
class HttpSession;
class HttpTables;

// What the sessions of the door share. Outlives them.
class HttpDoor {
 public:
  // `front` outlives the door.
  explicit HttpDoor(Front* front, HttpOptions options = {});
  ~HttpDoor();

  // `from`: the client's address.
  std::unique_ptr<Session> MakeSession(Outlet* outlet, std::string from = {});
  // For a connection over the limit. It answers one request, and refuses all but probes and
  // metrics.
  std::unique_ptr<Session> MakeProbeSession(Outlet* outlet, std::string from);
  // After users have changed: ends the event streams and long polls that are no longer allowed.
  void ReviewConnections(const RevokedUsers& revoked);

 private:
  friend class HttpSession;

  // For the Date of a reply; empty where the machine has no clock.
  std::string_view Date();

  Front* const front_;
  const HttpOptions options_;
  std::unique_ptr<DataApi> data_;
  std::unique_ptr<HttpTables> tables_;  // null: the options name none
  // By number, for replies that come when the client may have left.
  std::unordered_map<uint64_t, HttpSession*> sessions_;
  uint64_t next_session_ = 1;
  WallTime date_at_;  // of date_, the second's beginning
  std::string date_;
};

// `layout`: that reads go by at this node.
std::string StatusJson(const wire::NodeStatus& status, const ring::Layout& layout,
                       const std::optional<insight::BucketRules>& rules = std::nullopt);

}  // namespace eddy::server
