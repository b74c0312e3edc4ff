// A page of the keys that a node holds. A scan reads from disk, so it is for a thread beside the
// loop's (server/store/inspector.h).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "storage/engine.h"
#include "wire/key_list.h"

namespace eddy::server {

// A page ends after wire::kKeyListKeysMax keys, or when it has looked at so many records, or at so
// many bytes of them.
inline constexpr size_t kKeyListRecordsMax = 10'000;
inline constexpr size_t kKeyListScanBytesMax = 4 * 1024 * 1024;
wire::KeyListReply ListKeys(storage::Engine* engine, const wire::KeyListRequest& request);

// The cursor for a scan of `bucket` (empty: of all) that has stopped before the row `place`; empty
// if no row of the bucket can follow. It names no key of another bucket, which the client may have
// no right to see.
std::string CursorBefore(std::string_view place, std::string_view bucket);

}  // namespace eddy::server
