// A page of the chunks of one large collection (model/types/chunks/chunks.h), as a RangePage lists
// them for a run on this node. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "node/features/listing/range_page.h"
#include "node/inbox.h"

namespace eddy::node {

// `key`: the collection's, encoded. `from`: the first chunk.
RangePage::Range RangeOfChunks(const std::string& key, std::string from, bool summaries);
ChunkPage ChunkPageOf(const Coordination& coordination, RangePage::Listing listing);
// Of RangePage::Kind::kRecords. It has encoded keys in place of the names of chunks.
ChunkPage RecordPageOf(const Coordination& coordination, RangePage::Listing listing);

}  // namespace eddy::node
