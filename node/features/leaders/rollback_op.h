// Replaces this replica's record of one key by what all other replicas hold together
// (node/features/leaders/crash_recovery.h). The record stays as it is unless every one of them
// answers, because a write that this node has acknowledged may have only one other copy. It also
// stays if the ring's epoch changes first, because the key may then have other replicas.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "node/operation.h"

namespace eddy::node {

class RollbackOp {
 public:
  // Requires at least one other replica.
  RollbackOp(uint64_t op, std::string key, std::vector<PeerIndex> replicas, MonotonicTime deadline)
      : op_(op), key_(std::move(key)), awaited_(std::move(replicas)), deadline_(deadline) {}

  // True from any of these: the operation has ended. It begins with the first OnTick.
  bool OnTick(OpContext& context);
  bool OnReadReply(OpContext& context, PeerIndex from, wire::ReadReply&& reply);
  bool OnStore(OpContext& context, storage::StoreResult&& result);

 private:
  uint64_t op_;
  std::string key_;
  std::vector<PeerIndex> awaited_;  // empty: the store replaces the record
  MonotonicTime deadline_;
  MonotonicTime ask_at_;
  ring::Epoch epoch_ = 0;  // when it began
  std::string record_;
  std::vector<NodeId> hint_owners_;
  size_t results_left_ = 0;
};

}  // namespace eddy::node
