// What all parts of one request on tables share, however many requests to the node it takes. A
// value.
//
// The parts of a request share its age and priority. Clients overtake backfills and expiry, whose
// latency throttles nothing. A batch or page waits for one memory charge
// (server/memory/reply_memory.h). A batch that cannot grow ends early, because waiting would hold
// its memory.
#pragma once

#include <cstdint>
#include <optional>

#include "base/time.h"

namespace eddy::server {

struct RequestScope {
  // The parts' waits for admission count from here. nullopt: each counts from its own start.
  std::optional<MonotonicTime> arrival = {};
  bool is_background = false;  // as in wire::ClientRequest
  uint64_t restore_run = 0;    // likewise
};

inline constexpr RequestScope kBackgroundScope{.is_background = true};

}  // namespace eddy::server
