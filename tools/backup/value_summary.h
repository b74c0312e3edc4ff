// Compares a key's value in a backup with the cluster's, whichever writes have made the two. It is
// a sum, so a large collection can be added chunk by chunk. A plain value.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "base/hybrid_clock.h"
#include "base/time.h"
#include "model/record/record.h"
#include "wire/client_message.h"

namespace eddy::tools {

class ValueSummary {
 public:
  ValueSummary() = default;
  ValueSummary(std::span<const lattice::Sibling> siblings, WallTime now) { Add(siblings, now); }
  // Of a collection that was read without its elements. Only its size and times are compared.
  explicit ValueSummary(const wire::ShownSibling& outline);

  // Requires that this is not the summary of an outline.
  void Add(std::span<const lattice::Sibling> siblings, WallTime now);
  bool Matches(const ValueSummary& saved) const;

 private:
  std::optional<uint64_t> digest_ = 0;
  uint64_t bytes_ = 0;
  Timestamp written_at_;
  WallTime expires_at_ = lattice::Sibling::kNever;
};

}  // namespace eddy::tools
