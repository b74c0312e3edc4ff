// Siblings with equal bytes and metadata read as one value, because a write that is repeated
// through another node may be stored twice. The reply's context and version still cover all of
// them. Pure.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "base/time.h"
#include "wire/client_message.h"

namespace eddy::wire {

struct DistinctValue {
  size_t index = 0;     // of the sibling with these bytes that was written last
  WallTime expires_at;  // the latest expiry of a sibling with these bytes
};

// In the order of `siblings`. A sibling whose value was left out equals no other.
std::vector<DistinctValue> DistinctValues(std::span<const ShownSibling> siblings);

// Keeps one sibling for each distinct value.
void DropEqualSiblings(std::vector<ShownSibling>* siblings);

}  // namespace eddy::wire
