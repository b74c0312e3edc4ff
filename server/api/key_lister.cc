#include "server/api/key_lister.h"

#include "node/routing/bucket.h"
#include "storage/records/key.h"

namespace eddy::server {

std::string CursorBefore(std::string_view place, std::string_view bucket) {
  const auto key = storage::DecodeKey(place);
  if (bucket.empty() || !key || key->bucket == bucket) return std::string(place);
  // Rows are sorted by token and then by bucket, so this is where the bucket's rows of it begin.
  std::string first = storage::FirstKeyOf(key->token) + static_cast<char>(bucket.size());
  first += bucket;
  return first > place ? first : storage::FirstKeyAfter(key->token);
}

wire::KeyListReply ListKeys(storage::Engine* engine, const wire::KeyListRequest& request) {
  wire::KeyListReply reply{.id = request.id, .error = std::nullopt, .keys = {}, .cursor = {}};
  size_t records = 0;
  size_t scanned_bytes = 0;
  size_t listed_bytes = 0;
  const auto visit = [&](std::string_view place, std::string_view value) {
    const bool full = reply.keys.size() == wire::kKeyListKeysMax ||
                      listed_bytes >= wire::kKeyListBytesMax || records == kKeyListRecordsMax ||
                      scanned_bytes >= kKeyListScanBytesMax;
    if (full) {
      reply.cursor = CursorBefore(place, request.bucket);
      return false;
    }
    ++records;
    scanned_bytes += place.size() + value.size();
    // A row that is no record of ours is the scrubber's business, and not listed.
    const auto key = storage::DecodeKey(place);
    const bool is_wanted = key && !key->IsChunk() &&
                           (request.bucket.empty() ? node::BucketTable::IsOfClients(key->bucket)
                                                   : key->bucket == request.bucket);
    if (is_wanted) {
      listed_bytes += key->bucket.size() + key->key.size();
      reply.keys.push_back({.bucket = std::string(key->bucket), .key = std::string(key->key)});
    }
    return true;
  };
  if (Status scanned = engine->Scan(storage::Space::kData, request.cursor, {}, visit); !scanned) {
    return {.id = request.id, .error = scanned.error(), .keys = {}, .cursor = {}};
  }
  return reply;
}

}  // namespace eddy::server
