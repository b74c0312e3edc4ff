// Who has asked for a request, and so where its answer goes (Answer in node/operation.h).
#pragma once

#include <cstdint>
#include <optional>
#include <variant>

#include "base/ids.h"
#include "base/time.h"
#include "node/health/peers.h"
#include "ring/layout.h"
#include "wire/peer_message.h"

namespace eddy::node {

// Where a write stands among those of its connection (node/features/leaders/write_lanes.h).
struct LanePosition {
  uint64_t lane = 0;    // of a request that was forwarded to a log's leader, the sender's round
  uint64_t serial = 0;  // 0: it has none yet
  bool entered = false;
};

// The addresses of an answer.
struct ToNobody {};
struct ToClient {
  uint64_t ticket = 0;
  bool is_background = false;  // as in wire::ClientRequest
};
// The reply's id names the client (node/features/commands/blocking/blocked_clients.h).
struct ToBlockedClient {};
struct ToForwarder {
  PeerIndex peer;
  uint64_t op = 0;

  friend bool operator==(const ToForwarder&, const ToForwarder&) = default;
};
// A run or a transaction of this node, of which the request is a part.
struct ToRun {
  uint64_t id = 0;
};
// The edits that wait for the key. They get the record, as an OpenedKey.
struct ToEditQueue {
  uint64_t run = 0;   // not 0: this run holds the key already, and reads one of its chunks
  uint64_t term = 0;  // for OpenedKey
};
// A batch of a parcel from another region (node/features/regions/parcel_receiver.h).
struct ToRelay {
  uint64_t batch = 0;
};

struct Origin {
  std::variant<ToNobody, ToClient, ToBlockedClient, ToForwarder, ToRun, ToEditQueue, ToRelay> to;
  RequestId request = {};  // goes back in the reply
  MonotonicTime since = {};
  // This node coordinates the write, and its retries wait for this answer
  // (node/quorum/recent_requests.h).
  bool answers_retries = false;
  // Not 0: the answer to its write waits for these other regions
  // (node/features/regions/region_waits.h).
  ring::RegionMask awaited_regions = 0;
  uint8_t regions_needed = 0;     // of them, or its outcome is unknown
  bool patient = false;           // as in wire::ForwardRequest
  bool inherits_timeout = false;  // it is a part of a request for which HasTimeout is true
  // A client's read that would load more is handed back (Node::LimitReads). Zero: no limit.
  uint32_t read_bytes_max = 0;
  // Set: its program may wait for its keys, and its client has waited since then.
  std::optional<MonotonicTime> waits_since = {};
  LanePosition position = {};
  // of a command that this node runs as the key leader (node/features/leaders/leadership.h)
  uint64_t ticket = 0;
  wire::CommandId command = {};

  template <class Address>
  bool Is() const {
    return std::holds_alternative<Address>(to);
  }
  // A client of this node has set the deadline, so nothing extends it.
  bool HasTimeout() const { return inherits_timeout || (Is<ToClient>() && !patient); }
  // Null: it has not come from another node.
  const ToForwarder* forwarder() const { return std::get_if<ToForwarder>(&to); }
  // The node that its client is connected to.
  PeerIndex sender() const { return forwarder() != nullptr ? forwarder()->peer : kSelf; }
  // False: this node has made the request for its own work.
  bool has_client() const { return Is<ToClient>() || Is<ToBlockedClient>() || Is<ToForwarder>(); }
};

}  // namespace eddy::node
