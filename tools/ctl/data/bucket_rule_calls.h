// Asking the cluster which rules the requests of each bucket follow.
#pragma once

#include <optional>
#include <vector>

#include "server/insight/bucket_rules.h"
#include "server/insight/health.h"
#include "tools/ctl/command.h"
#include "wire/hello.h"

namespace eddy::tools {

// As the node of `first` knows them, or else another ready member. nullopt: none reports them,
// because they run an older version.
std::optional<insight::BucketRules> AskBucketRules(const GlobalOptions& global,
                                                   const wire::NodeStatus& first,
                                                   std::vector<insight::NodeView> members);

}  // namespace eddy::tools
