// The cluster-wide list of machines that were removed without a handover, and whose data the other
// replicas are not yet known to have copied again. A write may be on any two nodes of a region,
// because fallback nodes count, so new_losses.h marks a loss when the list has as many machines as
// a write needs. Only a verification (loss_verifier.h) empties the list.
//
// The list also keeps the write quorums that were weaker than today's, such as w = 1, because
// writes with so few copies may remain until the verification. Plain values.
//
//   record/loss_list   {"removed":[{"machine":"n3","region":0,"zone":"c","layout":7}],
//                       "former_quorums":[{"bucket":"carts","region":0,"machines":1,
//                                          "one_zone":false}],
//                       "verification":{"layout":7,"reports":4}}
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "node/cluster/settings.h"
#include "node/routing/bucket.h"
#include "ring/layout_history.h"
#include "server/insight/verdict/bucket_rules.h"

namespace eddy::server {

// The fewest copies that an acknowledged write has in a region, in a bucket with fallback nodes.
struct SloppyQuorum {
  static SloppyQuorum Of(const ring::Layout& layout, const insight::ReplicaGroup& group,
                         ring::PartitionId partition);

  ring::RegionId region;
  size_t machines = 0;
  bool is_one_zone = false;  // the region has no second zone for which a write could wait

  friend auto operator<=>(const SloppyQuorum&, const SloppyQuorum&) = default;
};

struct LossList {
  static constexpr std::string_view kSetting = "record/loss_list";

  struct Machine {
    std::string name;
    ring::RegionId region;
    std::string zone;

    friend auto operator<=>(const Machine&, const Machine&) = default;
  };
  struct FormerQuorum {
    std::string bucket;  // as in DistinctBuckets
    SloppyQuorum quorum;

    friend auto operator<=>(const FormerQuorum&, const FormerQuorum&) = default;
  };
  struct Verification {
    uint64_t layout = 0;  // the reports count only while this version is the newest
    size_t reports = 0;

    friend bool operator==(const Verification&, const Verification&) = default;
  };

  // Empty if the setting is absent or malformed.
  static LossList Of(const cluster::Settings& settings);
  // The change that stores this list. An empty one deletes the setting.
  cluster::SettingsChange ChangeOf(const cluster::Settings& settings) const;

  bool empty() const { return removed.empty() && former_quorums.empty(); }
  bool Concerns(ring::RegionId region) const;

  // Adds the removals and the weaker quorums of the live layouts.
  void AddLayouts(const ring::LayoutHistory& layouts, const node::BucketTable& table);
  // Adds the quorums that a change of the buckets' properties has raised.
  void AddBucketChange(const ring::Layout& layout, const node::BucketTable& before,
                       const node::BucketTable& after);
  // Forgets the regions that the layout lacks, because their loss is judged when they go.
  void KeepRegionsOf(const ring::Layout& layout);

  // With the layout that has last removed one of the machine's cores.
  std::map<Machine, uint64_t> removed = {};
  std::set<FormerQuorum> former_quorums = {};
  Verification verification = {};

  friend bool operator==(const LossList&, const LossList&) = default;
};

}  // namespace eddy::server
