// What the code that runs a node's store knows about its disk. A plain value.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace eddy::node {

struct StoreState {
  bool has_error = false;   // it takes no writes at all
  bool is_stalled = false;  // its writes wait for flushes or compactions
  Duration syncing_for{};   // of the sync under way
  uint64_t syncs = 0;       // that have ended
  Duration last_sync{};     // how long the last of them took
};

}  // namespace eddy::node
