// What a change of bucket properties does to the keys that are stored: which it deletes, hides,
// keeps fewer copies of, or copies to a region that they were kept from. It compares the properties
// that are in effect, so it includes the buckets that inherit the change. Pure functions.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/status.h"
#include "tools/backup/bucket_settings.h"

namespace eddy::tools {

// Of one copy of each live key.
struct BucketUsage {
  uint64_t keys = 0;
  uint64_t bytes = 0;         // of the values
  uint64_t stored_bytes = 0;  // as bytes_max counts them
  uint64_t siblings = 0;      // keys with several values
};
using UsageByBucket = std::map<std::string, BucketUsage>;

// "1,200 keys (4.2 MiB)"
std::string SayKeys(uint64_t keys, uint64_t bytes);

// By bucket, the regions that begin (true) or cease (false) to store it, as a node has planned
// that. The empty name stands for all buckets that are not listed.
using RegionChanges = std::map<std::string, std::map<std::string, bool>>;

struct BucketChange {
  BucketSettings::Own before;
  BucketSettings::Own after;
  RegionChanges regions = {};
};

// One sentence for each loss.
std::vector<std::string> LossesOf(const BucketChange& change, const UsageByBucket& usage);

// Whether there is any usage for which the change has a loss. If not, nothing needs to be counted.
bool MayLoseData(const BucketChange& change);

std::string SayUncounted(const Error& error);

}  // namespace eddy::tools
