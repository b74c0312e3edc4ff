// The key under which a record is stored:
//
//   [token, 8 bytes big-endian] [bucket length, 1 byte] [bucket]
//   [key length, 4 bytes big-endian] [key] [kind, 1 byte] [chunk]
//
// Byte order is token order, so a partition, a Merkle segment and a transfer are each one
// contiguous range. The same bytes name the key in every message between nodes.
//
// A large collection has records of its own beside the key's: chunks (model/types/chunks/chunks.h).
// They follow the key's own record. Whoever lists keys leaves them out; to all else they are keys.
//
// The keys of tables (base/ordered_bucket.h) have FF FF FF FF in place of their length, so that
// they sort by their bytes. They have no chunks. The same holds for rows and index entries
// (base/rows/row_key.h), which have FF FF FF FE, and so follow the key whose token they share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/hash.h"
#include "base/limits.h"
#include "base/status.h"

namespace eddy::storage {

// A summary (storage/features/chunk_summaries.h) is no record, and DecodeKey refuses its key.
enum class RecordKind : uint8_t { kWhole = 0, kChunk = 1, kSummary = 2 };

struct RecordKey {
  uint64_t token;
  std::string_view bucket;      // 1 to kBucketBytesMax bytes
  std::string_view key;         // 1 to kKeyBytesMax bytes
  std::string_view chunk = {};  // up to kChunkNameBytesMax bytes; empty: the key's own record

  bool IsChunk() const { return !chunk.empty(); }
};

// Requires lengths within the limits: doors check them with CheckKey (base/limits.h).
std::string EncodeKey(const RecordKey& key);

// The parts, borrowed from `encoded`. kCorruption for anything EncodeKey would not have written.
[[nodiscard]] Result<RecordKey> DecodeKey(std::string_view encoded);

// Of an encoded key, which is no chunk's: that of one of its chunks, and one behind all of them.
std::string KeyOfChunk(std::string_view encoded, std::string_view chunk);
std::string KeyBehindChunks(std::string_view encoded);
// That of the collection whose chunk it is; itself, if it is none.
std::string KeyWithoutChunk(std::string_view encoded);
// Whether `encoded` is the key of a chunk of this one.
bool IsChunkOf(std::string_view encoded, std::string_view key);

// The name of the chunk whose key this is; empty: it is none. Of other bytes, anything.
std::string_view ChunkIn(std::string_view encoded);

// The bucket of an encoded key. Of other bytes, anything.
std::string_view BucketIn(std::string_view encoded);

// The first 8 bytes, which every encoded key has.
uint64_t TokenOfKey(std::string_view encoded);

// Whether it is the key of an item or an index entry. Of other bytes, anything.
bool IsOrderedKey(std::string_view encoded);
// Whether it is the key of a row, or of an index entry in a plain bucket.
bool IsRowRecord(std::string_view encoded);
bool IsEntryRecord(std::string_view encoded);
// For hash tables. The token, except where a whole partition key or all rows of a key share that.
inline uint64_t HashOfKey(std::string_view encoded) {
  const size_t length_at = encoded.size() > 9 ? size_t{9} + static_cast<uint8_t>(encoded[8]) : 9;
  const bool shares_token = length_at < encoded.size() && encoded[length_at] == '\xff';
  return shares_token ? Hash64(encoded) : TokenOfKey(encoded);
}
// A bound among the rows of a plain bucket: those with this token follow it from `name` on.
std::string RowBoundOf(uint64_t token, std::string_view bucket, std::string_view name);
// A bound in a table's bucket: the keys with this token follow it from `key` on.
std::string OrderedBoundOf(uint64_t token, std::string_view bucket, std::string_view key);

// Bounds of scans: what all keys of this token and greater ones follow; and what all keys of
// greater tokens follow, empty if there is no greater token.
std::string FirstKeyOf(uint64_t token);
std::string FirstKeyAfter(uint64_t token);

}  // namespace eddy::storage
