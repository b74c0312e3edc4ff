// Changes of whole regions, and whether regions and buckets fit each other. Region names are as
// people write them. Each error is kInvalidArgument and says what to do instead. Pure functions.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/status.h"
#include "node/routing/bucket.h"
#include "ring/layout.h"
#include "ring/layout_change.h"

namespace eddy::server {

using RegionChanges = Result<std::vector<ring::LayoutChange>>;

// `waiting`: the nodes that ask to join.
RegionChanges JoinsOfRegion(const ring::Layout& layout, std::span<const ring::Member> waiting,
                            const std::string& region);
// `kind`: kLeave or kRemove.
RegionChanges DeparturesOfRegion(const ring::Layout& layout, const std::string& region,
                                 ring::LayoutChange::Kind kind);
RegionChanges RenameOfRegion(const ring::Layout& layout, const std::string& region,
                             const std::string& to);

// For a change that has to wait until this rename is finished.
std::unexpected<Error> RefuseDuringRename(const node::RegionRename& rename);
// The buckets that name a region which has another name in `after`. The defaults have no name.
std::vector<std::string> BucketsToRename(const ring::Layout& before, const ring::Layout& after,
                                         const node::BucketTable& buckets);

// Whether the layout has the regions and members that the changed buckets ask for.
Status CheckRegionsOfBuckets(const ring::Layout& layout, const node::BucketTable& before,
                             const node::BucketTable& after);
// Whether the buckets can do with the regions of the next layout, once those of BucketsToRename
// have followed (server/admin/changes/region_rename.h).
Status CheckRegionsOfLayout(const ring::Layout& before, const ring::Layout& after,
                            const node::BucketTable& buckets);
// A sentence about the linearizable data that leaves a drained first region; empty: none does.
std::string SayMoveOfFirstRegion(const ring::Layout& before, const ring::Layout& after,
                                 const node::BucketTable& buckets);
// Appends what an operator should know before the regions change like that.
void WarnOfRegions(const ring::Layout& before, const ring::Layout& after,
                   const node::BucketTable& buckets, std::vector<std::string>* warnings);

}  // namespace eddy::server
