// Derives which data may have been lost with its replicas. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "node/routing/bucket.h"
#include "ring/layout_history.h"
#include "server/admin/changes/loss_list.h"
#include "server/insight/settings/lost_buckets.h"

namespace eddy::server {

// `recorded` plus what the live layouts have lost since; nullopt if that is nothing. A partition is
// lost when all members that held it, in all regions, are removed or replaced before another member
// has copied it. A region is lost when that happens to all its members with data. A partition
// is outdated when it happens to enough members to have acknowledged a write by themselves, unless
// they are all in one zone and could have done so only while that was cut off. Where fallback nodes
// count, those are any machines of the region that are on the `list`, or removed in a live layout.
std::optional<insight::LostBuckets> WithNewLosses(const ring::LayoutHistory& layouts,
                                                  const node::BucketTable& table,
                                                  const insight::LostBuckets& recorded,
                                                  LossList list = {});

// The zones to which that exception applies, each with the layout that removed the last of those
// members.
std::map<std::string, uint64_t> ZonesWithLostQuorum(const ring::LayoutHistory& layouts,
                                                    const node::BucketTable& table,
                                                    LossList list = {});

// `recorded` plus a loss to corruption for `buckets`, named as in DistinctBuckets; nullopt if that
// changes nothing. Linearizable buckets refuse the hash slots in which records were `dropped`,
// because those would read as absent or older. A bad record that is still there is an error anyway.
std::optional<insight::LostBuckets> WithCorruption(const std::set<std::string>& buckets,
                                                   const std::set<uint32_t>& dropped,
                                                   const node::BucketTable& table,
                                                   const insight::LostBuckets& recorded);

}  // namespace eddy::server
