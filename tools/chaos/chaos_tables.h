// The DynamoDB clients of `eddyctl chaos`. Each is the only writer of a few items, and repeats a
// conditional write until it knows the outcome. So it knows exactly what a query must show, and
// checks that at once:
//
//   No item is lost or stale.   A query of the table shows each item as it was last written.
//   Indexes are exact.          A query of the index shows the items with that key, and no others.
//
// Each client runs in a thread of its own, from construction until Stop.
#pragma once

#include <memory>
#include <thread>
#include <vector>

#include "base/status.h"
#include "tools/chaos/chaos_history.h"
#include "tools/chaos/chaos_workload.h"

namespace eddy::tools {

class ChaosTables {
 public:
  // Must succeed before the clients begin.
  [[nodiscard]] static Status CreateTable(const std::vector<client::Address>& nodes);

  explicit ChaosTables(const ChaosWorkloadOptions& options);
  ~ChaosTables();
  ChaosTables(const ChaosTables&) = delete;
  ChaosTables& operator=(const ChaosTables&) = delete;

  // Waits for the requests in flight.
  void Stop();
  // After Stop, when the faults are healed: checks everything once more through these nodes.
  ChaosTableChecks Finish(const std::vector<client::Address>& nodes);

 private:
  class Client;

  std::vector<std::unique_ptr<Client>> clients_;
  std::vector<std::jthread> threads_;
};

}  // namespace eddy::tools
