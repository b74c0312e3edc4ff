// Recognises the first round of a delete without a context (node/quorum/overwrite.h) at a replica.
#pragma once

#include "storage/records/record_codec.h"
#include "storage/verb.h"

namespace eddy::storage {

// Whether the join asks what else this replica holds, so that a delete can remove it. As for a
// read, a replica that has lost records must not answer.
inline bool ConsultsForDelete(const JoinVerb& join) {
  if (!join.overwrites) return false;
  const auto record = DecodeOutline(join.record);
  return record && record->siblings().empty();
}

}  // namespace eddy::storage
