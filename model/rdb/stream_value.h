// Streams of Redis, with their consumer groups and what these have not acknowledged. Entries lie in
// listpacks, each of which begins with a master entry: its id, from which the others count, and its
// fields, which most of the others share. Pure.
#pragma once

#include <cstdint>

#include "model/rdb/input.h"
#include "model/rdb/value.h"

namespace eddy::rdb {

// `type`: 15, 19, 21, 26 or 27, of which each says more than the one before.
Value ReadStream(uint8_t type, Input* input);

}  // namespace eddy::rdb
