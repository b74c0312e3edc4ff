// What the transport and the node tell each other about the connection with a member. Plain values.
#pragma once

#include <cstdint>

#include "base/ids.h"

namespace eddy::node {

struct LinkUse {
  NodeId peer;
  bool is_relayed = false;
  uint64_t bytes = 0;  // both ways, since the process started
};

struct LinkVerdict {
  NodeId peer;
  bool is_slow = false;      // for whatever reason, including load
  bool is_lossy = false;     // it stalls, and the other links of both ends do not
  bool has_penalty = false;  // the peer is slow or avoided
};

}  // namespace eddy::node
