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

// The waiting order for these settings: the properties that it has changed, on top of those that
// other orders have changed since. kConflict, with a text that completes "because": one of them has
// changed the same property, or the bucket is gone or would be invalid.
Result<cluster::SettingsOrder> RebaseMove(const cluster::BucketOrder& waiting,
                                          const cluster::Settings& settings);

// The waiting changes of buckets that can be made with `before`, but not with `after`.
std::vector<cluster::OrderId> MovesEndedBy(const cluster::OrderBook& book,
                                           const cluster::Settings& before,
                                           const cluster::Settings& after);

// The changes that restore the n and the regions from before the last move.
Result<std::vector<cluster::SettingsChange>> ReversalOfMove(const cluster::Settings& settings,
                                                            const node::BucketTable& buckets);

// Without the names of buckets, which not every user may see.
std::string DescribeMove(const cluster::SettingsOrder& order);

}  // namespace eddy::server
