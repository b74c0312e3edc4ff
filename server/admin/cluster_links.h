// The admin call cluster.links: every member's view of its links to the others, with the hints that
// wait to cross them. Pure functions.
#pragma once

#include "server/admin/cluster_answers.h"

namespace eddy::server {

extern const ClusterCall kClusterLinksCall;

}  // namespace eddy::server
