// The shoppers of `eddyctl chaos`, two for each node. One adds items to shared carts through that
// node alone, with SADD and with updates of a bucket with siblings. The other writes a key through
// the next node and deletes it without a context, with strict quorums. Each runs in a thread of its
// own, from construction on.
#pragma once

#include <deque>
#include <thread>
#include <vector>

#include "base/status.h"
#include "tools/chaos/chaos_history.h"
#include "tools/chaos/chaos_workload.h"

namespace eddy::tools {

class ChaosCarts {
 public:
  explicit ChaosCarts(const ChaosWorkloadOptions& options);
  // Waits for the requests in flight, and adds the additions to `history->probes`, and whatever was
  // acknowledged to `history->cart_promises`. Call it once.
  void Stop(ChaosHistory* history);

  // Reads all keys of the promises, and sets `holds`.
  [[nodiscard]] static Status Verify(const ChaosWorkloadOptions& options,
                                     std::vector<ChaosCartPromise>* promises);

 private:
  std::deque<ChaosHistory> notes_;  // by thread
  std::vector<std::jthread> threads_;
};

}  // namespace eddy::tools
