// CLIENT PAUSE: for a time, the connections of this node do not start commands, or only those that
// write nothing. A held command stays in its connection's input. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "base/time.h"
#include "server/api/redis/resp_command.h"

namespace eddy::server {

struct RespClient;

class RespPause {
 public:
  // As in Redis, a second pause can only extend or widen the first.
  void Begin(MonotonicTime until, bool holds_reads);
  // Wakes the clients, so that they continue.
  void End(const std::map<uint64_t, RespClient*>& clients);

  bool active() const { return until_.has_value(); }
  bool IsOver(MonotonicTime now) const { return until_ && *until_ <= now; }
  // Requires active().
  bool Holds(const RespCommand& command) const;

 private:
  std::optional<MonotonicTime> until_;
  bool holds_reads_ = false;
};

}  // namespace eddy::server
