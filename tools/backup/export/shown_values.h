// What the reply to a get shows, of a key of any type. The get must ask for records
// (wire::GetAction::record), or a collection is an error. Pure.
#pragma once

#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "model/record/record.h"
#include "model/types/elements.h"
#include "tools/backup/export/json_lines.h"
#include "wire/client_message.h"

namespace eddy::tools {

// Whether it takes the cluster's time to read the reply.
bool ShowsCollection(const wire::ClientReply& reply);

// One for each sibling, in their order; none where the key is absent, or has expired by `now`,
// which is the cluster's time. kCorruption for what no node answers.
[[nodiscard]] Result<std::vector<Entry::Value>> ShownValues(const wire::ClientReply& reply,
                                                            WallTime now);

// What a reader sees of a record whose siblings are parts of one value, as siblings that need no
// others; their dots mean nothing. None: the key is absent.
std::vector<lattice::Sibling> SettledSiblings(const lattice::Record& record, WallTime now);

}  // namespace eddy::tools
