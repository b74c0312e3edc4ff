// The storage operations that read and build Merkle trees (storage/verb.h). Both answer with
// kUnsupported if `trees` is null. On the store's thread.
#pragma once

#include <cstdint>

#include "storage/bad_rows.h"
#include "storage/census/census.h"
#include "storage/staged_writes.h"
#include "storage/trees/tree_keeper.h"
#include "storage/verb.h"

namespace eddy::storage {

StoreResult AnswerTreeVerb(uint64_t id, const TreeVerb& asked, TreeKeeper* trees);
// Reads a row from the disk again if the verb's page shows it as bad.
StoreResult RunBuildStep(uint64_t id, const BuildVerb& build, TreeKeeper* trees,
                         const Census& census, const StagedWrites& turn, BadRows bad_rows);

}  // namespace eddy::storage
