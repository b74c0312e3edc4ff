// What this node may ask of others beyond what its clients' reads need: of replicas that are late a
// second opinion, of slow ones whether they are well again. One for each ten reads, and some saved
// for the moment when a node falls silent: so a cluster in which all are late, since it has too
// much to do, gets a tenth more to do and not twice as much.
#pragma once

#include <algorithm>
#include <cstdint>

namespace eddy::node {

class HedgeBudget {
 public:
  static constexpr uint32_t kReadsForOne = 10;
  static constexpr uint32_t kSavedMost = 100;

  // A client's read begins.
  void Earn() { reads_ = std::min(reads_ + 1, kSavedMost * kReadsForOne); }
  bool Take() {
    if (reads_ < kReadsForOne) return false;
    reads_ -= kReadsForOne;
    return true;
  }

 private:
  uint32_t reads_ = kSavedMost * kReadsForOne;
};

}  // namespace eddy::node
