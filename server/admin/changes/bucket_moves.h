// Changes of the settings that give buckets another n or other regions, and so move data.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "node/cluster/cluster.h"
#include "node/routing/bucket.h"

namespace eddy::server {

struct BucketMove {
  cluster::SettingsOrder order;  // with the record of the former values, if any bucket moves
  node::BucketTable buckets;     // once it is decided
};

// Makes `order` ready for the vote, as the cancellation of the move in progress if it restores the
// former values. `unused` buckets have no keys. Requires a member. kConflict: it was overtaken.
Result<BucketMove> PrepareMove(const cluster::Cluster& cluster, const node::BucketTable& before,
                               cluster::SettingsOrder order,
                               const std::set<std::string>& unused = {});

// Whether the order may be made at any later time, because it only changes bucket properties, and
// none that depends on whether a bucket is empty.
bool MayWait(const cluster::SettingsOrder& order, const node::BucketTable& before,
             const node::BucketTable& after);

// The changes that restore the n and the regions from before the last move.
Result<std::vector<cluster::SettingsChange>> ReversalOfMove(const cluster::Settings& settings,
                                                            const node::BucketTable& buckets);

// Without the names of buckets, which not every user may see.
std::string DescribeMove(const cluster::SettingsOrder& order);

}  // namespace eddy::server
