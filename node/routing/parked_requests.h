// Requests that cannot be served yet. Each waits here for one thing, and is then routed again with
// the time that it has left; or it is refused, early enough for the refusal to reach its client.
// Writes that wait for their leader are in node/features/leaders/write_lanes.h, which keeps their
// order. Part of the node, on its thread.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "node/operation.h"
#include "wire/client_message.h"

namespace eddy::node {

class Router;

struct Awaited {
  enum class Kind : uint8_t {
    kHome,        // of the bucket `name` (node/features/regions/homes.h)
    kConversion,  // of the database `name` to a replicated log (node/features/log/database_logs.h)
    kVote,        // a majority of the replicas agree on the value of the key `name`
    kLock,        // a transaction releases the key `name`
    kMove,        // the hold `name` ends (node/features/log/move_holds.h)
  };
  Kind kind = Kind::kHome;
  std::string name = {};

  friend auto operator<=>(const Awaited&, const Awaited&) = default;
};

class ParkedRequests {
 public:
  struct Parked {
    Origin origin;
    // If its deadline is zero, the default one begins anew when the request is routed again.
    wire::ClientRequest request;
    MonotonicTime deadline;
    MonotonicTime not_before = {};  // for what only another try can find out
  };

  // Refuses the request if too many wait.
  void Park(OpContext& context, Awaited awaited, Parked&& parked);
  // Routes those whose wait no longer `lasts`, in the order of their arrival.
  void Tick(OpContext& context, Router* router, const std::function<bool(const Awaited&)>& lasts);

  size_t size() const { return size_; }

 private:
  struct Entry {
    Parked parked;
    MonotonicTime since;
  };

  std::map<Awaited, std::vector<Entry>> queues_;  // none is empty
  size_t size_ = 0;
};

}  // namespace eddy::node
