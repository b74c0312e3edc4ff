// Keeps the way back open while an upgrade is not finished: the cluster then takes only settings
// that the previous release can read, change and restore. The check lists what that release knows,
// so whatever is added later waits for the finish without a check of its own. Pure.
#pragma once

#include <string>
#include <string_view>

#include "base/status.h"
#include "node/cluster/settings.h"

namespace eddy::server {

// kConflict names the part of the change that the previous release does not know.
[[nodiscard]] Status CheckPreviousReleaseReads(const cluster::SettingsChange& change);

bool PreviousReleaseHasBucketProperty(std::string_view name);

// The setting of a bucket without the properties that the previous release does not know.
std::string WithoutNewBucketProperties(std::string_view setting);

}  // namespace eddy::server
