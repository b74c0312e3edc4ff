// A page of the keys of a bucket, as a RangePage lists them: what SCAN walks. Keys come in the
// order of the ring, which is that of their hashes, and the cursor is a place on it: good at every
// node, and whatever happens to the layouts meanwhile.
//
// A page may list deleted and expired keys, so the caller reads each key to see whether it exists.
// If all r replicas hold the same record, the page can mostly name the key's type instead. A key
// that exists from the first page to the last is in one of the pages. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "node/features/listing/range_page.h"

namespace eddy::node {

// The cursor from which the key with this token is listed.
uint64_t ListCursorAt(uint64_t token);

// From the cursor to the end of its partition.
RangePage::Range RangeOfKeys(std::string_view bucket, const wire::ListAction& action,
                             unsigned partition_bits);
// Drops the chunks from the listing. If those of one collection have filled a replica's page,
// returns where the listing has to continue.
std::optional<std::string> KeyBehindCrowdingChunks(const RangePage::Range& range,
                                                   RangePage::Listing* listing);
// The result of the wire::ListAction.
std::string KeyListOf(std::string_view bucket, const RangePage::Range& range,
                      RangePage::Listing listing, WallTime now);

}  // namespace eddy::node
