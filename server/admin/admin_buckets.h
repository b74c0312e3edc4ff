// The admin calls buckets.page and buckets.stored: what this node stores for each bucket. They
// scan the engine, so they run beside the loop (server/store/inspector.h).
#pragma once

#include <vector>

#include <nlohmann/json.hpp>

#include "base/time.h"
#include "server/admin/admin_calls.h"
#include "storage/census/census.h"
#include "storage/engine.h"

namespace eddy::server {

// Arguments: `slots`, up to 1,024 ascending ranges [first, last] of hash slots (default: all), so
// that a caller can count each partition on exactly one replica; `buckets_base64`, the buckets
// to count, with their tables (default: all); and `cursor`, from the previous page for the same
// arguments.
//
// The answer covers one page: `records` scanned; `buckets`, each with `bucket_base64`, `keys`,
// `bytes` (values and element names), `stored_bytes` (as bytes_max counts them) and
// `keys_with_siblings`; and `cursor` unless the scan is complete. Deleted, expired and corrupt
// records are not counted.
AdminAnswer CountBucketsPage(storage::Engine* engine, WallTime now,
                             const nlohmann::ordered_json& arguments);

// Arguments: `buckets_base64`, a list of names (default: all); and the previous page's `cursor`.
//
// The answer has `keys` for which a record, a chunk or a hint here holds a value, even an expired
// one, is locked by a transaction, or is corrupt. Each has `bucket_base64` and `key_base64`, and
// `context_base64` if a delete with that context removes the values. `cursor` is there unless the
// scan is complete.
AdminAnswer ListStoredKeysPage(storage::Engine* engine, const nlohmann::ordered_json& arguments);

// The tokens at which either call can find a record of its `buckets_base64`. Loop thread only.
std::vector<storage::TokenSpan> SpansOfNamedBuckets(const storage::Census& census,
                                                    const wire::AdminRequest& request);

}  // namespace eddy::server
