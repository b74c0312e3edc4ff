// The admin call buckets.page: how many live keys and bytes this node stores for each bucket. It
// scans the engine, so it runs beside the loop (server/inspector.h).
#pragma once

#include <nlohmann/json.hpp>

#include "base/time.h"
#include "server/admin/admin_calls.h"
#include "storage/engine.h"

namespace eddy::server {

// Arguments: `slots`, up to 1,024 ascending ranges [first, last] of hash slots (default: all), so
// that a caller can count each partition on exactly one replica; and `cursor`, from the previous
// page for the same ranges.
//
// The answer covers one page: `records` scanned; `buckets`, each with `bucket_base64`, `keys`,
// `bytes` (values and element names) and `keys_with_siblings`; and `cursor` unless the scan is
// complete. Deleted, expired and corrupt records are not counted.
AdminAnswer CountBucketsPage(storage::Engine* engine, WallTime now,
                             const nlohmann::ordered_json& arguments);

}  // namespace eddy::server
