// The Redis clients of `eddyctl chaos`. They push, move and pop jobs in an eventual and in a
// linearizable database, and race for locks in the linearizable one
// (tools/chaos/chaos_queue_judge.h). Each runs in a thread of its own, from construction on.
#pragma once

#include <array>
#include <memory>
#include <thread>
#include <vector>

#include "base/status.h"
#include "tools/chaos/chaos_history.h"
#include "tools/chaos/chaos_workload.h"
#include "tools/migrate/redis_client.h"

namespace eddy::tools {

// Connects to the Redis port of that node, or to its standalone port.
Result<std::shared_ptr<RedisClient>> OpenChaosRedis(const client::Address& node, uint64_t database,
                                                    bool is_standalone = false);

class ChaosQueues {
 public:
  // Must have a log before the clients begin.
  static constexpr const char* kLinearizableBucket = "redis:2";

  explicit ChaosQueues(const ChaosWorkloadOptions& options);
  // Waits for the commands in flight, and returns all that were sent. Call it once.
  std::vector<ChaosQueueCommand> Stop();

  // One kLeft entry for each job that is still in a list.
  static Result<std::vector<ChaosQueueCommand>> ReadAll(const ChaosWorkloadOptions& options);

 private:
  static constexpr size_t kClients = 6;

  std::array<std::vector<ChaosQueueCommand>, kClients> sent_;
  std::vector<std::jthread> threads_;
};

}  // namespace eddy::tools
