// Spares the replicas that a majority does not need most of their syncs. A vote normally asks only
// those that answered the last full vote first. The others get the records that they have missed
// with the next full vote, which follows within kFullEvery, and each key only once.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "node/features/log/append_op.h"
#include "node/inbox.h"

namespace eddy::node {

class ReplicaBacklog {
 public:
  static constexpr Duration kFullEvery = std::chrono::milliseconds(20);
  static constexpr size_t kBytesMax = size_t{1} << 20;

  // Says whom the next vote asks, and adds what those lack. `rows`: its own, without the log's row.
  // `may_defer`: further votes are likely to follow.
  void Plan(MonotonicTime now, bool may_defer, const std::vector<AppendOp::Row>& rows,
            AppendOp::Terms* terms);
  // That vote was decided.
  void Decided(const AppendResult& result);
  // Whether a replica has not been sent some records yet.
  bool has_records() const { return !records_.empty(); }

 private:
  PlaceMask first_ = 0;  // have been sent every vote since the last full one
  PlaceMask asked_ = 0;  // by the last vote
  uint64_t epoch_ = 0;   // of the topology whose places those are
  MonotonicTime full_at_;
  bool has_deferred_ = false;           // the last vote
  std::vector<AppendOp::Row> records_;  // of the deferred votes, in their order
  size_t bytes_ = 0;
};

}  // namespace eddy::node
