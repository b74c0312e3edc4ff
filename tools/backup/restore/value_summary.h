// Compares a key's value in a backup with the cluster's, whichever writes have made the two. It is
// a sum, so a large collection can be added chunk by chunk. A plain value.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "base/time.h"
#include "model/record/record.h"

namespace eddy::tools {

class ValueSummary {
 public:
  ValueSummary() = default;
  ValueSummary(std::span<const lattice::Sibling> siblings, WallTime now) { Add(siblings, now); }
  // Of a value that was not read. It matches nothing.
  static ValueSummary Unknown();

  void Add(std::span<const lattice::Sibling> siblings, WallTime now);
  bool Matches(const ValueSummary& saved) const;

 private:
  std::optional<uint64_t> digest_ = 0;
};

}  // namespace eddy::tools
