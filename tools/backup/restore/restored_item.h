// The records of items in a restore. An item that is written like a client's gets a new dot, so a
// later restore could not tell it from a client's. Its *origin* therefore joins its context: the
// backup's context, and a note of which write has had these attributes. Pure.
#pragma once

#include "model/record/record.h"

namespace eddy::tools {

// Removes the changes that wait in an item for its table's stream.
void StripStreamEvents(lattice::Record* record);

// A record without values, to be joined with the item after `saved` has been written.
lattice::Record OriginOfItem(const lattice::Record& saved);
// If `there` is still as a restore wrote it, from a write that `saved` has seen, gives it the dot
// of that write.
void UseOriginalDot(const lattice::Record& saved, lattice::Record* there);

}  // namespace eddy::tools
