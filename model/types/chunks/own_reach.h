// What a command must see of a collection that has no chunks yet. Pure, and internal to
// model/types/.
#pragma once

#include <span>
#include <string_view>

#include "model/types/contents.h"
#include "model/types/reach.h"

namespace eddy::types {

// Only the few elements that the command names, or the ends of a list, if it would do the same on
// all elements. Otherwise all: a write must drop what is hidden or has expired, and a key's state
// is made of every sibling. `own`: the contents of the key's own record.
Reach ReachInOwnRecord(std::span<const std::string_view> words, const Contents& own);

}  // namespace eddy::types
