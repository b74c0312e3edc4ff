// What a change of the settings must leave true of tables
// (server/insight/settings/table_definition.h).
#pragma once

#include <set>
#include <string>

#include "base/status.h"
#include "node/cluster/settings.h"
#include "node/routing/bucket.h"
#include "server/admin/admin_process.h"

namespace eddy::server {

// `buckets`: of `next`. Takes the parents of tables out of `unused`, because the client that has
// found them empty does not see items.
[[nodiscard]] Status CheckTables(const ProcessSubject& process, const cluster::Settings& next,
                                 const node::BucketTable& buckets, std::set<std::string>* unused);

}  // namespace eddy::server
