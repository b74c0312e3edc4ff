// Counts the requests to each colocated database, table and index, in a bounded number of series.
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/ordered_bucket.h"
#include "ring/token.h"

namespace eddy::server {

class BucketRequests {
 public:
  static constexpr size_t kBucketsMax = 128;
  struct Counts {
    uint64_t ok = 0;
    uint64_t failed = 0;
  };
  // The empty name stands for all buckets beyond the first kBucketsMax.
  using ByBucket = std::map<std::string, Counts, std::less<>>;

  BucketRequests() = default;
  BucketRequests(const BucketRequests&) = delete;
  BucketRequests& operator=(const BucketRequests&) = delete;

  void Count(std::string_view bucket, bool failed) {
    if (!bucket.starts_with(ring::kTogetherPrefix) && !IsOrderedBucket(bucket)) return;
    if (last_ == counts_.end() || last_->first != bucket) last_ = counts_.find(bucket);
    if (last_ == counts_.end()) {
      last_ = counts_.try_emplace(std::string(counts_.size() < kBucketsMax ? bucket : "")).first;
    }
    ++(failed ? last_->second.failed : last_->second.ok);
  }
  const ByBucket& counts() const { return counts_; }

 private:
  ByBucket counts_;
  ByBucket::iterator last_ = counts_.end();  // spares most requests the search
};

}  // namespace eddy::server
