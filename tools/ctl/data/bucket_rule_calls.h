// Asking the cluster which rules the requests of each bucket follow.
#pragma once

#include <optional>
#include <vector>

#include "server/insight/verdict/bucket_health.h"
#include "server/insight/verdict/bucket_rules.h"
#include "server/insight/verdict/health.h"
#include "tools/ctl/command.h"
#include "wire/hello.h"

namespace eddy::tools {

// Asks every member of `first` for its status. In the order of their names.
std::vector<insight::NodeView> AskMemberViews(const GlobalOptions& global,
                                              const wire::NodeStatus& first);

// As the node of `first` knows them, or else another ready member. nullopt: none reports them,
// because they run an older version.
std::optional<insight::BucketRules> AskBucketRules(const GlobalOptions& global,
                                                   const wire::NodeStatus& first,
                                                   std::vector<insight::NodeView> members);

// Describes all buckets, databases and tables. Empty if no member reports its rules.
std::vector<insight::BucketVerdict> AskBucketVerdicts(const GlobalOptions& global);
// The same for the tables that lie in those buckets. They need a majority of their primary
// replicas, whatever quorums the bucket has.
std::vector<insight::BucketVerdict> AskTableVerdicts(const GlobalOptions& global);

}  // namespace eddy::tools
