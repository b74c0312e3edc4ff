// Values that come back from elsewhere, out of an export or over a delete, with the times that they
// had: a put would give them new ones. They travel as a record to be joined (wire::RestoreAction),
// whose writes therefore need names that nobody else has given.
//
// All of them are writes of one actor, and its counters follow the cluster's clock. A returned
// value has seen every one that was returned under its key before, so of two the later stays, and a
// context grows by one interval however often a key comes back. Pure.
#pragma once

#include <vector>

#include "base/time.h"
#include "model/record/causal_context.h"
#include "model/record/record.h"

namespace eddy::tools {

// `seen`: the context of a read just now, which the record replaces. `siblings`: their dots mean
// nothing. `now`: the cluster's time.
lattice::Record ReturnedRecord(const lattice::CausalContext& seen,
                               std::vector<lattice::Sibling> siblings, WallTime now);

}  // namespace eddy::tools
