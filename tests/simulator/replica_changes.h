// Somebody gives a bucket another number of replicas while everything breaks, as operators do by
// the settings (server/config/cluster_buckets.h), here in words of their own:
//
//   n/moving          5
//   replicas_before   moving 3
//
// With regions it gets other regions instead, as a bit for each:
//
//   regions/moving    3
//   replicas_before   moving 3 1
//
// Keys of such a bucket are judged like all others, but that nothing is known of a quorum except
// that it was a majority of however many replicas there were: the next one must meet it. Pure
// functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "node/cluster/settings.h"
#include "node/routing/bucket.h"
#include "tests/simulator/plan.h"

namespace eddy::sim {

// Wanted by somebody who has seen `known`; `made`: the buckets as they began.
std::vector<cluster::SettingsChange> DrawReplicaChange(const Plan& plan,
                                                       const node::BucketTable& made,
                                                       const cluster::Settings& known,
                                                       Random* random);

std::vector<cluster::SettingsChange> DrawRegionsChange(const Plan& plan,
                                                       const cluster::Settings& known,
                                                       Random* random);
// Another home for kQueueBucket and kVoteBucket.
std::vector<cluster::SettingsChange> DrawHomeChange(const Plan& plan,
                                                    const cluster::Settings& known, Random* random);
// Of kHomeBucket.
std::vector<cluster::SettingsChange> CloseOrOpenBucket(const cluster::Settings& known);
// The first step of `eddyctl bucket set DATABASE log=false`, or with `drops` the second.
std::vector<cluster::SettingsChange> GiveUpLog(const cluster::Settings& known,
                                               const std::string& database, bool drops);

// The buckets that follow from the settings. `at_once`: a planted bug, by which a number counts
// before the layout that it comes with.
node::BucketTable BucketsOf(const node::BucketTable& made, const cluster::Settings& settings,
                            bool at_once = false);

// Takes back the last change, which DrawReplicaChange must have made.
std::vector<cluster::SettingsChange> CancelReplicaChange(const cluster::Settings& known);

}  // namespace eddy::sim
