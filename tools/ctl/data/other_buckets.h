// Where else a key is stored, for a reader who has looked in the wrong bucket.
#pragma once

#include <string>
#include <vector>

#include "tools/ctl/command.h"

namespace eddy::tools {

// Buckets other than `bucket` in which this user can read the key. Errors and slow nodes count as
// not found. It tries `default` and `redis`. Nodes keep no list of buckets, so for a person at a
// terminal it also tries those in a sample of each node's records, which would be too much work
// for a script that polls.
std::vector<std::string> OtherBucketsWith(const GlobalOptions& global, const std::string& bucket,
                                          const std::string& key);

}  // namespace eddy::tools
