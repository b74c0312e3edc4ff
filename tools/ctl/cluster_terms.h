// What a cluster goes by when it judges what it is sent: its own time, and what its buckets are
// told. A client that writes what was read elsewhere must know both.
#pragma once

#include <chrono>

#include "base/hash.h"
#include "base/status.h"
#include "base/time.h"
#include "tools/backup/bucket_settings.h"
#include "tools/ctl/command.h"
#include "wire/hello.h"

namespace eddy::tools {

// A node's clock, by this machine's.
class NodeClock {
 public:
  NodeClock() = default;
  explicit NodeClock(std::chrono::milliseconds ahead) : ahead_(ahead) {}
  WallTime Now() const;

 private:
  std::chrono::milliseconds ahead_{0};
};

struct ClusterTerms {
  NodeClock clock;
  BucketSettings buckets;
};

// Of the first of the given nodes that answers.
[[nodiscard]] Result<NodeClock> AskClock(const GlobalOptions& global);
[[nodiscard]] Result<ClusterTerms> AskTerms(const GlobalOptions& global);

// What tells this cluster from another of its name. Zero if the node is too old to say, or this
// user may not ask.
Digest AskClusterIdentity(const GlobalOptions& global, const wire::NodeStatus& status);

}  // namespace eddy::tools
