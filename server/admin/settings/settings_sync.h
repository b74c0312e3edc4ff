// Finds out whether this node's settings are current, by asking the members for their versions.
// Failure detection cannot tell, because it takes seconds to notice that the node is cut off.
// Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "base/ids.h"
#include "base/status.h"
#include "base/time.h"
#include "node/cluster/cluster.h"
#include "server/api/front.h"
#include "wire/admin.h"

namespace eddy::server {

class SettingsSync {
 public:
  // Sends a question to another member, whose reply comes to Take later.
  using Ask = std::function<Status(NodeId, const wire::AdminRequest&)>;

  // The cluster outlives it.
  SettingsSync(const cluster::Cluster* cluster, Duration deadline, Ask ask)
      : cluster_(*cluster), deadline_(deadline), ask_(std::move(ask)) {}

  // Calls `synced`, perhaps from inside, when this node has all settings that a majority of the
  // members had after this call. kUnavailable at the deadline, or if too many calls wait.
  void Begin(MonotonicTime now, Front::Synced synced);
  static bool IsMine(RequestId id) { return id.client == kClient; }
  void Take(MonotonicTime now, NodeId from, const wire::AdminReply& reply);
  void Tick(MonotonicTime now);

 private:
  static constexpr uint64_t kClient = UINT64_MAX;
  static constexpr size_t kWaitsMax = 4096;

  struct Wait {
    MonotonicTime until;
    Front::Synced synced;
    std::map<NodeId, std::optional<uint64_t>> versions = {};  // of the members that were asked
  };

  // Asks the members that could not be asked before. Returns whether a majority has confirmed.
  bool Poll(uint64_t number, Wait* wait);
  void Advance(MonotonicTime now, uint64_t number);

  const cluster::Cluster& cluster_;
  const Duration deadline_;
  const Ask ask_;
  std::map<uint64_t, Wait> waits_;
  uint64_t next_ = 0;
};

}  // namespace eddy::server
