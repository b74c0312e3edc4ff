// The expiry of a blind update: a value whose writer could not read the key, and so has not seen
// when it expires. Such a sibling is marked in its metadata, and expires with the ordinary values
// beside it at the latest. Readers decide that from the merged record, so the merge stays a plain
// join, as with blind additions (model/types/structures/blind_additions.h). Pure.
#pragma once

#include "base/time.h"
#include "model/record/record.h"

namespace eddy::types {

// Of any plain value of the record. Values that had expired before a blind update do not count for
// it, and neither do those written after it has expired, which would revive it.
WallTime ExpiryBesideSiblings(const lattice::Record& record, const lattice::Sibling& value);

}  // namespace eddy::types
