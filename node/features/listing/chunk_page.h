// A page of the chunks of one large collection (model/types/chunks/chunks.h), as a RangePage lists
// them for a run on this node. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "node/features/listing/range_page.h"

namespace eddy::node {

struct ChunkPage {
  uint64_t program = 0;  // that has asked
  std::string key;       // encoded: that of the collection
  // By chunk; nullopt: the replicas differ. Where summaries were wanted, some or all are such
  // (model/types/chunks/chunk_summary.h).
  std::map<std::string, std::optional<std::string>> records = {};
  std::string next = {};  // the first chunk behind it; empty: that was the last page
  std::optional<Error> error = {};
};

// `key`: the collection's, encoded. `from`: the first chunk.
RangePage::Range RangeOfChunks(const std::string& key, std::string from, bool summaries);
ChunkPage ChunkPageOf(const Coordination& coordination, RangePage::Listing listing);
// Of RangePage::Kind::kRecords. It has encoded keys in place of the names of chunks.
ChunkPage RecordPageOf(const Coordination& coordination, RangePage::Listing listing);

}  // namespace eddy::node
