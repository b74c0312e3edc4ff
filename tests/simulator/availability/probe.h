// One write that tests whether a node serves its clients
// (tests/simulator/availability/availability.h).
#pragma once

#include <cstddef>
#include <functional>
#include <string>

#include "tests/simulator/event_queue.h"

namespace eddy::sim {

struct Probe {
  NodeIndex node;
  size_t key = 0;                                      // a small number; no other client uses it
  std::function<void(const std::string& error)> done;  // empty: the write succeeded
};

}  // namespace eddy::sim
