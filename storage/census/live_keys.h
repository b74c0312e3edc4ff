// The names of the live keys that one cache has in one partition, so that eviction can choose among
// them without reading tombstones or the records of other buckets. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "storage/census/bucket_tally.h"

namespace eddy::storage {

struct CacheKey {
  uint64_t token = 0;
  std::string key;     // as clients name it
  uint64_t bytes = 0;  // with its chunks
  WallTime expires_at = Lifetime::kEnded;
  WallTime written_at = {};
};

class LiveKeys {
 public:
  struct Wanted {
    uint64_t from = 0;  // a token
    size_t keys_max = 0;
    bool only_expiring = false;
    WallTime now;
  };

  // `key` is encoded, and may be that of a chunk.
  void Replace(std::string_view key, const BucketTally::Row& before, const BucketTally::Row& after);
  // Appends the wanted keys among the next `keys_max`, and drops those that have expired. Returns
  // the token at which to continue; nullopt after the last key.
  std::optional<uint64_t> Read(const Wanted& wanted, std::vector<CacheKey>* keys);

  size_t size() const { return entries_.size(); }
  size_t memory_bytes() const { return memory_bytes_; }

 private:
  using Name = std::pair<uint64_t, std::string>;
  using NameView = std::pair<uint64_t, std::string_view>;
  struct NameOrder {
    // NOLINTNEXTLINE(readability-identifier-naming)
    using is_transparent = void;
    bool operator()(const NameView& left, const NameView& right) const { return left < right; }
  };
  struct Entry {
    uint64_t bytes = 0;
    WallTime expires_at = Lifetime::kEnded;  // also while only chunks are known
    WallTime written_at = {};
  };
  using Entries = std::map<Name, Entry, NameOrder>;

  static size_t MemoryOf(std::string_view key);
  Entries::iterator Erase(Entries::iterator entry);

  Entries entries_;
  size_t memory_bytes_ = 0;
};

}  // namespace eddy::storage
