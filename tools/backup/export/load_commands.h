// The commands that put a large hash, set, sorted set or list together, part by part. So its
// elements lie in chunks (model/types/chunks/chunks.h), and no node is held up by all of them at
// once, as by a record that comes back whole. Between the first one and the last a reader sees a
// part of it. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/time.h"
#include "model/types/collection.h"

namespace eddy::tools {

// Whether a collection is better made so. A stream comes whole, with its groups.
bool IsMadeByCommands(const types::Collection& collection);

// Each packed (base/text/words.h), for wire::EditAction. The first one replaces what there was.
// Requires that it is no stream.
std::vector<std::string> LoadCommands(const types::Collection& collection, WallTime expires_at);

}  // namespace eddy::tools
