// Keeps an edit of [bucket.NAME] or [bucket_defaults] from being ignored. These sections only give
// a new cluster its first properties. The data directory records them at each start, and a member
// refuses to start if they were edited since and now contradict the cluster. Blocks.
#pragma once

#include "base/status.h"
#include "node/cluster/settings.h"
#include "server/config/config.h"
#include "storage/engine.h"

namespace eddy::server {

// kConflict, with the commands that make the same changes, if the edits from `before` to `after`
// contradict the cluster. A whole section may be deleted once the cluster has stored settings.
[[nodiscard]] Status CheckSectionEdits(const Config& before, const Config& after,
                                       const cluster::Settings& settings);

// The same for the edits since RecordBucketSections. A node that is no member yet fails only if it
// would bootstrap a cluster with sections that contradict [bootstrap]. Changes nothing.
[[nodiscard]] Status CheckBucketSections(const Config& config, storage::Engine* engine);

void RecordBucketSections(const Config& config, storage::Engine* engine);

}  // namespace eddy::server
