// Reads the shards of streams. Any node can read any shard, and needs no state for a consumer.
// Errors are those of the node, and kConflict if the stream no longer exists. Every call requires a
// shard below `stream->shards`. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/status.h"
#include "model/tables/stream_record.h"
#include "server/api/dynamodb/tables/catalogue.h"

namespace eddy::server {

struct ShardPage {
  static constexpr size_t kBytesMax = 1024 * 1024;  // the record that reaches it is the last

  std::vector<tables::StreamRecord> records = {};  // may be empty although more follow
  tables::StreamPosition next = {};                // from which to continue
  bool is_closed = false;                          // no record will ever follow these
  bool is_trimmed = false;  // the next record has expired; nothing else is set
};

class StreamReader {
 public:
  StreamReader(TableContext* context, const Catalogue* catalogue)
      : context_(*context), catalogue_(*catalogue) {}

  // The position before all records that have not expired.
  Task<Result<tables::StreamPosition>> First(StreamRef stream, uint32_t shard);
  // Whether a record at or after this position has expired.
  Task<Result<bool>> IsTrimmed(StreamRef stream, uint32_t shard, tables::StreamPosition from);
  // The position after all records that the shard has now. A write that was answered a moment ago
  // may still follow it. Of a closed shard this never changes.
  Task<Result<tables::StreamPosition>> Latest(StreamRef stream, uint32_t shard);
  // At most `limit` records, which is at least 1, from this position on. A position that the shard
  // has not reached gives none. The caller accounts for the page's memory.
  Task<Result<ShardPage>> Read(StreamRef stream, uint32_t shard, tables::StreamPosition from,
                               uint32_t limit);

 private:
  // Tells a stream that is gone from one that some replica does not know yet.
  std::unexpected<Error> Explain(const insight::Stream& stream, Error error) const;

  TableContext& context_;
  const Catalogue& catalogue_;
};

}  // namespace eddy::server
