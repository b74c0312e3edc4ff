#include "base/ordered_bucket.h"

#include <algorithm>
#include <charconv>

#include <fmt/core.h>

#include "base/bytes.h"
#include "base/hash.h"

namespace eddy {

std::string OrderedBucket::Name() const {
  return fmt::format("{}{}{}/{}", kPrefix, static_cast<char>(kind), id, parent);
}

std::optional<OrderedBucket> OrderedBucket::Parse(std::string_view name) {
  if (name.size() <= kPrefix.size() || !name.starts_with(kPrefix)) return std::nullopt;
  OrderedBucket bucket{.kind = static_cast<Kind>(name[kPrefix.size()])};
  if (bucket.kind != Kind::kItems && bucket.kind != Kind::kIndex && bucket.kind != Kind::kStream) {
    return std::nullopt;
  }
  const char* const end = name.data() + name.size();
  const auto [slash, error] = std::from_chars(name.data() + kPrefix.size() + 1, end, bucket.id);
  if (error != std::errc() || slash == end || *slash != '/') return std::nullopt;
  bucket.parent = {slash + 1, end};
  return bucket;
}

std::string_view PartitionPrefixOf(std::string_view key) {
  ByteReader reader(key);
  reader.Bytes();
  return reader.ok() ? key.substr(0, key.size() - reader.rest().size()) : key;
}

SlotShare SlotShareOf(std::string_view bucket) {
  constexpr unsigned kBucketBits = 18;
  const uint64_t first = Hash64(bucket) >> (64 - kBucketBits) << 32;
  return {first, first | UINT32_MAX};
}

bool DroppedTables::Contains(uint64_t id) const {
  return id != OrderedBucket::kSystemId && id < next_id && !std::ranges::binary_search(live, id);
}

}  // namespace eddy
