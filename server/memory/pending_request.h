// A request from its arrival until the node gets it (server/memory/admission_stage.h), and what it
// is charged from then on. Plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/ids.h"
#include "node/features/commands/write_size.h"
#include "node/time_limit.h"
#include "server/memory/write_cost.h"
#include "server/metrics/slow_operations.h"
#include "server/runtime/reply_callback.h"
#include "wire/client_message.h"
#include "wire/peer_message.h"

namespace eddy::server {

struct PendingRequest {
  // A request's own bookkeeping, here and on its way to other replicas.
  static constexpr size_t kOverheadBytes = 1024;

  enum class Line : uint8_t { kReads, kWrites, kLargeWrites, kForSpace };
  struct Charge {
    size_t bytes = 0;
    Line line = Line::kReads;
    WriteCosts::Cost cost = {};

    bool is_write() const { return line != Line::kReads; }
  };
  // The message that another node has sent a request in.
  struct Envelope {
    NodeId from;
    wire::ForwardRequest message;  // without its request while that waits
    MonotonicTime arrival;
    uint64_t order = 0;
  };

  size_t WaitingBytes() const { return kOverheadBytes + node::ValueBytesOf(request); }

  wire::ClientRequest request;
  ReplyCallback done;
  node::TimeLimit limit;
  Door door = Door::kNative;
  uint64_t order = 0;  // not 0: requests with the same number begin in the order of their arrival
  std::unique_ptr<Envelope> envelope = nullptr;  // null: of a client of this node
  Charge charge = {};                            // set when it may begin
};

}  // namespace eddy::server
