#include "node/features/listing/chunk_page.h"

#include <utility>

#include "storage/records/key.h"

namespace eddy::node {

RangePage::Range RangeOfChunks(const std::string& key, std::string from, bool summaries) {
  // No chunk has a name before this one.
  if (from.empty()) from.push_back('\0');
  return {.kind = summaries ? RangePage::Kind::kChunkSummaries : RangePage::Kind::kChunks,
          .from = storage::KeyOfChunk(key, from),
          .end = storage::KeyBehindChunks(key)};
}

ChunkPage ChunkPageOf(const Coordination& coordination, RangePage::Listing listing) {
  const std::string& key = coordination.key;
  ChunkPage page{.program = std::get<ToRun>(coordination.origin.to).id, .key = key};
  for (RangePage::Row& row : listing.rows) {
    if (!storage::IsChunkOf(row.key, key)) continue;
    page.records.emplace(row.key.substr(key.size()),
                         row.is_agreed ? std::move(row.record) : std::nullopt);
  }
  if (!listing.horizon.empty()) page.next = listing.horizon.substr(key.size());
  return page;
}

ChunkPage RecordPageOf(const Coordination& coordination, RangePage::Listing listing) {
  ChunkPage page{.program = std::get<ToRun>(coordination.origin.to).id,
                 .key = {},
                 .next = std::move(listing.horizon)};
  for (RangePage::Row& row : listing.rows) {
    if (!storage::DecodeKey(row.key)) continue;
    page.records.emplace(std::move(row.key), row.is_agreed ? std::move(row.record) : std::nullopt);
  }
  return page;
}

}  // namespace eddy::node
