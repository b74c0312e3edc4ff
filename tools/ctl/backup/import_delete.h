// The other half of a second import: keys that the cluster has from the first one, and the source
// has no more.
#pragma once

#include <cstdint>
#include <string>

#include "base/status.h"
#include "client/client.h"
#include "tools/ctl/command.h"
#include "tools/migrate/redis_source.h"

namespace eddy::tools {

struct DeleteTerms {
  std::string into;         // the bucket of the one database that is read; empty: its own
  bool standalone = false;  // database 0 is that of the standalone port
  bool dry_run = false;     // only counts
  bool yes = false;         // no question, and a named database may be emptied
  bool shows_progress = false;
};

// Requires that the source has been read to its end. Looks only at the databases in which the
// source has keys, or at the one that its URL names, and asks before it deletes
// anything. Returns how many keys were deleted. kConflict where the source has no key at all: then
// it is rather the wrong one.
[[nodiscard]] Result<uint64_t> DeleteMissing(const GlobalOptions& global, const DeleteTerms& terms,
                                             client::Client* client, RedisSource* source);

}  // namespace eddy::tools
