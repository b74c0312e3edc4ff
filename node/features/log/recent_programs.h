// The programs that a log's leader has recently put into its entries, in its current term. A later
// program is decided only if they are, so a connection may send its next batch before the last
// one's vote (server/api/redis/programs/resp_batch.h). It forgets programs at random, which costs
// their successors a round trip. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "node/health/peers.h"

namespace eddy::node {

struct ProgramId {
  PeerIndex sender;
  uint64_t id = 0;  // ProgramOutput::id

  bool operator==(const ProgramId&) const = default;
};

class RecentPrograms {
 public:
  void Add(const ProgramId& program) {
    slots_.resize(kSlots);
    slots_[program.id % kSlots] = program;
  }
  bool Contains(const ProgramId& program) const {
    return !slots_.empty() && slots_[program.id % kSlots] == program;
  }

 private:
  static constexpr size_t kSlots = 1021;

  std::vector<ProgramId> slots_;
};

}  // namespace eddy::node
