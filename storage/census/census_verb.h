// The steps of a CensusVerb (storage/verb.h), and their answers. Each has one result, kApplied,
// whose `reply` the function next to the step decodes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ordered_bucket.h"
#include "base/time.h"
#include "storage/census/bucket_tally.h"
#include "storage/census/live_keys.h"
#include "storage/census/token_schedule.h"

namespace eddy::storage {

// Garbage is collected at different times by its kind. A cache is a bucket that evicts keys. The
// tombstones of tables count as a cache's, because every query has to skip them. So do the
// expired keys of a database with a log, because their events wait for their deletion.
enum class Garbage : uint8_t { kTombstone, kExpired, kCacheTombstone, kCacheExpired };
inline constexpr size_t kGarbageKinds = 4;
using GarbageTimes = std::array<WallTime, kGarbageKinds>;

constexpr Garbage GarbageOf(bool expires, bool in_cache) {
  if (in_cache) return expires ? Garbage::kCacheExpired : Garbage::kCacheTombstone;
  return expires ? Garbage::kExpired : Garbage::kTombstone;
}

// Tells the census what it cannot know by itself. Its reply is a survey of all partitions.
struct CensusSettings {
  struct Bucket {
    std::string name;
    bool is_cache = false;
    bool has_log = false;

    friend bool operator==(const Bucket&, const Bucket&) = default;
  };
  std::vector<Bucket> buckets;  // whose keys are counted; ascending by name
  WallTime now;
  // Set: tombstones are stored with this time of death, which needs format 9.
  std::optional<WallTime> died_at;
  size_t schedule_entries_max = 0;  // for each kind of garbage
  size_t list_bytes_max = 0;        // of the lists of live keys of all caches
  DroppedTables dropped = {};
};

struct PartitionSurvey {
  bool counted = false;
  bool outdated = false;  // it was counted before some bucket in it got a size limit
  uint64_t rows = 0;
  uint64_t bytes = 0;                     // of their keys and records
  uint64_t tombstone_bytes = 0;           // a part of those
  GarbageTimes first_garbage{};           // WallTime::max(): none of this kind
  std::vector<std::string> dropped = {};  // some buckets of deleted tables that still have rows
};
// By partition.
std::vector<PartitionSurvey> DecodeSurvey(std::string_view reply);
void AppendSurvey(std::string* reply, const PartitionSurvey& partition);

struct GarbageNote {
  uint64_t token = 0;
  Garbage kind = Garbage::kTombstone;
  WallTime since;
};

// Schedules `notes`, and then takes from the schedule what has been garbage since `since` or
// longer. The caller must note again whatever it finds there and leaves.
struct GarbageTake {
  std::vector<GarbageNote> notes;
  std::optional<uint32_t> partition;  // nullopt: takes nothing
  GarbageTimes since{};
};
// Ascending and disjoint.
std::vector<TokenSpan> DecodeSpans(std::string_view reply);
std::string EncodeSpans(const std::vector<TokenSpan>& spans);

struct BucketCount {
  std::string bucket;
  WallTime now;
  uint64_t random = 0;
};
struct PartitionCount {
  uint32_t partition = 0;
  bool counted = false;  // the rest means nothing otherwise
  KeyTotals totals = {};
  uint64_t rows = 0;                    // of all buckets, with garbage
  std::optional<uint64_t> sample = {};  // the token of a live key
};
// Ascending, without the partitions that are known to hold nothing of the bucket. These bytes also
// travel between nodes. nullopt: they are malformed.
std::optional<std::vector<PartitionCount>> DecodeCounts(std::string_view reply);
void AppendCount(std::string* reply, const PartitionCount& count);

// Reads the lists of a cache's live keys, one partition after the other, until it has met about
// `wanted.keys_max` keys. `wanted.from` applies to the first partition.
struct ListedKeysRead {
  std::string bucket;
  std::vector<uint32_t> partitions;
  LiveKeys::Wanted wanted;
};
struct ListedKeys {
  std::vector<CacheKey> keys;
  size_t partitions_ended = 0;
  uint64_t next = 0;         // the token at which to continue in the partition after those
  bool has_no_list = false;  // that partition must be read from the disk
};
ListedKeys DecodeListedKeys(std::string_view reply);
std::string EncodeListedKeys(const ListedKeys& listed);

// Its reply is the packed names of the caches that have grown since it was last asked.
struct GrownCachesTake {};

}  // namespace eddy::storage
