// What becomes of the requests to each bucket, given its rules and the state of the members. Pure
// functions. tests/server/verdict/ compares the result with what real nodes do.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/insight/verdict/bucket_rules.h"
#include "server/insight/verdict/health.h"
#include "server/insight/verdict/region_risks.h"
#include "server/insight/verdict/safety.h"

namespace eddy::insight {

// From best to worst.
enum class Service : uint8_t {
  kServed,    // the primary replicas form a quorum
  kFallback,  // only with fallback nodes, which lack all data from before the failure
  kRefused,
};

// For the clients of the ready node that is worst off.
struct PartitionService {
  Service reads = Service::kServed;
  Service writes = Service::kServed;
  bool is_lost = false;  // its keys from before a loss are missing, even if it serves requests

  // Fallback nodes keep a write safe, but a read that needs them can fail or miss the key.
  bool is_impaired() const {
    return is_lost || reads != Service::kServed || writes == Service::kRefused;
  }
  bool IsWorseThan(const PartitionService& other) const {
    return reads > other.reads || (writes == Service::kRefused && other.writes != writes);
  }
};

// For each partition that has keys of the buckets, ascending. `views` are the current members, and
// all others count as down. It disregards whether the bucket is closed.
std::vector<PartitionService> ServiceOf(const BucketRules& rules, const BucketClass& buckets,
                                        const std::vector<NodeView>& views);

// Of one copy of the live keys and items.
struct CountedSize {
  uint64_t keys = 0;
  uint64_t bytes = 0;
};

struct BucketVerdict {
  BucketClass buckets;
  bool is_stored = true;   // false: none of its regions holds data
  PartitionService worst;  // of all partitions
  uint32_t partitions_impaired = 0;
  bool is_partial = false;  // some partitions are not impaired
  // As in Safety.
  Tolerance serving = {};
  Tolerance kept = {};
  // By the layout that reads use.
  std::vector<ReplicaGroup::Share> shares = {};
  std::vector<std::string> replicas = {};         // the members that store a colocated database
  RegionLoss region_loss = RegionLoss::kAllKeys;  // of the region that it needs most
  // Of all its buckets. Only on request, because counting reads every record.
  std::optional<CountedSize> size = {};
};

std::vector<BucketVerdict> JudgeBuckets(const BucketRules& rules,
                                        const std::vector<NodeView>& views);

// Whether all replicas of some keys are on members that are down.
bool HasKeysWithoutReplica(const BucketRules& rules, const std::vector<NodeView>& views);

}  // namespace eddy::insight
