// A stream with its consumer groups, in the encoding of Redis 7.0 (model/rdb/stream_value.h). Pure.
#pragma once

#include <string>

#include "model/types/collection.h"

namespace eddy::rdb {

// Entries that got the same id on two sides of a partition are renumbered, because Redis allows
// each id once: the later one, and those that it then meets, move up by one sequence number.
void PutStream(std::string* out, const types::Collection& elements);

}  // namespace eddy::rdb
