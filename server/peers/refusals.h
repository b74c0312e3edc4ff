// What this node refuses of what other nodes send, told to people. The node and its gossip count it
// and go on; here each cause gets a line in the log that says what it means and what to do, at a
// bounded rate, however much of it comes.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/time.h"
#include "server/runtime/log_sink.h"
#include "wire/hello.h"

namespace eddy::server {

class Refusals {
 public:
  // `log` outlives this.
  explicit Refusals(LimitedLog* log) : log_(log) {}

  // `counters`: the node's, now. Logs what has grown since the last call.
  void Look(MonotonicTime now, const std::vector<wire::Counter>& counters);

 private:
  LimitedLog* const log_;
  std::map<std::string, uint64_t, std::less<>> seen_;  // by name, of those that count refusals
};

}  // namespace eddy::server
