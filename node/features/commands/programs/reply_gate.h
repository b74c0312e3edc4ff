// Keeps the large replies of scripts and transactions within a budget. Their size shows only when
// they have run, so a run whose reply has no room is discarded, and waits here without its keys.
// Small replies never wait. Part of the node, on its thread.
//
// Keeping the keys would save the second run, but one large reply would then stop a queue.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "node/features/commands/programs/program.h"
#include "node/features/commands/run.h"
#include "node/operation.h"

namespace eddy::node {

class ReplyGate {
 public:
  // The last reply may exceed `bytes_max`, so that one of any size can leave.
  explicit ReplyGate(size_t bytes_max) : bytes_max_(bytes_max) {}

  void SetRoom(ReplyRoom has_room) { has_room_ = std::move(has_room); }

  // For a run of programs that has its outputs. True: they count, and are charged until Ended.
  [[nodiscard]] bool Pass(const OpContext& context, const Run& run);
  // Drops the output of a run that has not passed. Requires that it is no group.
  void Hold(OpContext& context, Run& run);
  // For any run.
  void Ended(uint64_t run);

  struct Due {
    uint64_t run = 0;
    bool is_late = false;  // otherwise it passes when it has run again
  };
  std::vector<Due> TakeDue(const OpContext& context);

 private:
  struct Waiter {
    uint64_t run = 0;
    size_t bytes = 0;
    NodeId forwarder;
    MonotonicTime until;
  };

  bool TryCharge(MonotonicTime now, const Waiter& waiter);

  const size_t bytes_max_;
  ReplyRoom has_room_;
  std::vector<Waiter> waiting_;         // oldest first
  std::map<uint64_t, size_t> charges_;  // by run
  size_t bytes_ = 0;
  // The connections count a reply only at the end of the turn in which its run has ended.
  size_t turn_bytes_ = 0;
  MonotonicTime turn_;
};

}  // namespace eddy::node
