// The data that buckets have lost because all its replicas, or a write quorum of them, were removed
// before they had handed it over, or because its only replica was corrupt. Plain values.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "ring/partition.h"
#include "ring/token.h"

namespace eddy::ring {

struct BucketLoss {
  // All keys.
  static BucketLoss Whole(bool refuses) { return {.partitions = {0}, .refuses = refuses}; }
  static BucketLoss WithRegion(std::string_view region) {
    return {.partitions = {0}, .refuses = true, .region = std::string(region)};
  }
  // The keys of a corrupt block are unknown, so any key may be affected.
  static BucketLoss ToCorruption(bool refuses = false) {
    return {.partitions = {0}, .refuses = refuses, .is_corruption = true};
  }

  bool empty() const { return partitions.empty(); }
  bool is_whole() const {
    return !is_corruption && outdated.empty() &&
           partitions.size() == PartitionCount(partition_bits);
  }
  bool keeps_replicas() const { return !empty() && outdated == partitions; }
  bool Contains(Token token) const {
    return std::ranges::binary_search(partitions, PartitionOf(token, partition_bits).value);
  }
  bool Refuses(Token token) const { return refuses && Contains(token); }

  friend auto operator<=>(const BucketLoss&, const BucketLoss&) = default;

  unsigned partition_bits = 0;
  std::vector<uint32_t> partitions = {};  // ascending
  // The lost keys accept only restored records. Otherwise they read as absent, and stay writable.
  bool refuses = false;
  std::string region = {};     // not empty: the bucket was stored only there
  bool is_corruption = false;  // only some records of the partitions are lost
  // Those of `partitions` that still have a replica, which may lack acknowledged writes.
  std::vector<uint32_t> outdated = {};
};

// The empty name stands for all unlisted buckets, and an empty loss is an exception from that.
using BucketLosses = std::map<std::string, BucketLoss, std::less<>>;

// Null if the bucket has lost nothing.
inline const BucketLoss* FindLoss(const BucketLosses& losses, std::string_view bucket) {
  auto found = losses.find(bucket);
  if (found == losses.end()) found = losses.find("");
  return found == losses.end() || found->second.empty() ? nullptr : &found->second;
}

}  // namespace eddy::ring
