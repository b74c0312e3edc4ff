// Finds out which colocated Redis databases are in use, before a change of the bucket redis reaches
// them (server/config/database_guards.h). All members are asked, because the node that takes the
// change may be no replica of a database. Deleted keys count, because a queue is often empty.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "node/routing/bucket.h"
#include "server/admin/member_rounds.h"
#include "storage/engine.h"
#include "wire/admin.h"

namespace eddy::server {

inline constexpr std::string_view kDatabaseUseQuestion = "databases.written";

bool NeedsDatabaseUse(const wire::AdminRequest& request);

// The result has a boolean for each database. Reads the disk, so it is not for the loop thread.
wire::AdminReply AnswerDatabaseUse(storage::Engine* engine, const wire::AdminRequest& question);

// The databases of which no member has reported a key. A database is left out if the members that
// gave no answer, as those of version 0.3 do, could be a majority of its replicas.
std::set<std::string> UnwrittenDatabases(const node::BucketTable& buckets,
                                         const std::vector<MemberAnswers>& answers);

}  // namespace eddy::server
