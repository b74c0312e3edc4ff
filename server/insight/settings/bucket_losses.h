// What a change of bucket properties does to the keys that are stored: which it deletes, hides,
// keeps fewer copies of, or copies to a region that they were kept from. It compares the properties
// that are in effect, so it includes the buckets that inherit the change. Pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace eddy::insight {

// Of one copy of each live key.
struct BucketUsage {
  uint64_t keys = 0;
  uint64_t bytes = 0;         // of the values
  uint64_t stored_bytes = 0;  // as bytes_max counts them
  uint64_t siblings = 0;      // keys with several values
};
using UsageByBucket = std::map<std::string, BucketUsage>;

// Raises `*usage` to one copy of what some members of a region have `counted` in their own records.
// The region has `members` with data in all, and `replicas_of` gives a bucket's n there.
void AddRegionUsage(const std::vector<UsageByBucket>& counted, size_t members,
                    const std::function<uint64_t(const std::string& bucket)>& replicas_of,
                    UsageByBucket* usage);

// "1,200 keys (4.2 MiB)"
std::string SayKeys(uint64_t keys, uint64_t bytes);

// By bucket, the regions that begin (true) or cease (false) to store it, as a node has planned
// that. The empty name stands for all buckets that are not listed.
using RegionChanges = std::map<std::string, std::map<std::string, bool>>;

// The value of a property that is in effect for a bucket, without quotes. The empty bucket stands
// for the defaults.
using PropertyText = std::function<std::string(const std::string& bucket, std::string_view name)>;

struct BucketChange {
  PropertyText before;
  PropertyText after;
  std::set<std::string> buckets;  // those with properties of their own, before or after
  RegionChanges regions = {};
};

// One sentence for each loss.
std::vector<std::string> LossesOf(const BucketChange& change, const UsageByBucket& usage);

// Whether there is any usage for which the change has a loss. If not, nothing needs to be counted.
bool MayLoseData(const BucketChange& change);

std::string SayUncounted(const Error& error);

// A sentence if some bucket loses point_in_time, its own or an inherited one. A bucket without keys
// counts too, because they may have been deleted by mistake.
std::optional<std::string> SayEndOfHistory(const BucketChange& change);

inline constexpr std::string_view kHistoryStaysInRegion =
    "A bucket that leaves a region loses its point_in_time history, if it has one: keep that with "
    "'eddyctl backup create'.";
inline constexpr std::string_view kPurgeAfterMove =
    "When the data has moved, remove it from the old files: 'eddyctl compact --purge "
    "--keep-history'.";

}  // namespace eddy::insight
