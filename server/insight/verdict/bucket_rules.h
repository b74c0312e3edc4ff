// Where each bucket is stored and which quorums its requests need, as one node has resolved that
// from the bucket properties. The admin call buckets.rules returns it, so that eddyctl can tell
// which buckets are available without knowing the properties. Plain values.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "ring/bucket_loss.h"
#include "ring/layout.h"

namespace eddy::insight {

struct QuorumRule {
  size_t r = 0;
  size_t w = 0;
  size_t pr = 0;
  size_t pw = 0;

  friend auto operator<=>(const QuorumRule&, const QuorumRule&) = default;
};

// The replicas that form one quorum: those of one region, or all of a linearizable bucket.
struct ReplicaGroup {
  struct Share {
    std::string region;  // as layouts store it; it holds data
    size_t replicas = 0;

    friend auto operator<=>(const Share&, const Share&) = default;
  };

  // The primary replicas in the layout that the group belongs to.
  std::vector<ring::MemberIndex> ReplicasOf(const ring::Layout& layout,
                                            ring::PartitionId partition) const;

  std::vector<Share> shares = {};
  // For 1, 2, ... up to all replicas, because a quorum also counts machines, which may be fewer.
  std::vector<QuorumRule> quorums = {};

  friend auto operator<=>(const ReplicaGroup&, const ReplicaGroup&) = default;
};

// Buckets that follow the same rules.
struct BucketClass {
  // The empty name stands for all buckets without properties of their own. There are no names if
  // the user may not see them.
  std::vector<std::string> names = {};
  size_t count = 0;
  size_t n = 0;  // the property, which a small cluster may not meet; 0 from older nodes
  // It has three replicas in every region and majority quorums, as insight::Judge assumes.
  bool is_standard = false;
  bool linearizable = false;
  bool has_log = false;
  bool names_regions = false;  // the operator has chosen its regions
  bool sloppy = false;
  bool has_home = false;    // the first available group serves the clients of all regions
  bool needs_vote = false;  // and only on the side of a cut that holds the vote
  bool closed = false;
  size_t w_regions = 1;
  size_t w_zones = 1;
  ring::BucketLoss loss = {};
  std::optional<ring::PartitionId> partition = {};  // as OnlyPartitionOf
  std::string leader = {};                          // of a database with a log; empty: unknown
  // For each live layout, in the order of preference. None: no region stores the bucket.
  std::vector<std::vector<ReplicaGroup>> groups = {};

  friend auto operator<=>(const BucketClass&, const BucketClass&) = default;
};

struct BucketRules {
  std::vector<ring::Layout> layouts = {};  // the live ones, oldest first
  size_t reading = 0;                      // the index of the oldest layout that reads use
  std::vector<BucketClass> classes = {};
  // As ring::PartitionState, in indexes. `former` equals `serving` if there is none.
  struct InUse {
    size_t serving = 0;
    size_t former = 0;
  };
  std::vector<InUse> in_use = {};  // by partition; empty if all use the same layouts

  size_t ReadBy(ring::PartitionId partition) const {
    return in_use.empty() ? reading : in_use[partition.value].serving;
  }
  // Whether the partition's writes go to that layout.
  bool Uses(ring::PartitionId partition, size_t layout) const {
    return layout + 1 == layouts.size() || layout == ReadBy(partition) ||
           layout == (in_use.empty() ? 0 : in_use[partition.value].former);
  }
};

// The class that names the bucket, or else that of the defaults. Null if names are hidden.
const BucketClass* FindClass(const BucketRules& rules, const std::string& bucket);
// The regions that store the buckets in the layout that reads use, the preferred one first.
std::vector<ReplicaGroup::Share> SharesOf(const BucketRules& rules, const BucketClass& buckets);
// The partition with all keys of a colocated database; nullopt for a spread bucket.
std::optional<ring::PartitionId> OnlyPartitionOf(const ring::Layout& layout,
                                                 std::string_view bucket);

nlohmann::ordered_json ToJson(const BucketClass& buckets);
nlohmann::ordered_json ToJson(const BucketRules& rules);
// nullopt: the answer is malformed, or its groups do not fit its layouts.
std::optional<BucketRules> BucketRulesFromJson(const nlohmann::ordered_json& json);

}  // namespace eddy::insight
