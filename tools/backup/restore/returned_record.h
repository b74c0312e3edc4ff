// Values that come back from elsewhere, out of an export or over a delete, with the times that they
// had: a put would give them new ones. They travel as a record to be joined (wire::RestoreAction),
// whose writes therefore need names that nobody else has given.
//
// All of them are writes of one actor, and its counters follow the cluster's clock. A returned
// value has seen every one that was returned under its key before, so of two the later stays, and a
// context grows by one interval however often a key comes back. Pure.
#pragma once

#include <cstdint>
#include <vector>

#include "base/time.h"
#include "model/record/record.h"
#include "model/vector_clock/causal_context.h"

namespace eddy::tools {

// `seen`: the context of a read just now, which the record replaces. `siblings`: their dots mean
// nothing. `now`: the cluster's time.
lattice::Record ReturnedRecord(const lattice::CausalContext& seen,
                               std::vector<lattice::Sibling> siblings, WallTime now);

// A large collection comes back over its delete record by record, and that can be interrupted. So
// its writes get names that depend only on their old ones and on how often the key was undeleted:
// sending a record again changes nothing, and does not bring back an element removed meanwhile.

// How often a key with this context in its own record was undeleted in that way.
uint64_t UndeletesIn(const lattice::CausalContext& context);
// The key's own record or a chunk, as new writes that replace the old ones. `undelete`: from 1 on.
lattice::Record UndeletedRecord(const lattice::Record& record, uint64_t undelete);

}  // namespace eddy::tools
