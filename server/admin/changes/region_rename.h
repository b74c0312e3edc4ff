// Lets the buckets that name a region follow its rename, without moving their data. Layouts and
// settings are decided separately, so it takes three steps:
//
//   1. The setting renamed_region is made, and in the same order all buckets get the new name.
//      While the setting exists, that name also stands for the old one (node::RegionRename).
//   2. When every member has those settings, the layout gets the new name.
//   3. When no live layout has the old name, the setting is removed.
//
// Pure functions.
#pragma once

#include "base/status.h"
#include "node/cluster/settings.h"
#include "ring/layout_history.h"

namespace eddy::server {

bool ChangesRenamedRegion(const cluster::SettingsOrder& order);

// Checks step 1 or 3, and adds the changed buckets to the order of step 1. Requires
// ChangesRenamedRegion. kInvalidArgument, kUnavailable: the text says what to do instead.
Status CompleteRegionRename(const ring::LayoutHistory& layouts, const cluster::Settings& settings,
                            cluster::SettingsOrder* order);

}  // namespace eddy::server
