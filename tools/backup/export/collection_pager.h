// Reads a large collection with many small commands, so that no node has to hold all of it. The
// result is not a snapshot: as with HSCAN, it has every element that was there throughout. Knows no
// socket or clock. One thread.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/time.h"
#include "model/types/collection.h"

namespace eddy::tools {

// Runs a read-only command on the key, packed as in wire::GetAction::words, and returns its reply
// (model/types/reply.h).
using CollectionAsk = std::function<Result<std::string>(std::string words)>;

// kUnsupported for a key that is no hash, set, sorted set, list or stream. kConflict for a list
// that changed meanwhile, because its indexes may have shifted. `now` is the cluster's time.
[[nodiscard]] Result<types::Collection> ReadCollectionInPages(std::string_view key,
                                                              const CollectionAsk& ask,
                                                              const std::function<WallTime()>& now);

}  // namespace eddy::tools
